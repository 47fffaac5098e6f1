/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/identities.h"

#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "topologies/ssh/backend.h"
#include "topologies/ssh/client/passphrase.h"

enum { KEY_FILE_MAX = 64 * 1024 };

static const char *read_text(struct arena *arena, const char *path)
{
    char *text = arena_alloc(arena, KEY_FILE_MAX);

    return file_read_text(path, text, KEY_FILE_MAX) >= 0 ? text : NULL;
}

static void append(struct identities *identities, struct identity identity)
{
    struct identity **end = &identities->first;

    while (*end != NULL)
        end = &(*end)->next;
    *end = arena_alloc(identities->arena, sizeof identity);
    **end = identity;
}

static bool check_type(struct identities *identities, struct blob key, const char *where)
{
    const char *type = blob_type(identities->arena, key);

    if (key_type_is_supported(type))
        return true;
    identities->unsupported = arena_printf(identities->arena, "the %s key in %s", type, where);
    return false;
}

/* ---- files ---- */

/* See PROTOCOL.key in OpenSSH. The cipher and the public key are not encrypted. */
static bool read_openssh_key(struct arena *arena, struct identity *key, const char **ret_cipher)
{
    static const char begin[] = "-----BEGIN OPENSSH PRIVATE KEY-----", magic[] = "openssh-key-v1";
    const char *body = strstr(key->text, begin);

    if (body == NULL)
        return false;
    body += strlen(begin);
    struct blob rest = blob_decode(arena, body, strcspn(body, "-"));
    if (rest.length < sizeof magic || memcmp(rest.data, magic, sizeof magic) != 0)
        return false;
    rest = (struct blob){rest.data + sizeof magic, rest.length - sizeof magic};
    *ret_cipher = blob_type(arena, rest);
    for (int field = 0; field < 3; field++) /* cipher, key derivation and its options */
        blob_take(&rest);
    if (rest.length < sizeof(uint32_t)) /* the number of keys */
        return false;
    rest = (struct blob){rest.data + sizeof(uint32_t), rest.length - sizeof(uint32_t)};
    key->public_key = blob_take(&rest);
    return key->public_key.length > 0;
}

/* "TYPE BASE64 COMMENT" in PATH.pub. */
static struct blob read_public_key(struct arena *arena, const char *path)
{
    const char *text = read_text(arena, arena_printf(arena, "%s.pub", path));
    const char *space = text != NULL ? strchr(text, ' ') : NULL;

    if (space == NULL)
        return (struct blob){0};
    return blob_decode(arena, space + 1, strcspn(space + 1, " \r\n"));
}

/* PEM does not show the type of every key, so ssh gets its turn even if libssh2 can try it. */
static void describe_other_format(struct identities *identities, struct identity *key)
{
    key->public_key = read_public_key(identities->arena, key->path);
    key->encrypted = strstr(key->text, "ENCRYPTED") != NULL;
    key->supported = !key->encrypted && strstr(key->text, "PRIVATE KEY-----") != NULL &&
                     (key_type_is_supported("ssh-rsa") || strstr(key->text, "BEGIN EC ") != NULL);
    identities->unsupported = arena_printf(identities->arena, "the key in %s", key->path);
}

static void describe_file(struct identities *identities, struct identity *key)
{
    const char *cipher = NULL;

    if (!read_openssh_key(identities->arena, key, &cipher)) {
        describe_other_format(identities, key);
        return;
    }
    key->encrypted = strcmp(cipher, "none") != 0;
    key->supported = check_type(identities, key->public_key, key->path);
    if (key->encrypted && strcmp(cipher, "aes256-ctr") != 0) {
        key->supported = false;
        identities->unsupported = arena_printf(identities->arena, "the cipher of %s", key->path);
    }
}

/* Its text is NULL if there is no such file. */
static struct identity read_file(struct identities *identities, const char *path)
{
    struct identity key = {.path = path, .text = read_text(identities->arena, path)};
    const char *certificate = arena_printf(identities->arena, "%s-cert.pub", path);

