/* SPDX-License-Identifier: MIT */
/* Counts what a load reports in its output: pgbench's lines, and lines that begin with "ordeal:".
 */
#ifndef ORDEAL_AGENTS_USERLOAD_TALLY_H
#define ORDEAL_AGENTS_USERLOAD_TALLY_H

#include <jansson.h>
#include <stdint.h>

enum { TALLY_TEXT_SIZE = 300 };

struct tally_count {
    double value;
    bool known; /* the load has reported it at least once */
};

/* Of all executions of the program together. */
struct tally {
    struct tally_count transactions, errors, aborts;
    double timed, latency_sum_ms; /* the transactions whose latency is known, and its sum */
    int64_t starts, failed_exits;
    char last_error[TALLY_TEXT_SIZE];

    struct tally_execution {
        double transactions_before, errors_before;
        double progress_s; /* the time in the previous progress line */
        int64_t progress_ns;
        bool named_error;
        char last_line[TALLY_TEXT_SIZE];
    } execution;
};

enum tally_news { TALLY_NOTHING, TALLY_COUNTS, TALLY_ABORT };

void tally_start(struct tally *tally, int64_t now_ns);
/* Numbers are read from the line, and only its redacted form is kept. */
enum tally_news tally_line(struct tally *tally, const char *line, const char *redacted,
                           int64_t now_ns);
/* `how`: "exited with code 2". */
void tally_failure(struct tally *tally, const char *how);
/* A user-load.status without the name of the load. */
json_t *tally_json(const struct tally *tally, int64_t at_ns);

#endif
