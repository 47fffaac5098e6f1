/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The journal of a run: durable before somebody is told so, on a full disk, after its writer died.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "orchestrator/record/journal.h"
#include "tests/support/suite.h"

enum { TURN_MS = 5000 };

static struct loop *loop;
static struct journal *journal;
static char folder[64];
static int told;
static enum status said;

static const char *path_of(const char *name)
{
    static char path[128];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static void setup(void)
{
    struct error err = {0};

    strcpy(folder, "/tmp/ordeal-journal-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    ck_assert_int_eq(loop_new(&loop, &err), STATUS_OK);
    ck_assert_int_eq(journal_open(folder, NULL, NULL, &journal, &err), STATUS_OK);
    told = 0;
    said = STATUS_OK;
}

static void teardown(void)
{
    journal_close(journal);
    loop_free(loop);
    unlink(path_of("journal.ndjson"));
    unlink(path_of("schedule.txt"));
    rmdir(folder);
}

static void on_synced(void *argument, const struct error *error)
{
    ck_assert_ptr_eq(argument, &told);
    if (error != NULL)
        said = error->code;
    told++;
}

static void turn_until_told(int count)
{
    int64_t deadline_ns = deadline_in_ms(TURN_MS);
    struct error err = {0};

    while (told < count) {
        ck_assert_msg(!deadline_passed(deadline_ns), "told %d of %d", told, count);
        ck_assert_int_eq(loop_turn(loop, 100, &err), STATUS_OK);
    }
}

START_TEST(everybody_who_waits_for_the_disk_is_told)
{
    journal_note(journal, "first");
    journal_sync(journal, loop, on_synced, &told);
    journal_note(journal, "second"); /* while the first is on its way */
    journal_sync(journal, loop, on_synced, &told);
    journal_sync(journal, loop, on_synced, &told);
    ck_assert_int_eq(told, 0); /* from the loop only */
    turn_until_told(3);
    ck_assert_int_eq(said, STATUS_OK);
    journal_sync(journal, loop, on_synced, &told);
    turn_until_told(4);
}
END_TEST

START_TEST(nobody_is_told_after_the_loop_is_left)
{
    struct error err = {0};

    journal_sync(journal, loop, on_synced, &told);
    journal_sync(journal, loop, on_synced, &told);
    journal_leave_loop(journal);
    ck_assert_int_eq(loop_turn(loop, 50, &err), STATUS_OK);
    ck_assert_int_eq(told, 0);
}
END_TEST

/* A limit on the size of files is a full disk: the reserve cannot help, which is not hidden. */
START_TEST(what_is_not_written_is_not_durable)
{
    struct rlimit limit = {.rlim_cur = 300, .rlim_max = RLIM_INFINITY};
    struct error err = {0};

    signal(SIGXFSZ, SIG_IGN);
    int limited =
        setrlimit(RLIMIT_FSIZE, &limit); /* no assertion meanwhile: each writes to a file */
    for (int i = 0; i < 10; i++)
        journal_note(journal, "a line of a run that goes on and on");
    limit.rlim_cur = RLIM_INFINITY;
    int lifted = setrlimit(RLIMIT_FSIZE, &limit);
    ck_assert(limited == 0 && lifted == 0);
    ck_assert_int_eq(journal_failure(journal, &err), STATUS_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.message, "journal.ndjson"));
    ck_assert_ptr_nonnull(strstr(err.detail, "lines may be missing"));
    journal_sync(journal, loop, on_synced, &told);
    turn_until_told(1);
    ck_assert_int_eq(said, STATUS_SYSTEM);
    /* and neither half a line nor a gap is left in the middle */
    struct stat info;
    ck_assert_int_eq(stat(path_of("journal.ndjson"), &info), 0);
    ck_assert_int_le(info.st_size, 300);
    journal_note(journal, "there is room again");
    OWNED_FILE FILE *file = fopen(path_of("journal.ndjson"), "re");
    char line[512];
    int count = 0;
    while (fgets(line, sizeof line, file) != NULL) {
        OWNED_JSON json_t *event = NULL;
        ck_assert_int_eq(json_parse_text(line, strlen(line), &event, &err), STATUS_OK);
        ck_assert_int_eq(json_integer_value(json_object_get(event, "seq")), ++count);
    }
    ck_assert_int_eq(count, 11);
}
END_TEST

START_TEST(a_journal_goes_on_after_its_last_whole_line)
{
    struct error err = {0};
    char line[512];

    journal_note(journal, "the last words");
    journal_close(journal);
    journal = NULL;
    OWNED_FILE FILE *file = fopen(path_of("journal.ndjson"), "a+e");
    fputs("{\"seq\":2,\"t\":1,\"ev", file); /* it died in the middle of a write */
    fflush(file);
    ck_assert_int_eq(journal_reopen(folder, 1, NULL, NULL, &journal, &err), STATUS_OK);
    journal_note(journal, "and on");
    rewind(file);
    for (int i = 1; i <= 2; i++) {
        OWNED_JSON json_t *event = NULL;
        ck_assert_ptr_nonnull(fgets(line, sizeof line, file));
        ck_assert_msg(json_parse_text(line, strlen(line), &event, &err) == STATUS_OK, "%s", line);
        ck_assert_int_eq(json_number(event, "seq", 0), i);
    }
    ck_assert_str_eq(strstr(line, "\"text\""), "\"text\":\"and on\"}\n");
    ck_assert_ptr_null(fgets(line, sizeof line, file));
}
END_TEST

START_TEST(nothing_is_reopened_that_is_not_there)
{
    struct journal *other = NULL;
    struct error err = {0};

    unlink(path_of("journal.ndjson"));
    ck_assert_int_eq(journal_reopen(folder, 1, NULL, NULL, &other, &err), STATUS_SYSTEM);
    ck_assert_ptr_null(other);
}
END_TEST

static const char *written(void)
{
    static char text[4096];

    ck_assert_int_gt(file_read_text(path_of("journal.ndjson"), text, sizeof text), 0);
    return text;
}

START_TEST(no_event_keeps_a_secret)
{
    OWNED_JSON json_t *values = json_pack("{s:[s], s:i, s:i}", "a", "https://u:sesame@h",
                                          "token=sesame1", 1, "token=sesame2", 2);

    redact_learn("sesame-known");
    journal_warn(journal, "Patroni says: password=sesame");
    JOURNAL(journal, operator_note, .text = "I logged in with sesame-known");
    JOURNAL(journal, ha_settings, .manager = "m", .values = {values});
    ck_assert_msg(strstr(written(), "sesame") == NULL, "%s", written());
    ck_assert_ptr_nonnull(strstr(written(), "\"token=[redacted] #2\":2"));
    ck_assert(json_object_get(values, "token=sesame1") != NULL);
}
END_TEST

START_TEST(names_and_advice_stay_even_if_a_password_is_a_name)
{
    redact_learn("standby1");
    JOURNAL(journal, quorum_wait, .node = "standby1", .sync_set = "ANY 1 (standby1)",
            .standbys = texts_of_argv((const char *[]){"standby1", NULL}));
    JOURNAL(journal, alert, .name = "Token: expired", .labels = "", .state = ALERT_FIRING);
    JOURNAL(journal, preflight, .level = FINDING_WARN, .finding = "f", .text = "t",
            .hint = "Set ha.fence in the topology.");
    ck_assert_ptr_nonnull(strstr(written(), "standby1"));
    ck_assert_msg(strstr(written(), REDACTED) == NULL, "%s", written());
}
END_TEST

TEST_MAIN("run_journal", 20, setup, teardown, everybody_who_waits_for_the_disk_is_told,
          nobody_is_told_after_the_loop_is_left, what_is_not_written_is_not_durable,
          a_journal_goes_on_after_its_last_whole_line, nothing_is_reopened_that_is_not_there,
          no_event_keeps_a_secret, names_and_advice_stay_even_if_a_password_is_a_name)
