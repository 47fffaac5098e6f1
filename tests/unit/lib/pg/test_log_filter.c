/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* SEED=N in the environment generates other logs. */
#include <stdcountof.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/pg/log_filter.h"
#include "tests/support/suite.h"

#define TIME "2027-01-01 10:00:00.123 UTC"
#define PATRONI "2027-01-01 10:00:00,123"
#define TAG "2027-01-01T10:00:00+0000 db1 postgres[7]: "
#define CRASH "server process (PID 7) was terminated by signal 9: Killed"
#define ANY(...) any((const char *const[]){__VA_ARGS__, NULL})

enum format { STDERR, JOURNALD, SYSLOG, CSVLOG, JSONLOG, FORMATS };
enum { BYTES = 16 * 1024 * 1024, ROUNDS = 10000 };

static unsigned seed;

static size_t below(size_t limit)
{
    return (size_t) rand_r(&seed) % limit;
}

static const char *any(const char *const *words)
{
    size_t count = 1;

    while (words[count] != NULL)
        count++;
    return words[below(count)];
}

static struct buffer filtered_by(struct log_filter filter, const char *text, size_t length)
{
    struct buffer output = BUFFER(BYTES);

    for (size_t part; length > 0; text += part, length -= part) {
        part = 1 + below(length);
        log_filter_add(&filter, text, part, &output);
    }
    log_filter_end(&filter, &output);
    return output;
}

static struct buffer filtered(const char *text, size_t length, bool csv)
{
    return filtered_by((struct log_filter){.csv = csv}, text, length);
}

