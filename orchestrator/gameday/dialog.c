/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/dialog.h"

#include <stdarg.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/gameday/line_input.h"
#include "orchestrator/gameday/reply.h"

enum { QUEUED_MAX = 1000, REREAD_MS = 1000, CLOSING_IDLE_MS = 600000, SAID_BYTES = 16384 };

static const char help[] =
    "  go            start the step that is shown\n"
    "  skip          leave it out; the run cannot pass then\n"
    "  stop          undo all faults, recover the cluster and write the report\n"
    "  note TEXT     record a note; the first one after a fault gives its time to detect\n"
    "  comment TEXT  record a note that does not count as a detection\n"
    "Abbreviations: g, sk, st, n, c. Only go and skip need a question; the others work at any "
    "time.";

struct queued {
    struct queued *next;
    struct reply reply;
    bool early;
    char line[];
};

enum stage { STAGE_QUESTIONS, STAGE_NO_QUESTIONS, STAGE_CLOSING, STAGE_DONE };

struct dialog {
    struct line_input input;
    FILE *output;
    struct dialog_events events;
    struct queued *first, **end;
    size_t count;

    enum stage stage;
    const char *step; /* of the open question, or NULL */
    bool asked, held, stopped, said_surplus;
    int64_t deaf_until_ns, idle_until_ns;
};

/* ---- output ---- */

void dialog_say(struct dialog *dialog, const char *format, ...)
{
    char text[SAID_BYTES], *rest = text;
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    while (rest != NULL)
        fprintf(dialog->output, "%s\n", terminal_plain(strsep(&rest, "\n")));
    fflush(dialog->output);
}

static void say_choices(struct dialog *dialog)
{
    if (dialog->stage == STAGE_CLOSING)
        dialog_say(dialog, "Type note TEXT or comment TEXT, and done to write the report.");
    else if (dialog->step != NULL)
        dialog_say(dialog, "Start step %s? Type go, skip or stop.", dialog->step);
    else
        dialog_say(dialog, "No step is waiting. Type note TEXT, stop or help.");
}

/* ---- the queue ---- */

static void enqueue(void *argument, char *line, bool early)
{
    struct dialog *dialog = argument;
    size_t size = strlen(line) + 1;
    struct queued *queued = calloc(1, sizeof *queued + size);

    if (queued == NULL)
        abort(); /* lib/base/arena.h says why */
    memcpy(queued->line, line, size);
    queued->reply = reply_parse(queued->line);
    queued->early = early || (!dialog->input.terminal && !dialog->asked);
    *dialog->end = queued;
    dialog->end = &queued->next;
    dialog->count++;
}

static struct queued *dequeue(struct dialog *dialog, struct queued **link)
{
    struct queued *queued = *link;

    *link = queued->next;
    if (*link == NULL)
        dialog->end = link;
    dialog->count--;
    return queued;
}

struct dialog *dialog_new(int input, FILE *output, struct dialog_events events)
{
    struct dialog *dialog = calloc(1, sizeof *dialog);

    if (dialog == NULL)
        abort(); /* lib/base/arena.h says why */
    dialog->input = (struct line_input){
        .fd = input, .terminal = isatty(input), .take = enqueue, .argument = dialog};
    dialog->output = output;
    dialog->events = events;
    dialog->end = &dialog->first;
    return dialog;
}

void dialog_free(struct dialog *dialog)
{
    while (dialog->first != NULL)
        free(dequeue(dialog, &dialog->first));
    free(dialog);
}

/* ---- replies ---- */

static void decide(struct dialog *dialog, enum decision decision, const char *why)
{
    dialog->step = NULL;
    dialog->held = decision == DECISION_GO;
    dialog->stopped = dialog->stopped || decision == DECISION_STOP;
    dialog->events.decide(dialog->events.argument, decision, why);
}

static void keep_reason(struct dialog *dialog, const struct reply *reply)
{
    if (reply->text[0] != '\0')
        dialog->events.note(dialog->events.argument, reply->text, true);
}

static void ignore_answer(struct dialog *dialog, const char *word)
{
    if (dialog->input.terminal) {
        dialog_say(dialog, "Ignored %s: %s.", word,
                   dialog->step != NULL ? "it was typed before the question could be read"
                                        : "it counts only as the answer to a question");
        say_choices(dialog);
    } else if (!dialog->said_surplus) {
        dialog_say(dialog, "Ignored %s: no step is left.", word);
        dialog->said_surplus = true;
    }
}

static void take_answer(struct dialog *dialog, const struct queued *queued)
{
    enum decision decision = queued->reply.kind == REPLY_GO ? DECISION_GO : DECISION_SKIP;
    bool premature = queued->early || !deadline_passed(dialog->deaf_until_ns);

    if (dialog->step == NULL || (dialog->input.terminal && premature)) {
        ignore_answer(dialog, decision_words[decision]);
        return;
    }
    keep_reason(dialog, &queued->reply);
    decide(dialog, decision, NULL);
}

