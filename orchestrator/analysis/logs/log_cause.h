/* SPDX-License-Identifier: MIT */
/* The line in a member's logs that best explains why it does not follow the primary. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_CAUSE_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_CAUSE_H

struct log_cause {
    const struct log_sign *sign;
    const char *repair;
    const char *file; /* NULL: no line has an error */
    char text[240];
    char archiver_error[320]; /* of the last archive_command that failed; or "" */
    char program_error[320];  /* the last one of a program since then; or "" */
    bool rebuilt;             /* its HA manager has taken a new base backup */
};

/* For each line in turn, on a zeroed struct. `file` must outlive it. */
void log_cause_read(struct log_cause *cause, const char *file, const char *line);
/* Continues "To repair it, ". */
const char *log_cause_repair(const struct log_cause *cause);
/* Is the member's data damaged or unable to follow, so that a rebuild would help? */
bool log_cause_is_of_data(const struct log_cause *cause);
/* Has a rebuild failed, so that another one would fail, too? */
bool log_cause_is_of_copy(const struct log_cause *cause);

#endif
