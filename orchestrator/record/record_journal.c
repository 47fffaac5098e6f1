/* SPDX-License-Identifier: MIT */
/* Reads journal.ndjson into events, by the table of events.def. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/record/record_loading.h"

struct reading {
    struct record *record;
    size_t line;
    const char *name; /* of the line's event */
    struct event *latest, *latest_of_kind[EVENT_KINDS];
};

/* --- one event -------------------------------------------------------------------------------- */

static void on_problem(void *argument, enum schema_problem, const char *key, const char *text)
{
    struct reading *reading = argument;

    record_defect(reading->record, "journal.ndjson line %zu, %s: \"%.60s\" %s", reading->line,
                  reading->name, key, text);
    /* an unknown key there may be a misspelled optional one, which changes what is expected */
    if (reading->line == 1 &&
        (text_starts_with(key, "scenario") || text_starts_with(key, "topology")))
        reading->record->plan_unknown = true;
}

static const char *text_member(const struct event *event, const char *key)
{
    const struct schema_field *field = schema_find(event_types[event->kind].schema(), key);

    return field == NULL ? NULL : *(const char *const *) ((const char *) event + field->offset);
}

static void append(struct reading *reading, struct event *event)
{
    struct record *record = reading->record;

    event->node = text_member(event, "node");
    event->text = text_member(event, "text");
    if (reading->latest != NULL)
        reading->latest->next = event;
    if (reading->latest_of_kind[event->kind] != NULL)
        reading->latest_of_kind[event->kind]->next_of_kind = event;
    else
        record->first[event->kind] = event;
    record->last[event->kind] = event;
    reading->latest = reading->latest_of_kind[event->kind] = event;
}

/* Takes an integer that every line has out of the object. */
static struct opt_int take_number(struct reading *reading, json_t *json, const char *key)
{
    struct opt_int number = values_int((struct values){json}, key);

    if (!number.known)
        on_problem(reading, SCHEMA_UNREADABLE, key,
                   json_object_get(json, key) == NULL ? "is missing" : "is not an integer");
    if (!schema_in_range(number.value, SCHEMA_MOST_NS)) {
        on_problem(reading, SCHEMA_UNREADABLE, key, "is out of range");
        number = (struct opt_int){0};
    }
    json_object_del(json, key);
    return number;
}

static void follow_sequence(struct reading *reading, struct opt_int seq)
{
    struct record *record = reading->record;

    record->events_lost |= seq.known && seq.value != record->last_seq + 1;
    if (seq.known && seq.value - 1 > record->last_seq)
        record_defect(record,
                      "journal.ndjson line %zu: events %" PRId64 " to %" PRId64 " are missing",
                      reading->line, record->last_seq + 1, seq.value - 1);
    else if (seq.known && seq.value <= record->last_seq)
        record_defect(record, "journal.ndjson line %zu: event %" PRId64 " follows event %" PRId64,
                      reading->line, seq.value, record->last_seq);
    record->last_seq =
        seq.known && seq.value > 0 && seq.value < INT32_MAX ? seq.value : record->last_seq + 1;
}

static enum event_kind take_kind(struct reading *reading, json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "event"));
    enum event_kind kind = name == NULL ? EVENT_KINDS : event_kind_of(name);

    reading->name = kind == EVENT_KINDS ? "event" : event_types[kind].name;
    if (name == NULL)
        record_defect(reading->record, "journal.ndjson line %zu has no event name", reading->line);
    else if (kind == EVENT_KINDS)
        record_defect(reading->record, "journal.ndjson line %zu: unknown event \"%.60s\"",
                      reading->line, name);
    else if (kind == EVENT_run_start && reading->line > 1)
        record_defect(reading->record, "journal.ndjson line %zu: a second run.start",
                      reading->line);
    else
        json_object_del(json, "event");
    return json_object_get(json, "event") == NULL ? kind : EVENT_KINDS;
}

