/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* SEED=N in the environment generates other logs. */
#include "lib/base/owned.h"
#include "lib/pg/log_filter.h"
#include "tests/support/suite.h"

#define TIME "2027-01-01 10:00:00.123 UTC"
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

static struct buffer filtered(const char *text, size_t length, bool csv)
{
    struct buffer output = BUFFER(BYTES);
    struct log_filter filter = {.csv = csv};

    for (size_t part; length > 0; text += part, length -= part) {
        part = 1 + below(length);
        log_filter_add(&filter, text, part, &output);
    }
    log_filter_end(&filter, &output);
    return output;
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
         "ERROR:  [omitted]\ncp: no space\nupload failed\n"},
        {"ERROR:  x\n" TIME " INFO: promoted self\n",
         "ERROR:  [omitted]\n" TIME " INFO: promoted self\n"},
        {"ERROR:  x\nfree(): invalid pointer\n", "ERROR:  [omitted]\nfree(): invalid pointer\n"},
        {"ERROR:  MultiXactId 7 does no longer exist",
         "ERROR:  MultiXactId 7 does no longer exist\n"},
        {"오류:  x\n[7] 쿼리:x\n", "오류:  [omitted]\n"},
        {"{\"record\":{\"error_severity\":\"LOG\",\"message\":\"x\"}}\n", "{}\n"},
        {"DETAIL:  Key (a)=(x (PID 7)) already exists.\n", "DETAIL:  [omitted]\n"},
        {"PANIK:  konnte nicht in Datei schreiben\n", NULL},
        {"LOG:  Serverprozess (PID 7) wurde von Signal 9 beendet: Getötet\n", NULL},
        {"ERROR:  could not extend file \"base/1/2\": No space left on device\n", NULL},
        {"ERROR:  could not read block 0 in file \"base/1/2\": Input/output error\n", NULL},
        {"FATAL:  could not receive data: ERROR:  requested WAL segment 1 has been removed\n",
         NULL},
        {"LOG:  new timeline 2 forked off current database system timeline 1\n", NULL},
        {"upload failed\nLOG:  archive command failed with exit code 1\n", NULL},
        {"Traceback (most recent call last):\n  File \"ha.py\"\nOperationalError: FATAL:  no\n",
         NULL},
        {TAG "[3-2] DETAIL:  End of WAL reached on timeline 1\n", NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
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

START_TEST(the_rest_of_a_split_or_torn_line_is_omitted)
{
    static const char hole[] = "LOG:  shutting down\n\0\0\0ALICE')\n";
    OWNED_BUFFER struct buffer log = BUFFER(BYTES);

    buffer_append(&log, hole, sizeof hole - 1);
    buffer_printf(&log, TAG "STATEMENT:  %49140d\n" TAG "name: ALICE\n", 1);
    OWNED_BUFFER struct buffer output = filtered(log.data, log.length, false);
    ck_assert_str_eq(buffer_text(&output), "LOG:  shutting down\n" TAG "STATEMENT:  [omitted]\n");
}
END_TEST

TEST_MAIN("log filter", 60, NULL, NULL, examples, no_value_is_shown_and_the_crash_is,
          the_rest_of_a_split_or_torn_line_is_omitted)
