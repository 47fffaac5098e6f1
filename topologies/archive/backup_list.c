/* SPDX-License-Identifier: MIT */
#include "topologies/archive/backup_list.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum status backup_list_read(const struct archiver *archiver, const char *text, json_t *backups,
                             struct error *err)
{
    OWNED_JSON json_t *answer = NULL;

    if (text[strspn(text, " \n")] != '\0') /* an archiver without backups may print nothing */
        TRY(json_parse_text(text, strlen(text), &answer, err));
    if (archiver->check_list != NULL)
        TRY(archiver->check_list(answer, err));
    archiver->read_list(answer, backups);
    return STATUS_OK;
}

struct archive_repositories
backup_list_repositories(struct arena *arena, const struct archiver *archiver, const char *text)
{
    if (archiver->read_repositories == NULL)
        return (struct archive_repositories){0};
    OWNED_JSON json_t *answer = json_loads(text, 0, NULL);
    return archiver->read_repositories(arena, answer);
}

/* The newest come first. After a timeout or a refusal, the others would fare no better. */
void backup_list_describe(const struct archive_use *use, const struct archiver_asker *asker,
                          json_t *backups)
{
    struct archive_use of = *use;
    struct error error = {0};
    enum status status = STATUS_OK;

    for (size_t i = json_array_size(backups); use->archiver->read_metadata != NULL && i > 0; i--) {
        json_t *entry = json_array_get(backups, i - 1);

        of.backup = json_text(entry, "name", "");
        if (status == STATUS_OK || status == STATUS_FAILED || status == STATUS_UNSUPPORTED)
            status = use->archiver->read_metadata(&of, asker, entry, &error);
        if (status != STATUS_OK)
            json_object_set_new(entry, "problem", json_string(error.message));
    }
}
