/* SPDX-License-Identifier: MIT */
#include "faults/connections/server_memory.h"

#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"

enum { PATH_SIZE = 512, KIB = 1024 };

static const char file_query[] = "SELECT pg_read_file($1)";
/*
 * Whoever ends while we ask is left out, and so is what a session shares: its part of that depends
 * on how many others there are, also of other servers with the same programs.
 */
static const char sessions_query[] =
    "SELECT count(*), 1024 * sum(substring(rollup FROM 'Pss_Anon: +(\\d+)')::bigint"
    " + coalesce(substring(rollup FROM 'SwapPss: +(\\d+)')::bigint, 0)),"
    " 1024 * sum(substring(status FROM 'VmPTE:\\s+(\\d+)')::bigint)"
    " FROM (SELECT pg_read_file('/proc/' || pid || '/smaps_rollup', 0, 8192, true) rollup,"
    " pg_read_file('/proc/' || pid || '/status', 0, 8192, true) status"
    " FROM pg_stat_activity WHERE application_name = $1) s";
static const char contexts_query[] = "SELECT sum(total_bytes) FROM pg_backend_memory_contexts";

/* The size of a page comes from there, too: the client's may be another one. */
static const char swapped_in_query[] =
    "SELECT 1024 * substring(pg_read_file('/proc/self/smaps', 0, 4096)"
    " FROM 'KernelPageSize: +(\\d+)')::bigint"
    " * substring(pg_read_file('/proc/vmstat') FROM 'pswpin (\\d+)')::bigint";
static const char age_query[] =
    "SELECT (1000000 * extract(epoch FROM pg_postmaster_start_time()))::bigint,"
    " (1000000 * extract(epoch FROM backend_start))::bigint"
    " FROM pg_stat_activity WHERE backend_type = 'checkpointer'";

int64_t server_memory_number(const char *text, const char *name)
{
    size_t length = strlen(name);

    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, length) == 0 && (line[length] == ':' || line[length] == ' '))
            return strtoll(line + length + 1, NULL, 10);
    }
    return -1;
}

static int64_t column(const PGresult *result, int index)
{
    if (result == NULL || PQntuples(result) != 1 || PQgetisnull(result, 0, index))
        return -1;
    return strtoll(PQgetvalue(result, 0, index), NULL, 10);
}

/* NULL when it cannot be read. */
static PGresult *read_file(PGconn *connection, const char *path, int64_t deadline_ns)
{
    PGresult *result = NULL;
    enum status status =
        pg_query_params(connection, file_query, 1, &path, deadline_ns, &result, NULL);

    return status == STATUS_OK && PQntuples(result) == 1 ? result : NULL;
}

static int64_t kib_of(const char *text, const char *name)
{
    int64_t number = server_memory_number(text, name);

    return number < 0 ? -1 : number * KIB;
}

static void read_host(PGconn *connection, int64_t deadline_ns, struct server_memory *memory)
{
    OWNED_PG_RESULT PGresult *result = read_file(connection, "/proc/meminfo", deadline_ns);

    if (result == NULL)
        return;
    const char *text = PQgetvalue(result, 0, 0);
    memory->available = kib_of(text, "MemAvailable");
    memory->limit = kib_of(text, "MemTotal");
    memory->swap_used = kib_of(text, "SwapTotal") - kib_of(text, "SwapFree");
}

/* A file of the server's group, by proc(5)'s cgroup: "5:memory:/a/b" of version 1, "0::/a/b" of
 * version 2. */
static bool find_group(const char *text, const char *file, char path[PATH_SIZE])
{
    static const struct {
        const char *mark, *root;
    } versions[] = {{":memory:", "/sys/fs/cgroup/memory"}, {"0::", "/sys/fs/cgroup"}};

    for (size_t i = 0; i < countof(versions); i++) {
        const char *at = strstr(text, versions[i].mark);
        if (at == NULL)
            continue;
        at += strlen(versions[i].mark);
        int length = snprintf(path, PATH_SIZE, "%s%.*s/%s", versions[i].root,
                              (int) strcspn(at, "\n"), at, file);
        return length > 0 && length < PATH_SIZE;
    }
    return false;
}

/* One that is above the host's memory is none; neither is "max" a number. */
static void note_limit(struct server_memory *memory, int64_t bytes)
{
    if (bytes > 0 && bytes < memory->limit)
        memory->limit = bytes;
}

