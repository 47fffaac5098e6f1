/* SPDX-License-Identifier: MIT */
/*
 * ordeal-ssh runs one command on another host with libssh2. If it meets something that only the
 * system's ssh can do, it executes that instead; it has not touched stdin or stdout by then.
 */
#include <getopt.h>
#include <pwd.h>
#include <string.h>

#include "lib/base/owned.h"
#include "topologies/ssh/backend.h"
#include "topologies/ssh/client/identities.h"
#include "topologies/ssh/client/known_hosts.h"
#include "topologies/ssh/client/passphrase.h"
#include "topologies/ssh/client/relay.h"

enum { EXIT_USAGE = 2, OPENSSH_WORDS_MIN = 3 };

static const char usage[] =
    "usage: ordeal-ssh [--user USER] [--port N] [--key FILE] [--known-hosts FILE]\n"
    "                  -- ssh [OPTION...] HOST COMMAND\n"
    "       ordeal-ssh --locked-key [--key FILE]\n"
    "ordeal runs this program.\n";

struct login {
    struct arena *arena;
    const char *user, *host, *port, *key, *known_hosts, *command;
    char **openssh; /* its command line */
    bool locked_key;
    struct transport *transport;
};

static bool read_options(int argc, char **argv, struct login *login)
{
    static const struct option options[] = {
        {"user", required_argument, NULL, 0}, {"port", required_argument, NULL, 0},
        {"key", required_argument, NULL, 0},  {"known-hosts", required_argument, NULL, 0},
        {"locked-key", no_argument, NULL, 1}, {0}};
    const char **values[] = {&login->user, &login->port, &login->key, &login->known_hosts};

    for (int index = 0, kind; (kind = getopt_long(argc, argv, "+", options, &index)) != -1;)
        if (kind == 0)
            *values[index] = optarg;
        else if (kind == 1)
            login->locked_key = true;
        else
            return false;
    if (argc - optind < OPENSSH_WORDS_MIN)
        return login->locked_key;
    login->openssh = argv + optind;
    login->host = argv[argc - 2];
    login->command = argv[argc - 1];
    return true;
}

/* Returns only if `reason` is NULL or ssh is missing. */
static void hand_over(const struct login *login, const char *reason)
{
    if (reason == NULL)
        return;
    execvp(login->openssh[0], login->openssh);
    fprintf(stderr, SSH_LOG_NEEDS_OPENSSH "%s\n", reason);
}

static bool shake_hands(const struct login *login, const struct known_host *known)
{
    int result = transport_handshake(login->transport, known_host_algorithms(login->arena, known));

    if (result == LIBSSH2_ERROR_KEX_FAILURE || result == LIBSSH2_ERROR_KEY_EXCHANGE_FAILURE ||
        result == LIBSSH2_ERROR_METHOD_NOT_SUPPORTED)
        hand_over(login, "this host's algorithms");
    else if (result != 0)
        transport_log_error(login->transport, "the handshake failed");
    return result == 0;
}

static bool check_host_key(const struct login *login, const struct known_host *known)
{
    size_t length = 0;
    const char *key = libssh2_session_hostkey(login->transport->session, &length, NULL);
    struct blob offered = {(const unsigned char *) key, key != NULL ? length : 0};
    enum host_key_state state = known_host_check(known, offered);

    fprintf(stderr, SSH_LOG_HOST_KEY "%s\n", blob_fingerprint(login->arena, offered));
    if (state == HOST_KEY_UNKNOWN || state == HOST_KEY_CHANGED)
        hand_over(login, known->unsupported);
    if (state == HOST_KEY_UNKNOWN)
        fprintf(stderr, "No " SSH_LOG_UNKNOWN "%s\n", login->host);
    else if (state == HOST_KEY_REVOKED)
        fputs("The host key is" SSH_LOG_REVOKED "in a known_hosts file\n", stderr);
    else if (state == HOST_KEY_CHANGED)
        fprintf(stderr, SSH_LOG_OFFENDING "%s key in %s\nThe host key" SSH_LOG_CHANGED "\n",
                known->keys->type, known->keys->place);
    return state == HOST_KEY_KNOWN;
}

static bool authenticate(const struct login *login, struct identities *identities)
{
    if (identities_log_in(identities, login->user)) {
        fprintf(stderr, SSH_LOG_AUTHENTICATED "%s\n", login->host);
        return true;
    }
    hand_over(login, identities->unsupported);
    fprintf(stderr, SSH_LOG_DENIED "%s).\n",
            identities->first != NULL ? "publickey" : "no key in ssh-agent or ~/.ssh");
    return false;
}

/* Since 9.8, sshd blocks an address whose connections end without a login (PerSourcePenalties). */
static bool may_need_openssh(const struct identities *identities, const struct known_host *known)
{
    const struct known_key *key = known->keys != NULL ? known->keys : known->portless;

    while (key != NULL && !key_type_is_supported(key->type))
        key = key->next;
    return identities->unsupported != NULL || (key == NULL && known->unsupported != NULL);
}

static int log_in(const struct login *login, struct identities *identities)
{
    struct known_host known =
        known_host_read(login->arena, login->known_hosts, login->host, login->port);

    if (may_need_openssh(identities, &known))
        execvp(login->openssh[0], login->openssh); /* if it is missing, a later step says so */
    if (!transport_connect(login->transport, login->host, login->port))
        return EXIT_SSH_FAILURE;
    fprintf(stderr, SSH_LOG_HOP "%s:%s as '%s'\n", login->host, login->port, login->user);
    if (!shake_hands(login, &known) || !check_host_key(login, &known) ||
        !authenticate(login, identities))
        return EXIT_SSH_FAILURE;
    return relay_command(login->transport, login->command);
}

static int run(struct login *login)
{
    login->transport = transport_new(login->arena);
    if (login->transport == NULL) {
        fputs("could not initialize libssh2\n", stderr);
        return EXIT_SSH_FAILURE;
    }
    struct identities identities =
        identities_find(login->arena, login->transport->session, login->key);
    if (!login->locked_key)
        return log_in(login, &identities);
    const char *path = identities_locked_key(&identities);
    return path == NULL || fputs(path, stdout) >= 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct passwd *account = getpwuid(getuid());
    struct login login = {.arena = arena,
                          .user = account != NULL ? arena_strdup(arena, account->pw_name) : "",
                          .port = "22"};

    if (argc == 2 && argv[1][0] != '-' && getenv(SSH_PASSPHRASES_VARIABLE) != NULL)
        return passphrase_answer(arena, argv[1]);
    if (!read_options(argc, argv, &login)) {
        fputs(usage, stderr);
        return EXIT_USAGE;
    }
    return run(&login);
}
