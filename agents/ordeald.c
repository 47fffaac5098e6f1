/* SPDX-License-Identifier: MIT */
/*
 * ordeald: the agent of a node. Started without a mode it becomes the guardian, which starts it
 * again as the agent (--agent) and as the helper that undoes one fault (--undo).
 */
#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agents/fault/fault_record.h"
#include "agents/postgres/check_login.h"
#include "agents/server.h"
#include "agents/service/manager.h"
#include "agents/service/supervisor.h"
#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/base/version.h"
#include "lib/os/host_lookup.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "lib/pg/pg_secrets.h"
#include "lib/rpc/relay.h"

enum { EXIT_USAGE = 64, EXIT_BROKEN = 70, LOOKUP_MS = 6000 };

static const char usage_text[] =
    "usage: ordeald --node NAME --listen HOST:PORT --ca FILE --certificate FILE --key FILE\n"
    "               --state DIR [--protect PATH]...\n"
    "       ordeald --supervise OPTION...\n"
    "       ordeald --stop --state DIR\n"
    "       ordeald --check-login\n"
    "       ordeald --relay ADDRESS:PORT\n"
    "       ordeald --version\n"
    "\n"
    "Runs Ordeal's agent on this node.\n"
    "\n"
    "  --supervise         as the first option: run in the background, restart after a\n"
    "                      crash and log to DIR/ordeald.log; for hosts without systemd\n"
    "  --stop              as the first option: stop an agent started with --supervise\n"
    "  --node NAME         name of this node in the topology\n"
    "  --listen HOST:PORT  IP address or host name, and port; if the name has several\n"
    "                      addresses, the first IPv4 address is used\n"
    "  --ca FILE           certificate of the CA\n"
    "  --certificate FILE  certificate of this agent\n"
    "  --key FILE          private key of this agent\n"
    "  --state DIR         directory for the journal of open faults; it must not be on\n"
    "                      a volume under test\n"
    "  --protect PATH      refuse to test any volume on the file system of PATH\n"
    "  --relay ADDRESS:PORT\n"
    "                      connect stdin and stdout to the agent of this node; ordeal runs\n"
    "                      this through SSH when it cannot reach the agent's port\n";

static const struct option option_names[] = {
    {"node", required_argument, NULL, 'n'},    {"listen", required_argument, NULL, 'l'},
    {"ca", required_argument, NULL, 'c'},      {"certificate", required_argument, NULL, 'x'},
    {"key", required_argument, NULL, 'k'},     {"state", required_argument, NULL, 's'},
    {"protect", required_argument, NULL, 'p'}, {NULL, 0, NULL, 0}};

static enum status parse_listen(struct arena *arena, const char *text,
                                struct agent_options *options, struct error *err)
{
    const char *colon = strrchr(text, ':');
    int64_t port = 0;

    if (colon == NULL || colon == text || units_integer(colon + 1, &port, NULL) != STATUS_OK ||
        port < 1 || port > UINT16_MAX)
        return error_set(err, STATUS_USAGE, "--listen '%s' is not in the form HOST:PORT", text);
    bool bracketed = text[0] == '[' && colon[-1] == ']';
    options->address = bracketed ? arena_strndup(arena, text + 1, (size_t) (colon - text) - 2)
                                 : arena_strndup(arena, text, (size_t) (colon - text));
    options->port = (int) port;
    return STATUS_OK;
}

static enum status resolve_listen(struct arena *arena, struct agent_options *options,
                                  struct error *err)
{
    struct host_lookup lookup = {.host = options->address};

    host_lookup_all(arena, &lookup, 1, deadline_in_ms(LOOKUP_MS));
    if (lookup.count == 0)
        return error_set(err, STATUS_UNREACHABLE, "--listen: could not resolve host name %s: %s",
                         lookup.host, lookup.problem);
    options->address = lookup.addresses[0];
    return STATUS_OK;
}

static const char **option_target(struct agent_options *options, int letter)
{
    switch (letter) {
    case 'n':
        return &options->node;
    case 'c':
        return &options->files.ca;
    case 'x':
        return &options->files.certificate;
    case 'k':
        return &options->files.key;
    case 's':
        return &options->state;
    default:
        return NULL;
    }
}

