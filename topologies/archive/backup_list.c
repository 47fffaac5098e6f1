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
