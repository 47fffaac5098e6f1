/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Progress on a real pseudo-terminal and on a pipe. primary-kill.ndjson is the journal of a lab
 * run, without its clock events and its largest members.
 */
#include <fcntl.h>
#include <pty.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/progress/progress.h"
#include "tests/support/suite.h"

#define JOURNAL "tests/unit/orchestrator/progress/primary-kill.ndjson"
#define assert_has(text, part) ck_assert_msg(strstr(text, part), "no \"%s\" in: %s", part, text)
#define assert_lacks(text, part) ck_assert_msg(!strstr(text, part), "\"%s\" in: %s", part, text)

enum { PIPE = 0, WIDE = 120, END_MARK = '\001' };

static int reader;
static FILE *stream;
static struct progress *progress;
static struct buffer raw;

/* What a terminal would show: finished lines, and the line that has the cursor. */
static struct {
    struct buffer finished;
    char current[4096];
    size_t column;
} screen;

static void setup(void)
{
    setenv("TERM", "xterm", 1);
    unsetenv("NO_COLOR");
    raw = BUFFER(1 << 20);
    screen.finished = BUFFER(1 << 20);
}

static void teardown(void)
{
    progress_free(progress);
    fclose(stream);
    close(reader);
    buffer_done(&raw);
    buffer_done(&screen.finished);
}

static void start(unsigned short columns, size_t count, bool verbose)
{
    int ends[2];

    if (columns == PIPE)
        ck_assert_int_eq(pipe(ends), 0);
    else
        ck_assert_int_eq(
            openpty(&ends[0], &ends[1], NULL, NULL, &(struct winsize){.ws_col = columns}), 0);
    reader = ends[0];
    stream = fdopen(ends[1], "w");
    ck_assert_ptr_nonnull(stream);
    progress = progress_new(stream, &(struct progress_options){.scenario = "primary-kill",
                                                               .directory = "runs/all/03",
                                                               .position = 3,
                                                               .count = count,
                                                               .verbose = verbose});
}

static void display(const char *at)
{
    for (; *at != '\0'; at++) {
        if (*at == '\033') {
            at += strcspn(at, "Km");
            ck_assert_int_ne(*at, '\0');
            if (*at == 'K')
                memset(screen.current + screen.column, 0, sizeof screen.current - screen.column);
        } else if (*at == '\r') {
            screen.column = 0;
        } else if (*at == '\n') {
            buffer_printf(&screen.finished, "%s\n", screen.current);
            memset(screen.current, 0, sizeof screen.current);
            screen.column = 0;
        } else {
            screen.current[screen.column++] = *at;
        }
    }
}

/* A pseudo-terminal delivers asynchronously, so a mark tells when everything has arrived. */
static void receive(void)
{
    size_t from = raw.length;
    char byte = 0;

    ck_assert_int_eq(write(fileno(stream), &(char){END_MARK}, 1), 1);
    while (read(reader, &byte, 1) == 1 && byte != END_MARK)
        buffer_append(&raw, &byte, 1);
    ck_assert_int_eq(byte, END_MARK);
    display(buffer_text(&raw) + from);
}

static void send_event(const char *text)
{
    OWNED_JSON json_t *event = json_loads(text, 0, NULL);

    ck_assert_msg(event != NULL, "%s", text);
    if (strstr(text, "connected to") != NULL)
        progress_next_is(progress, EVENT_DETAIL); /* as the engine does */
    progress_event(progress, event);
    receive();
}

/* Up to the first line that contains `last`. Returns the time of the first event. */
static int64_t play(const char *last)
{
    FILE *journal = fopen(JOURNAL, "r");
    char line[8192];
    int64_t first_ns = 0;

    ck_assert_ptr_nonnull(journal);
    do {
        ck_assert_ptr_nonnull(fgets(line, sizeof line, journal));
        OWNED_JSON json_t *event = json_loads(line, 0, NULL);
        first_ns = first_ns != 0 ? first_ns : json_number(event, "t", 0);
        send_event(line);
    } while (strstr(line, last) == NULL);
    fclose(journal);
    return first_ns;
}