/* Version 1 has it among the other numbers, version 2 in a file of its own. */
static int64_t read_swap(PGconn *connection, const char *groups, const char *numbers,
                         int64_t deadline_ns)
{
    char path[PATH_SIZE];
    int64_t swap = server_memory_number(numbers, "total_swap");

    if (swap >= 0 || !find_group(groups, "memory.swap.current", path))
        return swap;
    OWNED_PG_RESULT PGresult *result = read_file(connection, path, deadline_ns);
    return result == NULL ? -1 : strtoll(PQgetvalue(result, 0, 0), NULL, 10);
}

/* Anonymous memory, and what of it is in swap where the kernel says so. */
static void read_group(PGconn *connection, int64_t deadline_ns, struct server_memory *memory)
{
    OWNED_PG_RESULT PGresult *groups = read_file(connection, "/proc/self/cgroup", deadline_ns);
    char path[PATH_SIZE];

    if (groups == NULL || !find_group(PQgetvalue(groups, 0, 0), "memory.stat", path))
        return;
    OWNED_PG_RESULT PGresult *result = read_file(connection, path, deadline_ns);
    if (result == NULL) /* on version 1, a container has its own cgroup mounted as the root */
        result = read_file(connection, "/sys/fs/cgroup/memory/memory.stat", deadline_ns);
    if (result == NULL)
        return;
    const char *text = PQgetvalue(result, 0, 0);
    int64_t old = server_memory_number(text, "total_rss");
    int64_t swap = read_swap(connection, PQgetvalue(groups, 0, 0), text, deadline_ns);
    memory->group = old >= 0 ? old : server_memory_number(text, "anon");
    if (memory->group >= 0 && swap > 0)
        memory->group += swap;
    if (swap >= 0)
        memory->swap_used = swap;
    note_limit(memory, server_memory_number(text, "hierarchical_memory_limit"));
    if (old >= 0 || !find_group(PQgetvalue(groups, 0, 0), "memory.max", path))
        return;
    OWNED_PG_RESULT PGresult *most = read_file(connection, path, deadline_ns);
    note_limit(memory, most == NULL ? -1 : strtoll(PQgetvalue(most, 0, 0), NULL, 10));
}

static void read_sessions(PGconn *connection, const char *application, int64_t deadline_ns,
                          struct server_memory *memory)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    if (pg_query_params(connection, sessions_query, 1, &application, deadline_ns, &result, NULL) !=
        STATUS_OK)
        return;
    memory->sessions = column(result, 0);
    memory->own = column(result, 1);
    memory->page_tables = column(result, 2);
}

static void read_number(PGconn *connection, const char *sql, int64_t deadline_ns,
                        int64_t *ret_number)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    if (pg_query(connection, sql, deadline_ns, &result, NULL) == STATUS_OK)
        *ret_number = column(result, 0);
}

static void read_age(PGconn *connection, int64_t deadline_ns, struct server_memory *memory)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    if (pg_query(connection, age_query, deadline_ns, &result, NULL) != STATUS_OK)
        return;
    memory->postmaster_us = column(result, 0);
    memory->checkpointer_us = column(result, 1);
}

bool server_memory_shows_crash(const struct server_memory *before, const struct server_memory *now)
{
    return before->checkpointer_us > 0 && before->host == now->host &&
           before->postmaster_us == now->postmaster_us &&
           now->checkpointer_us > before->checkpointer_us;
}

bool server_memory_read(struct server_watch *watch, int64_t deadline_ns,
                        struct server_memory *ret_memory)
{
    struct server_look look;
    OWNED_PG PGconn *connection = server_enter(watch, deadline_ns, &look);

    *ret_memory = (struct server_memory){-1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1};
    if (connection == NULL)
        return false;
    ret_memory->host = (int64_t) look.host;
    /* while the session is fresh */
    read_number(connection, contexts_query, deadline_ns, &ret_memory->contexts);
    read_age(connection, deadline_ns, ret_memory);
    read_host(connection, deadline_ns, ret_memory);
    read_number(connection, swapped_in_query, deadline_ns, &ret_memory->swapped_in);
    read_group(connection, deadline_ns, ret_memory);
    read_sessions(connection, watch->application, deadline_ns, ret_memory);
    return ret_memory->checkpointer_us > 0;
}
