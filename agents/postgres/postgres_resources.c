/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_resources.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "faults/connections/id_space.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/cores.h"
#include "lib/pg/pg_processes.h"
#include "lib/protocol/protocol.h"

/* vm.nr_hugepages reserves only pages of the default size. */
static const char shared_bytes_query[] =
    "SELECT coalesce(sum(allocated_size), 0) FROM pg_shmem_allocations"
    " WHERE coalesce(current_setting('huge_page_size', true), '0') = '0'";

static const char multixact_query[] =
    "SELECT json_build_object("
    "'members', " MULTIXACT_MEMBERS_USED ","
    "'age', (SELECT max(mxid_age(datminmxid)) FROM pg_database),"
    "'freeze_max_age', current_setting('autovacuum_multixact_freeze_max_age')::int)";

/* The lowest limit of the backend's cgroup and those above it applies. */
static void add_capacity(pid_t backend, json_t *facts)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct cgroup_memory memory;
    int64_t limit = INT64_MAX;
    const char *group;

    json_object_set_new(facts, "cores", json_integer(sysconf(_SC_NPROCESSORS_ONLN)));
    json_object_set_new(facts, "memory_bytes",
                        json_integer(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE)));
    json_object_set_new(facts, "core_limit", json_real(cores_usable_by(backend)));
    if (cgroup_of_in(arena, "memory", backend, &group, NULL) != STATUS_OK)
        return;
    char *path = arena_strdup(arena, group);
    for (char *end = path + strlen(path); end != NULL; end = strrchr(path, '/')) {
        *end = '\0';
        if (cgroup_memory(path, &memory, NULL) == STATUS_OK && memory.limit_bytes < limit)
            limit = memory.limit_bytes;
    }
    if (limit < INT64_MAX)
        json_object_set_new(facts, "memory_limit_bytes", json_integer(limit));
}

/* The number that follows `label` in a file of /proc. */
static struct opt_int number_in(const char *path, const char *label)
{
    char text[8192];
    const char *at = file_read_text(path, text, sizeof text) > 0 ? strstr(text, label) : NULL;

    if (at == NULL)
        return (struct opt_int){0};
    return (struct opt_int) KNOWN(strtoll(at + strlen(label), NULL, 10));
}

static const char *file_of(struct arena *arena, pid_t pid, const char *name)
{
    return arena_printf(arena, "/proc/%d/%s", (int) pid, name);
}

static void add_overcommit(json_t *facts)
{
    const struct opt_int mode = number_in("/proc/sys/vm/overcommit_memory", ""),
                         limit_kib = number_in("/proc/meminfo", "\nCommitLimit:");

    if (mode.known && limit_kib.known)
        json_object_set_new(facts, "overcommit",
                            JSON_OF(preflight_overcommit, .mode = mode.value,
                                    .limit_bytes = limit_kib.value * 1024));
}

static bool has_adjust_file(FILE *environment)
{
    OWNED_MEMORY char *entry = NULL;
    size_t size = 0;

    while (getdelim(&entry, &size, '\0', environment) > 0)
        if (strcmp(entry, "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj") == 0)
            return true;
    return false;
}

static void add_oom_scores(struct arena *arena, pid_t postmaster, pid_t backend, json_t *facts)
{
    const struct opt_int parent = number_in(file_of(arena, postmaster, "oom_score_adj"), ""),
                         child = number_in(file_of(arena, backend, "oom_score_adj"), "");
    OWNED_FILE FILE *environment = fopen(file_of(arena, postmaster, "environ"), "re");

    if (parent.known && child.known && environment != NULL)
        json_object_set_new(facts, "oom",
                            JSON_OF(preflight_oom, .postmaster = parent.value,
                                    .backend = child.value,
                                    .adjust_file = has_adjust_file(environment)));
}

/* Free pages include those that another program has reserved and not yet touched. */
static struct opt_int missing_huge_pages(PGconn *connection, int64_t deadline_ns)
{
    const struct opt_int size_kib = number_in("/proc/meminfo", "\nHugepagesize:"),
                         unused = number_in("/proc/meminfo", "\nHugePages_Free:"),
                         reserved = number_in("/proc/meminfo", "\nHugePages_Rsvd:");
    char bytes[32];

    if (size_kib.value <= 0 || !unused.known || !reserved.known ||
        pg_query_text(connection, shared_bytes_query, deadline_ns, bytes, sizeof bytes,
                      &(struct error){0}) != STATUS_OK ||
        strcmp(bytes, "0") == 0)
        return (struct opt_int){0};
    int64_t needed = strtoll(bytes, NULL, 10) / (size_kib.value * 1024) + 1;
    return (struct opt_int) KNOWN(MAX(needed - unused.value + reserved.value, 0));
}

/* Before version 17, only the kernel tells what huge_pages = try has led to. */
static void add_pages(const char *status, PGconn *connection, int64_t deadline_ns, json_t *facts)
{
    const struct opt_int huge_kib = number_in(status, "\nHugetlbPages:");
    struct preflight_pages pages = {.bytes = sysconf(_SC_PAGESIZE), .huge = huge_kib.value > 0};

    if (!huge_kib.known)
        return;
    if (!pages.huge)
        pages.missing = missing_huge_pages(connection, deadline_ns);
    json_object_set_new(facts, "pages", JSON_FROM(preflight_pages, &pages));
}

void postgres_add_resources(PGconn *connection, const char *data, int64_t deadline_ns,
                            json_t *facts)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t postmaster = pg_postmaster(data), backend = pg_host_pid(data, PQbackendPID(connection));
    json_t *multixact = NULL;

    add_capacity(backend, facts);
    add_overcommit(facts);
    add_oom_scores(arena, postmaster, backend, facts);
    add_pages(file_of(arena, postmaster, "status"), connection, deadline_ns, facts);
    if (postgres_query_json(connection, multixact_query, deadline_ns, &multixact,
                            &(struct error){0}) == STATUS_OK)
        json_object_set_new(facts, "multixact", multixact);
}
