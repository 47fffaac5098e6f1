/* SPDX-License-Identifier: MIT */
/*
 * Tuning advice about a server's memory, and warnings of wraparounds. Nodes with the same text
 * share a fix, so a text has all that its fix depends on.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "faults/connections/id_space.h"
#include "orchestrator/audit/audit.h"

#define BE_STRICT                                                                                  \
    "Check that CommitLimit in /proc/meminfo is well above the peak of Committed_AS, then set "    \
    "vm.overcommit_memory = 2 in /etc/sysctl.d."
#define FIT_CGROUP                                                                                 \
    "Raise the cgroup's memory limit to CommitLimit, or lower CommitLimit, which applies to the "  \
    "whole host, with vm.overcommit_kbytes."
#define PROTECT                                                                                    \
    "Start PostgreSQL with a negative score, such as OOMScoreAdjust=-900 in the systemd unit or "  \
    "--oom-score-adj=-900 for a container."
#define EXPOSE_BACKENDS                                                                            \
    "Put PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj into the environment that starts "            \
    "PostgreSQL, so that backends drop the protection, and restart it."

static void overcommit(const struct audit *audit)
{
    enum { STRICT = 2 };
    const struct preflight_overcommit *host = audit->server->overcommit;
    const struct opt_int cgroup = audit->server->memory_limit_bytes;

    if (host == NULL)
        return;
    if (cgroup.known && cgroup.value < host->limit_bytes)
        audit_found_with(audit, NULL, host->mode == STRICT ? FIT_CGROUP : FIT_CGROUP " " BE_STRICT,
                         "vm.overcommit_memory = %" PRId64
                         ", and PostgreSQL's cgroup is limited to %" PRId64
                         " MiB, below the CommitLimit of %" PRId64 " MiB",
                         host->mode, cgroup.value >> 20, host->limit_bytes >> 20);
    else if (host->mode != STRICT)
        audit_found(audit,
                    "vm.overcommit_memory = %" PRId64 ": the kernel grants more memory than it has",
                    host->mode);
}

static void unprotected_postmaster(const struct audit *audit)
{
    const struct preflight_oom *oom = audit->server->oom;

    if (oom != NULL && oom->postmaster >= 0 && oom->backend <= oom->postmaster)
        audit_found_with(audit, NULL, oom->adjust_file ? NULL : PROTECT " " EXPOSE_BACKENDS,
                         "the postmaster has no OOM protection (oom_score_adj %" PRId64 ")%s",
                         oom->postmaster,
                         oom->adjust_file ? "" : ", and backends inherit its score");
}

static void protected_backends(const struct audit *audit)
{
    static const char no_effect[] = "Look for a negative PG_OOM_ADJUST_VALUE, or a security policy "
                                    "that keeps backends from writing their score.";
    const struct preflight_oom *oom = audit->server->oom;

    if (oom != NULL && oom->postmaster < 0 && oom->backend <= oom->postmaster)
        audit_found_with(
            audit, NULL, oom->adjust_file ? no_effect : NULL,
            "backends share the postmaster's OOM protection (oom_score_adj %" PRId64 ")%s",
            oom->backend, oom->adjust_file ? ", although PG_OOM_ADJUST_FILE is set" : "");
}

static void report_page_tables(const struct audit *audit, double bytes, int64_t memory)
{
    struct arena *arena = audit->facts->arena;
    const struct opt_int missing = audit->server->pages->missing;
    const char *setting = audit->server->settings.huge_pages, *pool = "";
    const char *reserve = "Check that the server may use enough huge pages of its huge_page_size. ";

    if (missing.known && missing.value > 0) {
        pool = arena_printf(arena, ", and the host lacks %" PRId64, missing.value);
        reserve = arena_printf(arena, "Raise vm.nr_hugepages by %" PRId64 ". ", missing.value);
    } else if (missing.known) {
        pool = ", and enough are free";
        reserve = "";
    }
    audit_found_with(
        audit, NULL,
        arena_printf(arena, "%s%sRestart PostgreSQL. Alternatively, lower max_connections.",
                     reserve, strcmp(setting, "off") == 0 ? "Set huge_pages = try. " : ""),
        "no huge pages are in use (huge_pages = %s%s), so the page tables of %s connections can "
        "take %.0f MiB, with %" PRId64 " MiB of memory",
        setting, pool, audit->server->settings.max_connections, bytes / 0x1p20, memory >> 20);
}

static void page_tables(const struct audit *audit)
{
    enum { BUFFER_BYTES = 8192, ENTRY_BYTES = 8 };
    const struct postgres_preflight_reply *server = audit->server;
    const struct preflight_settings *settings = &server->settings;
    int64_t memory = server->memory_bytes.value;

    if (server->pages == NULL || server->pages->huge || !server->memory_bytes.known ||
        settings->shared_buffers == NULL || settings->max_connections == NULL ||
        settings->huge_pages == NULL)
        return;
    if (server->memory_limit_bytes.known && server->memory_limit_bytes.value < memory)
        memory = server->memory_limit_bytes.value;
    double pages =
        strtod(settings->shared_buffers, NULL) * BUFFER_BYTES / (double) server->pages->bytes;
    double bytes = pages * ENTRY_BYTES * strtod(settings->max_connections, NULL);

    if (bytes > (double) memory / 10)
        report_page_tables(audit, bytes, memory);
}

/* Standbys have the same members, and do not vacuum. Version 19 counts members with 64 bits. */
static void multixact_members(const struct audit *audit)
{
    const int64_t space = INT64_C(1) << 32;
    const struct preflight_multixact *used = audit->server->multixact;
    const char *fix = NULL;

    if (used == NULL || audit->server->in_recovery || audit->server->version_number >= 190000 ||
        used->members < space / 4)
        return;
    if (used->age < used->freeze_max_age)
        fix = arena_printf(audit->facts->arena,
                           "Lower autovacuum_multixact_freeze_max_age from %" PRId64
                           " to about half of that age on all members, and restart them. "
                           "Autovacuum then scans the older tables.",
                           used->freeze_max_age);
    audit_found_with(
        audit, NULL, fix,
        "%" PRId64
        " %% of the MultiXact member space is used, and the oldest MultiXact has the age %" PRId64,
        used->members * 100 / space, used->age);
}

