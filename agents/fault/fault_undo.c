/* SPDX-License-Identifier: MIT */
/*
 * `ordeald --undo`: the guardian's helper. It gets a record on stdin, undoes the fault and checks
 * whether it is gone. The last line on stdout is the effect that was observed, or what went wrong.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/fault/fault_record.h"
#include "agents/guardian/journal.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { UNDO_MS = 55000, GONE_MS = 10000, INPUT_MAX = 1024 * 1024, CHUNK = 4096 };

static enum status read_input(struct buffer *input, struct error *err)
{
    char chunk[CHUNK];
    ssize_t count;

    while ((count = read(STDIN_FILENO, chunk, sizeof chunk)) != 0) {
        if (count < 0 && errno != EINTR)
            return error_system(err, "could not read the fault record");
        if (count > 0)
            buffer_append(input, chunk, (size_t) count);
    }
    return input->overflow ? error_set(err, STATUS_INVALID, "the fault record is too long")
                           : STATUS_OK;
}

static enum status undo(struct observation *ret_observation, struct error *err)
{
    OWNED_BUFFER struct buffer input = BUFFER(INPUT_MAX);
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = NULL;
    struct fault_record record;

    TRY(read_input(&input, err));
    TRY(json_parse_text(buffer_text(&input), input.length, &json, err));
    TRY(fault_record_read(arena, json, deadline_in_ms(UNDO_MS), &record, err));
    const struct fault *fault = record.fault;
    KILL_POINT("before-undo");
    if (fault_call_undo(fault, &record.context, record.record, err) != STATUS_OK)
        return error_context(err, "could not undo %s", fault->name);
    record.context.undone = true;
    /* The effect of a fault that cannot be undone stays. */
    bool must_go = fault->holds || fault->reversible;
    TRY(fault_observe_until(&record, EFFECT_ABSENT, deadline_in_ms(must_go ? GONE_MS : 0), NULL,
                            ret_observation, err));
    json_decref(ret_observation->numbers);
    if (must_go && ret_observation->effect != EFFECT_ABSENT && !ret_observation->unobservable)
        return error_set(err, STATUS_FAILED, "%s was undone, but its effect is still %s: %s",
                         fault->name, effect_name(ret_observation->effect), ret_observation->text);
    return STATUS_OK;
}

/* The guardian keeps one line of a limited size, so a long message makes room for the hint. */
static void print_failure(struct error *err)
{
    int room = (int) (JOURNAL_REASON_SIZE - strlen(err->hint) - sizeof " ()\n");

    for (char *c = err->message; (c = strchr(c, '\n')) != NULL;)
        *c = ' ';
    if (err->hint[0] == '\0')
        puts(err->message);
    else
        printf("%.*s (%s)\n", room, err->message, err->hint);
}

int fault_undo_main(void)
{
    struct observation observation = {0};
    struct error err = {0};

    log_init("ordeald undo", LOG_INFO);
    if (undo(&observation, &err) != STATUS_OK) {
        print_failure(&err);
        return 1;
    }
    printf("%s\n", effect_name(observation.effect));
    return 0;
}
