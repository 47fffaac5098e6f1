/* SPDX-License-Identifier: MIT */
/* What the check of the archive over several runs has found: its file, verdict and sentences. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_ARCHIVE_REPORT_H
#define ORDEAL_ORCHESTRATOR_PROFILE_ARCHIVE_REPORT_H

#include "lib/base/error.h"
#include "lib/schema/schema.h"

#define SCHEMA_FILE "orchestrator/profile/archive_report.def"
#include "lib/schema/schema_structs.def"

#define ARCHIVE_REPORT_SCHEMA "ordeal/archive-1"

/* `folder` is that of the runs. Without a report there, `ret_report` stays zeroed. */
enum status archive_report_load(struct arena *arena, const char *folder,
                                struct archive_report *ret_report, struct error *err);
enum status archive_report_save(const char *folder, const struct archive_report *report,
                                struct error *err);

/* A zeroed report is that of a cluster without an archive, and says nothing. */

bool archive_report_fails(const struct archive_report *report);
/* Why it fails, or NULL. */
const char *archive_report_failure(struct arena *arena, const struct archive_report *report);
/* A sentence for each other gap, and for what was not checked. */
struct texts archive_report_warnings(struct arena *arena, const struct archive_report *report);
/* Says that the segments which were judged are all there; NULL if they are not. */
const char *archive_report_complete(struct arena *arena, const struct archive_report *report);
/* All of these. */
struct texts archive_report_lines(struct arena *arena, const struct archive_report *report);

#endif
