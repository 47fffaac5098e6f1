/* SPDX-License-Identifier: MIT */
/*
 * Removes applications' statements and values from a log that holds PostgreSQL's messages, as
 * stderr, syslog, csvlog or jsonlog (docs/agent.md). Takes linear time and constant memory.
 */
#ifndef ORDEAL_LIB_PG_LOG_FILTER_H
#define ORDEAL_LIB_PG_LOG_FILTER_H

#include <stdint.h>

#include "lib/base/buffer.h"

#define LOG_OMITTED "[omitted]"

enum { LOG_FILTER_LINE_BYTES = 8192, LOG_FILTER_WRITERS = 4096 };

/* Begins zeroed, at the start of any line of one file. */
struct log_filter {
    bool csv;        /* set it for csvlog that may begin within a record */
    bool of_manager; /* set it for an HA manager's log, whose format the user chooses */
    bool of_dcs;     /* set it for etcd's, of which only the changes of the leader are shown */
    bool marked;     /* the last line of the output stands for omitted lines */
    bool tagged;     /* lines came through journald or syslog */
    size_t length;   /* of the current line, whose start is in `line` */
    char line[LOG_FILTER_LINE_BYTES + 1];
    uint8_t writers[LOG_FILTER_WRITERS]; /* what each process wrote last */
};

/* Appends what may be shown of the lines that these bytes complete. */
void log_filter_add(struct log_filter *filter, const char *bytes, size_t length,
                    struct buffer *output);
/* The same for a last line without an end. */
void log_filter_end(struct log_filter *filter, struct buffer *output);
/* By its name or its first record. */
bool log_file_is_csv(const char *path, int fd);

#endif
