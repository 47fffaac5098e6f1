/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* archive.list gives the same summary of a directory and of each archiver's listing. */
#include <sys/fsuid.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

#define WAL "00000001000000000000"

static char directory[] = "/tmp/ordeal-list-XXXXXX";
static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
    ck_assert_ptr_nonnull(mkdtemp(directory));
}

static void teardown(void)
{
    must_shell("rm -r %s", directory);
    arena_free(arena);
}

/* "NAME@TIME " for each file, or the error. Takes `value`. */
static const char *summary(const char *key, json_t *value)
{
    struct session session = {.run = "r", .node = "c1"};
    OWNED_JSON json_t *params = json_pack("{s:s, s:i, s:o}", "run", "r", "since_s", 20, key, value);
    OWNED_JSON json_t *result = NULL;
    const struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(50000)};
    struct error error = {0};
    const char *text = "";

    if (direct_call(method_find("archive.list"), call, &result, &error) != STATUS_OK)
        return arena_strdup(arena, error.message);
    const struct archive_list_reply *reply = REPLY_OF(arena, archive_list, result);
    EACH (file, reply->files)
        text = arena_printf(arena, "%s%s@%d ", text, file->name, (int) file->written_s);
    return text;
}

static const char *summary_by(const char *script)
{
    return summary("argv", json_pack("[s, s, s, s]", "sh", "-c", script, directory));
}

START_TEST(all_ways_agree)
{
    static const char expected[] = WAL "0090@10 " WAL "0002@40 " WAL "0003@30 ";

    must_shell("cd %s; mkdir wal; cd wal; w=" WAL "; touch -d @10 ${w}0090.lz4;"
               "touch -d @40 ${w}0002; touch -d @30 ${w}0003-0a1b.gz; touch ${w}0004.partial.lz4"
               " ${w}0005.00000028.backup.lz4 ${w}0006.json ${w}0010_delta.lz4"
               " ${w}0007.lz4.ordeal-1 ${w}0008-0a1b.gz.pgbackrest.tmp archive.info",
               directory);
    ck_assert_str_eq(summary("folder", json_string(directory)), expected);
    ck_assert_str_eq(/* newer versions refuse root */
                     summary_by(
                         "chmod -R a+rX $0; [ $(id -u) != 0 ] || as='setpriv --reuid nobody';"
                         " $as pgbackrest --no-config --repo1-path=$0 --output=json --recurse "
                         "repo-ls"),
                     expected);
    if (*summary_by("command -v wal-g") == '\0')
        ck_assert_str_eq(summary_by("TZ=Asia/Kolkata WALG_FILE_PREFIX=$0 wal-g st ls wal/"),
                         expected);
}
END_TEST

START_TEST(a_listing_may_be_large)
{
    ck_assert_str_eq(summary_by("seq -f 'obj 16777216 1970-01-01 05:31:00.123456789 +0530 IST "
                                "00000001%016.0f.lz4' 300000"),
                     WAL "0001@60 000000010000000000300000@60 000000010000000000300000@60 ");
}
END_TEST

/* "FIRST-LAST " for each range. */
static const char *ranges_by(const char *script, int segment_mib)
{
    struct session session = {.run = "r", .node = "c1"};
    OWNED_JSON json_t *params =
        json_pack("{s:s, s:i, s:i, s:[s, s, s]}", "run", "r", "since_s", 20, "segment_bytes",
                  segment_mib << 20, "argv", "sh", "-c", script);
    OWNED_JSON json_t *result = NULL;
    const struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(50000)};
    struct error error = {0};
    const char *text = "";

    if (direct_call(method_find("archive.list"), call, &result, &error) != STATUS_OK)
        return arena_strdup(arena, error.message);
    const struct archive_list_reply *reply = REPLY_OF(arena, archive_list, result);
    EACH (range, reply->ranges)
        text = arena_printf(arena, "%s%s-%s ", text, range->first, range->last);
    return text;
}

START_TEST(ranges_end_at_each_gap_and_timeline)
{
    static const char few[] = "printf 'obj 1 1970-01-01T00:00:01Z %s\\n' " WAL "00FF.lz4 " WAL
                              "00FF.br 000000010000000100000000 000000010000000100000001.partial "
                              "000000020000000100000001 00000002.history.lz4 " WAL "00FD";
    static const char many[] =
        "awk 'BEGIN { for (i = 99999; i >= 0; i--) if (i != 4096) printf \"obj 1 "
        "1970-01-01T00:00:01Z 00000001%08X%08X.lz4\\n\", i / 256, i % 256 }'";

    ck_assert_str_eq(ranges_by(few, 16),
                     WAL "00FD-" WAL "00FD " WAL "00FF-000000010000000100000000 "
                         "00000002.history-00000002.history "
                         "000000020000000100000001-000000020000000100000001 ");
    ck_assert_ptr_nonnull(strstr(ranges_by(few, 1), WAL "00FF-" WAL "00FF "));
    ck_assert_str_eq(ranges_by(many, 16), WAL "0000-000000010000000F000000FF "
                                              "000000010000001000000001-00000001000001860000009F ");
    ck_assert_ptr_nonnull(strstr(ranges_by(few, 0), "less than 1 MiB"));
}
END_TEST

START_TEST(timelines_before_the_cluster_are_omitted)
{
    ck_assert_str_eq(summary_by("seq -f 'obj 1 1970-01-01T00:00:19Z %08.0f.history' 100000;"
                                "echo obj 1 1970-01-01T00:00:20Z 00000007.history"),
                     "00000007.history@19 00000007.history@20 ");
}
END_TEST

START_TEST(a_failure_is_not_an_empty_archive)
{
    ck_assert_str_eq(summary_by("true"), "");
    ck_assert_ptr_nonnull(strstr(summary_by("echo ERROR: denied >&2; exit 1"), "denied"));
    ck_assert_ptr_nonnull(strstr(summary_by("echo obj 1 never " WAL "0001"), "valid time"));
    ck_assert_ptr_nonnull(strstr(summary("folder", json_sprintf("%s/none", directory)), "No such"));
}
END_TEST

START_TEST(a_file_that_cannot_be_examined_is_not_left_out)
{
    must_shell("cd %s; mkdir wal; touch wal/" WAL "0001; chmod 755 .; chmod 444 wal", directory);
    setfsuid(65534); /* root would need no permission */
    const char *error = summary("folder", json_string(directory));
    setfsuid(getuid());
    must_shell("chmod 700 %s/wal", directory);
    ck_assert_ptr_nonnull(strstr(error, "Permission denied"));
}
END_TEST

START_TEST(secrets_are_hidden_without_an_archive_in_the_session)
{
    must_shell("echo AWS_SECRET_ACCESS_KEY: very-private-words >%s/config", directory);
    const char *error = summary("argv", json_pack("[s, s, s, s, s+]", "sh", "-c",
                                                  "echo ERROR: denied $(cut -d: -f2 $1) >&2; false",
                                                  "--config", directory, "/config"));
    ck_assert_msg(strstr(error, "denied") != NULL && strstr(error, "private") == NULL, "%s", error);
}
END_TEST

TEST_MAIN("archive_list", 60, setup, teardown, secrets_are_hidden_without_an_archive_in_the_session,
          ranges_end_at_each_gap_and_timeline, all_ways_agree, a_listing_may_be_large,
          timelines_before_the_cluster_are_omitted, a_failure_is_not_an_empty_archive,
          a_file_that_cannot_be_examined_is_not_left_out)
