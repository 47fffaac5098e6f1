/* SPDX-License-Identifier: MIT */
/* archive.scan through the archiver's restore_command. */
#include <errno.h>
#include <unistd.h>

#include "agents/archive/scan_objects.h"
#include "agents/postgres/copy/wal_fetch.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"

enum { FAILING_MS = 10000, COMPARISONS = 3 };
enum { EXIT_CODE_MAX = 125 }; /* above it, the shell could not run the command or it was killed */

struct fetching {
    struct scan *scan;
    int64_t missing_ns; /* until then a missing object is asked for again */
    int64_t waited_ns;  /* for those that the archiver did not have at once */
    const char *last;   /* the last one that came; NULL: none has */
    bool refused;       /* the last command ran, and exited with an error of its own */
    bool refuses;       /* some object was found that the archiver cannot fetch */
};

/* A failed fetch may leave a part of the file, and WAL-G does not overwrite one. */
static enum status discard(const struct scan *scan, const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", scan->request->folder, name);

    return unlink(path) == 0 || errno == ENOENT ? STATUS_OK
                                                : error_system(err, "could not remove %s", path);
}

/* STATUS_NOT_FOUND: it says that there is no such file, which is more than that it failed. */
static enum status fetch(struct fetching *fetching, const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const struct method_call *call = fetching->scan->call;
    const struct archive_scan_request *request = call->request;
    const char *path = arena_printf(arena, "%s/%s", request->folder, name);
    const struct fetch_command command = {request->fetch, request->missing};
    enum status status = discard(fetching->scan, name, err);

    if (status == STATUS_OK)
        status = wal_fetch(call->session, command, name, path, call->deadline_ns, &result, err);
    fetching->refused =
        status == STATUS_FAILED && result.exit_code > 0 && result.exit_code <= EXIT_CODE_MAX;
    return status;
}

/* Again until it is there; a failure has its own time, the missing ones all of them together. */
static enum status await(struct fetching *fetching, const char *name, struct error *err)
{
    int64_t failing_ns = deadline_in_ms(fetching->refuses ? 0 : FAILING_MS), first_ns = 0;

    for (;;) {
        int64_t now_ns = clock_boot_ns();
        enum status status = fetch(fetching, name, err);
        if (first_ns == 0)
            first_ns = now_ns;
        else if (status == STATUS_OK)
            fetching->waited_ns += now_ns - first_ns;
        if (status == STATUS_OK ||
            deadline_passed(status == STATUS_NOT_FOUND ? fetching->missing_ns : failing_ns) ||
            deadline_passed(fetching->scan->call->deadline_ns))
            return status;
        sleep_ms(SCAN_POLL_MS);
    }
}

static bool fetches_another(struct fetching *fetching)
{
    const struct texts names = fetching->scan->request->names;
    const char *other = fetching->last != NULL ? fetching->last : names.items[names.count - 1];

    return fetch(fetching, other, NULL) == STATUS_OK &&
           discard(fetching->scan, other, NULL) == STATUS_OK;
}

/*
 * An archiver fails in the same way for a damaged object, a storage outage and a missing key. The
 * object is to blame only if it fails each time right after another one was fetched.
 */
static enum status fetch_or_blame(struct fetching *fetching, const char *name, bool *ret_damaged,
                                  struct error *err)
{
    enum status status = await(fetching, name, err);
    int failures = 0;

    while (status == STATUS_FAILED && fetching->refused && failures < COMPARISONS &&
           fetches_another(fetching)) {
        status = fetch(fetching, name, err);
        failures += status == STATUS_FAILED && fetching->refused;
    }
    *ret_damaged = failures == COMPARISONS;
    fetching->refuses = fetching->refuses || *ret_damaged;
    return status;
}

static enum status examine(struct fetching *fetching, const char *name, json_t **ret_line,
                           struct error *err)
{
    struct error why = {0};
    bool damaged = false;
    enum status status = fetch_or_blame(fetching, name, &damaged, &why);

    if (status == STATUS_OK) {
        fetching->last = name;
        *ret_line = scan_examine(fetching->scan, name);
    } else if (damaged) {
        error_context(&why, "the archiver cannot fetch it");
        *ret_line = scan_problem(name, why.message, false);
    } else {
        if (err != NULL)
            *err = why;
        return status;
    }
    return discard(fetching->scan, name, err);
}

static enum status read_one(struct fetching *fetching, const char *name, struct error *err)
{
    for (;;) {
        OWNED_JSON json_t *line = NULL;
        TRY(examine(fetching, name, &line, err));
        if (line == NULL)
            return STATUS_OK;
        if (!scan_await_writer(fetching->scan, line)) {
            scan_put(fetching->scan, json_incref(line));
            return STATUS_OK;
        }
    }
}

/* A history file that this cluster does not have, and that a restore would follow. */
static enum status read_stranger(struct fetching *fetching, struct error *err)
{
    const char *name = fetching->scan->request->stranger;

    fetching->missing_ns = clock_boot_ns();
    enum status status = name != NULL ? read_one(fetching, name, err) : STATUS_OK;
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return STATUS_OK;
}

enum status scan_fetch_all(struct scan *scan, int64_t *ret_waited_ms, struct error *err)
{
    const struct texts names = scan->request->names;
    struct fetching fetching = {.scan = scan, .missing_ns = deadline_in_ms(scan->request->wait_ms)};
    size_t came = 0;
    enum status status = STATUS_OK;

    work_begin("fetching archived WAL", (int64_t) names.count, "files");
    EACH (name, names) {
        status = read_one(&fetching, *name, err);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND)
            return status;
        came += status == STATUS_OK;
        work_reached(name - names.items + 1);
    }
    if (came == 0)
        return status;
    *ret_waited_ms = came == names.count ? fetching.waited_ns / NS_PER_MS : -1;
    return read_stranger(&fetching, err);
}
