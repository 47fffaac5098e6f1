/* SPDX-License-Identifier: MIT */
/* The scenario's `loads` in the summary and the full report. */
#include <inttypes.h>

#include "orchestrator/reports/text.h"

/* ", 3 restarts"; nothing if it is unknown, or less than `least`. */
static const char *count_text(const struct text *text, struct opt_int count, int64_t least,
                              const char *noun)
{
    if (!count.known || count.value < least)
        return "";
    return arena_printf(text->arena, ", %" PRId64 " %s%s", count.value, noun,
                        count.value == 1 ? "" : "s");
}

static const char *rate_text(const struct text *text, struct opt_real rate)
{
    return rate.known ? arena_printf(text->arena, "%.*f/s", rate.value < 10 ? 1 : 0, rate.value)
                      : "rate unknown";
}

static const char *throughput_text(const struct text *text, const struct user_load *load)
{
    if (!load->transactions.known)
        return "throughput unknown";
    return arena_printf(text->arena, "%" PRId64 " transaction%s (%s)", load->transactions.value,
                        load->transactions.value == 1 ? "" : "s", rate_text(text, load->rate));
}

/* With aborted clients, pgbench's failed exits say nothing new. */
void text_load(const struct text *text, const struct user_load *load)
{
    bool aborted = load->aborts.known && load->aborts.value > 0;

    text_entry(text, "load", "%s: %s%s%s%s%s", load->name, throughput_text(text, load),
               load->errors.known ? count_text(text, load->errors, 0, "error")
               : aborted          ? ""
                                  : ", errors unknown",
               count_text(text, load->aborts, 1, "aborted client"),
               aborted ? "" : count_text(text, load->failed_exits, 1, "failed exit"),
               count_text(text, load->restarts, 1, "restart"));
}

void text_stated_load(const struct text *text, const struct result *result)
{
    if (result->stated_load != NULL)
        text_entry(text, "load", "%s", result->stated_load->text);
    EACH (wait, result->waits)
        text_entry(text, "waited", "%s", *wait);
}

static void put_phases(const struct text *text, const struct user_load *load)
{
    const char *list = NULL;

    for (size_t i = 0; i < USER_LOAD_PHASES; i++)
        if (load->phases[i].rate.known)
            list = arena_printf(text->arena, "%s%s%s %s", list == NULL ? "" : list,
                                list == NULL ? "" : ", ", load->phases[i].name,
                                rate_text(text, load->phases[i].rate));
    if (list != NULL)
        text_entry(text, "", "%s", list);
}

void text_load_details(const struct text *text, const struct user_load *load)
{
    const struct event_user_load_start *start = load->start;

    text_load(text, load);
    put_phases(text, load);
    if (load->latency_ms.known)
        text_entry(text, "", "mean latency %.2f ms", load->latency_ms.value);
    if (load->last_error != NULL)
        text_entry(text, "", "last error: %s", load->last_error);
    if (load->problem != NULL)
        text_entry(text, "", "did not run to the end: %s", load->problem);
    text_entry(text, "", "%s on %s as user %s%s",
               start->version != NULL ? start->version : start->program, start->node,
               start->account, count_text(text, load->failed_exits, 0, "failed exit"));
}
