/* SPDX-License-Identifier: MIT */
#include "lib/pg/newest_object.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/path.h"
#include "lib/pg/unpack.h"

enum { SEGMENT_NAME = 24, DIRECTORY_NAME = 16, TIMELINE_DIGITS = 8 };

static const char digits[] = "0123456789ABCDEF";

/* "000000010000000000000003", also with a sum behind it, as an archiver may add one. */
static bool is_segment(const char *base)
{
    size_t length = strlen(base) - unpack_suffix(base);

    return strspn(base, digits) == SEGMENT_NAME &&
           (length == SEGMENT_NAME || base[SEGMENT_NAME] == '-');
}

static bool is_history(const char *base)
{
    static const char end[] = ".history";

    return strspn(base, digits) == TIMELINE_DIGITS &&
           strncmp(base + TIMELINE_DIGITS, end, strlen(end)) == 0;
}

/* "base_000000010000000000000003/..." or "20261223-043610F/...": what is in the folder of one. */
static bool is_of_backup(const char *name)
{
    return strchr(name, '/') != NULL &&
           (strncmp(name, "base_", 5) == 0 || isdigit((unsigned char) name[0]));
}

/* Segments are told apart by their position; backups have it, or their time, in their name. */
static bool is_newer(const struct newest_object *newest, const char *name, int64_t bytes)
{
    const char *base = path_base(name), *before = path_base(newest->name);
    bool first = newest->name[0] == '\0';

    if (strcmp(newest->kind, "segment") == 0)
        return is_segment(base) &&
               (first || strcmp(base + TIMELINE_DIGITS, before + TIMELINE_DIGITS) > 0);
    if (strcmp(newest->kind, "history") == 0)
        return is_history(base) && (first || strcmp(base, before) > 0);
    const char *below = name + newest->below;
    if (!is_of_backup(below))
        return false;
    int order = first ? 1 : strncmp(below, newest->name + newest->below, strcspn(below, "/") + 1);
    return order > 0 || (order == 0 && bytes > newest->bytes);
}

bool object_precedes(const char *base, const char *first)
{
    size_t length = strspn(base, digits);

    return (length == SEGMENT_NAME || (length == DIRECTORY_NAME && base[length] == '\0')) &&
           strncmp(base + TIMELINE_DIGITS, first + TIMELINE_DIGITS, length - TIMELINE_DIGITS) < 0;
}

void newest_object_consider(struct newest_object *newest, const char *name, int64_t bytes)
{
    if (strlen(name) >= sizeof newest->name || strlen(name) <= newest->below ||
        strstr(name, OBJECT_KEPT) != NULL || !is_newer(newest, name, bytes))
        return;
    snprintf(newest->name, sizeof newest->name, "%s", name);
    newest->bytes = bytes;
}
