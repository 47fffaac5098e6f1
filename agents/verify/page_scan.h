/* SPDX-License-Identifier: MIT */
/* Reads and verifies the pages in the relation files of a server, which may be running. */
#ifndef ORDEAL_AGENTS_VERIFY_PAGE_SCAN_H
#define ORDEAL_AGENTS_VERIFY_PAGE_SCAN_H

#include "agents/core/session.h"
#include "lib/pg/data_page.h"

struct page_scan {
    const struct session *session;
    PGconn *connection; /* of a superuser; NULL: the files are taken as they are */
    struct data_page_rules rules;
    uint32_t segment_blocks;
    int64_t deadline_ns;

    json_int_t blocks, bad;
    json_t *problems; /* the caller's array, which gets the first ones */
    json_t *orphans;  /* the same for the paths of damaged files of no relation; may be NULL */
};

/* Damaged pages are the result; an error says that not all files could be read. */
enum status page_scan_run(struct page_scan *scan, struct error *err);

#endif
