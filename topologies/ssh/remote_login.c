/* SPDX-License-Identifier: MIT */
/* From an SSH login, through sudo, to serve.sh running as root. */
#include <string.h>

#include "lib/base/clock.h"
#include "topologies/ssh/remote_link.h"
#include "topologies/ssh/ssh_client.h"

static const char remote_become_root_script[] = {
#embed "become_root.sh"
    , 0};
static const char remote_serve_script[] = {
#embed "serve.sh"
    , 0};

/* By default, sshd on a jump host begins to drop connections when ten are not yet authenticated. */
enum { LOGIN_TIMEOUT_MS = 45000, LOGINS_AT_ONCE = 8 };

/*
 * Announces itself and executes the next line. Between single quotes, this is the same text to sh,
 * zsh, fish and tcsh: it has no backslash, exclamation mark, newline or single quote.
 */
static const char bootstrap[] =
    "echo \"$0\" \"$1\"; IFS= read -r code && eval \"$(printf %b \"$code\")\"";

enum stage { QUEUED, LOGGING_IN, IN_SUDO, PROMPTED, PASSWORD_SENT, FINISHED };

struct attempt {
    struct arena *arena;
    struct ssh_client *client;
    struct remote_login *login;
    struct remote *remote;
    enum stage stage;
};

/* Whether the host wrote "MARKER word"; if so, everything up to there is dropped. */
static bool has_said(struct remote *remote, const char *word)
{
    char line[2 * REMOTE_MARKER_SIZE];
    size_t length = (size_t) snprintf(line, sizeof line, "%s %s\n", remote->marker, word);
    const char *text = buffer_text(&remote->received);
    const char *found = memmem(text, remote->received.length, line, length);

    if (found != NULL)
        buffer_consume(&remote->received, (size_t) (found - text) + length);
    return found != NULL;
}

static void fail(struct attempt *attempt, const char *hint)
{
    if (hint != NULL)
        error_hint(&attempt->login->error, "%s", hint);
    remote_close(attempt->remote);
    attempt->stage = FINISHED;
}

static void start(struct attempt *attempt)
{
    struct remote *remote = attempt->remote;

    link_begin(remote, LOGIN_TIMEOUT_MS);
    const char *command =
        arena_printf(attempt->arena, "exec /bin/sh -c '%s' %s user", bootstrap, remote->marker);
    attempt->stage = LOGGING_IN;
    if (ssh_start(attempt->client, remote->destination, command, &remote->stream,
                  &attempt->login->error) != STATUS_OK)
        fail(attempt, NULL);
}

static void become_root(struct attempt *attempt)
{
    struct remote *remote = attempt->remote;

    link_put_code(remote, "set --");
    link_put_word(remote, remote->marker);
    link_put_word(remote, bootstrap);
    link_put_code(remote, "\n");
    link_put_code(remote, remote_become_root_script);
    link_end_line(remote);
    attempt->stage = IN_SUDO;
}

static void succeed(struct attempt *attempt)
{
    if (attempt->stage == PASSWORD_SENT)
        attempt->client->sudo.state = SUDO_ACCEPTED;
    link_put_code(attempt->remote, remote_serve_script); /* goes out with the first request */
    link_end_line(attempt->remote);
    attempt->login->remote = attempt->remote;
    attempt->stage = FINISHED;
}

/* ---- the sudo password ---- */

static const char *password_hint(struct arena *arena)
{
    return arena_printf(arena, "Enter the password on a terminal, or set %s.",
                        secret_variable(SECRET_SUDO_PASSWORD));
}

static void obtain_password(struct attempt *attempt)
{
    struct ssh_client *client = attempt->client;
    const char *given = secret_from_environment(SECRET_SUDO_PASSWORD);
    const char *prompt =
        arena_printf(attempt->arena, "sudo password for %s: ", attempt->remote->destination);

    if (given != NULL)
        snprintf(client->sudo.password, SECRET_SIZE, "%s", given);
    bool known = given != NULL || secret_ask(prompt, client->sudo.password);
    client->sudo.state = known ? SUDO_UNTRIED : SUDO_MISSING;
}

static void answer_prompt(struct attempt *attempt)
{
    struct ssh_client *client = attempt->client;
    struct remote *remote = attempt->remote;

    if (client->sudo.state == SUDO_UNASKED)
        obtain_password(attempt);
    if (client->sudo.state == SUDO_MISSING || client->sudo.state == SUDO_REJECTED) {
        error_set(&attempt->login->error, STATUS_REFUSED, "sudo on %s needs a password%s",
                  remote->destination,
                  client->sudo.state == SUDO_MISSING
                      ? ""
                      : "; the one given was wrong on another host and was not tried here");
        fail(attempt, password_hint(attempt->arena));
        return;
    }
    remote->input = client->sudo.password;
    remote->input_left = strlen(client->sudo.password);
    buffer_puts(&remote->trailer, "\n");
    remote->deadline_ns = deadline_in_ms(remote->timeout_ms);
    attempt->stage = PASSWORD_SENT;
}

static void reject_password(struct attempt *attempt)
{
    if (attempt->client->sudo.state != SUDO_ACCEPTED)
        attempt->client->sudo.state = SUDO_REJECTED;
    error_set(&attempt->login->error, STATUS_REFUSED, "wrong sudo password for %s",
              attempt->remote->destination);
    fail(attempt, password_hint(attempt->arena));
}

