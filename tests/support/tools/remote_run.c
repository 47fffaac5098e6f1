/* SPDX-License-Identifier: MIT */
/*
 * remote_run [-i KEY] [-F CONFIG] [-J JUMP] [-k KNOWN_HOSTS] [-l USER] [-p PORT] [-t TIMEOUT_MS]
 *            [-f INPUT] [-n TIMES] DESTINATION[,DESTINATION...] SCRIPT [ARGUMENT...]
 *
 * Runs the script as root on all hosts, and prints their stdout, stderr and errors in order. The
 * exit code is that of the last script that failed, or 255 for any other error.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "topologies/ssh/remote.h"

enum { HOSTS_MAX = 32, OTHER_ERROR = 255 };

static struct topology_ssh options;
static struct remote_command model;
static long times = 1;

static void map_input(const char *path)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat file;

    if (fd < 0 || fstat(fd, &file) != 0)
        abort();
    model.input_size = (size_t) file.st_size;
    model.input = mmap(NULL, model.input_size, PROT_READ, MAP_PRIVATE, fd, 0);
}

static void read_options(int argc, char **argv)
{
    const char *given[128] = {0};

    for (int letter; (letter = getopt(argc, argv, "+i:F:J:k:l:p:t:f:n:")) != -1;)
        given[letter] = optarg;
    options = (struct topology_ssh){.key = given['i'],
                                    .config = given['F'],
                                    .jump = given['J'],
                                    .known_hosts = given['k'],
                                    .user = given['l'],
                                    .port = given['p'] != NULL ? strtol(given['p'], NULL, 10) : 0};
    model.timeout_ms = given['t'] != NULL ? strtol(given['t'], NULL, 10) : 0;
    times = given['n'] != NULL ? strtol(given['n'], NULL, 10) : 1;
    if (given['f'] != NULL)
        map_input(given['f']);
}

static int complain(const struct error *err)
{
    fprintf(stderr, "%s: %s\n%s\n%s\n", status_name(err->code), err->message, err->detail,
            err->hint);
    return OTHER_ERROR;
}

static int run(struct arena *arena, struct remote_command *commands, size_t count, int code)
{
    remote_run_all(arena, commands, count);
    for (size_t i = 0; i < count; i++) {
        fwrite(commands[i].output, 1, commands[i].output_size, stdout);
        fputs(commands[i].errors, stderr);
        if (commands[i].error.code != STATUS_OK)
            code = complain(&commands[i].error);
        if (commands[i].error.code == STATUS_FAILED)
            code = commands[i].exit_code;
    }
    return code;
}

static int run_on(struct arena *arena, struct ssh_client *client, char *destinations)
{
    static struct remote_login logins[HOSTS_MAX];
    static struct remote_command commands[HOSTS_MAX];
    size_t count = 0, open = 0;
    int code = 0;

    while (destinations != NULL && count < HOSTS_MAX)
        logins[count++].destination = strsep(&destinations, ",");
    remote_open_all(arena, client, logins, count);
    for (size_t i = 0; i < count; i++) {
        model.remote = logins[i].remote;
        if (model.remote != NULL)
            commands[open++] = model;
        else
            code = complain(&logins[i].error);
    }
    for (long i = 0; i < times; i++)
        code = run(arena, commands, open, code);
    for (size_t i = 0; i < count; i++)
        remote_close(logins[i].remote);
    return code;
}

int main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ssh_client *client;
    struct error err;

    read_options(argc, argv);
    if (argc - optind < 2)
        return OTHER_ERROR;
    model.script = argv[optind + 1];
    model.arguments = (const char *const *) argv + optind + 2;
    if (ssh_client_new(arena, &options, &client, &err) != STATUS_OK)
        return complain(&err);
    return run_on(arena, client, argv[optind]);
}
