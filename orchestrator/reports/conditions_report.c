/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/conditions_report.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/reports/report.h"

/* --- words ------------------------------------------------------------------------------------ */

static const char *bytes_text(struct arena *arena, struct opt_int bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double value = (double) bytes.value;
    size_t unit = 0;

    if (!bytes.known)
        return "unknown";
    for (; value >= 1024 && unit + 1 < countof(units); unit++)
        value /= 1024;
    return arena_printf(arena, "%.*f %s", unit > 0 && value < 10, value, units[unit]);
}

static const char *count_text(struct arena *arena, struct opt_int count, const char *noun,
                              const char *unknown)
{
    if (!count.known)
        return unknown;
    return arena_printf(arena, "%" PRId64 " %s%s", count.value, noun, count.value == 1 ? "" : "s");
}

static const struct fault_conditions *main_fault(const struct conditions *conditions)
{
    EACH (at, conditions->faults)
        if (at->main)
            return at;
    return NULL;
}

const char *conditions_size_text(struct arena *arena, const struct conditions *conditions)
{
    const struct fault_conditions *at = main_fault(conditions);
    struct server_size size = {0};

    EACH (server, conditions->servers)
        if (size.node == NULL ||
            (at != NULL && at->primary != NULL && strcmp(server->node, at->primary) == 0))
            size = *server;
    bool limited = size.memory_limit_bytes.known;
    return arena_printf(arena, "data %s, %s%s, memory %s%s%s", bytes_text(arena, size.data_bytes),
                        count_text(arena, size.cores, "core", "cores unknown"),
                        size.core_limit.known
                            ? arena_printf(arena, ", limited to %.3g", size.core_limit.value)
                            : "",
                        bytes_text(arena, size.memory_bytes), limited ? ", limited to " : "",
                        limited ? bytes_text(arena, size.memory_limit_bytes) : "");
}

const char *load_level_text(enum load_level level)
{
    if (level == LEVEL_NEARLY_IDLE)
        return "nearly idle";
    if (level == LEVEL_STATED)
        return "under the stated load";
    return level == LEVEL_LOADED ? "under load" : "load unknown";
}

/* The level counts only commits and WAL, of which a stress may cause few. */
static const char *activity_text(struct arena *arena, const struct fault_conditions *at)
{
    if (at->during != NULL)
        return arena_printf(arena, "during %s, ", at->during);
    return at->load == LEVEL_NEARLY_IDLE ? "nearly idle, " : "";
}

static const char *source_text(struct arena *arena, const struct fault_conditions *at)
{
    if (at->load_source == LOAD_GENERATED)
        return arena_printf(arena, "generated load on a table of %s, ",
                            bytes_text(arena, at->load_table_bytes));
    if (at->load_source == LOAD_OF_PROGRAMS)
        return "load from the stated programs, ";
    return at->load_source == LOAD_ALREADY_RUNNING ? "load already running, " : "";
}

/* Names the standbys that were behind, or may have been. */
static const char *replay_text(struct arena *arena, const struct fault_conditions *at)
{
    const char *text = "";

    EACH (backlog, at->replay_backlog)
        if (!backlog->bytes.known || backlog->bytes.value > 0)
            text =
                arena_printf(arena, "%s%s %s on %s", text, text[0] == '\0' ? "; replay lag" : ",",
                             bytes_text(arena, backlog->bytes), backlog->standby);
    return text[0] == '\0' && at->replay_backlog.count > 0 ? "; no replay lag" : text;
}

static const char *archive_text(struct arena *arena, struct opt_int files)
{
    if (!files.known)
        return "WAL files to archive unknown";
    if (files.value == 0)
        return "nothing to archive";
    return arena_printf(arena, "%s to archive", count_text(arena, files, "WAL file", ""));
}

const char *conditions_fault_text(struct arena *arena, const struct fault_conditions *at)
{
    if (at->primary == NULL)
        return arena_printf(arena, "at %s: unknown, no primary was sampled", at->fault);
    return arena_printf(
        arena, "at %s: %s%s%s%s, WAL %s%s; %s of WAL since the last checkpoint%s; %s", at->fault,
        activity_text(arena, at), source_text(arena, at),
        count_text(arena, at->commits_per_second, "commit", "commit rate unknown"),
        at->commits_per_second.known ? "/s" : "", bytes_text(arena, at->wal_bytes_per_second),
        at->wal_bytes_per_second.known ? "/s" : "",
        at->wal_since_redo_bytes.known ? bytes_text(arena, at->wal_since_redo_bytes)
                                       : "unknown amount",
        replay_text(arena, at), archive_text(arena, at->archive_backlog_files));
}

const char *conditions_main_text(struct arena *arena, const struct conditions *conditions)
{
    const struct fault_conditions *at = main_fault(conditions);

    return at != NULL ? conditions_fault_text(arena, at) : NULL;
}

void text_conditions(const struct text *text, size_t most)
{
    const struct conditions *conditions = &text->result->conditions;
    size_t count = 0;

    /* through a connection string most are unknown, so the summary leaves them to the report */
    if (text->result->running || (most == 0 && text->result->run->topology.connection != NULL))
        return;
    text_entry(text, "conditions", "%s", conditions_size_text(text->arena, conditions));
    if (most == 0 && text->lines == 1) /* a summary that hardly fits the screen */
        return;
    EACH (at, conditions->faults)
        if (count++ < most || at->main)
            text_entry(text, "", "%s", conditions_fault_text(text->arena, at));
}

/* --- JSON ------------------------------------------------------------------------------------- */

static json_t *level_json(enum load_level level)
{
    return level == load_level_is_absent ? json_null() : json_string(load_level_words[level]);
}

static json_t *at_fault_json(const struct fault_conditions *at)
{
    json_t *replay = json_array();

    EACH (backlog, at->replay_backlog)
        json_array_append_new(replay, json_pack("{s:o, s:o}", "standby",
                                                json_lossy_string(backlog->standby), "bytes",
                                                count_json(backlog->bytes)));
    return json_pack(
        "{s:s, s:s, s:b, s:s?, s:o, s:o, s:o, s:o, s:o, s:o, s:s*, s:o*, s:s*}", "step", at->step,
        "fault", at->fault, "main", at->main, "primary", at->primary, "load", level_json(at->load),
        "commits_per_second", count_json(at->commits_per_second), "wal_bytes_per_second",
        count_json(at->wal_bytes_per_second), "wal_since_redo_bytes",
        count_json(at->wal_since_redo_bytes), "replay_backlog", replay, "archive_backlog_files",
        count_json(at->archive_backlog_files), "load_source",
        at->load_source != load_source_is_absent ? load_source_words[at->load_source] : NULL,
        "load_table_bytes", at->load_table_bytes.known ? count_json(at->load_table_bytes) : NULL,
        "during", at->during);
}

json_t *conditions_json(const struct conditions *conditions)
{
    json_t *servers = json_array(), *faults = json_array();

    EACH (size, conditions->servers)
        json_array_append_new(
            servers, json_pack("{s:s, s:o, s:o, s:o, s:o, s:o*}", "node", size->node, "data_bytes",
                               count_json(size->data_bytes), "cores", count_json(size->cores),
                               "memory_bytes", count_json(size->memory_bytes), "memory_limit_bytes",
                               count_json(size->memory_limit_bytes), "core_limit",
                               size->core_limit.known ? json_real(size->core_limit.value) : NULL));
    EACH (at, conditions->faults)
        json_array_append_new(faults, at_fault_json(at));
    return json_pack("{s:o, s:o, s:o}", "load", level_json(conditions->load), "servers", servers,
                     "faults", faults);
}
