/* SPDX-License-Identifier: MIT */
/* What the summary and the full report share: labeled lines of at most 100 columns. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_TEXT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_TEXT_H

#include "orchestrator/reports/report.h"

enum { TEXT_WIDTH = 100, TEXT_UNLIMITED = 1000 };

struct text {
    const struct result *result;
    struct arena *arena;
    struct buffer *out;
    bool color;
    size_t lines; /* the most that one entry takes; what is longer ends in "..." */
    /* Optional: writes an entry in another format. The label is "" when it continues the last. */
    void (*entry)(struct buffer *out, const char *label, const char *words);
};

/* "  label          words", wrapped. Control characters are replaced. */
void text_entry(const struct text *text, const char *label, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* The same with room for a whole cause, however brief the other entries are. */
struct text text_for_cause(const struct text *text);
/* An entry for each of the first `most` texts, and the number of the others. */
void text_list(const struct text *text, const char *label, struct texts texts, size_t most);
/* "NOT RECOVERED" for "not-recovered". */
const char *verdict_word(struct arena *arena, const char *name);
/* The verdict and its reason. */
void text_headline(const struct text *text);
/* The scenario, the run, and what was special about it. */
void text_identity(const struct text *text);
/* Whether the reasons for the verdict already state what the check found. */
bool text_is_reason(const struct result *result, const struct result_check *slot);
/* The reasons after the main one, but for those that text_leftovers() lists. */
void text_reasons(const struct text *text, size_t most);
/* Outage, failover, commits and RPO. */
void text_figures(const struct text *text);
void text_stresses(const struct text *text);
/* The cluster's name and software; and as entries, with its archiver. */
const char *cluster_text(struct arena *arena, const struct result *result);
void text_versions(const struct text *text);
/* The value of a check as figure_text() gives it, with its qualifier. */
const char *check_value_text(struct arena *arena, const struct check_result *found);
/* Is the total more than the longest outage? That may be one of new connections, which it omits. */
bool outages_add_up(const struct availability *writes);
/* "Without writes: 4.5 s in 10 outages." */
const char *outages_total_text(struct arena *arena, int64_t count, double ms);
/* What the full report says of writes besides text_figures(), without phases and prediction. */
void text_availability(const struct text *text);
/* The predicted window, and whether writes returned within it. */
const char *text_prediction(const struct text *text);
/* A fault with its effect, as its node and others observed it. */
void text_fault(const struct text *text, const struct injected *fault);
/* An entry for the faults of each of the first `most` steps. */
void text_faults(const struct text *text, size_t most);
void text_check(const struct text *text, const struct result_check *slot);
void text_leftovers(const struct text *text, size_t most);
/* "at 4.1 s, for 10.0 s" */
const char *text_fault_time(const struct text *text, const struct injected *fault);
/* A check's value or limit with its unit, which may be NULL; or "-". */
const char *figure_text(struct arena *arena, struct opt_real number, const char *unit);
/* "2.013 s" */
const char *text_seconds(const struct text *text, int64_t ns);
/* A user load's throughput and errors, in one entry; and all that is known of it. */
void text_stated_load(const struct text *text, const struct result *result); /* and the waits */
void text_load(const struct text *text, const struct user_load *load);
void text_load_details(const struct text *text, const struct user_load *load);
/* Of a game day: time to detect and to recover for each step; and its decisions and notes. */
void text_responses(const struct text *text, size_t most);
void text_gameday_log(const struct text *text);
/* A metric's label with its unit; its value, or "-"; a parameter as in the scenario, or "-". */
const char *text_metric_label(const struct text *text, const struct fault_metric *metric);
const char *text_metric(const struct text *text, const struct fault_metric *metric,
                        struct values numbers);
const char *text_param(const struct text *text, const struct injected *injected, const char *name);
/* The errors that a fault counted. */
void text_fault_errors(const struct text *text, const struct injected *injected);
/* A table of the metrics of each kind of fault that has some. */
void text_metric_tables(const struct text *text);

#endif
