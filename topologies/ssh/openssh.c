/* SPDX-License-Identifier: MIT */
/*
 * The configuration file for the system's ssh. Unlike options on the command line, it also applies
 * to jump hosts. ssh takes the first value that it reads, so the file has what Ordeal requires,
 * then includes the user's and the system's files, and ends with defaults.
 */
#include <pwd.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "topologies/ssh/backend.h"
#include "topologies/ssh/ssh_client.h"

enum { CONFIG_MAX = 16 * 1024 * 1024, CHUNK = 4096 };

static const char required[] =
    /* Host keys are checked, and no file is changed. */
    "StrictHostKeyChecking yes\nNoHostAuthenticationForLocalhost no\nUpdateHostKeys no\n"
    "CheckHostIP no\nControlMaster no\nControlPath none\n"
    /* The only prompt is for a passphrase. */
    "PasswordAuthentication no\nKbdInteractiveAuthentication no\nNumberOfPasswordPrompts 1\n"
    "AddKeysToAgent no\n"
    /* One command and its bytes. */
    "RequestTTY no\nRemoteCommand none\nSessionType default\nStdinNull no\nEscapeChar none\n"
    "ForkAfterAuthentication no\nPermitLocalCommand no\nClearAllForwardings yes\n"
    "ForwardAgent no\nForwardX11 no\nTunnel no\n"
    /* Only this level logs the fingerprint of an unknown key. */
    "LogLevel DEBUG1\nFingerprintHash sha256\nVisualHostKey no\n";

/* A quoted argument, in which `special` characters are taken literally when they follow `escape`.
 */
static void put_quoted(struct buffer *text, const char *path, const char *special,
                       const char *escape)
{
    buffer_puts(text, " \"");
    for (const char *c = path; *c != '\0'; c++)
        buffer_printf(text, "%s%s%c", strchr(special, *c) != NULL ? escape : "",
                      strchr("\"\\", *c) != NULL ? "\\" : "", *c == '\n' ? '?' : *c);
    buffer_puts(text, "\"");
}

static void put_files(struct buffer *text, const char *keyword, const char *path,
                      const char *second)
{
    if (path == NULL)
        return;
    buffer_puts(text, keyword);
    put_quoted(text, path, "%", "%");
    if (second != NULL)
        put_quoted(text, second, "%", "%");
    buffer_puts(text, "\n");
}

static void put_include(struct buffer *text, const char *path)
{
    buffer_puts(text, "Include");
    put_quoted(text, path, "*?[", "\\\\");
    buffer_puts(text, "\n");
}

/* ssh finds ~ in the account database, not in HOME. */
static bool home_is_moved(struct arena *arena)
{
    const char *used = ssh_home_file(arena, "");
    const struct passwd *account = getpwuid(getuid());

    return account == NULL || strcmp(used, arena_printf(arena, "%s/.ssh/", account->pw_dir)) != 0;
}

static void put_defaults(struct buffer *text, const struct ssh_client *client)
{
    static const char *const keys[] = {SSH_DEFAULT_KEYS};
    struct arena *arena = client->arena;
    bool may_jump = client->options.jump != NULL || client->user_config != NULL;

    buffer_printf(text, "ConnectTimeout %d\nServerAliveInterval %d\nServerAliveCountMax %d\n",
                  SSH_CONNECT_SECONDS, SSH_KEEPALIVE_SECONDS, SSH_KEEPALIVE_COUNT);
    put_files(text, "UserKnownHostsFile", ssh_home_file(arena, "known_hosts"),
              ssh_home_file(arena, "known_hosts2"));
    /* Naming a key turns off the default keys, which a jump host may need. */
    if (client->options.key != NULL ? may_jump : home_is_moved(arena))
        for (size_t i = 0; i < countof(keys); i++)
            put_files(text, "IdentityFile", ssh_home_file(arena, keys[i]), NULL);
}

/* Include refuses a file that others may write, as in many CI checkouts; ssh -F does not. */
static enum status copy_config(struct ssh_client *client, struct error *err)
{
    const char *path = client->options.config;
    OWNED_BUFFER struct buffer text = BUFFER(CONFIG_MAX);
    OWNED_FILE FILE *file = fopen(path, "re");
    char chunk[CHUNK];

    while (file != NULL && !feof(file) && !ferror(file) && !text.overflow)
        buffer_append(&text, chunk, fread(chunk, 1, sizeof chunk, file));
    if (file == NULL || ferror(file))
        return error_system(err, "could not read SSH configuration file %s", path);
    if (text.overflow)
        return error_set(err, STATUS_INVALID, "SSH configuration file %s is too large", path);
    client->user_config = text.length > 0 ? path : NULL;
    return memory_file_new(client->arena, buffer_text(&text), &client->config_copy, err);
}

static enum status find_user_config(struct ssh_client *client, struct error *err)
{
    const char *path = ssh_home_file(client->arena, "config");
    struct stat file;

    if (client->options.config != NULL)
        return copy_config(client, err);
    client->user_config = stat(path, &file) == 0 && file.st_size > 0 ? path : NULL;
    return STATUS_OK;
}

enum status openssh_configure(struct ssh_client *client, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(CONFIG_MAX);

    TRY(find_user_config(client, err));
    buffer_printf(&text, "%sBatchMode %s\n", required, client->helper != NULL ? "no" : "yes");
    put_files(&text, "IdentityFile", client->options.key, NULL);
    put_files(&text, "UserKnownHostsFile", client->options.known_hosts, NULL);
    if (client->config_copy != NULL)
        put_include(&text, client->config_copy->path);
    else {
        put_include(&text, ssh_home_file(client->arena, "config"));
        put_include(&text, "/etc/ssh/ssh_config");
    }
    put_defaults(&text, client);
    return memory_file_new(client->arena, buffer_text(&text), &client->config, err);
}
