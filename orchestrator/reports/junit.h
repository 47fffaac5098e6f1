/* SPDX-License-Identifier: MIT */
/*
 * JUnit XML, for CI systems. A run is a test suite with a case for its verdict and one for each
 * check that counts. A failed check is a <failure>; everything else that is no pass is an <error>.
 */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_JUNIT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_JUNIT_H

#include "orchestrator/reports/report.h"

enum junit_outcome { JUNIT_ERROR, JUNIT_FAILURE, JUNIT_SKIPPED, JUNIT_PASSED, JUNIT_OUTCOMES };

struct junit_case {
    const char *name;
    enum junit_outcome outcome;
    const char *type, *message; /* the verdict and its reason */
    const char *detail;         /* may be NULL */
    double seconds;
};

struct junit_suite {
    const char *name;
    size_t count;
    struct junit_case *items; /* the first one is the verdict */
};

/* All of it is copied into `arena`, so that it outlives the result. */
struct junit_suite junit_of_result(struct arena *arena, const struct result *result);
/* A suite of nothing but a verdict, for an exit code. */
struct junit_suite junit_of_exit_code(struct arena *arena, const char *name, int exit_code,
                                      const char *message);
struct junit_suite junit_skipped(struct arena *arena, const char *name, const char *message);
void junit_render(struct buffer *out, const char *name, const struct junit_suite *suites,
                  size_t count);
/* Writes FOLDER/junit.xml. */
enum status junit_write(const char *folder, const char *name, const struct junit_suite *suites,
                        size_t count, struct error *err);
/* An error in place of a result: a run that is killed, or cannot be reported, must not look green.
 */
void junit_write_unfinished(const char *folder, const char *name, const char *message);

#endif