static const char *tick(int64_t first_ns, int64_t seconds, struct writes writes)
{
    progress_tick(progress, first_ns + seconds * NS_PER_SECOND, &writes);
    receive();
    return screen.current;
}

static size_t finished_lines(void)
{
    size_t count = 0;

    for (const char *at = buffer_text(&screen.finished); *at != '\0'; at++)
        count += *at == '\n';
    return count;
}

static const struct writes flowing = {.state = WRITES_AVAILABLE, .rate = 299.6};
static const struct writes stalled = {.state = WRITES_UNAVAILABLE, .unavailable_ms = 3400};

START_TEST(a_terminal_has_one_line_that_is_erased_at_the_end)
{
    start(WIDE, 11, false);
    int64_t first_ns = play("run.end");
    assert_has(screen.current, "3/11 primary-kill  checks  0:");
    progress_end(progress);
    ck_assert_str_eq(tick(first_ns, 99, flowing), "");
    ck_assert_uint_eq(screen.column, 0);
    ck_assert_str_eq(buffer_text(&screen.finished), "");
}
END_TEST

START_TEST(the_line_shows_step_times_and_writes)
{
    start(WIDE, 0, false);
    progress_expect(progress, 24100);
    int64_t first_ns = play("step.start");
    ck_assert_str_eq(tick(first_ns, 12, flowing),
                     "primary-kill  step kill  0:12 of about 0:25  300 commits/s");
    send_event("{\"event\": \"step.start\", \"step\": \"lag\"}");
    ck_assert_str_eq(
        tick(first_ns, 25, stalled),
        "primary-kill  steps kill, lag  0:25 of about 0:25  writes unavailable for 3 s");
    send_event("{\"event\": \"step.end\", \"step\": \"kill\"}");
    send_event("{\"event\": \"step.end\", \"step\": \"lag\"}");
    progress_activity(progress, "settling");
    ck_assert_str_eq(tick(first_ns, 26, (struct writes){.state = WRITES_UNKNOWN}),
                     "primary-kill  settling  0:26, over the expected 0:25  write rate unknown");
    send_event("{\"event\": \"phase\", \"phase\": \"checks\"}");
    progress_expect(progress, 0);
    ck_assert_str_eq(tick(first_ns, 3725, (struct writes){0}), "primary-kill  checks  1:02:05");
    progress_work(progress, "n1", "pg_rewind, 7 MiB of I/O");
    ck_assert(strstr(tick(clock_boot_ns(), 1, flowing), "  n1: pg_rewind, 7 MiB of I/O  "));
    ck_assert(strstr(tick(clock_boot_ns(), 11, flowing), "  checks  "));
}
END_TEST

START_TEST(the_line_follows_the_width_of_the_terminal)
{
    start(WIDE, 11, false);
    progress_expect(progress, 25000);
    int64_t first_ns = play("step.start");
    for (unsigned short columns = WIDE; columns > 0; columns--) {
        ck_assert_int_eq(ioctl(reader, TIOCSWINSZ, &(struct winsize){.ws_col = columns}), 0);
        const char *line = tick(first_ns, 12, stalled);
        ck_assert_uint_lt(strlen(line), columns);
        if (columns == 74)
            ck_assert_str_eq(
                line, "3/11 prim...  step kill  0:12 of about 0:25  writes unavailable for 3 s");
        if (columns == 60)
            ck_assert_str_eq(line, "3/11 pr...  step kill  0:12 of about 0:25");
    }
    ck_assert_uint_eq(finished_lines(), 0);
}
END_TEST

START_TEST(problems_get_their_own_lines_above_the_status_line)
{
    start(WIDE, 11, false);
    send_event("{\"t\": 0, \"event\": \"phase\", \"phase\": \"preflight\"}");
    send_event("{\"event\": \"note\", \"text\": \"connected to n1\"}");
    send_event("{\"event\": \"note\", \"text\": \"interrupted by SIGINT\"}");
    send_event("{\"event\": \"preflight\", \"level\": \"warn\", \"text\": \"a\\u001b[2J\\nb\"}");
    send_event("{\"t\": 1500000000, \"event\": \"preflight\", \"level\": \"refuse\", "
               "\"node\": \"n1\", \"text\": \"fsync = off\", \"hint\": \"Turn it on.\"}");
    ck_assert_str_eq(buffer_text(&screen.finished), "\n== 3/11 primary-kill: runs/all/03\n"
                                                    "   0.000  interrupted by SIGINT\n"
                                                    "   0.000  warning: a [2J b\n"
                                                    "   1.500  refused: n1: fsync = off\n"
                                                    "          hint: Turn it on.\n");
    ck_assert_str_eq(screen.current, "3/11 primary-kill  preflight  0:01");
}
END_TEST

