/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_ARCHIVE_WARNINGS_H
#define ORDEAL_ORCHESTRATOR_RESULT_ARCHIVE_WARNINGS_H

/* Begins a warning that no restore may reach the present. A certificate shows it on its first page.
 */
#define UNARCHIVED_WAL_WARNING "unarchived WAL: "

#endif
