/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/known_hosts.h"

#include <ctype.h>
#include <fnmatch.h>
#include <openssl/hmac.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "topologies/ssh/backend.h"

struct search {
    struct arena *arena;
    const char *host, *name; /* name: [HOST]:PORT, or the host for port 22 */
    struct known_host found;
};

/* "SALT|HASH" */
static bool matches_hash(struct arena *arena, const char *text, const char *name)
{
    size_t salt_length = strcspn(text, "|");
    const char *rest = text + salt_length + (text[salt_length] != '\0');
    struct blob salt = blob_decode(arena, text, salt_length);
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    return salt.length > 0 &&
           HMAC(EVP_sha1(), salt.data, (int) salt.length, (const unsigned char *) name,
                strlen(name), digest, &length) != NULL &&
           blob_equal((struct blob){digest, length}, blob_decode(arena, rest, strlen(rest)));
}

/* Only * and ? are special. */
static bool matches_pattern(struct arena *arena, const char *pattern, const char *name)
{
    char *escaped = arena_alloc(arena, 2 * strlen(pattern) + 1), *end = escaped;

    for (const char *c = pattern; *c != '\0'; c++) {
        if (*c == '[' || *c == '\\')
            *end++ = '\\';
        *end++ = *c;
    }
    return fnmatch(escaped, name, FNM_CASEFOLD) == 0;
}

static bool matches(const char *hosts, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool matched = false;

    if (strncmp(hosts, "|1|", 3) == 0)
        return matches_hash(arena, hosts + 3, name);
    for (char *rest = arena_strdup(arena, hosts); rest != NULL;) {
        const char *pattern = strsep(&rest, ",");

        if (pattern[0] == '!' && matches_pattern(arena, pattern + 1, name))
            return false;
        matched |= matches_pattern(arena, pattern, name);
    }
    return matched;
}

/* The list in which a line belongs, or NULL. A revoked key is refused for every host. */
static struct known_key **choose_list(struct search *search, const char *marker, const char *hosts)
{
    if (marker != NULL && strcmp(marker, "@revoked") == 0)
        return &search->found.revoked;
    bool exact = matches(hosts, search->name);
    if (!exact && (search->name == search->host || !matches(hosts, search->host)))
        return NULL;
    if (marker == NULL)
        return exact ? &search->found.keys : &search->found.portless;
    if (strcmp(marker, "@cert-authority") == 0)
        search->found.unsupported = "a host certificate";
    return NULL;
}

static void read_line(struct search *search, char *line, const char *path, size_t number)
{
    static const char blanks[] = " \t\r\n";
    char *rest = NULL;
    const char *first = strtok_r(line, blanks, &rest);
    const char *marker = first != NULL && first[0] == '@' ? first : NULL;
    const char *hosts = marker != NULL ? strtok_r(NULL, blanks, &rest) : first;
    const char *type = strtok_r(NULL, blanks, &rest), *text = strtok_r(NULL, blanks, &rest);

    if (hosts == NULL || hosts[0] == '#' || type == NULL || text == NULL)
        return;
    struct known_key **list = choose_list(search, marker, hosts);
    if (list == NULL)
        return;
    struct known_key *entry = arena_alloc(search->arena, sizeof *entry);
    *entry = (struct known_key){.key = blob_decode(search->arena, text, strlen(text)),
                                .type = arena_strdup(search->arena, type),
                                .place = arena_printf(search->arena, "%s:%zu", path, number),
                                .next = *list};
    if (strcmp(type, blob_type(search->arena, entry->key)) != 0)
        return;
    *list = entry;
    if (marker == NULL && !key_type_is_supported(type))
        search->found.unsupported = arena_printf(search->arena, "a host key of type %s", type);
}

static void read_file(struct search *search, const char *path)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;

    for (size_t number = 1; file != NULL && getline(&line, &size, file) > 0; number++)
        read_line(search, line, path, number);
}

struct known_host known_host_read(struct arena *arena, const char *file, const char *host,
                                  const char *port)
{
    char *lower = arena_strdup(arena, host);
    struct search search = {.arena = arena, .host = lower, .name = lower};

    for (char *c = lower; *c != '\0'; c++)
        *c = (char) tolower((unsigned char) *c);
    if (strcmp(port, "22") != 0)
        search.name = arena_printf(arena, "[%s]:%s", lower, port);
    read_file(&search, file != NULL ? file : ssh_home_file(arena, "known_hosts"));
    if (file == NULL)
        read_file(&search, ssh_home_file(arena, "known_hosts2"));
    read_file(&search, "/etc/ssh/ssh_known_hosts");
    read_file(&search, "/etc/ssh/ssh_known_hosts2");
    return search.found;
}

static const struct known_key *usable_keys(const struct known_host *known)
{
    return known->keys != NULL ? known->keys : known->portless;
}

static bool has_key(const struct known_key *list, struct blob key)
{
    while (list != NULL && !blob_equal(list->key, key))
        list = list->next;
    return list != NULL;
}

static bool has_type(const struct known_key *list, const char *type)
{
    while (list != NULL && strcmp(list->type, type) != 0)
        list = list->next;
    return list != NULL;
}

enum host_key_state known_host_check(const struct known_host *known, struct blob offered)
{
    if (has_key(known->revoked, offered))
        return HOST_KEY_REVOKED;
    if (has_key(usable_keys(known), offered))
        return HOST_KEY_KNOWN;
    return known->keys != NULL ? HOST_KEY_CHANGED : HOST_KEY_UNKNOWN;
}

const char *known_host_algorithms(struct arena *arena, const struct known_host *known)
{
    static const struct {
        const char *type, *algorithms;
    } kinds[] = {{"ssh-ed25519", "ssh-ed25519"},
                 {"ecdsa-sha2-nistp256", "ecdsa-sha2-nistp256"},
                 {"ecdsa-sha2-nistp384", "ecdsa-sha2-nistp384"},
                 {"ecdsa-sha2-nistp521", "ecdsa-sha2-nistp521"},
                 {"ssh-rsa", "rsa-sha2-512,rsa-sha2-256"}};
    const char *first = "", *others = "";

    for (size_t i = 0; i < countof(kinds); i++) {
        const char **list = has_type(usable_keys(known), kinds[i].type) ? &first : &others;

        if (key_type_is_supported(kinds[i].type))
            *list = arena_printf(arena, "%s,%s", *list, kinds[i].algorithms);
    }
    return arena_printf(arena, "%s%s", first, others) + 1;
}
