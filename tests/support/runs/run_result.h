/* SPDX-License-Identifier: MIT */
/* A built run, evaluated as a whole. The arena owns what these return. */
#ifndef ORDEAL_TESTS_SUPPORT_RUN_RESULT_H
#define ORDEAL_TESTS_SUPPORT_RUN_RESULT_H

#include "orchestrator/reports/report.h"
#include "tests/support/runs/run_builder.h"

/* Writes the run and evaluates it. */
struct result *run_result(struct arena *arena, struct run_builder *run);
const char *run_report(const struct result *result, const struct report_format *format);
/* Fails unless the text has the part. Any white space matches any other, since reports wrap. */
void expect_words(const char *text, const char *part);
bool has_words(const char *text, const char *part);
/* Ends the run with that outcome and reason. */
void run_end_with(struct run_builder *run, const char *outcome, const char *reason);
/* Node n3 has a firewall table left. */
void run_leave_table(struct run_builder *run);

#endif
