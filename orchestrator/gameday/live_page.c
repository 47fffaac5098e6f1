/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/live_page.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/resource.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "orchestrator/reports/report.h"

enum { NICENESS = 10 };
/* The child uses a tenth of a CPU at most, unless the page would look out of date for it. */
enum { REST_FACTOR = 9, REST_MAX_MS = 4000 };

static const char *draft_path(struct arena *arena, const char *folder)
{
    return arena_printf(arena, "%s/.%s.live", folder, report_html.file);
}

/* ---- the child ---- */

/* Without fsync, which would compete with a lab on the same disk. */
static enum status replace_page(struct arena *arena, const char *folder, const struct buffer *html,
                                struct error *err)
{
    const char *draft = draft_path(arena, folder);
    OWNED_FD int fd = open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0 || !file_write_all(fd, buffer_text(html), html->length) ||
        rename(draft, arena_printf(arena, "%s/%s", folder, report_html.file)) != 0)
        return error_system(err, "could not write %s", draft);
    return STATUS_OK;
}

static enum status write_page(const char *folder, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer html = BUFFER(REPORT_BYTES);
    struct result *result = NULL;

    TRY(result_so_far(arena, folder, &result, err));
    report_html.render(result, false, &html);
    return replace_page(arena, folder, &html, err);
}

static int serve(void *argument)
{
    const struct live_page *page = argument;
    char requests[4096];
    bool failing = false;

    close(page->requests[1]);
    setpriority(PRIO_PROCESS, 0, NICENESS);
    while (read(page->requests[0], requests, sizeof requests) > 0) {
        int64_t began_ns = clock_process_cpu_ns();
        struct error error = {0};
        bool failed = write_page(page->folder, &error) != STATUS_OK;

        if (failed && !failing)
            fprintf(stderr, "ordeal: the live page is not updated: %s\n", error.message);
        failing = failed;
        int64_t rest_ms = (clock_process_cpu_ns() - began_ns) * REST_FACTOR / NS_PER_MS;
        sleep_ms(MIN(rest_ms, REST_MAX_MS));
    }
    return 0;
}

/* ---- the parent ---- */

enum status live_page_start(struct live_page *page, const char *folder, struct error *err)
{
    *page = (struct live_page){.folder = folder, .child.pidfd = -1};
    if (pipe2(page->requests, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    fcntl(page->requests[1], F_SETFL, O_NONBLOCK);
    enum status status = process_fork(serve, page, &page->child, err);
    close(page->requests[0]);
    if (status != STATUS_OK)
        close(page->requests[1]);
    return status;
}

bool live_page_refresh(struct live_page *page)
{
    return write(page->requests[1], "", 1) == 1 || errno == EAGAIN;
}

void live_page_stop(struct live_page *page)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (page->child.pid == 0)
        return;
    process_kill(&page->child);
    close(page->requests[1]);
    unlink(draft_path(arena, page->folder));
}
