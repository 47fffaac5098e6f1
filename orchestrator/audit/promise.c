/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/promise.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { NAMES_MAX = 64 };

bool promise_needs_standby(const char *promise)
{
    return strcmp(promise, "quorum") == 0 || strcmp(promise, "no-loss") == 0;
}

bool promise_exceeds_commit(const char *synchronous_commit, const char *promise)
{
    /* remote_write is not flushed on the standby: it dies with the standby's host */
    static const char *const quorum[] = {"on", "remote_apply", NULL};
    static const char *const local[] = {"on", "remote_apply", "remote_write", "local", NULL};
    const char *const *enough = promise_needs_standby(promise)  ? quorum
                                : strcmp(promise, "local") == 0 ? local
                                                                : NULL;

    for (; enough != NULL && *enough != NULL; enough++)
        if (strcasecmp(*enough, synchronous_commit) == 0)
            return false;
    return enough != NULL;
}

/* Next name of a sync set: words and quoted names, without the keyword and the number. */
static bool next_name(const char **at, char name[64])
{
    size_t length = 0;

    while (**at != '\0' && (isspace((unsigned char) **at) || strchr(",()", **at) != NULL))
        (*at)++;
    if (**at == '\0')
        return false;
    if (**at == '"') {
        for ((*at)++; **at != '\0' && **at != '"' && length < 63; (*at)++)
            name[length++] = **at;
        if (**at == '"')
            (*at)++;
    } else {
        for (; **at != '\0' && !isspace((unsigned char) **at) && strchr(",()", **at) == NULL &&
               length < 63;
             (*at)++)
            name[length++] = (char) tolower((unsigned char) **at);
    }
    name[length] = '\0';
    return true;
}

/* "ANY 1 (", "FIRST 2 (", "2 (": where the list of names begins. */
static const char *list_of(const char *sync_set)
{
    const char *open = strchr(sync_set, '(');

    return open != NULL ? open + 1 : sync_set;
}

enum status promise_check_sync_set(const char *sync_set, const char *promise, struct error *err)
{
    char names[NAMES_MAX][64];
    size_t count = 0;
    const char *at = list_of(sync_set);

    if (!promise_needs_standby(promise))
        return STATUS_OK;
    if (sync_set[0] == '\0')
        return error_set(err, STATUS_REFUSED,
                         "synchronous_standby_names is empty: commits wait for no standby, and "
                         "the topology promises %s",
                         strcmp(promise, "quorum") == 0 ? "a quorum" : promise);
    while (count < NAMES_MAX && next_name(&at, names[count])) {
        if (strcmp(names[count], "*") == 0)
            return error_set(err, STATUS_REFUSED,
                             "synchronous_standby_names '%s' contains a wildcard, so Ordeal cannot "
                             "tell which standby acknowledged a commit",
                             sync_set);
        for (size_t i = 0; i < count; i++)
            if (strcasecmp(names[i], names[count]) == 0)
                return error_set(err, STATUS_REFUSED,
                                 "synchronous_standby_names '%s' names %s twice: one standby would "
                                 "count as two",
                                 sync_set, names[count]);
        count++;
    }
    return STATUS_OK;
}
