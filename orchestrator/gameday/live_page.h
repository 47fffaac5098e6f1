/* SPDX-License-Identifier: MIT */
/*
 * report.html while a game day runs. A child process makes it from the journal, at a low priority,
 * and only when it is asked to: the page of a game day that is suspended or dead goes stale.
 */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_LIVE_PAGE_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_LIVE_PAGE_H

#include "lib/os/process.h"

struct live_page {
    const char *folder;
    struct process child;
    int requests[2]; /* a pipe */
};

/* The child inherits every descriptor, so start it before the journal and the connections. */
enum status live_page_start(struct live_page *page, const char *folder, struct error *err);
/* Never waits. False when the child is gone. */
bool live_page_refresh(struct live_page *page);
/* Before the final report is written. */
void live_page_stop(struct live_page *page);

#endif
