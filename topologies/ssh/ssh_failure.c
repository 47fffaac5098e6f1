/* SPDX-License-Identifier: MIT */
/* Turns the log of ssh or ordeal-ssh into one error with a hint. */
#include <ctype.h>
#include <poll.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "topologies/ssh/backend.h"
#include "topologies/ssh/ssh_client.h"

enum { LOG_MAX = 256 * 1024, EXIT_WAIT_MS = 200 };

/* What the log says about the last host that was reached, which may be a jump host. */
struct hop {
    const char *host, *port, *user, *host_key;
    const char *unknown, *changed, *revoked, *offending;
    const char *accepted, *no_passphrase, *passphrase, *unprotected, *unreadable, *denied;
    const char *unresolved, *unconnected, *not_forwarded, *needs_openssh, *misconfigured;
    const char *command;
    const char *last; /* the last line that is not routine */
};

#define FIELD(name) offsetof(struct hop, name)

/* A field gets what follows its phrase in the line, or the whole line. */
static const struct phrase {
    const char *text;
    size_t field;
    bool whole;
} phrases[] = {
    {SSH_LOG_HOST_KEY, FIELD(host_key), false},
    {"debug1: Server host certificate: ", FIELD(host_key), false},
    {SSH_LOG_UNKNOWN, FIELD(unknown), false},
    {SSH_LOG_CHANGED, FIELD(changed), true},
    {SSH_LOG_REVOKED, FIELD(revoked), true},
    {SSH_LOG_OFFENDING, FIELD(offending), false},
    {SSH_LOG_ACCEPTED, FIELD(accepted), false},
    {SSH_LOG_NO_PASSPHRASE, FIELD(no_passphrase), false},
    {SSH_LOG_PASSPHRASE, FIELD(passphrase), false},
    {"' are too open", FIELD(unprotected), true},
    {"Load key \"", FIELD(unreadable), true},
    {SSH_LOG_DENIED, FIELD(denied), true},
    {"Too many authentication failures", FIELD(denied), true},
    {SSH_LOG_UNRESOLVED, FIELD(unresolved), false},
    {SSH_LOG_UNCONNECTED, FIELD(unconnected), false},
    {"open failed: ", FIELD(not_forwarded), false},
    {SSH_LOG_NEEDS_OPENSSH, FIELD(needs_openssh), false},
    {": line ", FIELD(misconfigured), true},
    {" line ", FIELD(misconfigured), true},
    {"Bad owner or permissions", FIELD(misconfigured), true},
    {SSH_LOG_COMMAND, FIELD(command), false},
};

static bool is_routine(const char *line)
{
    static const char *const starts[] = {
        "debug",   SSH_LOG_AUTHENTICATED, "Transferred: ",  "Bytes per second",
        "OpenSSH", "no such identity",    "Killed by sign", "Connection closed by UNKNOWN"};

    for (size_t i = 0; i < countof(starts); i++)
        if (text_starts_with(line, starts[i]))
            return true;
    return line[0] == '\0';
}

/* "HOST:PORT as 'USER'" */
static void begin_hop(struct hop *hop, char *text)
{
    char *host = strsep(&text, " "), *colon = strrchr(host, ':');

    *hop = (struct hop){.host = host, .port = colon != NULL ? colon + 1 : "22"};
    if (colon != NULL)
        *colon = '\0';
    strsep(&text, "'");
    hop->user = text != NULL ? strsep(&text, "'") : "";
}

static void match_phrases(struct hop *hop, const char *line)
{
    for (size_t i = 0; i < countof(phrases); i++) {
        const char *found = strstr(line, phrases[i].text);
        const char **field = (const char **) (void *) ((char *) hop + phrases[i].field);

        if (found != NULL && *field == NULL &&
            text_starts_with(line, "debug") == text_starts_with(phrases[i].text, "debug"))
            *field = phrases[i].whole ? line : found + strlen(phrases[i].text);
    }
}

static void read_line(struct hop *hop, char *line)
{
    line[strcspn(line, "\r")] = '\0';
    for (char *c = line; *c != '\0'; c++)
        *c = iscntrl((unsigned char) *c) ? ' ' : *c;
    if (!is_routine(line))
        hop->last = line;
    if (hop->command != NULL) /* the command wrote the rest */
        return;
    if (text_starts_with(line, SSH_LOG_HOP))
        begin_hop(hop, line + strlen(SSH_LOG_HOP));
    else if (text_starts_with(line, SSH_LOG_AUTHENTICATED))
        *hop = (struct hop){.host = hop->host, .port = hop->port, .user = hop->user};
    else
        match_phrases(hop, line);
}

