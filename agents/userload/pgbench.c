/* SPDX-License-Identifier: MIT */
#include "agents/userload/pgbench.h"

#include <ctype.h>
#include <glob.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/os/process.h"

enum { VERSION_MS = 5000, FIXED_ARGUMENTS = 16 };

struct search {
    struct arena *arena;
    const char *account;
    const char *program, *version;
    struct error problem; /* of the first one that exists and cannot be used */
};

/*
 * No policy has to allow pgbench, and the topology names a directory to look in: only root may
 * have supplied the program. Debian's /usr/bin/pgbench is a wrapper that exists without it.
 */
static enum status try_program(struct search *search, const char *path, const struct stat *info,
                               struct error *err)
{
    const char *argv[] = {path, "--version", NULL};
    const char *env[] = {"PATH=/usr/bin:/bin", NULL};
    const struct process_spec spec = {
        .argv = argv, .env = env, .user = search->account, .timeout_ms = VERSION_MS};
    OWNED_RESULT struct process_result result = {0};

    if (info->st_uid != 0 || (info->st_mode & 022) != 0)
        return error_set(err, STATUS_REFUSED, "%s is writable by users other than root", path);
    enum status status = process_run(&spec, &result, err);
    const char *version = buffer_text(&result.output);
    if (status != STATUS_OK)
        return status;
    search->program = arena_strdup(search->arena, path);
    search->version = arena_strndup(search->arena, version, strcspn(version, "\n"));
    return STATUS_OK;
}

static void look_in(struct search *search, const char *directory)
{
    struct stat info;

    if (search->program != NULL || directory == NULL || directory[0] != '/')
        return;
    const char *path = arena_printf(search->arena, "%s/pgbench", directory);
    struct error problem = {0};
    if (stat(path, &info) == 0 && try_program(search, path, &info, &problem) != STATUS_OK &&
        search->problem.code == STATUS_OK)
        search->problem = problem;
}

static int newest_first(const void *left, const void *right)
{
    return strverscmp(*(char *const *) right, *(char *const *) left);
}

static void look_in_all(struct search *search, const char *pattern)
{
    glob_t found = {0};

    if (glob(pattern, GLOB_NOSORT, NULL, &found) == 0)
        qsort(found.gl_pathv, found.gl_pathc, sizeof *found.gl_pathv, newest_first);
    for (size_t i = 0; i < found.gl_pathc; i++)
        look_in(search, found.gl_pathv[i]);
    globfree(&found);
}

enum status pgbench_find(struct arena *arena, const char *bin, const char *search_path,
                         const char *account, const char **ret_program, const char **ret_version,
                         struct error *err)
{
    struct search search = {.arena = arena, .account = account};
    char *rest = search_path == NULL ? NULL : arena_strdup(arena, search_path);

    look_in(&search, bin);
    while (rest != NULL)
        look_in(&search, strsep(&rest, ":"));
    look_in_all(&search, "/usr/lib/postgresql/*/bin");
    look_in_all(&search, "/usr/pgsql-*/bin");
    if (search.program != NULL) {
        *ret_program = search.program;
        *ret_version = search.version;
        return STATUS_OK;
    }
    if (search.problem.code != STATUS_OK)
        error_set(err, STATUS_NOT_FOUND, "found no usable pgbench: %s", search.problem.message);
    else
        error_set(err, STATUS_NOT_FOUND,
                  "found no pgbench in database.bin, PATH, /usr/lib/postgresql or /usr/pgsql-*");
    error_hint(err, "Install pgbench on this node. It is in the package postgresql-NN on Debian "
                    "and Ubuntu, and in postgresql-contrib or PGDG's postgresqlNN on RHEL.");
    return STATUS_NOT_FOUND;
}

const char *pgbench_script_file(struct arena *arena, const struct pgbench_spec *spec, size_t index)
{
    char *file =
        arena_printf(arena, "%zu-%.64s", index, path_base(spec->scripts.items[index].name));

    for (char *at = file; *at != '\0'; at++)
        if (!isalnum((unsigned char) *at) && strchr(".-", *at) == NULL)
            *at = '_';
    return file;
}

/* Without these timeouts a client would wait for many minutes on a host that has lost power. */
static const char *conninfo(struct arena *arena, const char *database)
{
    return arena_printf(arena,
                        "dbname=%s keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=5000",
                        quote_conninfo(arena, database));
}

static const char *script_option(struct arena *arena, const struct pgbench_spec *spec, size_t index)
{
    const struct pgbench_script *script = &spec->scripts.items[index];

    if (script->sql == NULL)
        return arena_printf(arena, "--builtin=%s@%" PRId64, script->name, script->weight);
    return arena_printf(arena, "--file=%s@%" PRId64, pgbench_script_file(arena, spec, index),
                        script->weight);
}

/*
 * Without --no-vacuum it would truncate pgbench_history at each start. With --time it handles
 * SIGALRM: clients finish their transactions, and it prints its totals.
 */
const char *const *pgbench_argv(struct arena *arena, const char *program,
                                const struct pgbench_spec *spec, const char *database)
{
    const char **argv = arena_array(
        arena, FIXED_ARGUMENTS + spec->scripts.count + spec->variables.count, sizeof *argv);
    const char **next = argv;
    *next++ = program;
    *next++ = "--no-vacuum";
    *next++ = "--time=2592000";
    *next++ = "--progress=1";
    *next++ = arena_printf(arena, "--client=%" PRId64, spec->clients);
    *next++ = arena_printf(arena, "--jobs=%" PRId64, spec->threads);
    *next++ = arena_printf(arena, "--protocol=%s", spec->protocol);
    if (spec->rate > 0)
        *next++ = arena_printf(arena, "--rate=%f", spec->rate);
    if (spec->connect)
        *next++ = "--connect";
    EACH (variable, spec->variables)
        *next++ = arena_printf(arena, "--define=%s", *variable);
    for (size_t i = 0; i < spec->scripts.count; i++)
        *next++ = script_option(arena, spec, i);
    *next = conninfo(arena, database);
    return argv;
}
