/* SPDX-License-Identifier: MIT */
/*
 * The dialog with the operator of a game day: questions, their answers, and notes at any time.
 *
 * On a terminal, go and skip count only if they were typed after the question. From a pipe they
 * wait for their question, and what has arrived before the first one is played in order.
 */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_DIALOG_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_DIALOG_H

#include <stdio.h>

#include "orchestrator/record/events.h"

struct dialog_events {
    void (*note)(void *argument, const char *text, bool comment);
    /* Go and skip answer the open question. A stop may come at any time, and says why. */
    void (*decide)(void *argument, enum decision decision, const char *why);
    void *argument;
};

struct dialog;

struct dialog *dialog_new(int input, FILE *output, struct dialog_events events);
void dialog_free(struct dialog *dialog);
/* Takes what has arrived; never waits. Only this calls the events. */
void dialog_poll(struct dialog *dialog);

/* Control characters are replaced, except newlines. */
void dialog_say(struct dialog *dialog, const char *format, ...) PRINTF_LIKE(2, 3);
/* Shows the briefing, and asks for go, skip or stop. */
void dialog_ask(struct dialog *dialog, const char *step, const char *briefing);
/* Takes the open question back. On a terminal, a go within the next second is ignored. */
void dialog_withdraw(struct dialog *dialog);
/* After a go, a script's notes wait for this call, so that they follow the fault. */
void dialog_resume(struct dialog *dialog);
/* No question is open, and none will come. */
void dialog_end_questions(struct dialog *dialog);
/* On a terminal: invites closing notes, until dialog_is_done(). */
void dialog_ask_closing_notes(struct dialog *dialog);
bool dialog_is_done(const struct dialog *dialog);

#endif