static struct hop read_log(struct arena *arena, const struct ssh_stream *stream)
{
    struct pollfd exited = {.fd = stream->process.pidfd, .events = POLLIN};
    char *text = arena_alloc(arena, LOG_MAX + 1);
    struct stat log = {0};

    if (stream->process.pid > 0) /* ssh closes the stream before it logs why */
        poll(&exited, 1, EXIT_WAIT_MS);
    bool is_long = fstat(stream->errors_fd, &log) == 0 && log.st_size > LOG_MAX;
    struct hop hop = {.command = is_long ? "" : NULL};
    if (pread(stream->errors_fd, text, LOG_MAX, is_long ? log.st_size - LOG_MAX : 0) < 0)
        return hop;
    while (text != NULL)
        read_line(&hop, strsep(&text, "\n"));
    return hop;
}

const char *ssh_locked_key(struct arena *arena, struct ssh_stream *stream)
{
    struct hop hop = read_log(arena, stream);

    return hop.denied != NULL ? hop.no_passphrase : NULL;
}

/* ---- errors ---- */

static enum status with_hint(struct error *err, enum status status, const char *hint)
{
    error_hint(err, "%s", hint);
    return status;
}

enum status ssh_openssh_missing(const char *reason, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "ssh is not installed, and is needed for %s", reason);
    return with_hint(err, STATUS_UNSUPPORTED,
                     "Install the package openssh-client (openssh-clients on RHEL).");
}

/* The name under which known_hosts lists the host. */
static const char *listed_name(struct arena *arena, const struct hop *hop)
{
    if (strcmp(hop->port, "22") == 0)
        return hop->host;
    return arena_printf(arena, "[%s]:%s", hop->host, hop->port);
}

/* "TYPE FINGERPRINT". A certificate is logged with the fingerprint of its key, and more. */
static const char *plain_key(struct arena *arena, const char *logged)
{
    static const char suffix[] = "-cert-v01@openssh.com";
    const char *found = strstr(logged, suffix);

    if (found == NULL)
        return logged;
    const char *rest = found + strlen(suffix);
    return arena_printf(arena, "%.*s%.*s", (int) (found - logged), logged, (int) strcspn(rest, ","),
                        rest);
}

static void hint_at_adding(struct arena *arena, const struct ssh_client *client,
                           const struct hop *hop, const char *first, struct error *err)
{
    const char *file = client->options.known_hosts;
    bool may_jump = client->options.jump != NULL || client->user_config != NULL;

    error_hint(
        err,
        "Compare it with `ssh-keygen -lf /etc/ssh/ssh_host_TYPE_key.pub` on that host. If "
        "they agree, %sadd the key: `ssh-keyscan -p %s %s >> %s`%s.",
        first, hop->port, hop->host, file != NULL ? file : ssh_home_file(arena, "known_hosts"),
        may_jump ? ", or log in once with ssh. --known-hosts overrides UserKnownHostsFile" : "");
}

static enum status host_key_error(struct arena *arena, const struct ssh_client *client,
                                  const struct hop *hop, struct error *err)
{
    const char *state = hop->changed != NULL   ? "has changed"
                        : hop->unknown != NULL ? "is unknown"
                                               : "is revoked";

    error_set(err, STATUS_REFUSED, "the SSH host key of %s %s: %s", listed_name(arena, hop), state,
              plain_key(arena, hop->host_key));
    if (hop->changed != NULL && hop->offending != NULL)
        error_detail(err, "It was known by the %s.", hop->offending);
    if (hop->changed != NULL)
        hint_at_adding(arena, client, hop, "remove the old key with `ssh-keygen -R` and ", err);
    else if (hop->unknown != NULL)
        hint_at_adding(arena, client, hop, "", err);
    else
        error_hint(err, "Give the host a new key.");
    return STATUS_REFUSED;
}

static enum status passphrase_error(const struct hop *hop, struct error *err)
{
    if (hop->no_passphrase != NULL)
        error_set(err, STATUS_REFUSED, "SSH key %s needs a passphrase", hop->no_passphrase);
    else
        error_set(err, STATUS_REFUSED, "the passphrase for SSH key %s is wrong%s", hop->passphrase,
                  hop->accepted != NULL ? "" : ", or the host does not accept the key");
    error_hint(err, "Enter it on a terminal, set %s, or add the key to ssh-agent.",
               secret_variable(SECRET_PASSPHRASE));
    return STATUS_REFUSED;
}

