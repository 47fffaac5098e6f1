/* SPDX-License-Identifier: MIT */
#include "orchestrator/progress/progress.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"
#include "orchestrator/base/terminal.h"

enum {
    NAME_SIZE = 160,
    LINE_BYTES = 16384,
    DEFAULT_WIDTH = 80,
    WORK_SHOWN_MS = 10000, /* after its last report */
    WORK_LINE_MS = 15000,
    MARGIN = 3 /* keeps the cursor, and the echo of ^C, from wrapping to the next line */
};

struct progress {
    FILE *stream;
    struct progress_options options;
    enum event_level least; /* of the events that get a line */
    enum event_level most;  /* of the next event */
    bool live, color, drawn;
    bool heading_due;
    char run[NAME_SIZE], phase[NAME_SIZE];
    const char *activity;
    char work[NAME_SIZE];
    int64_t work_shown_until_ns, work_line_due_ns;
    json_t *steps; /* the running steps as keys, oldest first */
    bool started;
    int64_t started_ns, now_ns, expected_ms;
    struct writes writes;
};

struct progress *progress_new(FILE *stream, const struct progress_options *options)
{
    struct progress *progress = malloc(sizeof *progress);
    bool live = !options->interactive && terminal_can_redraw(fileno(terminal_unfiltered(stream)));

    if (progress == NULL)
        abort(); /* lib/base/arena.h says why */
    *progress = (struct progress){.stream = stream,
                                  .options = *options,
                                  .least = live ? EVENT_PROBLEM : EVENT_MILESTONE,
                                  .most = EVENT_PROBLEM,
                                  .live = live,
                                  .color = terminal_has_color(fileno(terminal_unfiltered(stream))),
                                  .heading_due = options->count > 0,
                                  .steps = json_object(),
                                  .started_ns = clock_boot_ns()};
    if (options->verbose)
        progress->least = EVENT_DETAIL;
    if (options->count > 0)
        snprintf(progress->run, sizeof progress->run, "%zu/%zu %s", options->position,
                 options->count, options->scenario);
    else
        snprintf(progress->run, sizeof progress->run, "%s", options->scenario);
    return progress;
}

/* ---- the status line ---- */

static void write_activity(const struct progress *progress, struct buffer *text)
{
    const struct values steps = {progress->steps};
    const char *separator = values_count(steps) > 1 ? "steps " : "step ";

    if (progress->now_ns < progress->work_shown_until_ns) {
        buffer_puts(text, progress->work);
        return;
    }
    if (values_count(steps) == 0)
        buffer_puts(text, progress->activity != NULL ? progress->activity : progress->phase);
    for (const char *name = NULL; (name = values_next_key(steps, name)) != NULL;) {
        buffer_printf(text, "%s%s", separator, name);
        separator = ", ";
    }
}

static void draw(struct progress *progress)
{
    OWNED_BUFFER struct buffer activity = BUFFER(1024), line = BUFFER(LINE_BYTES);

    if (!progress->live || progress->phase[0] == '\0')
        return;
    write_activity(progress, &activity);
    struct status_line status = {.run = progress->run,
                                 .activity = buffer_text(&activity),
                                 .elapsed_ms =
                                     (progress->now_ns - progress->started_ns) / NS_PER_MS,
                                 .expected_ms = progress->expected_ms,
                                 .writes = progress->writes};
    FILE *terminal = terminal_unfiltered(progress->stream);
    size_t width = terminal_width(fileno(terminal), DEFAULT_WIDTH);
    status_line_write(&status, width > MARGIN ? width - MARGIN : 0, &line);
    fprintf(terminal, "\r\033[K%s%s%s", progress->color ? "\033[1m" : "",
            line.length > 0 ? terminal_plain(line.data) : "", progress->color ? "\033[0m" : "");
    fflush(terminal);
    progress->drawn = true;
}

static void erase(struct progress *progress)
{
    if (progress->drawn)
        fputs("\r\033[K", terminal_unfiltered(progress->stream));
    progress->drawn = false;
}

void progress_expect(struct progress *progress, int64_t expected_ms)
{
    progress->expected_ms = expected_ms;
}

void progress_activity(struct progress *progress, const char *activity)
{
    progress->activity = activity;
}

bool progress_is_live(const struct progress *progress)
{
    return progress->live;
}

void progress_tick(struct progress *progress, int64_t now_ns, const struct writes *writes)
{
    progress->now_ns = now_ns;
    progress->writes = *writes;
    draw(progress);
}

void progress_end(struct progress *progress)
{
    erase(progress);
    fflush(progress->stream);
    progress->live = false;
}

void progress_free(struct progress *progress)
{
    if (progress == NULL)
        return;
    progress_end(progress);
    json_decref(progress->steps);
    free(progress);
}

/* ---- events ---- */

