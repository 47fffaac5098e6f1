/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/causes.h"

#include <string.h>

#include "lib/base/units.h"

bool cause_is_missing(const struct record *record, const char *node)
{
    const struct event_recovery_timeout *timeout = RECORD_LAST(record, recovery_timeout);

    for (size_t i = 0; timeout != NULL && i < timeout->missing.count; i++)
        if (strcmp(timeout->missing.items[i].node, node) == 0)
            return true;
    return false;
}

const char *cause_of_missing(const struct record *record, struct arena *arena)
{
    const struct event_member_error *first = RECORD_FIRST(record, member_error);

    RECORD_EACH (record, member_error, error)
        if (error->file != NULL && error->text != NULL)
            return arena_printf(arena, "; %s: %s. To repair %s, %s", error->file, error->text,
                                error->node, error->repair);
    return first == NULL ? ""
                         : arena_printf(arena, ". To repair %s, %s", first->node, first->repair);
}

const char *cause_of_rebuild(struct arena *arena, const struct event_member_rebuilt *why)
{
    return why->file != NULL ? arena_printf(arena, "%s: %s", why->file, why->text) : why->text;
}

const char *cause_of_blocked_archiver(const struct record *record, struct arena *arena)
{
    const struct event_archiver_blocked *blocked = RECORD_LAST(record, archiver_blocked);

    if (blocked == NULL)
        return NULL;
    if (blocked->text == NULL)
        return arena_printf(arena, "the archiver of %s stands still at %s, and logs no error",
                            blocked->node, blocked->segment);
    return arena_printf(arena, "the archiver of %s is blocked by %s, and later segments wait: %s",
                        blocked->node, blocked->segment, blocked->text);
}

const char *cause_of_unarchived(const struct record *record, struct arena *arena)
{
    const struct event_backup *backup = RECORD_LAST(record, backup);
    char timeout[32];

    if (backup == NULL || !backup->archive_timeout_ms.known)
        return "";
    if (backup->archive_timeout_ms.value == 0)
        return "; archive_timeout is off, so only full WAL segments are archived";
    return arena_printf(
        arena, "; archive_timeout is %s",
        units_duration_text(backup->archive_timeout_ms.value, timeout, sizeof timeout));
}
