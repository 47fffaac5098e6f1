/* SPDX-License-Identifier: MIT */
#include "agents/postgres/describe/archive_trial.h"

#include <elf.h>
#include <fcntl.h>
#include <glob.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/redact.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/os/sandbox.h"
#include "lib/pg/archiver_query.h"

#define STAND_IN "/dev/stand-in"
#define DIFFERS "differs" /* a last field; no variable, since it has no = */
#define NOT_SHOWN "not shown: "
#define LIST_NOT_SHOWN "command -p sed 's/^/" NOT_SHOWN "/' " SANDBOX_NOT_SHOWN " >&2\n"

enum { TRIAL_MS = 10000, ASK_MS = 30000 };

/*
 * It records fields that end with NUL: the number of the call, its directory, its arguments, an
 * empty field, and its environment. Calls without the segment succeed, and do not count. A
 * retry may differ in a variable in lower case, such as its counter, since no archiver reads those.
 */
static const char stand_in_script[] =
    "#!/bin/sh\ncase \"$*\" in *" TRIAL_SEGMENT "*) ;; *) exit 0 ;; esac\n"
    "echo >>/dev/calls; call=$(command -p wc -l </dev/calls)\n"
    "{ printf '%s\\0' $call \"$PWD\" \"$0\" \"$@\" ''\n"
    "    command -p cat /proc/$$/environ; } >/dev/call$$\n"
    "way=\"$PWD $0 $* $(command -p env | command -p grep '^[A-Z]')\"\n"
    "[ ! -e /dev/way ] || [ \"$way\" = \"$(command -p cat /dev/way)\" ] ||\n"
    "    { way=; printf " DIFFERS " >>/dev/call$$; }\n"
    "printf %s \"$way\" >/dev/way\n"
    "command -p mv /dev/call$$ /dev/call\n";

/* As pid 1, it takes the SIGTERM of the deadline. An archiver in the background gets 0.5 s. */
static const char wrapper_script[] = LIST_NOT_SHOWN
    "trap 'command -p cat /dev/call; exit 1' TERM\n"
    "echo WAL >pg_wal/" TRIAL_SEGMENT "\n"
    "/bin/sh -c \"$0\" >&2 & wait $!\n"
    "status=$?\n"
    "for turn in 1 2 3 4 5; do [ -e /dev/call ] || [ $status != 0 ] || command -p sleep 0.1; done\n"
    "command -p cat /dev/call; exit $status";

struct covering {
    struct arena *arena;
    const char *script;
    const char *paths; /* a text in which the directories of the archivers appear */
};

/* A script named after WAL-G or pgBackRest is the user's own, and part of what is tried. */
static bool is_archiver(const char *path)
{
    char start[SELFMAG + 1];

    return file_read_text(path, start, sizeof start) > 0 &&
           (strcmp(start, ELFMAG) == 0 || strstr(path_base(path), "barman") != NULL);
}

static bool cover_archivers(const void *argument)
{
    static const char names[] = "{wal-g*,pgbackrest,barman*-wal-archive}";
    const struct covering *self = argument;
    char *rest = arena_strdup(self->arena, self->paths);
    int fd = open(STAND_IN, O_WRONLY | O_CREAT | O_CLOEXEC, 0755);
    bool covered =
        fd >= 0 && file_write_all(fd, self->script, strlen(self->script)) && fchmod(fd, 0755) == 0;

    if (fd >= 0)
        close(fd);
    for (const char *word; covered && (word = strsep(&rest, " \t\n;&|()<>'\"=:")) != NULL;) {
        glob_t found = {0};

        if (word[0] == '/')
            glob(arena_printf(self->arena, "{%s/,%.*s}%s", word, (int) (path_base(word) - word),
                              word, names),
                 GLOB_BRACE, NULL, &found);
        for (size_t i = 0; covered && i < found.gl_pathc; i++)
            covered = !is_archiver(found.gl_pathv[i]) ||
                      mount(STAND_IN, found.gl_pathv[i], NULL, MS_BIND, NULL) == 0;
        globfree(&found);
    }
    return covered;
}

static const char *archiver_paths(struct arena *arena, const struct session *session,
                                  const char *command, const char *const *environment)
{
    const char *paths = arena_printf(arena, "/usr/local/bin /usr/bin %s", command);
    const char *const *word = json_argv(arena, json_object_get(session->archive, "back_up"));

    for (; word != NULL && *word != NULL; word++)
        paths = arena_printf(arena, "%s %s", paths, *word);
    for (; *environment != NULL; environment++)
        if (strncmp(*environment, "PATH=", strlen("PATH=")) == 0)
            paths = arena_printf(arena, "%s %s", paths, *environment);
    return paths;
}

static void read_call(struct arena *arena, const struct buffer *record, struct command_trial *trial)
{
    const char *field = buffer_text(record), *end = field + record->length;
    struct texts *list = &trial->argv;

    if (record->length == 0)
        return;
    trial->calls = (int) strtol(field, NULL, 10);
    if ((field += strlen(field) + 1) >= end)
        return;
    trial->directory = arena_strdup(arena, field);
    while ((field += strlen(field) + 1) < end)
        if (field[0] == '\0')
            list = &trial->environment;
        else if (list == &trial->environment && strcmp(field, DIFFERS) == 0)
            trial->calls_differ = true;
        else
            LIST_ADD(arena, *list, arena_strdup(arena, field));
    if (trial->environment.count > 0)
        redact_learn_environment(trial->environment.items);
}