/* Text from a node may contain control characters, which must not reach the terminal. */
static void put_line(const char *prefix, const char *text, struct buffer *lines)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(lines, "%s%s\n", prefix, terminal_plain(arena_strdup(arena, text)));
}

/* One of several runs is named before its first line. */
static void print_event(struct progress *progress, const char *text, const char *hint)
{
    OWNED_BUFFER struct buffer lines = BUFFER((size_t) 2 * LINE_BYTES);
    char elapsed[32];

    if (progress->heading_due)
        buffer_printf(&lines, "\n== %s: %s\n", progress->run, progress->options.directory);
    progress->heading_due = false;
    snprintf(elapsed, sizeof elapsed, "%8.3f  ",
             (double) (progress->now_ns - progress->started_ns) / NS_PER_SECOND);
    put_line(elapsed, text, &lines);
    if (hint != NULL)
        put_line("          hint: ", hint, &lines);
    erase(progress);
    fputs(buffer_text(&lines), progress->stream);
    fflush(progress->stream);
}

/* Returns whether the event changes the phase or the running steps. */
static bool follow(struct progress *progress, const struct event *event)
{
    const struct event_phase *phase = EVENT_AS(event, phase);
    const struct event_step_start *start = EVENT_AS(event, step_start);
    const struct event_step_end *end = EVENT_AS(event, step_end);

    if (phase != NULL) {
        snprintf(progress->phase, sizeof progress->phase, "%s", run_phase_words[phase->phase]);
        progress->activity = NULL;
        json_object_clear(progress->steps); /* an aborted run does not end its steps */
    } else if (start != NULL) {
        json_object_set_new(progress->steps, start->step, json_true());
    } else if (end != NULL) {
        json_object_del(progress->steps, end->step);
    } else {
        return false;
    }
    progress->work_shown_until_ns = 0;
    progress->work_line_due_ns = progress->now_ns + WORK_LINE_MS * NS_PER_MS;
    return true;
}

void progress_say(struct progress *progress, const char *text)
{
    progress->now_ns = clock_boot_ns();
    print_event(progress, text, NULL);
}

void progress_work(struct progress *progress, const char *node, const char *text)
{
    if (strncmp(text, WORK_WARNING, strlen(WORK_WARNING)) == 0) {
        char line[2 * WORK_TEXT_SIZE];

        snprintf(line, sizeof line, WORK_WARNING "%s: %s", node, text + strlen(WORK_WARNING));
        progress_say(progress, terminal_plain(line));
        return;
    }
    snprintf(progress->work, sizeof progress->work, "%s: %s", node, text);
    terminal_plain(progress->work);
    progress->work_shown_until_ns = deadline_in_ms(WORK_SHOWN_MS);
    if (progress->live || !deadline_passed(progress->work_line_due_ns))
        return;
    progress->work_line_due_ns = deadline_in_ms(WORK_LINE_MS);
    progress_say(progress, progress->work);
}

void progress_quote(struct progress *progress, const char *lines)
{
    erase(progress);
    fputs(lines, progress->stream);
    fflush(progress->stream);
}

static enum event_level least_level(const struct progress *progress)
{
    bool eventful =
        strcmp(progress->phase, "method") == 0 || strcmp(progress->phase, "recovery") == 0;

    return progress->options.interactive && eventful ? EVENT_DETAIL : progress->least;
}

void progress_next_is(struct progress *progress, enum event_level level)
{
    progress->most = level;
}

static void ignore_problem(void *, enum schema_problem, const char *, const char *)
{
}

/* The journal reports an invalid event. What can be read of it is still shown. */
static const struct event *read_event(struct arena *arena, const json_t *json)
{
    const struct values source = {json};
    const char *node = values_text(source, "node"), *text = values_text(source, "text");
    enum event_kind kind = event_kind_of(values_text(source, "event"));

    assert(kind != EVENT_KINDS);
    struct event *event = arena_alloc(arena, event_types[kind].schema()->size);
    schema_read(event_types[kind].schema(), json, event,
                &(struct schema_reader){arena, ignore_problem, NULL});
    *event = (struct event){.kind = kind,
                            .node = node != NULL ? node : "",
                            .text = text != NULL ? text : "",
                            .source = source};
    return event;
}

void progress_event(void *argument, const json_t *json)
{
    struct progress *progress = argument;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer line = BUFFER(LINE_BYTES);
    const struct event *event = read_event(arena, json);
    struct opt_int t = values_int(event->source, "t");
    enum event_level level = event_line(event, &line);

    if (level > progress->most)
        level = progress->most;
    progress->most = EVENT_PROBLEM;
    progress->now_ns = t.known ? t.value : progress->now_ns;
    if (!progress->started)
        progress->started_ns = progress->now_ns;
    progress->started = true;
    bool changed = follow(progress, event);
    if (level >= least_level(progress))
        print_event(progress, buffer_text(&line), values_text(event->source, "hint"));
    if (changed || !progress->drawn)
        draw(progress);
}