static void take_note(struct dialog *dialog, const struct reply *reply)
{
    if (reply->text[0] == '\0')
        dialog_say(dialog, "A note needs its text on the same line, as in: note alert fired");
    else
        dialog->events.note(dialog->events.argument, reply->text, reply->kind == REPLY_COMMENT);
}

static void take_other(struct dialog *dialog, const struct reply *reply)
{
    if (reply->kind == REPLY_HELP)
        dialog_say(dialog, "%s", help);
    else if (reply->kind == REPLY_UNKNOWN)
        dialog_say(dialog, "Unknown command \"%.60s\". To record it, put note in front.",
                   reply->text);
    if (reply->kind != REPLY_EMPTY || dialog->input.terminal)
        say_choices(dialog);
}

static void take(struct dialog *dialog, const struct queued *queued)
{
    enum reply_kind kind = queued->reply.kind;
    bool closing = dialog->stage == STAGE_CLOSING && !queued->early;

    dialog->idle_until_ns = deadline_in_ms(CLOSING_IDLE_MS);
    if (kind == REPLY_STOP)
        keep_reason(dialog, &queued->reply);
    if (kind == REPLY_NOTE || kind == REPLY_COMMENT)
        take_note(dialog, &queued->reply);
    else if (closing && (kind == REPLY_DONE || kind == REPLY_STOP || kind == REPLY_GO))
        dialog->stage = STAGE_DONE;
    else if (kind == REPLY_STOP)
        decide(dialog, DECISION_STOP, "stopped by the operator");
    else if (kind == REPLY_GO || kind == REPLY_SKIP)
        take_answer(dialog, queued);
    else
        take_other(dialog, &queued->reply);
}

/* Of a line from a pipe. `behind`: an earlier one is waiting. */
static bool must_wait(const struct dialog *dialog, const struct queued *queued, bool behind)
{
    enum reply_kind kind = queued->reply.kind;
    bool question_due = dialog->step == NULL && dialog->stage == STAGE_QUESTIONS;

    if (kind == REPLY_STOP && !queued->early)
        return false;
    if (kind == REPLY_GO || kind == REPLY_SKIP || kind == REPLY_STOP)
        return behind || question_due || (dialog->held && dialog->step == NULL);
    return (behind && queued->early) || (dialog->held && dialog->step == NULL);
}

static void take_queued(struct dialog *dialog)
{
    bool behind = false;

    for (struct queued **link = &dialog->first; *link != NULL;) {
        if (!dialog->input.terminal && must_wait(dialog, *link, behind)) {
            behind = true;
            link = &(*link)->next;
            continue;
        }
        OWNED_MEMORY struct queued *queued = dequeue(dialog, link);
        take(dialog, queued);
    }
}

/* A script that has answered every question may end; its last faults run their course. */
static void take_end(struct dialog *dialog)
{
    if (dialog->stage == STAGE_CLOSING)
        dialog->stage = STAGE_DONE;
    else if (!dialog->stopped && (dialog->input.terminal || dialog->step != NULL))
        decide(dialog, DECISION_STOP, "stopped at the end of input");
}

void dialog_poll(struct dialog *dialog)
{
    if (dialog->count < QUEUED_MAX)
        line_input_read(&dialog->input);
    take_queued(dialog);
    if (dialog->input.ended && dialog->count == 0)
        take_end(dialog);
}

/* ---- questions ---- */

static void prompt(struct dialog *dialog)
{
    if (dialog->input.terminal || !dialog->asked)
        line_input_mark(&dialog->input);
    dialog->asked = true;
    say_choices(dialog);
    if (dialog->input.terminal) { /* so that a half-typed note can be finished */
        fputs(terminal_plain(dialog->input.line), dialog->output);
        fflush(dialog->output);
    }
}

void dialog_ask(struct dialog *dialog, const char *step, const char *briefing)
{
    dialog->step = step;
    dialog_say(dialog, "\n%s", briefing);
    prompt(dialog);
}

void dialog_withdraw(struct dialog *dialog)
{
    dialog->step = NULL;
    dialog->deaf_until_ns = deadline_in_ms(REREAD_MS);
}

void dialog_resume(struct dialog *dialog)
{
    dialog->held = false;
}

void dialog_end_questions(struct dialog *dialog)
{
    dialog->step = NULL;
    dialog->stage = STAGE_NO_QUESTIONS;
}

void dialog_ask_closing_notes(struct dialog *dialog)
{
    if (!dialog->input.terminal || dialog->input.ended)
        return;
    dialog->stage = STAGE_CLOSING;
    dialog->idle_until_ns = deadline_in_ms(CLOSING_IDLE_MS);
    dialog_say(dialog, "\nThe exercise is over. You can add closing notes.");
    prompt(dialog);
}

bool dialog_is_done(const struct dialog *dialog)
{
    return dialog->stage != STAGE_CLOSING || deadline_passed(dialog->idle_until_ns);
}