START_TEST(every_kind_of_problem_is_shown_without_verbose)
{
    static const char *const events[] = {
        "{\"event\": \"step.skipped\"}",
        "{\"event\": \"fault.failed\"}",
        "{\"event\": \"fault.undone\", \"by\": \"guardian\", \"state\": \"absent\"}",
        "{\"event\": \"fault.undone\", \"by\": \"agent\", \"state\": \"active\"}",
        "{\"event\": \"recovery.timeout\"}",
        "{\"event\": \"stop-condition\"}",
        "{\"event\": \"node.halted\"}",
        "{\"event\": \"residue\", \"clean\": false}",
        "{\"event\": \"integrity\", \"ok\": false}",
        "{\"event\": \"present\", \"error\": {\"message\": \"timeout\"}}",
        "{\"event\": \"restore\", \"error\": {\"message\": \"timeout\"}}"};

    start(WIDE, 0, false);
    for (size_t i = 0; i < countof(events); i++) {
        send_event(events[i]);
        ck_assert_msg(finished_lines() == i + 1, "%s", events[i]);
    }
}
END_TEST

static void assert_plain_milestones(void)
{
    const char *text = buffer_text(&screen.finished);

    assert_lacks(buffer_text(&raw), "\033");
    ck_assert_msg(finished_lines() == 7, "six phases and a fault, not: %s", text);
    assert_has(text, "  phase preflight\n");
    assert_has(text, "  process.kill on n");
    assert_has(text, "  phase checks\n");
    ck_assert_str_eq(screen.current, "");
}

START_TEST(a_pipe_gets_phases_and_faults)
{
    start(PIPE, 0, false);
    tick(play("run.end"), 20, flowing);
    assert_plain_milestones();
    assert_lacks(buffer_text(&raw), "\r");
}
END_TEST

START_TEST(a_dumb_terminal_is_treated_like_a_pipe)
{
    setenv("TERM", "dumb", 1);
    start(WIDE, 0, false);
    tick(play("run.end"), 20, flowing);
    assert_plain_milestones();
}
END_TEST

START_TEST(no_color_keeps_the_line_without_attributes)
{
    setenv("NO_COLOR", "1", 1);
    start(WIDE, 0, false);
    assert_has(tick(play("step.start"), 12, flowing), "300 commits/s");
    assert_lacks(buffer_text(&raw), "\033[1m");
    assert_lacks(buffer_text(&raw), "\033[0m");
}
END_TEST

START_TEST(verbose_prints_the_event_log_above_the_status_line)
{
    start(WIDE, 0, true);
    play("run.end");
    const char *text = buffer_text(&screen.finished);
    assert_has(text, "  connected to n1\n");
    assert_has(text, "  phase baseline\n");
    assert_has(text, "  step kill: process.kill on n");
    assert_has(text, ", streaming, synchronous\n");
    assert_has(text, "  all members recovered after ");
    assert_has(text, "  n1 is clean\n");
    assert_lacks(text, "primary-kill  ");
    assert_has(screen.current, "primary-kill  checks");
    assert_has(buffer_text(&raw), "\033[1m");
}
END_TEST

TEST_MAIN("progress", 20, setup, teardown, a_terminal_has_one_line_that_is_erased_at_the_end,
          the_line_shows_step_times_and_writes, the_line_follows_the_width_of_the_terminal,
          problems_get_their_own_lines_above_the_status_line,
          every_kind_of_problem_is_shown_without_verbose, a_pipe_gets_phases_and_faults,
          a_dumb_terminal_is_treated_like_a_pipe, no_color_keeps_the_line_without_attributes,
          verbose_prints_the_event_log_above_the_status_line)
