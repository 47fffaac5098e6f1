/* SPDX-License-Identifier: MIT */
/*
 * The sections of a run's report.html. Each writes nothing if the run has nothing for it. The
 * entries of their `struct text` are items of a <dl class="facts">.
 */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_HTML_SECTIONS_H
#define ORDEAL_ORCHESTRATOR_REPORTS_HTML_SECTIONS_H

#include "orchestrator/reports/html/page.h"
#include "orchestrator/reports/limit_report.h"
#include "orchestrator/reports/text.h"

/* The most that a page lists, so that its size is bounded. */
enum { HTML_MOST_FAULTS = 200, HTML_MOST_EVENTS = 1500, HTML_MOST_ITEMS = 50 };

void html_live(const struct text *text); /* the steps and members of a running game day */
void html_figures(const struct text *text);
void html_alerts(const struct text *text);
void html_gameday(const struct text *text);
void html_gameday_log(const struct text *text);
void html_stale_warning(const struct text *text); /* of a running game day; live.js fills it */
void html_timeline(const struct text *text);
void html_failover(const struct text *text);
void html_lost_commits(const struct text *text);
void html_checks(const struct text *text);
void html_measurements(const struct text *text);
void html_events(const struct text *text);
/* Also for the page of a profile. `baseline` may be NULL. */
void html_baseline(const struct baseline *baseline, struct buffer *out);
void html_limits(struct server_limits limits, struct buffer *out);
/* `directory` is that of the certificate, from that of the page. */
void html_certificate_link(const char *directory, struct buffer *out);

/* The data of the timeline's charts, for charts.js; the caller owns it. */
json_t *html_charts(const struct text *text);
/* The N of the class series-N that a database node has in every chart and lane. */
size_t html_node_color(const struct result *result, const char *name);
/* What a time series is called on the page. */
const char *html_series_label(const char *name);

enum tone tone_of_check(enum verdict verdict);
/* Seconds since the start of the run. */
double html_seconds(const struct text *text, int64_t client_ns);
/* Where a timeline ends the bar of a fault. */
int64_t html_fault_end_ns(const struct result *result, const struct injected *fault);
/* "Only 200 of 513 faults are shown; result.json has all." if `count` exceeds `shown`. */
void html_left_out(const struct text *text, size_t shown, size_t count, const char *what);

#endif