START_TEST(examples)
{
    static const char *const cases[][2] = {
        {"ERROR:  22P02: invalid input syntax for type integer: \"x\"",
         "ERROR:  22P02: invalid input syntax [omitted]\n"},
        {"FATAL:  invalid input syntax for type x", "FATAL:  invalid input syntax [omitted]\n"},
        {"LOG:  duration: 1.5 ms  plan:\n\tQuery Text: x\n", "LOG:  duration: 1.5 ms [omitted]\n"},
        {"LOG:  redo starts at 0/" TIME " STATEMENT:  x\n",
         "LOG:  redo starts at 0/" TIME " STATEMENT:  [omitted]\n"},
        {"ERROR:  x\ny\ncp: no space\nupload failed\n",
         "ERROR:  [omitted]\n[omitted]\ncp: no space\n[omitted]\n"},
        {"LOG:  shutting down\nx\ny\n", "LOG:  shutting down\n[omitted]\n"},
        {"PANIC:  no\n\tx\n", "PANIC:  no\n[omitted]\n"},
        {"FATAL:  the pin is 48213907\n", "FATAL:  [omitted]\n"},
        {"ВАЖНО:  48213907\n", "ВАЖНО:  [omitted]\n"},
        {"FATAL:  48213907 is outside the valid range for parameter \"app.pin\" (0 .. 9)\n",
         "FATAL:  [omitted]\n"},
        {"FATAL:  invalid command-line argument for server process: app.pin=48213907\n",
         "FATAL:  invalid command-line argument [omitted]\n"},
        {"LOG:  syntax error in file \"a.conf\" line 3, near token \"48213907\"\n",
         "LOG:  syntax error in file \"a.conf\" line 3, near token [omitted]\n"},
        {"FATAL:  could not map anonymous shared memory: Cannot allocate memory\n", NULL},
        {"FATAL:  password authentication failed for user \"app\"\n", NULL},
        {"FATAL:  recovery aborted because of insufficient parameter settings\n", NULL},
        {"FATAL:  lock file \"postmaster.pid\" already exists\n", NULL},
        {"FATAL:  data directory \"/d\" has invalid permissions\n", NULL},
        {"FATAL:  pg_cron can only be loaded via shared_preload_libraries\n", NULL},
        {"FATAL:  sorry, too many clients already\n", NULL},
        {"ERROR:  sorry, too many clients already\n", "ERROR:  [omitted]\n"},
        {PATRONI " INFO:  stderr=pg_rewind: error: could not find previous WAL record\n", NULL},
        {PATRONI " INFO:  stderr=x\n", "[omitted]\n"},
        {"backend> backend> " TIME " LOG:  starting PostgreSQL 17\n", NULL},
        {"localhost:5432 - no response\n", NULL},
        {"2027-01-01T10:00:00+0000 db1 systemd[1]: patroni.service: Failed with result "
         "'oom-kill'.\n",
         NULL},
        {"ERROR:  x\n" PATRONI " INFO: promoted self\n",
         "ERROR:  [omitted]\n" PATRONI " INFO: promoted self\n"},
        {"ERROR:  x\nfree(): invalid pointer\n", "ERROR:  [omitted]\nfree(): invalid pointer\n"},
        {"ERROR:  MultiXactId 7 does no longer exist",
         "ERROR:  MultiXactId 7 does no longer exist\n"},
        {TIME " 오류:  x\n[7] 쿼리:x\n", TIME " 오류:  [omitted]\n[omitted]\n"},
        {"{\"record\":{\"error_severity\":\"LOG\",\"message\":\"x\"}}\n", "{}\n"},
        {"DETAIL:  Key (a)=(x (PID 7)) already exists.\n", "DETAIL:  [omitted]\n"},
        {"PANIK:  konnte nicht in Datei schreiben\n", NULL},
        {"LOG:  Serverprozess (PID 7) wurde von Signal 9 beendet: Getötet\n", NULL},
        {"ERROR:  could not extend file \"base/1/2\": No space left on device\n", NULL},
        {"FATAL:  could not open file \"pg_xact/0000\": No such file or directory\n"
         "DETAIL:  Could not access commit status of transaction 750.\n",
         NULL},
        {"ERROR:  could not open file \"pg_multixact/offsets/0000\": No such file or directory\n"
         "DETAIL:  Could not access offset of multixact 7.\n",
         NULL},
        {"ERROR:  could not read block 0 in file \"base/1/2\": Input/output error\n", NULL},
        {"FATAL:  could not receive data: ERROR:  requested WAL segment 1 has been removed\n",
         NULL},
        {"FATAL:  could not start WAL streaming: ERROR:  can no longer access replication slot "
         "\"n3\"\n",
         NULL},
        {"DETAIL:  This replication slot has been invalidated due to \"wal_removed\".\n", NULL},
        {"ERROR:  can no longer get changes from replication slot \"s\"\n", NULL},
        {"ERROR:  cannot read from logical replication slot \"s\"\n", NULL},
        {"DETAIL:  This slot has been invalidated because it was conflicting with recovery.\n",
         NULL},
        {"DETAIL:  This slot has never previously reserved WAL, or has been invalidated.\n", NULL},
        {"LOG:  could not synchronize replication slot \"s\"\n", NULL},
        {"ERROR:  exiting from slot synchronization because same name slot \"s\" already exists\n",
         NULL},
        {"LOG:  new timeline 2 forked off current database system timeline 1\n", NULL},
        {"upload failed: a to b\nLOG:  archive command failed with exit code 1\n", NULL},
        {"Traceback (most recent call last):\n  File \"ha.py\", line 1\nOperationalError: FATAL:  "
         "no pg_hba.conf entry for host\n",
         NULL},
        {TAG "[3-2] DETAIL:  End of WAL reached on timeline 1\n", NULL},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        OWNED_BUFFER struct buffer output = filtered(cases[i][0], strlen(cases[i][0]), false);
        ck_assert_str_eq(buffer_text(&output), cases[i][cases[i][1] != NULL]);
    }
}
END_TEST

static void put_escaped(struct buffer *log, enum format format, const char *text)
{
    for (size_t column = 1; *text != '\0'; text++, column++) {
        static const char *const newlines[] = {"\n\t", ("\n" TAG "        "),
                                               ("\n" TAG "[9-2] #011"), "\n", "\\n"};

        if (format == SYSLOG && column % 90 == 0)
            buffer_puts(log, "\n" TAG "[9-3] ");
        if (format == CSVLOG && *text == '"')
            buffer_puts(log, "\"");
        if (format == JSONLOG && (*text == '"' || *text == '\\'))
            buffer_puts(log, "\\");
        if (*text == '\n')
            buffer_puts(log, newlines[format]);
        else
            buffer_append(log, text, 1);
    }
}

