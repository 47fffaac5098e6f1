/* SPDX-License-Identifier: MIT */
/* What the stresses from the inside measured: a table for each kind with a row for each step. */
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/reports/cells.h"
#include "orchestrator/reports/report.h"

#define MIB (1024.0 * 1024)

enum { PARAMS = 3, COLUMNS = 9 };

static const struct table {
    const char *fault, *title;
    const char *params[PARAMS]; /* by which steps differ */
    struct column columns[COLUMNS];
} tables[] = {
    {"postgres.multixact",
     "multixact contention",
     {"kind"},
     {{"multixacts/s", "multixacts_per_second", 12, 0, 1, false},
      {"members/s", "members_per_second", 9, 0, 1, false},
      {"most members", "most_members", 12, 0, 1, false},
      {"replay lag MiB", "replay_lag_bytes", 14, 1, MIB, false}}},
    {"postgres.multixact",
     "its buffers that were read again, and after how long the first",
     {"kind"},
     {{"offset reads/s", "offset_reads_per_second", 14, 0, 1, false},
      {"after s", "first_offset_reads_ms", 7, 1, 1000, false},
      {"member reads/s", "member_reads_per_second", 14, 0, 1, false},
      {"after s", "first_member_reads_ms", 7, 1, 1000, false},
      {"hits %", "hit_percent", 6, 1, 1, true}}},
    {"postgres.multixact",
     "what its clients and updaters got done",
     {"kind"},
     {{"locks/s", "locks_per_second", 9, 0, 1, false},
      {"p50 ms", "p50_us", 8, 2, 1000, true},
      {"p99 ms", "p99_us", 8, 2, 1000, true},
      {"updates/s", "updates_per_second", 9, 2, 1, false}}},
    {"postgres.multixact",
     "what sessions waited for meanwhile: so many on average",
     {"kind"},
     {{"OffsetSLRU", "waiting_offset_slru", 10, 1, 1, false},
      {"MemberSLRU", "waiting_member_slru", 10, 1, 1, false},
      {"OffsetBuffer", "waiting_offset_buffer", 12, 1, 1, false},
      {"MemberBuffer", "waiting_member_buffer", 12, 1, 1, false},
      {"Gen", "waiting_generator", 5, 1, 1, false},
      {"SLRURead", "waiting_disk", 8, 1, 1, false},
      {"row", "waiting_for_rows", 5, 1, 1, false},
      {"page", "waiting_for_pages", 5, 1, 1, false}}},
    {"postgres.multixact-members",
     "space for members of multixacts",
     {"holders"},
     {{"members/s", "members_per_second", 11, 0, 1, false},
      {"in use %", "used_percent", 8, 2, 1, false},
      {"hours to the limit", "seconds_to_the_limit", 18, 1, 3600, true},
      {"vacuums against it", "vacuums_against_wraparound", 18, 0, 1, false}}},
    {"postgres.subtransactions",
     "subtransactions",
     {"subtransactions"},
     {{"begun/s", "begun_per_second", 9, 0, 1, false},
      {"looked up/s", "lookups_per_second", 11, 0, 1, false},
      {"reads/s", "reads_per_second", 9, 0, 1, false},
      {"waiting", "waiting", 7, 1, 1, false},
      {"replay lag MiB", "replay_lag_bytes", 14, 1, MIB, false},
      {"on a standby/s", "standby_lookups_per_second", 14, 0, 1, false},
      {"read there ms", "standby_read_ms", 13, 2, 1, true}}},
    {"postgres.query-memory",
     "memory of queries",
     {"statistics"},
     {{"session MiB", "session_bytes", 11, 1, MIB, false},
      {"allowed MiB", "allowed_bytes", 11, 1, MIB, false},
      {"all MiB", "all_bytes", 8, 1, MIB, false},
      {"answers/s", "answers_per_second", 9, 2, 1, false},
      {"temporary MiB/s", "temporary_bytes_per_second", 15, 1, MIB, false}}},
    {"postgres.catalog",
     "sessions that know many tables",
     {"relations"},
     {{"session MiB", "session_bytes", 11, 1, MIB, false},
      {"contexts MiB", "context_bytes", 12, 1, MIB, true},
      {"used MiB", "context_used_bytes", 8, 1, MIB, true},
      {"catalog MiB", "cache_bytes", 11, 1, MIB, true}}},
    {"postgres.vacuum",
     "vacuum",
     {NULL},
     {{"rows", "rows", 9, 0, 1, false},
      {"updated %", "updated", 9, 0, 1, false},
      {"indexes", "indexes", 7, 0, 1, false},
      {"times", "vacuums", 5, 0, 1, false},
      {"s each", "seconds_each", 7, 3, 1, true},
      {"WAL MiB each", "wal_bytes_each", 12, 2, MIB, true},
      {"session MiB", "session_bytes", 11, 1, MIB, true}}},
    {"postgres.update",
     "changes at random",
     {"kind"},
     {{"a second", "per_second", 9, 0, 1, false},
      {"mean ms", "mean_ms", 8, 2, 1, true},
      {"p50 ms", "p50_us", 8, 2, 1000, true},
      {"p99 ms", "p99_us", 8, 2, 1000, true},
      {"for pages", "pages_ms", 9, 2, 1, false},
      {"for WAL", "wal_ms", 8, 2, 1, false},
      {"for standbys", "standby_ms", 12, 2, 1, false},
      {"pages read", "pages_read_each", 10, 2, 1, false}}},
    {"postgres.checkpoint",
     "checkpoints",
     {"every"},
     {{"times", "checkpoints", 5, 0, 1, false},
      {"pages each", "pages_each", 10, 0, 1, false},
      {"ms each", "write_ms_each", 8, 0, 1, false},
      {"whole pages/s", "full_pages_per_second", 13, 0, 1, false},
      {"changes/s", "changes_per_second", 9, 0, 1, false},
      {"p99 ms", "p99_us", 8, 2, 1000, true}}},
    {"postgres.long-transaction",
     "a transaction that stays open",
     {"holder"},
     {{"horizon", "horizon_age", 9, 0, 1, false},
      {"table MiB", "table_bytes", 9, 1, MIB, false},
      {"dead rows", "dead_rows", 9, 0, 1, false},
      {"changes/s", "changes_per_second", 9, 0, 1, false},
      {"read p50 ms", "read_p50_us", 11, 2, 1000, true},
      {"read p99 ms", "read_p99_us", 11, 2, 1000, true}}},
    {"postgres.locks",
     "a table that is locked",
     {"mode"},
     {{"most waiting", "waiting_most", 12, 0, 1, false},
      {"of others", "others_most", 9, 0, 1, false},
      {"longest s", "longest_ms", 9, 1, 1000, false}}},
    {"postgres.wal",
     "WAL",
     {"rate"},
     {{"MiB/s", "bytes_per_second", 8, 1, MIB, false},
      {"replay lag MiB", "replay_lag_bytes", 14, 1, MIB, false}}},
    {"disk.limit",
     "disks with a limit (no latency was added: a flush takes as long as before)",
     {"read-iops", "write-iops"},
     {{"reads/s", "reads_per_second", 9, 0, 1, false},
      {"writes/s", "writes_per_second", 9, 0, 1, false},
      {"read MiB/s", "read_bytes_per_second", 10, 1, MIB, false},
      {"written MiB/s", "written_bytes_per_second", 13, 1, MIB, false}}},
};