/* ---- failures ---- */

static void sudo_ended(struct attempt *attempt, const char *line)
{
    const char *text = buffer_text(&attempt->remote->received);
    const char *refusal = strstr(text, "not in the sudoers file") != NULL
                              ? "the user is not in the sudoers file"
                              : line;

    if (attempt->stage == PASSWORD_SENT && strstr(text, "incorrect password") != NULL) {
        reject_password(attempt);
        return;
    }
    error_set(&attempt->login->error, STATUS_REFUSED, "sudo failed on %s: %s",
              attempt->remote->destination, refusal);
    fail(attempt, strstr(text, "must have a tty") != NULL
                      ? "Add \"Defaults:USER !requiretty\" to sudoers, or log in as root."
                      : "The user needs the right to run /bin/sh as root, as with "
                        "\"USER ALL=(root) ALL\" in sudoers.");
}

static void stream_ended(struct attempt *attempt)
{
    struct remote *remote = attempt->remote;
    const char *line =
        link_last_line(attempt->arena, buffer_text(&remote->received), remote->received.length);

    if (attempt->stage == LOGGING_IN && ssh_ask_passphrase(&remote->stream)) {
        remote_close(remote);
        attempt->stage = QUEUED;
    } else if (attempt->stage != LOGGING_IN && line[0] != '\0')
        sudo_ended(attempt, line);
    else {
        ssh_failure(&remote->stream, &attempt->login->error);
        if (line[0] != '\0')
            error_context(&attempt->login->error, "the login shell wrote \"%s\"", line);
        fail(attempt, NULL);
    }
}

static void stalled(struct attempt *attempt)
{
    error_set(&attempt->login->error, STATUS_TIMEOUT, "%s %s did not finish within %d s",
              attempt->stage == LOGGING_IN ? "the SSH login to" : "sudo on",
              attempt->remote->destination, LOGIN_TIMEOUT_MS / 1000);
    fail(attempt, "Check that `ssh HOST sudo true` asks for nothing but a password.");
}

/* ---- all hosts ---- */

static void follow_sudo(struct attempt *attempt)
{
    struct remote *remote = attempt->remote;

    if (has_said(remote, "root"))
        succeed(attempt);
    else if (has_said(remote, "no-sudo")) {
        error_set(&attempt->login->error, STATUS_UNSUPPORTED, "sudo is not installed on %s",
                  remote->destination);
        fail(attempt, "Install sudo there, or log in as root.");
    } else if (has_said(remote, "password")) {
        if (attempt->stage == PASSWORD_SENT)
            reject_password(attempt);
        else
            attempt->stage = PROMPTED;
    }
}

static void advance(struct attempt *attempt)
{
    enum status status = link_transfer(attempt->remote);

    if (status == STATUS_UNREACHABLE)
        stream_ended(attempt);
    else if (status != STATUS_OK)
        stalled(attempt);
    else if (attempt->stage != LOGGING_IN)
        follow_sudo(attempt);
    else if (has_said(attempt->remote, "user"))
        become_root(attempt);
}

static size_t count_at(const struct attempt *attempts, size_t count, enum stage stage)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++)
        found += attempts[i].stage == stage;
    return found;
}

/*
 * Starts what waits for its turn. One host at a time tries a password that none has accepted, so
 * that a typing error does not lock an account that the hosts share.
 */
static void release_waiting(struct attempt *attempts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct attempt *attempt = &attempts[i];

        if (attempt->stage == QUEUED && count_at(attempts, count, LOGGING_IN) < LOGINS_AT_ONCE)
            start(attempt);
        else if (attempt->stage == PROMPTED && (attempt->client->sudo.state != SUDO_UNTRIED ||
                                                count_at(attempts, count, PASSWORD_SENT) == 0))
            answer_prompt(attempt);
    }
}

static bool is_talking(const struct attempt *attempt)
{
    return attempt->stage == LOGGING_IN || attempt->stage == IN_SUDO ||
           attempt->stage == PASSWORD_SENT;
}

static struct attempt new_attempt(struct arena *arena, struct ssh_client *client,
                                  struct remote_login *login)
{
    struct remote *remote = arena_alloc(arena, sizeof *remote);

    remote->stream = (struct ssh_stream){.fd = -1, .errors_fd = -1, .process.pidfd = -1};
    remote->destination = arena_strdup(arena, login->destination);
    login->remote = NULL;
    error_clear(&login->error);
    return (struct attempt){.arena = arena, .client = client, .login = login, .remote = remote};
}

void remote_open_all(struct arena *arena, struct ssh_client *client, struct remote_login *logins,
                     size_t count)
{
    struct attempt *attempts = arena_array(arena, count, sizeof *attempts);
    struct remote **talking = arena_array(arena, count, sizeof(struct remote *));

    for (size_t i = 0; i < count; i++)
        attempts[i] = new_attempt(arena, client, &logins[i]);
    while (count_at(attempts, count, FINISHED) < count) {
        release_waiting(attempts, count);
        for (size_t i = 0; i < count; i++)
            talking[i] = is_talking(&attempts[i]) ? attempts[i].remote : NULL;
        link_wait(talking, count);
        for (size_t i = 0; i < count; i++)
            if (talking[i] != NULL)
                advance(&attempts[i]);
    }
}
