/* SPDX-License-Identifier: MIT */
/* The formats in which a result is written and printed. They read nothing but the result. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_REPORT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_REPORT_H

#include "lib/base/buffer.h"
#include "orchestrator/result/result.h"

enum { REPORT_BYTES = 64 << 20 }; /* the most that a buffer for a report holds */

struct report_format {
    const char *name; /* for --format */
    const char *file; /* in the run directory */
    void (*render)(const struct result *result, bool color, struct buffer *out);
};

extern const struct report_format report_summary, report_full, report_json, report_junit,
    report_markdown, report_html;

/* Ends with NULL. */
const struct report_format *const *report_formats(void);
/* Writes every format into the run directory, and prints one (NULL: none) even if that fails. */
enum status report_deliver(const struct result *result, const struct report_format *printed,
                           struct error *err);
/* Only prints it. */
enum status report_show(const struct result *result, const struct report_format *format,
                        struct error *err);
/* Writes it to standard output. */
enum status report_print(const struct buffer *text, struct error *err);
/* Replaces a file of that directory. */
enum status report_write_file(const char *folder, const char *name, const struct buffer *text,
                              struct error *err);
/* result.json as an object; the caller owns it. */
json_t *result_json(const struct result *result);
json_t *stresses_json(const struct result *result); /* that member of it */
json_t *texts_json(struct texts texts);
json_t *count_json(struct opt_int count); /* null if unknown */

#endif
