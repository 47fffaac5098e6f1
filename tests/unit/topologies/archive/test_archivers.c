/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What archivers print when they are asked what they think of their own archive. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

static json_t *complaints;

static void setup(void)
{
    complaints = json_array();
}

static void teardown(void)
{
    json_decref(complaints);
}

static const json_t *read_one(const char *tool, const char *text, size_t count)
{
    struct error err = {0};

    ck_assert_msg(archiver_find(tool)->read_verify(text, complaints, &err) == STATUS_OK, "%s",
                  err.message);
    ck_assert_uint_eq(json_array_size(complaints), count);
    return json_array_get(complaints, 0);
}

START_TEST(wal_g_names_what_is_lost)
{
    const json_t *lost = read_one(
        "wal-g",
        "{\"integrity\":{\"status\":\"FAILURE\",\"details\":["
        "{\"timeline_id\":1,\"start_segment\":\"000000010000000000000002\",\"end_segment\":"
        "\"000000010000000000000003\",\"segments_count\":2,\"status\":\"MISSING_LOST\"},"
        "{\"timeline_id\":1,\"start_segment\":\"000000010000000000000004\",\"end_segment\":"
        "\"000000010000000000000009\",\"segments_count\":6,\"status\":\"FOUND\"},"
        "{\"timeline_id\":1,\"start_segment\":\"00000001000000000000000A\",\"end_segment\":"
        "\"00000001000000000000000A\",\"segments_count\":1,\"status\":\"MISSING_UPLOADING\"}]},"
        "\"timeline\":{\"status\":\"FAILURE\",\"details\":{\"current_timeline_id\":1,"
        "\"highest_storage_timeline_id\":3}}}",
        2);

    ck_assert_str_eq(json_text(lost, "first", ""), "000000010000000000000002");
    ck_assert_ptr_nonnull(
        strstr(json_text(lost, "text", ""), "000000010000000000000003 are missing"));
    ck_assert_str_eq(json_text(json_array_get(complaints, 1), "text", ""),
                     "the archive has timeline 3, but the server is on timeline 1");
}
END_TEST

START_TEST(wal_g_is_content)
{
    read_one("wal-g",
             "{\"integrity\":{\"status\":\"OK\",\"details\":[{\"timeline_id\":1,\"start_segment\":"
             "\"000000010000000000000004\",\"end_segment\":\"000000010000000000000009\","
             "\"segments_count\":6,\"status\":\"FOUND\"}]},\"timeline\":{\"status\":\"OK\","
             "\"details\":{\"current_timeline_id\":1,\"highest_storage_timeline_id\":1}}}",
             0);
    ck_assert_int_ne(archiver_find("wal-g")->read_verify("no JSON", complaints, NULL), STATUS_OK);
}
END_TEST

static const char *fetches(const char *tool, const char *backup)
{
    const struct archiver *archiver = archiver_find(tool);
    struct archive_use use = {
        .program = "/p", .config = "/c", .stanza = "s", .data = "/d", .backup = backup};
    static char text[200];
    size_t i;
    const json_t *word;

    use = archiver_latest(archiver, use);
    OWNED_JSON json_t *argv = archiver_argv(archiver->fetch, &use);
    text[0] = '\0';
    json_array_foreach(argv, i, word)
    {
        size_t length = strlen(text);
        snprintf(text + length, sizeof text - length, "%s%s", i == 0 ? "" : " ",
                 json_string_value(word));
    }
    return text;
}

/* pgBackRest 2.45 knows no backup called latest: it takes that one when it is told of none. */
START_TEST(the_last_backup_is_fetched)
{
    ck_assert_str_eq(fetches("wal-g", NULL), "/p --config /c backup-fetch /d LATEST");
    ck_assert_str_eq(fetches("wal-g", "b1"), "/p --config /c backup-fetch /d b1");
    ck_assert_str_eq(fetches("pgbackrest", ""),
                     "/p --config=/c --stanza=s --pg1-path=/d --type=none restore");
    ck_assert_str_eq(fetches("pgbackrest", "b1"),
                     "/p --config=/c --stanza=s --pg1-path=/d --type=none --set=b1 restore");
}
END_TEST

TEST_MAIN("archivers", 5, setup, teardown, wal_g_names_what_is_lost, wal_g_is_content,
          the_last_backup_is_fetched)
