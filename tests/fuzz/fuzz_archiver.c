/* SPDX-License-Identifier: MIT */
/* Input: what an archiver prints. Every archiver reads it as each of its kinds of output. */
/* Reaches: timestamp_parse read_integrity */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/fuzz/harness.h"
#include "topologies/archive/archiver.h"

static void read_list(const struct archiver *archiver, const json_t *answer)
{
    OWNED_JSON json_t *backups = json_array();

    archiver->read_list(answer, backups);
    assert((archiver_newest(backups, 1) != NULL) == (json_array_size(backups) > 0));
}

static void read_verify(const struct archiver *archiver, const char *text)
{
    OWNED_JSON json_t *complaints = json_array();
    struct error err = {0};

    if (archiver->verify != NULL && archiver->read_verify(text, complaints, &err) != STATUS_OK)
        assert(err.message[0] != '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = arena_strndup(arena, (const char *) data, size);
    OWNED_JSON json_t *answer = NULL;
    bool is_json = json_parse_text(text, size, &answer, NULL) == STATUS_OK;

    archiver_version(arena, text);
    for (const struct archiver *const *archiver = archiver_list(); *archiver != NULL; archiver++) {
        if (is_json)
            read_list(*archiver, answer);
        if ((*archiver)->read_repositories != NULL)
            (*archiver)->read_repositories(arena, answer);
        read_verify(*archiver, text);
    }
    return 0;
}
