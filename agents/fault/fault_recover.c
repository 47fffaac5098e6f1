/* SPDX-License-Identifier: MIT */
#include "agents/fault/fault_recover.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"

enum { LINES_MAX = 256 * 1024 };

static enum status list_open(struct recovery *recovery, struct open_faults *ret_open,
                             struct error *err)
{
    OWNED_BUFFER struct buffer lines = BUFFER(LINES_MAX);
    enum status status =
        guardian_ask(&recovery->guardian, "list", NULL, recovery->deadline_ns, &lines, err);
    char *rest = lines.data;

    ret_open->count = 0;
    for (char *line; status == STATUS_OK && (line = strsep(&rest, "\n")) != NULL;) {
        struct guardian_record *record = &ret_open->records[ret_open->count];
        if (ret_open->count < RECOVERY_MAX && guardian_record_parse(line, record) &&
            (recovery->run == NULL || strcmp(record->run, recovery->run) == 0))
            ret_open->count++;
    }
    return status;
}

static const struct guardian_record *still_open(const struct open_faults *open, const char *uid)
{
    for (size_t i = 0; i < open->count; i++)
        if (strcmp(open->records[i].uid, uid) == 0)
            return &open->records[i];
    return NULL;
}

static json_t *compare(const struct open_faults *before, const struct open_faults *after)
{
    json_t *undone = json_array(), *failed = json_array();

    for (size_t i = 0; i < before->count; i++) {
        const char *uid = before->records[i].uid;
        const struct guardian_record *left = still_open(after, uid);
        if (left == NULL)
            json_array_append_new(undone, json_string(uid));
        else
            json_array_append_new(failed,
                                  json_pack("{s:s, s:s}", "uid", uid, "message",
                                            left->text[0] != '\0' ? left->text : left->state));
    }
    return json_pack("{s:o, s:o}", "undone", undone, "failed", failed);
}

enum status recovery_begin(struct recovery *recovery, const char *state_folder, const char *run,
                           int64_t deadline_ns, struct error *err)
{
    enum status status = guardian_connect(state_folder, deadline_ns, &recovery->guardian, err);

    recovery->run = run;
    recovery->deadline_ns = deadline_ns;
    return status == STATUS_OK ? list_open(recovery, &recovery->before, err) : status;
}

enum status recovery_end(struct recovery *recovery, json_t **ret_result, struct error *err)
{
    struct open_faults after;
    char request[128];

    snprintf(request, sizeof request, "undo-all %.64s",
             recovery->run != NULL ? recovery->run : "*");
    enum status status =
        guardian_ask(&recovery->guardian, request, NULL, recovery->deadline_ns, NULL, err);
    if (status != STATUS_OK && status != STATUS_FAILED)
        return status; /* what failed is in the list */
    status = list_open(recovery, &after, err);
    if (status == STATUS_OK)
        *ret_result = compare(&recovery->before, &after);
    return status;
}

void recovery_done(struct recovery *recovery)
{
    guardian_disconnect(&recovery->guardian);
}