/* Autovacuum normally acts before a fifth is used. Standbys have the same IDs, and do not vacuum.
 */
static void wraparound(const struct audit *audit, bool of_multixacts)
{
    const struct preflight_ids_left *ids = audit->server->ids_left;

    if (ids == NULL || audit->server->in_recovery)
        return;
    int64_t left = of_multixacts ? ids->multixact : ids->transaction;
    if (left < INT64_C(1) << 30)
        audit_found(audit, "over half of the %s IDs are used; %" PRId64 " are left",
                    of_multixacts ? "MultiXact" : "transaction", left);
}

static void transaction_wraparound(const struct audit *audit)
{
    wraparound(audit, false);
}

static void multixact_wraparound(const struct audit *audit)
{
    wraparound(audit, true);
}

const struct audit_rule resource_rules[] = {
    {.id = "overcommit",
     .when = "Overcommit is not strict, or PostgreSQL's cgroup has a limit below CommitLimit.",
     .source = FACT_SERVER,
     .severity = AUDIT_NOTE,
     .described = true,
     .why = "A query that takes too much memory gets no error; an OOM kill ends all sessions.",
     .fix = BE_STRICT,
     .check = overcommit},
    {.id = "oom-postmaster",
     .when = "The postmaster's oom_score_adj is neither negative nor below that of its backends.",
     .source = FACT_SERVER,
     .severity = AUDIT_NOTE,
     .described = true,
     .why = "If the OOM killer picks the postmaster, PostgreSQL cannot restart by itself.",
     .fix = PROTECT,
     .check = unprotected_postmaster},
    {.id = "oom-backends",
     .when = "The postmaster's oom_score_adj is negative, and that of its backends is no higher.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "The OOM killer can end other programs and spare the backend that took the memory.",
     .fix = EXPOSE_BACKENDS,
     .check = protected_backends},
    {.id = "page-tables",
     .when = "No huge pages are in use, and page tables can exceed a tenth of the memory.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "Each backend has its own page tables for shared buffers, and they cannot be swapped.",
     .fix = "Use huge pages, or lower max_connections.",
     .check = page_tables},
    {.id = "multixact-members",
     .when = "Up to PostgreSQL 18, a quarter of the MultiXact member space is used.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "Once it is full, statements that share a row lock fail until a vacuum has freed some.",
     .fix = "A vacuum is already due. Follow it in pg_stat_progress_vacuum, and end the old "
            "transactions in pg_stat_activity and pg_prepared_xacts that hold it back.",
     .check = multixact_members},
    {.id = "transaction-wraparound",
     .when = "Over half of the transaction IDs are used; stresses may be refused.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .access = WITH_EITHER,
     .why = "Just before a wraparound, PostgreSQL refuses all writes until a vacuum has freed IDs.",
     .fix = HINT_FREE_IDS,
     .check = transaction_wraparound},
    {.id = "multixact-wraparound",
     .when = "Over half of the MultiXact IDs are used.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .access = WITH_EITHER,
     .why = "Just before a wraparound, statements that share a row lock fail until a vacuum has "
            "freed IDs.",
     .fix = HINT_FREE_IDS,
     .check = multixact_wraparound},
    {0},
};