static enum status check_complete(const struct agent_options *options, struct error *err)
{
    if (options->node == NULL || options->address == NULL || options->files.ca == NULL ||
        options->files.certificate == NULL || options->files.key == NULL || options->state == NULL)
        return error_set(err, STATUS_USAGE,
                         "--node, --listen, --ca, --certificate, --key and --state are required");
    return STATUS_OK;
}

/* `argv[optind]` is where to begin. */
static enum status read_options(struct arena *arena, int argc, char **argv,
                                struct agent_options *options, struct error *err)
{
    const char **protect = arena_array(arena, (size_t) argc + 1, sizeof *protect);
    size_t protect_count = 0;
    int letter;

    options->protect = protect;
    while ((letter = getopt_long(argc, argv, "+", option_names, NULL)) != -1) {
        const char **target = option_target(options, letter);
        if (target != NULL) {
            *target = optarg;
        } else if (letter == 'p') {
            protect[protect_count++] = optarg;
        } else if (letter == 'l') {
            TRY(parse_listen(arena, optarg, options, err));
        } else {
            return error_set(err, STATUS_USAGE, "see 'ordeald --help'");
        }
    }
    if (optind < argc)
        return error_set(err, STATUS_USAGE, "unexpected argument '%s'", argv[optind]);
    return STATUS_OK;
}

static enum status parse_options(struct arena *arena, int argc, char **argv,
                                 struct agent_options *options, struct error *err)
{
    TRY(read_options(arena, argc, argv, options, err));
    return check_complete(options, err);
}

static int fail(const struct error *err)
{
    log_error(err);
    return err->code == STATUS_USAGE ? EXIT_USAGE : EXIT_BROKEN;
}

/* The guardian takes this process's place and starts us again with the same arguments. */
static enum status become_guardian(struct arena *arena, struct agent_options *options, int argc,
                                   char **argv, struct error *err)
{
    char guardian[PATH_MAX], self[PATH_MAX];

    TRY(own_program_beside(guardian, sizeof guardian, "ordeal-guardian", err));
    TRY(own_program_beside(self, sizeof self, "ordeald", err));
    char **arguments = arena_array(arena, (size_t) argc + 8, sizeof *arguments);
    int count = 0;
    arguments[count++] = guardian;
    arguments[count++] = arena_strdup(arena, "--state");
    arguments[count++] = arena_strdup(arena, options->state);
    arguments[count++] = arena_strdup(arena, "--ordeald");
    arguments[count++] = self;
    arguments[count++] = arena_strdup(arena, "--");
    for (int i = 1; i < argc; i++)
        arguments[count++] = argv[i];
    /*
     * The last --listen counts, so an agent that is restarted during a fault needs no name server.
     * Without one the guardian must still start and undo what is left; the agent reports the error.
     */
    if (!host_is_numeric(options->address) && resolve_listen(arena, options, NULL) == STATUS_OK)
        arguments[count++] =
            arena_printf(arena, "--listen=[%s]:%d", options->address, options->port);
    execv(guardian, arguments);
    error_system(err, "could not start the guardian %s", guardian);
    error_hint(err, "Install ordeal-guardian in the same directory as ordeald.");
    return STATUS_SYSTEM;
}

/* `ordeal deploy` brings programs that the node may lack. The node's own come first. */
static void add_tools_to_path(struct arena *arena)
{
    const char *path = getenv("PATH");
    char tools[PATH_MAX];

    if (own_program_beside(tools, sizeof tools, "tools", NULL) != STATUS_OK ||
        access(tools, X_OK) != 0 || (path != NULL && strstr(path, tools) != NULL))
        return;
    setenv(
        "PATH",
        arena_printf(arena, "%s:/usr/sbin:/sbin:%s", path != NULL ? path : "/usr/bin:/bin", tools),
        1);
}