static void put_record(struct buffer *log, enum format format, const char *label, const char *text)
{
    if (format == CSVLOG)
        buffer_printf(log,
                      TIME ",\"a,\"\"b\",\"db\",7,,6b.7,1,\"idle\"," TIME ",3/1,0,LOG,00000,%s\"",
                      strcmp(label, "LOG") == 0
                          ? ""
                          : ANY("\"m\",", "\"m\",,", "\"m\",,,", "\"m\",,,,,", "\"m\",,,,,,"));
    else if (format == JSONLOG)
        buffer_printf(
            log, "{\"timestamp\":\"" TIME "\",\"pid\":7,\"error_severity\":\"LOG\",\"%s\":\"",
            strcmp(label, "LOG") == 0 ? "message"
                                      : ANY("detail", "hint", "context", "statement", "new"));
    else
        buffer_printf(log, "%s%s%s:  %s",
                      format == STDERR   ? ""
                      : format == SYSLOG ? TAG "[9-1] "
                                         : TAG,
                      ANY("", TIME " [7] ", TIME " [7]: [3-1] user=a,db=b ", TIME ":  ",
                          TIME ":h(5):a@b:[7]:", TIME "\t7\t", "<a>"),
                      label, ANY("", "22P02: "));
    put_escaped(log, format, text);
    buffer_puts(log, format == CSVLOG ? "\",,\n" : format == JSONLOG ? "\"}\n" : "\n");
}

static void put_private(struct buffer *log, enum format format)
{
    OWNED_BUFFER struct buffer text = BUFFER(BYTES);

    buffer_puts(&text,
                ANY("statement: ", "execute S_1: ", "duration: 0.1 ms  plan:\n", "AUDIT: SESSION,",
                    "Key (a)=('", "COPY t, line 1: ", "Failed process was running: ", "INSERT '",
                    "could not find user '", "\n", "Process 1 waits for ShareLock.\nProcess 1: "));
    for (size_t count = below(below(50) == 0 ? 3000 : 30); count > 0; count--)
        buffer_puts(&text,
                    ANY("ALICE", "ALICE ", "\n", "\"", "\\", ",", "'", "}", "\t", "\r", ":  ",
                        "cp: ", "PANIC:  ", CRASH, TAG, (TIME " INFO: "), "\",\"user\":\"",
                        ("\n" TIME ",,,7,,6b.7,1,ALICE,,,0,PANIC,00000,\"ALICE\"")));
    put_record(log, format,
               ANY("LOG", "ERROR", "WARNING", "DETAIL", "HINT", "CONTEXT", "QUERY", "STATEMENT",
                   "ANWEISUNG", "REQUÊTE ", "ОПЕРАТОР", "文"),
               buffer_text(&text));
}

/* Each log begins at any line before the crash, and ends at any byte after it. */
START_TEST(no_value_is_shown_and_the_crash_is)
{
    const char *given = getenv("SEED");

    seed = given != NULL ? (unsigned) strtoul(given, NULL, 10) : 1;
    for (int round = 0; round < ROUNDS; round++) {
        OWNED_BUFFER struct buffer log = BUFFER(BYTES);
        enum format format = round % FORMATS;

        for (int i = 0; i < 3; i++)
            put_private(&log, format);
        size_t from = below(log.length);
        from += strcspn(log.data + from, "\n");
        put_record(&log, format, "LOG", CRASH);
        size_t to = log.length;
        for (int i = 0; i < 3; i++)
            put_private(&log, format);
        to += below(log.length - to);
        OWNED_BUFFER struct buffer output = filtered(log.data + from, to - from, format == CSVLOG);
        const char *text = buffer_text(&output);
        ck_assert_msg(strstr(text, "ALICE") == NULL && strstr(text, CRASH) != NULL,
                      "round %d: %.1500s", round, text);
    }
}
END_TEST

