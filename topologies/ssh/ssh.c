/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/os/own_process.h"
#include "topologies/ssh/backend.h"
#include "topologies/ssh/destination.h"
#include "topologies/ssh/passphrases.h"
#include "topologies/ssh/ssh_client.h"

enum { ARGUMENTS_MAX = 40, PROBE_MS = 10000, DEFAULT_PORT = 22 };

struct arguments {
    const char *items[ARGUMENTS_MAX];
    size_t count;
};

static void add(struct arguments *arguments, const char *item)
{
    arguments->items[arguments->count++] = item;
}

static void add_option(struct arguments *arguments, const char *name, const char *value)
{
    if (value == NULL)
        return;
    add(arguments, name);
    add(arguments, value);
}

/* ---- the client ---- */

static enum status check_file(const char *what, const char *path, struct error *err)
{
    struct stat file;

    if (path == NULL)
        return STATUS_OK;
    if (access(path, R_OK) != 0 || stat(path, &file) != 0)
        return error_set(err, STATUS_INVALID, "could not read %s %s: %s", what, path,
                         strerror(errno));
    if (S_ISDIR(file.st_mode))
        return error_set(err, STATUS_INVALID, "%s %s is a directory", what, path);
    return STATUS_OK;
}

static enum status check_jump(struct arena *arena, const char *jump, struct error *err)
{
    char *rest = jump != NULL ? arena_strdup(arena, jump) : NULL;
    struct ssh_destination hop;

    while (rest != NULL)
        if (ssh_destination_parse(arena, strsep(&rest, ","), &hop, err) != STATUS_OK)
            return error_context(err, "jump host");
    return STATUS_OK;
}

static enum status check_options(struct arena *arena, const struct topology_ssh *options,
                                 struct error *err)
{
    TRY(check_file("SSH key", options->key, err));
    TRY(check_file("known hosts file", options->known_hosts, err));
    if (options->user != NULL && !ssh_user_is_valid(options->user))
        return error_set(err, STATUS_INVALID, "invalid SSH user name \"%s\"", options->user);
    return check_jump(arena, options->jump, err);
}

/* Finds out whether ordeal-ssh runs. Returns the key that every login will have to decrypt. */
static const char *probe_helper(struct ssh_client *client)
{
    char path[PATH_MAX];
    struct arguments arguments = {.items = {path, "--locked-key"}, .count = 2};
    struct process_spec spec = {.argv = arguments.items, .directory = ".", .timeout_ms = PROBE_MS};
    OWNED_RESULT struct process_result result = {0};
    struct error problem;

    add_option(&arguments, "--key", client->options.key);
    if (own_program_beside(path, sizeof path, "ordeal-ssh", &problem) != STATUS_OK ||
        process_run(&spec, &result, &problem) != STATUS_OK) {
        client->helper_problem = arena_strdup(client->arena, problem.message);
        return NULL;
    }
    client->helper = arena_strdup(client->arena, path);
    return result.output.length > 0 ? arena_strdup(client->arena, result.output.data) : NULL;
}

static void forget_password(void *client)
{
    explicit_bzero(((struct ssh_client *) client)->sudo.password, SECRET_SIZE);
}

enum status ssh_client_new(struct arena *arena, const struct topology_ssh *options,
                           struct ssh_client **ret_client, struct error *err)
{
    struct ssh_client *client = arena_alloc(arena, sizeof *client);

    TRY(check_options(arena, options, err));
    secret_take_environment();
    *client = (struct ssh_client){.arena = arena, .options = *options};
    arena_adopt(arena, client, forget_password);
    const char *locked_key = probe_helper(client);
    TRY(openssh_configure(client, err));
    TRY(passphrases_open(&client->passphrases, err));
    /* A configuration file may name other keys than the default ones. */
    if (locked_key != NULL && (options->key != NULL || client->user_config == NULL))
        passphrases_ask(locked_key);
    *ret_client = client;
    return STATUS_OK;
}

bool ssh_ask_passphrase(struct ssh_stream *stream)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *key = ssh_locked_key(arena, stream);

    return key != NULL && passphrases_ask(key) > stream->passphrase_count;
}

/* ---- streams ---- */

/* What only the system's ssh can do, as far as the options tell; ordeal-ssh finds the rest. */
static const char *needs_openssh(struct arena *arena, const struct ssh_client *client)
{
    if (client->options.jump != NULL)
        return "a jump host";
    if (client->user_config != NULL)
        return arena_printf(arena, "the configuration file %s", client->user_config);
    if (client->helper == NULL)
        return arena_printf(arena, "all logins, because ordeal-ssh does not run (%s)",
                            client->helper_problem);
    return NULL;
}

