/* SPDX-License-Identifier: MIT */
/*
 * The counter of PostgreSQL's cgroup decides. That of the host includes other services, so it is
 * used only where the cgroup has none, or was removed together with the server.
 */
#include "orchestrator/analysis/samples/oom_kills.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"

enum {
    BEFORE_MS = 10000, /* a server in swap is slow to notice a death */
    AFTER_MS = 2000,
    STARVED_MS = 60000, /* for so long, a host without memory may not run the sampler */
    FULL_PERCENT = 85   /* memory can run out between two samples */
};

struct memory_use {
    struct opt_int group_kills, host_kills; /* of the previous sample */
    bool in_group, on_host, group_unknown, host_full;
    int64_t group_bytes; /* the most */
};

static bool rises(struct opt_int *last, struct opt_int now)
{
    bool has_risen = last->known && now.known && now.value > last->value;

    *last = now;
    return has_risen;
}

static void add_sample(struct memory_use *use, const struct kernel_sample *sample)
{
    const struct sample_mem *mem = sample->mem;

    use->group_unknown |= sample->cgroup == NULL || !sample->cgroup->oom_kill.known;
    if (sample->cgroup != NULL) {
        use->in_group |= rises(&use->group_kills, sample->cgroup->oom_kill);
        use->group_bytes = MAX(use->group_bytes, sample->cgroup->current.value);
    }
    if (sample->vm != NULL)
        use->on_host |= rises(&use->host_kills, sample->vm->oom_kill);
    if (mem != NULL && mem->available.known && mem->total.known)
        use->host_full |= mem->available.value < mem->total.value / 100 * (100 - FULL_PERCENT);
}

/* The limit is the one from before the run, so a lower one that a fault has set gets no advice. */
static const char *advice_of(const struct analysis *analysis, const char *node,
                             const struct memory_use *use)
{
    RECORD_EACH (analysis->record, server_size, size) {
        struct opt_int limit = size->memory_limit_bytes;

        if (strcmp(size->node, node) == 0 && limit.known &&
            use->group_bytes >= limit.value / 100 * FULL_PERCENT)
            return arena_printf(analysis->arena,
                                "PostgreSQL reached its cgroup's memory limit of %lld MiB, at "
                                "which the kernel kills a process instead of refusing memory",
                                (long long) (limit.value >> 20));
    }
    const char *mode = record_sysctl(analysis->record, node, "vm/overcommit_memory");
    if (!use->host_full || mode == NULL || (mode[0] != '0' && mode[0] != '1'))
        return NULL;
    return arena_printf(analysis->arena,
                        "the host ran out of memory with vm.overcommit_memory = %c; with 2, the "
                        "kernel refuses memory instead of killing a process",
                        mode[0]);
}

struct oom_kills oom_kills_near(struct analysis *analysis, const char *node, int64_t at_ns)
{
    struct sample_cursor at = samples_in(
        samples_stream(analysis, node, "kernel"),
        (struct sample_range){at_ns - STARVED_MS * NS_PER_MS, at_ns + STARVED_MS * NS_PER_MS, 0});
    struct memory_use use = {0};

    while (samples_next(&at)) {
        if (at.ns < at_ns - BEFORE_MS * NS_PER_MS)
            use = (struct memory_use){0};
        add_sample(&use, at.kernel);
        if (at.ns > at_ns + AFTER_MS * NS_PER_MS)
            break;
    }
    if (!use.in_group && !(use.group_unknown && use.on_host))
        return (struct oom_kills){0};
    return (struct oom_kills){true, advice_of(analysis, node, &use)};
}
