/* SPDX-License-Identifier: MIT */
#include "agents/archive/restored_server.h"

#include <fnmatch.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/program_error.h"

enum { ORIGINS = 1000, MIB = 1024 * 1024 };

/*
 * With hot_standby off, PostgreSQL does not compare its limits with the primary's. It still needs
 * room for the prepared transactions with their locks, and for each subscription's origin.
 */
static void put_limits(struct buffer *text, const struct postgres_control *control, int version)
{
    long segment_mib = control->segment_bytes / MIB;

    buffer_printf(text, "max_connections = 50\nmax_prepared_transactions = %ld\n",
                  MAX(control->max_prepared_transactions, 200));
    buffer_printf(text, "max_locks_per_transaction = %ld\n",
                  MAX(control->max_locks_per_transaction, 64));
    buffer_printf(text, "min_wal_size = '%ldMB'\nmax_wal_size = '%ldMB'\n",
                  MAX(2 * segment_mib, 80), MAX(4 * segment_mib, 1024));
    buffer_printf(text, "%s = %d\n",
                  version >= 18 ? "max_active_replication_origins" : "max_replication_slots",
                  ORIGINS);
}

/* No background workers: a library's would run the cluster's jobs a second time. */
static void put_libraries(struct buffer *text, struct arena *arena, struct texts libraries)
{
    const char *list = "";

    EACH (name, libraries)
        list = arena_printf(arena, "%s%s%s", list, list[0] != '\0' ? "," : "",
                            quote_identifier(arena, *name));
    buffer_printf(text, "shared_preload_libraries = %s\nmax_worker_processes = 0\n",
                  quote_setting(arena, list));
}

void restored_server_settings(struct buffer *text, const struct session *restored,
                              struct texts libraries, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct postgres_control control = {0};

    /* the server itself says what is wrong with a control file */
    if (postgres_control(arena, restored, deadline_ns, &control, NULL) != STATUS_OK)
        control = (struct postgres_control){0};
    put_limits(text, &control, restored->database.version);
    put_libraries(text, arena, libraries);
    buffer_puts(text, "log_line_prefix = '%m [%p] %e '\nlc_messages = 'C'\n");
}

static const char name_libraries[] = "Name the libraries that replay needs in \"archive: "
                                     "restore-libraries\", and install them on the restoring node.";
static const char give_resources[] = "The restoring node lacks memory, disk space or open files.";
static const char back_up_again[] =
    "A tablespace was created after the backup began, and Ordeal does not let the restored server "
    "use its location. Restore from a later base backup.";

const char *restored_server_advice(const char *log)
{
    static const struct {
        const char *sign, *advice;
    } causes[] = {
        {"FATAL:  resource manager with ID", name_libraries},
        {"FATAL:  could not load library", name_libraries},
        {"FATAL:  incompatible library", name_libraries},
        {"58P01 FATAL:  could not access file \"", name_libraries},
        {"FATAL:  could not set permissions on directory", back_up_again},
        {"PANIC:  unexpected directory entry", back_up_again}, /* an in-place one */
        {" 53000 FATAL:  ", give_resources},
        {" 53100 FATAL:  ", give_resources},
        {" 53100 PANIC:  ", give_resources},
        {" 53200 FATAL:  ", give_resources},
        {"FATAL:  could not map anonymous shared memory", give_resources},
        {"FATAL:  could not create semaphores", give_resources},
        {"was terminated by signal 9", give_resources},
        {"could not create any Unix-domain sockets", "Choose a shorter \"archive: scratch\"."},
    };

    for (size_t i = 0; i < countof(causes); i++)
        if (strstr(log, causes[i].sign) != NULL)
            return causes[i].advice;
    OWNED_ARENA struct arena *arena = arena_new();
    return program_error_is_local(restored_server_last_fetch(arena, log))
               ? "Check the restoring node and \"archive: scratch\"."
               : NULL;
}

const char *restored_server_last_fetch(struct arena *arena, const char *log)
{
    static const char of_server[] = "[0-9]*-*-* * [[]*] ????? *:  *"; /* log_line_prefix above */
    char *rest = arena_strdup(arena, log);
    const char *output = "";

    for (const char *line;
         (line = strsep(&rest, "\n")) != NULL && strstr(line, "LOG:  redo done") == NULL;)
        if (strstr(line, "LOG:  restored log file") != NULL)
            output = "";
        else if (line[0] != '\0' && fnmatch(of_server, line, 0) != 0)
            output = arena_printf(arena, "%s%s\n", output, line);
    return output;
}