    if (key.text != NULL)
        describe_file(identities, &key);
    if (access(certificate, F_OK) == 0)
        identities->unsupported = arena_printf(identities->arena, "certificate %s", certificate);
    return key;
}

static void add_file(struct identities *identities, struct identity key)
{
    for (const struct identity *other = identities->first; other != NULL; other = other->next)
        if (blob_equal(other->public_key, key.public_key))
            return;
    if (key.text != NULL)
        append(identities, key);
}

/* ---- the agent ---- */

static void release_agent(void *agent)
{
    libssh2_agent_free(agent);
}

static bool open_agent(struct identities *identities)
{
    identities->agent = libssh2_agent_init(identities->session);
    if (identities->agent == NULL)
        return false;
    arena_adopt(identities->arena, identities->agent, release_agent);
    return libssh2_agent_connect(identities->agent) == 0 &&
           libssh2_agent_list_identities(identities->agent) == 0;
}

static void add_agent_keys(struct identities *identities, const struct identity *only)
{
    struct libssh2_agent_publickey *held = NULL;

    if (!open_agent(identities))
        return;
    while (libssh2_agent_get_identity(identities->agent, &held, held) == 0) {
        struct identity key = {.in_agent = held, .public_key = {held->blob, held->blob_len}};

        if (only != NULL && !blob_equal(only->public_key, key.public_key))
            continue;
        key.supported = check_type(identities, key.public_key, "ssh-agent");
        append(identities, key);
    }
}

/* ---- all keys ---- */

struct identities identities_find(struct arena *arena, LIBSSH2_SESSION *session, const char *key)
{
    static const char *const names[] = {SSH_DEFAULT_KEYS};
    struct identities identities = {.arena = arena, .session = session};

    if (key != NULL) {
        struct identity only = read_file(&identities, key);

        add_agent_keys(&identities, &only);
        add_file(&identities, only);
        return identities;
    }
    add_agent_keys(&identities, NULL);
    for (size_t i = 0; i < countof(names); i++)
        add_file(&identities, read_file(&identities, ssh_home_file(arena, names[i])));
    return identities;
}

const char *identities_locked_key(const struct identities *identities)
{
    const struct identity *key = identities->first;

    return key != NULL && key->next == NULL && key->encrypted ? key->path : NULL;
}

/* With the public key, libssh2 decrypts the private one only after the host has accepted it. */
static int try_file(const struct identities *identities, const struct identity *key,
                    const char *user)
{
    struct arena *arena = identities->arena;
    const char *passphrase = key->encrypted ? passphrase_find(arena, key->path) : NULL;
    const char *public_key = key->public_key.length == 0
                                 ? ""
                                 : arena_printf(arena, "%s %s", blob_type(arena, key->public_key),
                                                blob_encode(arena, key->public_key));
    int result = libssh2_userauth_publickey_frommemory(identities->session, user, strlen(user),
                                                       public_key, strlen(public_key), key->text,
                                                       strlen(key->text), passphrase);
    char *message = NULL;

    libssh2_session_last_error(identities->session, &message, NULL, 0);
    if (result == 0 || !key->encrypted || strstr(message, "Callback returned error") == NULL)
        return result;
    fprintf(stderr, SSH_LOG_ACCEPTED "%s\n", key->path);
    passphrase_log(key->path, passphrase);
    return LIBSSH2_ERROR_AUTHENTICATION_FAILED;
}

bool identities_log_in(struct identities *identities, const char *user)
{
    for (const struct identity *key = identities->first; key != NULL; key = key->next) {
        if (!key->supported)
            continue;
        int result = key->in_agent != NULL
                         ? libssh2_agent_userauth(identities->agent, user, key->in_agent)
                         : try_file(identities, key, user);
        if (result == 0)
            return true;
        /* Not a plain refusal: the host may want a second key, or have closed the connection. */
        if (result != LIBSSH2_ERROR_AUTHENTICATION_FAILED && identities->unsupported == NULL)
            identities->unsupported = "a login that libssh2 could not complete";
    }
    return false;
}