/* The jump hosts before `host`, which may be one of them itself; ssh would call that a loop. */
static const char *jumps_before(struct arena *arena, const char *jump, const char *host,
                                int64_t port)
{
    char *list = jump != NULL ? arena_strdup(arena, jump) : NULL;
    struct ssh_destination hop;

    for (char *rest = list; rest != NULL;) {
        const char *text = strsep(&rest, ",");

        if (ssh_destination_parse(arena, text, &hop, NULL) == STATUS_OK &&
            strcasecmp(hop.host, host) == 0 &&
            (hop.port != 0 ? hop.port : DEFAULT_PORT) == (port != 0 ? port : DEFAULT_PORT))
            return text == list ? NULL : arena_strndup(arena, jump, (size_t) (text - list) - 1);
    }
    return jump;
}

/* ordeal-ssh is followed by the command line of ssh, which it executes if it cannot log in. */
static void build_arguments(struct arena *arena, const struct ssh_client *client,
                            const struct ssh_destination *to, struct arguments *arguments)
{
    const char *user = to->user != NULL ? to->user : client->options.user;
    int64_t number = to->port != 0 ? to->port : client->options.port;
    const char *port = number != 0 ? arena_printf(arena, "%" PRId64, number) : NULL;

    if (needs_openssh(arena, client) == NULL) {
        add(arguments, client->helper);
        add_option(arguments, "--user", user);
        add_option(arguments, "--port", port);
        add_option(arguments, "--key", client->options.key);
        add_option(arguments, "--known-hosts", client->options.known_hosts);
        add(arguments, "--");
    }
    add(arguments, "ssh");
    add_option(arguments, "-F", client->config->path);
    add_option(arguments, "-l", user);
    add_option(arguments, "-p", port);
    add_option(arguments, "-J", jumps_before(arena, client->options.jump, to->host, number));
    add_option(arguments, "-o", client->options.key != NULL ? "IdentitiesOnly=yes" : NULL);
    add_option(arguments, "--", to->host);
}

static enum status start_backend(struct arena *arena, struct ssh_stream *stream,
                                 const char *const *argv, int child_end, struct error *err)
{
    const struct ssh_client *client = stream->client;
    const char *env[] = {
        arena_printf(arena, SSH_PASSPHRASES_VARIABLE "=%s", client->passphrases),
        arena_printf(arena, "SSH_ASKPASS=%s", client->helper != NULL ? client->helper : "false"),
        "SSH_ASKPASS_REQUIRE=force", NULL};
    struct process_spec spec = {.argv = argv, .env = env, .directory = "."};
    const int fds[] = {child_end, child_end, stream->errors_fd};
    const char *reason = needs_openssh(arena, client);
    enum status status = process_start_on(&spec, fds, &stream->process, err);

    if (status == STATUS_OK || reason == NULL || err == NULL || err->errnum != ENOENT)
        return status;
    return ssh_openssh_missing(reason, err);
}

static enum status open_stream(struct arena *arena, struct ssh_stream *stream,
                               const char *const *argv, struct error *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return error_system(err, "could not create a socket pair");
    OWNED_FD int child_end = ends[1];
    stream->fd = ends[0];
    /* A pipe that nobody reads would stop the child when it is full. */
    stream->errors_fd = memfd_create("ordeal-ssh-log", MFD_CLOEXEC);
    if (stream->errors_fd < 0 || fcntl(stream->errors_fd, F_SETFL, O_APPEND) != 0 ||
        fcntl(stream->fd, F_SETFL, O_NONBLOCK) != 0)
        return error_system(err, "could not prepare the descriptors for SSH");
    return start_backend(arena, stream, argv, child_end, err);
}

enum status ssh_start(struct ssh_client *client, const char *destination, const char *command,
                      struct ssh_stream *ret_stream, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ssh_stream stream = {.fd = -1, .errors_fd = -1, .process.pidfd = -1, .client = client};
    struct arguments arguments = {0};
    struct ssh_destination to;

    TRY(ssh_destination_parse(arena, destination, &to, err));
    stream.passphrase_count = passphrases_count();
    snprintf(stream.destination, sizeof stream.destination, "%s", destination);
    build_arguments(arena, client, &to, &arguments);
    add(&arguments, command);
    enum status status = open_stream(arena, &stream, arguments.items, err);
    if (status == STATUS_OK)
        *ret_stream = stream;
    else
        ssh_close(&stream);
    return status;
}

void ssh_close(struct ssh_stream *stream)
{
    process_kill(&stream->process);
    owned_close_fd(&stream->fd);
    owned_close_fd(&stream->errors_fd);
    stream->fd = stream->errors_fd = -1;
}