/* What the sandbox has kept from a program that printed `output`, and looked in `paths`; or NULL.
 */
static const char *obstacle_in(struct arena *arena, const char *output, const char *paths)
{
    static const char *const errors[][2] = {
        {"o space left on device", "the sandbox has too little space for the files that it writes"},
        {"ead-only file system", "it writes to a mount that is read-only in the sandbox"},
        {"etwork is unreachable", "the sandbox has no network"}};
    char *rest = arena_strdup(arena, output);
    struct texts points = {0};

    while (rest != NULL && text_starts_with(rest, NOT_SHOWN))
        LIST_ADD(arena, points, strsep(&rest, "\n") + strlen(NOT_SHOWN));
    const char *text = arena_printf(arena, "%s %s", rest != NULL ? rest : "", paths);
    EACH (point, points)
        if (strstr(text, *point) != NULL)
            return arena_printf(arena, "the sandbox cannot show the mount %s", *point);
    for (size_t i = 0; i < countof(errors); i++)
        if (strstr(text, errors[i][0]) != NULL)
            return errors[i][1];
    return NULL;
}

static const char *stand_in_ending(struct arena *arena, int failing_call)
{
    if (failing_call <= STAND_IN_SUCCEEDS)
        return failing_call == STAND_IN_SUCCEEDS ? "exit 0" : "kill 1";
    return arena_printf(arena, "[ $call -lt %d ] || { echo 'ERROR: upload failed' >&2; exit 1; }",
                        failing_call);
}

struct command_trial command_trial_run(struct arena *arena, const struct session *session,
                                       const char *command, int failing_call)
{
    pid_t postmaster = pg_postmaster(session->database.data);
    const char *const *environment = process_environment(arena, postmaster);
    const struct covering covering = {
        arena, arena_printf(arena, "%s%s\n", stand_in_script, stand_in_ending(arena, failing_call)),
        archiver_paths(arena, session, command, environment)};
    const char *const argv[] = {
        "/bin/sh", "-c", wrapper_script,
        postgres_command(arena, command, "pg_wal/" TRIAL_SEGMENT, TRIAL_SEGMENT), NULL};
    const struct sandbox sandbox = {.prepare = cover_archivers, .argument = &covering};
    OWNED_RESULT struct process_result result = {0};
    struct command_trial trial = {.exit_code = -1};
    struct error error = {0};

    if (postmaster <= 0 || geteuid() != 0) {
        trial.doubt = postmaster <= 0 ? "the postmaster was not found" : "the agent is not root";
        return trial;
    }
    enum status status =
        process_run(&(struct process_spec){.argv = argv,
                                           .env = environment,
                                           .directory = postgres_inner_data(session),
                                           .timeout_ms = TRIAL_MS,
                                           .container = postmaster,
                                           .sandbox = &sandbox},
                    &result, &error);
    read_call(arena, &result.output, &trial);
    if (status == STATUS_OK || status == STATUS_FAILED) {
        trial.exit_code = result.exit_code;
        trial.doubt = obstacle_in(arena, buffer_text(&result.errors), covering.paths);
    } else if (status == STATUS_TIMEOUT) {
        trial.doubt =
            arena_printf(arena, "it did not end within %d s in the sandbox, which has no network",
                         TRIAL_MS / 1000);
    } else {
        trial.doubt = arena_strdup(arena, error.message);
    }
    return trial;
}

bool command_trial_ask(struct arena *arena, const struct session *session,
                       const struct command_trial *trial, struct texts arguments,
                       const char **ret_text, bool *doubted)
{
    pid_t postmaster = pg_postmaster(session->database.data);
    OWNED_RESULT struct process_result result = {0};
    struct texts argv = {0}, environment = {0};

    LIST_ADD(arena, argv, "/bin/sh");
    LIST_ADD(arena, argv, "-c");
    LIST_ADD(arena, argv, LIST_NOT_SHOWN "exec \"$0\" \"$@\"");
    LIST_ADD(arena, argv, trial->argv.items[0]);
    EACH (word, arguments)
        LIST_ADD(arena, argv, *word);
    LIST_ADD(arena, environment, "WALG_LOG_LEVEL=DEVEL"); /* it then prints its settings */
    LIST_ADD(arena, environment, WAL_G_LOG_TO_STDERR);
    EACH (variable, trial->environment)
        LIST_ADD(arena, environment, *variable);
    enum status status =
        postmaster <= 0
            ? STATUS_NOT_FOUND
            : process_run(&(struct process_spec){.argv = argv.items,
                                                 .env = environment.items,
                                                 .directory = trial->directory,
                                                 .timeout_ms = ASK_MS,
                                                 .container = postmaster,
                                                 .sandbox = &(struct sandbox){.network = true}},
                          &result, &(struct error){0});
    const char *errors = buffer_text(&result.errors);
    *doubted |= (status != STATUS_OK && status != STATUS_FAILED) ||
                obstacle_in(arena, errors, buffer_text(&result.output)) != NULL;
    while (text_starts_with(errors, NOT_SHOWN))
        errors = strchrnul(errors, '\n') + (strchr(errors, '\n') != NULL);
    *ret_text = arena_printf(arena, "%s\n%s", buffer_text(&result.output), errors);
    return status == STATUS_OK;
}