static void read_event(struct reading *reading, json_t *json)
{
    struct record *record = reading->record;
    const struct schema_reader reader = {record->arena, on_problem, reading};
    enum event_kind kind = take_kind(reading, json);

    follow_sequence(reading, take_number(reading, json, "seq"));
    /* a game day's closing notes follow the end, and so did the others in older versions */
    if (kind != EVENT_operator_note && kind != EVENT_clock && kind != EVENT_note)
        record->complete = kind == EVENT_run_end;
    if (kind == EVENT_KINDS) {
        record->events_lost = true;
        return;
    }
    struct opt_int t = take_number(reading, json, "t");
    const struct schema *schema = event_types[kind].schema();
    struct event *event = arena_alloc(record->arena, schema->size);
    bool readable = schema_read(schema, json, event, &reader) && t.known;
    record->events_lost |= !readable;
    if (!readable && kind != EVENT_run_start)
        return;
    *event = (struct event){.kind = kind, .seq = record->last_seq, .t = t.value};
    if (kind != EVENT_clock) { /* most lines of a long run, and they refer to no JSON */
        event->source.json = json_own(record->arena, json_incref(json));
    }
    append(reading, event);
}

/* --- the first line --------------------------------------------------------------------------- */

/* Older runs recorded only the HA manager's name, and Ordeal repointed standbys under `manual`. */
static void upgrade_start(json_t *start)
{
    json_t *ha = json_object_get(json_object_get(start, "topology"), "ha");
    const char *manager = json_string_value(json_object_get(ha, "manager"));

    if (manager == NULL || json_object_get(ha, "ordeal_repoints") != NULL ||
        json_object_get(ha, "uses_dcs") != NULL)
        return;
    json_object_set_new(ha, "ordeal_repoints", json_boolean(strcmp(manager, "manual") == 0));
    json_object_set_new(ha, "uses_dcs", json_false());
}

static enum status accept_start(const struct record *record, json_t *start, struct error *err)
{
    const char *name = values_text((struct values){start}, "event");
    struct opt_int version = values_int((struct values){start}, "version");

    if (name == NULL || strcmp(name, "run.start") != 0) {
        error_set(err, STATUS_INVALID, "%s/journal.ndjson does not begin with run.start",
                  record->folder);
        error_hint(err, "Name the directory of a run, as `ordeal run` printed it.");
        return STATUS_INVALID;
    }
    if (version.known && version.value != 1)
        return error_set(err, STATUS_INVALID,
                         "%s has version %" PRId64 ", this program reads version 1", record->folder,
                         version.value);
    upgrade_start(start);
    return STATUS_OK;
}

/* --- the file --------------------------------------------------------------------------------- */

static json_t *parse_line(const char *line, size_t length)
{
    json_t *json = json_loadb(line, length, JSON_REJECT_DUPLICATES, NULL);

    if (json_is_object(json))
        return json;
    json_decref(json);
    return NULL;
}

/* Only the last line can be cut off by the death of its writer, and never one after the end. */
static void skip_line(struct reading *reading, FILE *file)
{
    struct record *record = reading->record;

    if (ungetc(getc(file), file) == EOF && !record->complete) {
        record->torn = true;
        return;
    }
    record_defect(record, "journal.ndjson line %zu is not a JSON object", reading->line);
    record->events_lost = true;
    record->last_seq++;
}

enum status record_read_journal(struct record *record, struct error *err)
{
    const char *path = arena_printf(record->arena, "%s/journal.ndjson", record->folder);
    struct reading reading = {.record = record};
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    for (ssize_t length; (length = getline(&line, &size, file)) > 0;) {
        OWNED_JSON json_t *json = parse_line(line, (size_t) length);

        if (++reading.line == 1 && accept_start(record, json, err) != STATUS_OK)
            return STATUS_INVALID;
        if (json != NULL)
            read_event(&reading, json);
        else
            skip_line(&reading, file);
    }
    if (ferror(file))
        return error_system(err, "could not read %s", path);
    record->start = RECORD_FIRST(record, run_start);
    if (record->start == NULL)
        return accept_start(record, NULL, err);
    record->scenario = &record->start->scenario;
    record->topology = &record->start->topology;
    return STATUS_OK;
}
