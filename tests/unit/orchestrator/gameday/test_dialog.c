/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The dialog of a game day, on a pseudo-terminal and from a pipe. */
#include <fcntl.h>
#include <string.h>
#include <termios.h>

#include "lib/base/owned.h"
#include "orchestrator/gameday/dialog.h"
#include "tests/support/suite.h"

static struct dialog *dialog;
static struct buffer heard;
static int keyboard, input;
static FILE *screen;
static char *shown;
static size_t shown_size;

static void on_note(void *argument, const char *text, bool comment)
{
    buffer_printf(argument, "%s(%s) ", comment ? "comment" : "note", text);
}

static void on_decision(void *argument, enum decision decision, const char *why)
{
    buffer_printf(argument, "%s%s ", decision_words[decision],
                  why != NULL && strstr(why, "end of input") != NULL ? "-at-end" : "");
}

static void begin(void)
{
    heard = BUFFER(65536);
    screen = open_memstream(&shown, &shown_size);
    dialog = dialog_new(input, screen, (struct dialog_events){on_note, on_decision, &heard});
}

static void on_terminal(void)
{
    keyboard = posix_openpt(O_RDWR | O_NOCTTY);
    ck_assert(keyboard >= 0 && grantpt(keyboard) == 0 && unlockpt(keyboard) == 0);
    input = open(ptsname(keyboard), O_RDWR | O_NOCTTY);
    begin();
}

static void on_pipe(void)
{
    int ends[2];

    ck_assert_int_eq(pipe(ends), 0);
    input = ends[0];
    keyboard = ends[1];
    begin();
}

static void teardown(void)
{
    dialog_free(dialog);
    fclose(screen);
    free(shown);
    buffer_done(&heard);
}

/* A poll of a terminal waits for the kernel to deliver what was written. */
static void type(const char *keys)
{
    ck_assert_int_eq(write(keyboard, keys, strlen(keys)), strlen(keys));
}

static void expect_heard(const char *events)
{
    dialog_poll(dialog);
    ck_assert_str_eq(buffer_text(&heard), events);
    buffer_reset(&heard);
}

static void expect_shown(const char *part)
{
    ck_assert_msg(strstr(shown, part) != NULL, "no \"%s\" in: %s", part, shown);
}

START_TEST(only_go_starts_a_step)
{
    on_terminal();
    dialog_ask(dialog, "kill", "Step 1");
    type("\n  \nog\ngoo\ngo on\nno go\ns\nyes\ndone\nnote\nhelp\n");
    expect_heard("");
    expect_shown("Unknown command \"og\"");
    expect_shown("comment TEXT");
    type("  Go! \n");
    expect_heard("go ");
}
END_TEST

START_TEST(commands_may_be_abbreviated)
{
    on_terminal();
    dialog_ask(dialog, "kill", "Step 1");
    type("N paged\nNote: alert  fired\nc lunch\nSK not today\nst\n");
    expect_heard("note(paged) note(alert  fired) comment(lunch) comment(not today) skip stop ");
}
END_TEST

START_TEST(a_go_that_is_typed_ahead_is_ignored)
{
    on_terminal();
    type("go\n");
    expect_heard("");
    type("go\nnote early\ngo");
    dialog_ask(dialog, "kill", "Step 1");
    type("\n");
    expect_heard("note(early) ");
    expect_shown("Ignored go: it was typed before the question");
    type("go\ngo\n");
    expect_heard("go ");
    dialog_ask(dialog, "again", "Step 2");
    expect_heard("");
}
END_TEST

START_TEST(a_question_keeps_a_half_typed_note)
{
    struct termios mode;

    on_terminal();
    type("note alert fi");
    dialog_ask(dialog, "kill", "Step 1");
    ck_assert(tcgetattr(input, &mode) == 0 && (mode.c_lflag & ICANON) != 0);
    type("red\n");
    expect_heard("note(alert fired) ");
}
END_TEST

START_TEST(a_go_for_a_changed_target_is_ignored)
{
    on_terminal();
    dialog_ask(dialog, "kill", "on n1");
    dialog_withdraw(dialog);
    dialog_ask(dialog, "kill", "on n2");
    type("go\n");
    expect_heard("");
}
END_TEST

START_TEST(the_end_of_a_terminal_is_a_stop)
{
    on_terminal();
    dialog_ask(dialog, "kill", "Step 1");
    type("go\004\004");
    expect_heard("stop-at-end ");
    expect_heard("");
}
END_TEST

START_TEST(closing_notes_end_with_done)
{
    on_terminal();
    dialog_end_questions(dialog);
    type("done\n");
    dialog_ask_closing_notes(dialog);
    type("\ncomment went well\n");
    expect_heard("comment(went well) ");
    ck_assert(!dialog_is_done(dialog));
    type("done\n");
    expect_heard("");
    ck_assert(dialog_is_done(dialog));
}
END_TEST

START_TEST(a_script_is_played_in_order)
{
    on_pipe();
    type("note before\r\ngo\r\nnote after\n\nskip\nstop");
    close(keyboard);
    expect_heard("note(before) ");
    dialog_ask(dialog, "one", "");
    expect_heard("go ");
    dialog_resume(dialog);
    expect_heard("note(after) ");
    dialog_ask(dialog, "two", "");
    expect_heard("skip ");
    dialog_ask(dialog, "three", "");
    expect_heard("stop ");
}
END_TEST

START_TEST(later_notes_and_stops_do_not_wait)
{
    on_pipe();
    type("go\ngo\n");
    dialog_ask(dialog, "one", "");
    expect_heard("go ");
    dialog_resume(dialog);
    type("note paged\nstop\n");
    expect_heard("note(paged) stop ");
}
END_TEST

START_TEST(the_end_of_a_script_stops_at_the_next_question)
{
    on_pipe();
    type("go\n");
    close(keyboard);
    dialog_ask(dialog, "one", "");
    expect_heard("go ");
    dialog_resume(dialog);
    expect_heard("");
    dialog_ask(dialog, "two", "");
    expect_heard("stop-at-end ");
}
END_TEST

START_TEST(a_complete_script_is_not_stopped)
{
    on_pipe();
    type("go\ngo\nnote seen\n");
    close(keyboard);
    dialog_ask(dialog, "one", "");
    expect_heard("go ");
    dialog_end_questions(dialog);
    dialog_resume(dialog);
    expect_heard("note(seen) ");
    dialog_ask_closing_notes(dialog);
    ck_assert(dialog_is_done(dialog));
}
END_TEST

START_TEST(notes_are_plain_text)
{
    on_pipe();
    type("note a\033[2Jb\302\233c\377d\007<i>\n\033]0;x\007\n");
    expect_heard("note(a [2Jb  c?d <i>) ");
    ck_assert_ptr_null(strchr(shown, '\033'));
}
END_TEST

TEST_MAIN("dialog", 20, NULL, teardown, only_go_starts_a_step, commands_may_be_abbreviated,
          a_go_that_is_typed_ahead_is_ignored, a_question_keeps_a_half_typed_note,
          a_go_for_a_changed_target_is_ignored, the_end_of_a_terminal_is_a_stop,
          closing_notes_end_with_done, a_script_is_played_in_order,
          later_notes_and_stops_do_not_wait, the_end_of_a_script_stops_at_the_next_question,
          a_complete_script_is_not_stopped, notes_are_plain_text)