static enum status login_error(const struct ssh_client *client, const struct hop *hop,
                               struct error *err)
{
    const char *cause = hop->unprotected != NULL  ? hop->unprotected
                        : hop->unreadable != NULL ? hop->unreadable
                                                  : hop->denied;

    if (hop->no_passphrase != NULL || hop->passphrase != NULL)
        return passphrase_error(hop, err);
    error_set(err, STATUS_REFUSED, "%s refused the SSH login of user %s: %s", hop->host, hop->user,
              cause);
    if (hop->unprotected != NULL)
        return with_hint(err, STATUS_REFUSED, "Restrict the key to its owner with chmod 600.");
    if (hop->accepted != NULL && client->helper == NULL) {
        error_detail(err, "A passphrase needs ordeal-ssh: %s", client->helper_problem);
        return with_hint(err, STATUS_REFUSED, "If the key has a passphrase, add it to ssh-agent.");
    }
    return with_hint(err, STATUS_REFUSED,
                     "Check the user name, and that the user's authorized_keys has your public "
                     "key. Choose a key with --identity or ssh.key. Passwords are not used.");
}

/* ssh has read a copy of the file that the user named. */
static enum status config_error(const struct ssh_client *client, const char *line,
                                struct error *err)
{
    const struct memory_file *copy = client->config_copy;
    bool in_copy = copy != NULL && text_starts_with(line, copy->path);

    return error_set(err, STATUS_INVALID, "ssh rejects its configuration: %s%s",
                     in_copy ? client->options.config : "",
                     in_copy ? line + strlen(copy->path) : line);
}

static bool was_rejected(const struct hop *hop)
{
    const char *cause = hop->unconnected != NULL ? hop->unconnected : hop->not_forwarded;

    return cause != NULL && strstr(cause, "Connection refused") != NULL;
}

static stored_status connection_error(const char *destination, const struct hop *hop,
                                      struct error *err)
{
    if (hop->unresolved != NULL) {
        error_set(err, STATUS_UNREACHABLE, "could not resolve host name %s", hop->unresolved);
        return with_hint(err, STATUS_UNREACHABLE,
                         "Check the name. If /etc/ssh/ssh_config or another file defines it, name "
                         "that file with --ssh-config or ssh.config. If only a jump host knows it, "
                         "name that with --jump or ssh.jump.");
    }
    if (hop->unconnected != NULL)
        error_set(err, STATUS_UNREACHABLE, "could not connect to %s", hop->unconnected);
    else if (hop->not_forwarded != NULL)
        error_set(err, STATUS_UNREACHABLE, "the jump host could not connect to %s: %s", destination,
                  hop->not_forwarded);
    else
        error_set(err, STATUS_UNREACHABLE, "could not log in to %s over SSH: %s", destination,
                  hop->last != NULL ? hop->last : "no answer");
    return with_hint(err, STATUS_UNREACHABLE,
                     "Check the address and the port, that sshd runs there, and that no firewall "
                     "is in the way. --jump or ssh.jump names a jump host. After failed logins, "
                     "sshd may block this address for a while (PerSourcePenalties). A rate limit, "
                     "such as `ufw limit ssh`, ends after 30 s without a connection.");
}

stored_status ssh_failure(struct ssh_stream *stream, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct hop hop = read_log(arena, stream);

    stream->rejected = hop.command == NULL && was_rejected(&hop);
    if (hop.command != NULL)
        return error_set(err, STATUS_UNREACHABLE, "the SSH connection to %s was closed%s%s",
                         stream->destination, hop.last != NULL ? ": " : "",
                         hop.last != NULL ? hop.last : "");
    if (hop.needs_openssh != NULL && hop.no_passphrase == NULL && hop.passphrase == NULL)
        return ssh_openssh_missing(hop.needs_openssh, err);
    if (hop.host == NULL && hop.misconfigured != NULL)
        return config_error(stream->client, hop.misconfigured, err);
    if (hop.host != NULL && hop.denied != NULL)
        return login_error(stream->client, &hop, err);
    if (hop.host != NULL && hop.host_key != NULL &&
        (hop.unknown != NULL || hop.changed != NULL || hop.revoked != NULL))
        return host_key_error(arena, stream->client, &hop, err);
    return connection_error(stream->destination, &hop, err);
}
