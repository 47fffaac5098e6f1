/* SPDX-License-Identifier: MIT */
/* The formats in which a profile or repeats are reported. They read nothing but the sequence. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_REPORTS_H
#define ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_REPORTS_H

#include "orchestrator/profile/sequence.h"

struct sequence_format {
    const struct report_format *of_run; /* it has the name and the file of this one */
    bool written;                       /* into the directory of the whole; else only printed */
    void (*render)(const struct sequence *sequence, struct buffer *out);
};

extern const struct sequence_format sequence_text, sequence_json, sequence_junit, sequence_markdown,
    sequence_html;

/* Ends with NULL. */
const struct sequence_format *const *sequence_formats(void);
enum status sequence_print(const struct sequence *sequence, const struct sequence_format *format,
                           struct error *err);

#endif
