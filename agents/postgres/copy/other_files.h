/* SPDX-License-Identifier: MIT */
/*
 * The files in a data directory that are neither the server's data nor its configuration. No copy
 * brings them back, so a rewind or a rebuild deletes none. If the source has a different file of
 * the same name, that one gets the name, and the member's own stays beside it.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_OTHER_FILES_H
#define ORDEAL_AGENTS_POSTGRES_COPY_OTHER_FILES_H

#include "agents/postgres/copy/data_layout.h"

/* As the owner: moves that entry of a new copy into the data directory. */
enum status other_files_install(const struct data_layout *layout, const char *staging,
                                const char *name, struct error *err);
/* pg_rewind would delete or overwrite them: moves them into a directory beside the data. */
enum status other_files_set_aside(const struct data_layout *layout, struct error *err);
/* Also those of an attempt that was interrupted. */
enum status other_files_put_back(const struct data_layout *layout, struct error *err);

#endif