static size_t column_count(const struct table *table)
{
    size_t count = 0;

    while (count < COLUMNS && table->columns[count].title != NULL)
        count++;
    return count;
}

/* As it was written in the scenario. */
static void put_params(const struct table *table, const struct injected *fault, struct buffer *text)
{
    const json_t *values = fault->params.json;
    const struct fault *kind = fault_find(fault->fault);

    for (size_t i = 0; i < PARAMS && table->params[i] != NULL; i++) {
        OWNED_BUFFER struct buffer value = BUFFER(64);
        const json_t *given = json_object_get(values, table->params[i]);
        if (kind != NULL && given != NULL)
            param_text(param_find(kind->params, table->params[i]), given, &value);
        buffer_printf(text, "  %-12s", buffer_text(&value));
    }
}

/* Of two steps: how many times the first one's figures the second one's are. */
static void put_ratios(const struct table *table, const json_t *first, const json_t *second,
                       struct buffer *text)
{
    buffer_printf(text, "  %-14s", "second / first");
    for (size_t i = 0; i < PARAMS && table->params[i] != NULL; i++)
        buffer_printf(text, "  %-12s", "");
    for (size_t i = 0; i < column_count(table); i++) {
        const struct column *column = &table->columns[i];
        double before = json_number_value(json_object_get(first, column->member));
        double now = json_number_value(json_object_get(second, column->member));
        if (before > 0 && now > 0)
            put_cell(text, column->width, "%.*f", now < 10 * before ? 2 : 0, now / before);
        else
            put_cell(text, column->width, "-");
    }
    buffer_puts(text, "\n");
}

static void write_table(const struct table *table, const struct report *report, struct buffer *text)
{
    size_t columns = column_count(table), rows = 0;
    const json_t *first = NULL, *last = NULL;

    for (size_t i = 0; i < report->faults.count; i++) {
        const struct injected *fault = &report->faults.items[i];
        const json_t *numbers = (json_t *) (uintptr_t) fault->effect->numbers.json;
        if (strcmp(fault->fault, table->fault) != 0 || numbers == NULL)
            continue;
        if (rows++ == 0) {
            buffer_printf(text, "\n%s\n  %-14s", table->title, "step");
            for (size_t p = 0; p < PARAMS && table->params[p] != NULL; p++)
                buffer_printf(text, "  %-12s", table->params[p]);
            put_titles(text, table->columns, columns);
            buffer_puts(text, "\n");
        }
        first = rows == 1 ? numbers : first;
        last = numbers;
        buffer_printf(text, "  %-14s", fault->step);
        put_params(table, fault, text);
        put_values(text, table->columns, columns, numbers);
        buffer_puts(text, "\n");
    }
    if (rows == 2)
        put_ratios(table, first, last, text);
}

void report_stresses_text(const struct report *report, struct buffer *text)
{
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        write_table(&tables[i], report, text);
}