static void put_unknown(struct buffer *log, const char *tag)
{
    bool context = below(3) == 0;

    buffer_puts(log, tag);
    if (context)
        buffer_printf(log,
                      "%*sCachedPlanSource: 4096 total in 3 blocks; 8 free (0 chunks); 4088 used: ",
                      (int) below(12), "");
    else
        buffer_puts(log, ANY("", "mail: ", "user=", "{\"mail\": \"",
                             "ERROR: ", "INFO: ", "[ordeal] ", "/home/", "backend> ", "7,",
                             "Traceback of ", "[omitted] ", "DEBUG: 2027/01/01 10:00:00 "));
    buffer_puts(log, "ALICE");
    for (size_t count = below(8); count > 0; count--)
        buffer_puts(log, ANY("ALICE", " ", ": ", "'", "\"", "\t",
                             " cp: ", " ID:  ", " INFO: ", CRASH, context ? " PANIC:  " : "="));
    buffer_puts(log, "\n");
}

/* That file has real output of failing programs, with an empty line after each. */
START_TEST(real_lines_stay_among_lines_of_unknown_forms)
{
    static char real[16 * 1024];
    const char *given = getenv("SEED");

    seed = given != NULL ? (unsigned) strtoul(given, NULL, 10) : 1;
    ck_assert_int_gt(file_read_text("tests/support/postgres/programs.log", real, sizeof real), 0);
    for (int round = 0; round < ROUNDS / 10; round++) {
        OWNED_BUFFER struct buffer log = BUFFER(BYTES);
        OWNED_BUFFER struct buffer expected = BUFFER(BYTES);
        const char *tag = ANY("", TAG);

        for (const char *line = real; *line != '\0'; line = strchr(line, '\n') + 1) {
            int length = (int) strcspn(line, "\n");
            size_t unknown = length == 0 ? below(4) : 0;

            if (length > 0) {
                buffer_printf(&log, "%s%.*s\n", tag, length, line);
                buffer_printf(&expected, "%s%.*s\n", tag, length, line);
            }
            buffer_puts(&expected, unknown > 0 ? LOG_OMITTED "\n" : "");
            for (; unknown > 0; unknown--)
                put_unknown(&log, tag);
        }
        OWNED_BUFFER struct buffer output = filtered(log.data, log.length, false);
        size_t same = 0;
        while (same < expected.length && output.data[same] == expected.data[same])
            same++;
        ck_assert_msg(output.data[same] == expected.data[same],
                      "round %d: %.300s\ninstead of: %.300s", round, output.data + same,
                      expected.data + same);
    }
}
END_TEST

START_TEST(a_manager_may_have_any_log_format)
{
    static const char log[] = "[INFO] pg_controldata:\n  TimeLineID: 2\n  Plan: 8 total in x\nx\n"
                              "ERROR bad row x\nrow x has INFO: y\n";
    OWNED_BUFFER struct buffer output =
        filtered_by((struct log_filter){.of_manager = true}, log, strlen(log));

    ck_assert_str_eq(output.data, "[INFO] pg_controldata:\n  TimeLineID: 2\n[omitted]\n");
}
END_TEST

START_TEST(the_rest_of_a_split_or_torn_line_is_omitted)
{
    static const char hole[] = "LOG:  shutting down\n\0\0\0ALICE')\n";
    OWNED_BUFFER struct buffer log = BUFFER(BYTES);

    buffer_append(&log, hole, sizeof hole - 1);
    buffer_printf(&log, TAG "STATEMENT:  %49140d\n" TAG "name: ALICE\n", 1);
    OWNED_BUFFER struct buffer output = filtered(log.data, log.length, false);
    ck_assert_str_eq(buffer_text(&output),
                     "LOG:  shutting down\n[omitted]\n" TAG "STATEMENT:  [omitted]\n");
}
END_TEST

TEST_MAIN("log filter", 60, NULL, NULL, examples, no_value_is_shown_and_the_crash_is,
          real_lines_stay_among_lines_of_unknown_forms, a_manager_may_have_any_log_format,
          the_rest_of_a_split_or_torn_line_is_omitted)