static int run_agent(struct arena *arena, int argc, char **argv)
{
    struct agent_options options = {0};
    struct error err = {0};
    char who[80];

    enum status status = parse_options(arena, argc, argv, &options, &err);
    if (status == STATUS_OK)
        status = resolve_listen(arena, &options, &err);
    if (status == STATUS_OK) {
        snprintf(who, sizeof who, "ordeald %s", options.node);
        log_init(who, LOG_INFO);
        status = agent_run(&options, &err);
    }
    if (status == STATUS_OK)
        return EXIT_SUCCESS;
    int code = fail(&err);
    manager_notify(err.message);
    return code;
}

static int run_undo(void)
{
    manager_forget();
    return fault_undo_main();
}

/* `argv[0]` is the mode; the guardian's command has this program in its place. */
static int run_supervisor(struct arena *arena, int argc, char **argv)
{
    struct agent_options options = {0};
    struct error err = {0};
    char self[PATH_MAX] = "";
    char **command = arena_array(arena, (size_t) argc + 1, sizeof *command);
    enum status status = parse_options(arena, argc, argv, &options, &err);

    for (int i = 0; i < argc; i++)
        command[i] = i == 0 ? self : argv[i];
    if (status == STATUS_OK)
        status = own_program_beside(self, sizeof self, "ordeald", &err);
    if (status == STATUS_OK)
        status = supervisor_launch(options.state, command, &err);
    return status == STATUS_OK ? EXIT_SUCCESS : fail(&err);
}

/* It accepts the options of --supervise, so that both can be read from one file. */
static int run_stop(struct arena *arena, int argc, char **argv)
{
    struct agent_options options = {0};
    struct error err = {0};
    enum status status = read_options(arena, argc, argv, &options, &err);

    if (status == STATUS_OK)
        status = options.state != NULL ? supervisor_terminate(options.state, &err)
                                       : error_set(&err, STATUS_USAGE, "--stop needs --state DIR");
    return status == STATUS_OK ? EXIT_SUCCESS : fail(&err);
}

static int run_relay(struct arena *arena, const char *endpoint)
{
    struct agent_options agent = {0};
    struct error err = {0};

    if (parse_listen(arena, endpoint, &agent, NULL) != STATUS_OK ||
        !host_is_numeric(agent.address)) {
        error_set(&err, STATUS_USAGE, "--relay '%s' is not in the form ADDRESS:PORT", endpoint);
        return fail(&err);
    }
    const struct relay_options options = {.address = agent.address,
                                          .port = agent.port,
                                          .input = STDIN_FILENO,
                                          .output = STDOUT_FILENO,
                                          .idle_ms = RELAY_IDLE_MS};
    signal(SIGPIPE, SIG_IGN);
    return relay_run(&options, &err) == STATUS_OK ? EXIT_SUCCESS : fail(&err);
}

int main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct agent_options options = {0};
    struct error err = {0};

    log_init("ordeald", LOG_INFO);
    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return fputs(usage_text, stdout) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("ordeald %s\n", ordeal_version) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    add_tools_to_path(arena);
    pg_secrets_learn_own();
    process_use_reapers();
    if (argc == 2 && strcmp(argv[1], "--undo") == 0)
        return run_undo();
    if (argc == 2 && strcmp(argv[1], "--check-login") == 0)
        return check_logins(stdin, stdout, &err) == STATUS_OK ? EXIT_SUCCESS : fail(&err);
    if (argc > 1 && strcmp(argv[1], "--supervise") == 0)
        return run_supervisor(arena, argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "--stop") == 0)
        return run_stop(arena, argc - 1, argv + 1);
    if (argc == 3 && strcmp(argv[1], "--relay") == 0)
        return run_relay(arena, argv[2]);
    if (argc > 1 && strcmp(argv[1], "--agent") == 0)
        return run_agent(arena, argc - 1, argv + 1);
    enum status status = parse_options(arena, argc, argv, &options, &err);
    if (status == STATUS_OK)
        status = become_guardian(arena, &options, argc, argv, &err);
    return status == STATUS_OK ? EXIT_SUCCESS : fail(&err);
}
