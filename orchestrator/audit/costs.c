/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/costs.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "orchestrator/audit/rebuild.h"
#include "topologies/archive/requests.h"

enum { MIB = 1024 * 1024, WAL_MIB_MIN = 64, WAL_MIB_MAX = 16384 };

/* How much WAL a run will write is unknown, so a tenth of the data stands for it. */
int64_t costs_restore_mib(int64_t data_mib)
{
    int64_t wal_mib = MAX(data_mib / 10, WAL_MIB_MIN);

    return data_mib + MIN(wal_mib, WAL_MIB_MAX);
}

struct opt_int costs_spare_mib(const struct facts *facts)
{
    const struct fact *room = &facts->facts[FACT_SCRATCH];

    if (room->state != FACT_KNOWN || rebuild_largest_mib(facts) == 0)
        return (struct opt_int){0};
    return (struct opt_int){room->number / MIB - costs_restore_mib(rebuild_largest_mib(facts)),
                            true};
}

const char *costs_scratch_text(const struct facts *facts)
{
    const struct fact *room = &facts->facts[FACT_SCRATCH];
    const char *need = arena_printf(
        facts->arena, "the restore needs at least %" PRId64 " MiB of scratch space on %s",
        costs_restore_mib(rebuild_largest_mib(facts)), archiver_reader(facts->topology)->name);

    if (room->state != FACT_KNOWN)
        return arena_printf(facts->arena, "%s, whose free space is unknown", need);
    return arena_printf(facts->arena, "%s, which has %" PRId64 " MiB free", need,
                        room->number / MIB);
}

/* Appends work that reads all data so many times. */
static const char *add_work(const struct facts *facts, const char *text, const char *work,
                            int passes)
{
    int64_t seconds = passes * rebuild_largest_mib(facts) / COPY_MIB_PER_SECOND + 1;
    int unit = seconds < 120 ? 1 : seconds < 7200 ? 60 : 3600;

    if (passes == 0)
        return text;
    return arena_printf(facts->arena, "%s%s%s %.0f %s", text, text[0] != '\0' ? ", " : "", work,
                        (double) seconds / unit,
                        unit == 1    ? "s"
                        : unit == 60 ? "min"
                                     : "h");
}

static int integrity_passes(const struct facts *facts, struct values check)
{
    int standbys = (int) facts->state.count - 1;

    if (values_is_true(check, "own-tables"))
        return 0;
    return values_is_true(check, "verify") + (values_is_true(check, "checksums") ? standbys : 0) +
           (values_is_true(check, "amcheck") && values_has(check, "scope"));
}

/* How often each reads all data. */
struct passes {
    int backup, restore, integrity;
};

static struct passes passes_of(const struct facts *facts, struct values checks)
{
    const struct values restore = values_in(checks, "restore");
    const char *from = values_text(restore, "from");
    bool archives =
        facts->topology->archive.tool != NULL && archiver_reader(facts->topology) != NULL;
    bool restores = archives && from != NULL;
    bool backs_up =
        restores ? strcmp(from, "earlier") != 0 : archives && values_has(checks, "archive");

    return (struct passes){backs_up, restores ? 1 + values_is_true(restore, "examine") : 0,
                           integrity_passes(facts, values_in(checks, "integrity"))};
}

int64_t costs_ms(const struct facts *facts, struct values checks)
{
    const struct passes passes = passes_of(facts, checks);

    return (passes.backup + passes.restore + passes.integrity) * rebuild_largest_mib(facts) * 1000 /
           COPY_MIB_PER_SECOND;
}

const char *costs_text(const struct facts *facts, struct values checks)
{
    const struct passes passes = passes_of(facts, checks);
    const char *text = add_work(facts, "", "base backup", passes.backup);
    bool restores = passes.restore > 0;

    text = add_work(facts, text, "restore", passes.restore);
    text = add_work(facts, text, "integrity", passes.integrity);
    if (text[0] == '\0' || rebuild_largest_mib(facts) == 0)
        return NULL;
    return arena_printf(facts->arena, "rough times for %" PRId64 " MiB of data at %d MiB/s: %s%s%s",
                        rebuild_largest_mib(facts), COPY_MIB_PER_SECOND, text, restores ? "; " : "",
                        restores ? costs_scratch_text(facts) : "");
}
