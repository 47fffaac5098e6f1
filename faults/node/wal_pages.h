/* SPDX-License-Identifier: MIT */
/*
 * Which pages of a table a server has changed since its last checkpoint, as its WAL tells. A crash
 * recovery begins there: a page whose first record since then holds an image of all of it, or
 * begins it empty, is written anew whatever the disk has; any other is read from the disk.
 *
 * Asked of pg_controldata and pg_waldump, which lie beside the running server's program.
 */
#ifndef ORDEAL_FAULTS_WAL_PAGES_H
#define ORDEAL_FAULTS_WAL_PAGES_H

#include <stddef.h>
#include <stdint.h>

#include "faults/context.h"
#include "lib/base/arena.h"
#include "lib/base/error.h"

/* What pg_control says; texts are the arena's. */
struct wal_control {
    const char *redo, *timeline; /* "0/3000148", "1": where a recovery would begin */
    bool full_page_writes;       /* at the last checkpoint */
    int64_t page_bytes, segment_blocks;
};

struct wal_page {
    uint32_t block;
    bool of_table; /* a row of it was changed; false: only hint bits */
    bool anew;     /* recovery does not read it from the disk */
};

struct wal_pages {
    const char *table; /* as pg_waldump names it: "1663/5/16384" */
    size_t count;
    struct wal_page *items; /* in the order of their first record */
    const char *last;       /* position of the last record that was read; NULL: none yet */
    bool complete;          /* there is no further one */
};

/* Folder of the running server's programs. STATUS_NOT_FOUND when it does not run. */
enum status wal_programs(struct arena *arena, const char *data_directory, const char **ret_folder,
                         struct error *err);
enum status wal_control_read(struct arena *arena, const char *programs,
                             const struct fault_context *context, int64_t deadline_ns,
                             struct wal_control *ret_control, struct error *err);
/*
 * Reads on: the table's pages in the next two thousand records since the checkpoint are added to
 * `pages`, which begins with nothing but its `table`.
 */
enum status wal_pages_read(struct arena *arena, const char *programs,
                           const struct fault_context *context, const struct wal_control *control,
                           int64_t deadline_ns, struct wal_pages *pages, struct error *err);
/* The same from the text of pg_waldump. */
void wal_pages_parse(struct arena *arena, const char *text, struct wal_pages *pages);

#endif
