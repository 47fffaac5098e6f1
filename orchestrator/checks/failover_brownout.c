/* SPDX-License-Identifier: MIT */
/* The parameter `brownout-max` of the check `failover-time`, and the detail `brownout`. */
#include "lib/base/clock.h"
#include "orchestrator/checks/failover.h"

static struct interval range_of(const struct poor_time *time)
{
    return interval_of_time(time->least_ns - time->error_ns, time->ns + time->error_ns);
}

const char *failover_brownout_text(const struct failover *f)
{
    const struct poor_time *time = &f->brownout.time;
    double least_s = range_of(time).low / NS_PER_SECOND;

    if (f->brownout.unknown != NULL)
        return arena_printf(f->arena, "not measured: %s", f->brownout.unknown);
    if (time->state == SERVICE_BACK)
        return arena_printf(f->arena, "%.3f s \u00b1 %.3f s", in_ms(time->ns) / 1000,
                            interval_error(range_of(time), (double) time->ns) / NS_PER_SECOND);
    return arena_printf(
        f->arena, "%s%s", least_s > 0 ? arena_printf(f->arena, "at least %.3f s; ", least_s) : "",
        time->state == SERVICE_NOT_BACK ? "the service was not normal again when the run ended"
                                        : "the run ended too soon to confirm normal service");
}

json_t *failover_brownout_json(const struct failover *f)
{
    const struct poor_time *time = &f->brownout.time;
    const struct interval range = range_of(time);
    bool known = f->brownout.unknown == NULL, ended = time->state == SERVICE_BACK;

    return json_pack("{s:b, s:o?, s:o?, s:o?, s:o?, s:o?, s:s}", "ended", ended, "ms",
                     ended ? ms_json(time->ns) : NULL, "at_least_ms",
                     !ended && range.low > 0 ? ms_json((int64_t) range.low) : NULL, "resolution_ms",
                     known ? ms_json((int64_t) interval_error(range, (double) time->ns)) : NULL,
                     "baseline_rate", known ? json_real(f->brownout.baseline.rate.value) : NULL,
                     "baseline_p99_ms",
                     known ? ms_json((int64_t) f->brownout.baseline.p99_ns.value) : NULL, "text",
                     failover_brownout_text(f));
}

void failover_judge_brownout(struct failover *f)
{
    const struct poor_time *time = &f->brownout.time;
    const char *busy = reasons_busy_host(f->arena, time->ns - time->least_ns);
    enum limit_outcome outcome = interval_at_most(range_of(time), (double) f->brownout_max_ns);

    if (outcome == LIMIT_EXCEEDED)
        reasons_add(&f->wrong, "the brownout exceeds its limit (%s)", failover_brownout_text(f));
    else if (time->state != SERVICE_BACK)
        reasons_add(&f->doubtful, "brownout: %s%s", failover_brownout_text(f), busy);
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(&f->doubtful, "the brownout (%s) is too close to its limit to decide%s",
                    reasons_between(f->arena, range_of(time)), busy);
}
