/* SPDX-License-Identifier: MIT */
#include "faults/common/process_set.h"

#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/daemons.h"
#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "lib/data/json.h"
#include "lib/data/random.h"

enum { WITNESS_MS = 500, WRITTEN_IN_FULL = 100 };

bool process_word_is_many(const char *word)
{
    return strcmp(word, "backend") == 0 || strcmp(word, "walsender") == 0;
}

bool process_word_is_tree(const char *word)
{
    return strcmp(word, PROCESS_CHILDREN) == 0 || strcmp(word, PROCESS_EVERYTHING) == 0;
}

bool process_word_has_postmaster(const char *word)
{
    return strcmp(word, "postmaster") == 0 || strcmp(word, PROCESS_EVERYTHING) == 0;
}

bool process_word_is_manager(const char *word)
{
    return strcmp(word, PROCESS_MANAGER) == 0 || strcmp(word, "patroni") == 0;
}

static bool is_dcs(const char *word)
{
    return strcmp(word, "etcd") == 0 || strcmp(word, "consul") == 0;
}

bool process_word_is_daemon(const char *word)
{
    return process_word_is_manager(word) || is_dcs(word) || strcmp(word, "haproxy") == 0 ||
           strcmp(word, "pgbouncer") == 0;
}

unsigned process_word_impact(const char *word, bool killed)
{
    if (process_word_is_manager(word))
        return IMPACT_MANAGER;
    if (process_word_is_daemon(word))
        return is_dcs(word) ? IMPACT_DCS : IMPACT_PROXY;
    if (process_word_has_postmaster(word))
        return IMPACT_SERVER;
    if (strncmp(word, "archive", strlen("archive")) == 0)
        return 0;
    if (killed) /* the postmaster runs crash recovery */
        return IMPACT_SERVER | IMPACT_BRIEF;
    if (strcmp(word, "walsender") == 0 || strcmp(word, "walreceiver") == 0)
        return IMPACT_REPLICATION;
    return strcmp(word, "backend") == 0 || strcmp(word, "children") == 0 ? IMPACT_SERVER : 0;
}

static const char *daemon_name(const struct fault_context *context, const char *word)
{
    return strcmp(word, PROCESS_MANAGER) == 0 ? context->ha.process : word;
}

enum status process_word_needs(const struct fault_context *context, const char *word,
                               struct error *err)
{
    if (!process_word_is_daemon(word))
        return needs_database(context, err);
    if (daemon_name(context, word) != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the topology's HA manager has no daemon that Ordeal knows");
    error_hint(
        err,
        "To use process: manager, set ha.manager in the topology to a manager such as patroni.");
    return STATUS_UNSUPPORTED;
}

static enum status is_meant(const char *word, enum pg_class class, bool *ret_meant,
                            struct error *err)
{
    enum pg_class wanted = PG_OTHER;
    enum status status = STATUS_OK;

    if (strcmp(word, PROCESS_EVERYTHING) == 0) {
        *ret_meant = true;
    } else if (strcmp(word, PROCESS_CHILDREN) == 0) {
        *ret_meant = class != PG_POSTMASTER;
    } else {
        status = pg_class_from_name(word, &wanted, err);
        *ret_meant = class == wanted;
    }
    return status;
}

/* The postmaster first, then by age; pids decide between those of one tick. */
static int by_age(const void *left, const void *right)
{
    const struct pg_process *a = left, *b = right;

    if ((a->class == PG_POSTMASTER) != (b->class == PG_POSTMASTER))
        return a->class == PG_POSTMASTER ? -1 : 1;
    if (a->id.start_ticks != b->id.start_ticks)
        return a->id.start_ticks < b->id.start_ticks ? -1 : 1;
    return (a->id.pid > b->id.pid) - (a->id.pid < b->id.pid);
}

/* Bring `count` members, drawn without repetition, to the front (Fisher and Yates). */
static void draw(struct pg_processes *set, size_t count, int64_t seed)
{
    uint64_t state = (uint64_t) seed;

    for (size_t i = 0; i < count && i < set->count; i++) {
        size_t j = i + (size_t) (random_next(&state) % (set->count - i));
        struct pg_process taken = set->items[j];
        set->items[j] = set->items[i];
        set->items[i] = taken;
    }
}

/* A fault that is to hit some clients would be seen by nobody if it hit who only looks. */
static void spare(struct pg_processes *set, pid_t pid)
{
    size_t kept = 0;

    for (size_t i = 0; i < set->count; i++)
        if (set->items[i].id.pid != pid)
            set->items[kept++] = set->items[i];
    set->count = kept;
}

/* There are shells in between: the last one does the work. */
static void choose_archiving(const struct pg_processes *all, struct pg_processes *chosen)
{
    struct process_id id = {0}, child;

    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].class == PG_ARCHIVER)
            id = all->items[i].id;
    while (id.pid != 0 && process_child(id, &child)) {
        id = child;
        chosen->items[0] = (struct pg_process){.id = id, .class = PG_OTHER};
        chosen->count = 1;
    }
}

static enum status complain_of_none(const char *data_directory, const char *word, struct error *err)
{
    error_set(err, STATUS_NOT_FOUND, "no process \"%s\" of the server in %s is running", word,
              data_directory);
    error_hint(err, "Choose a node and a time at which it runs: a walreceiver runs on a standby, "
                    "an archiver with archive_mode on, a startup process during recovery, an "
                    "archive command while a segment is being archived.");
    return STATUS_NOT_FOUND;
}

enum status process_choose(struct arena *arena, const char *data_directory,
                           const struct process_choice *choice, struct pg_processes *ret_chosen,
                           struct error *err)
{
    struct pg_processes all = {0}, chosen = {0};

    TRY(pg_processes_list(arena, data_directory, &all, err));
    chosen.items = arena_array(arena, all.count, sizeof *chosen.items);
    bool archiving = strcmp(choice->process, PROCESS_ARCHIVING) == 0;
    if (archiving)
        choose_archiving(&all, &chosen);
    for (size_t i = 0; i < all.count && !archiving; i++) {
        bool meant = false;
        TRY(is_meant(choice->process, all.items[i].class, &meant, err));
        if (meant)
            chosen.items[chosen.count++] = all.items[i];
    }
    if (chosen.count == 0)
        return complain_of_none(data_directory, choice->process, err);
    qsort(chosen.items, chosen.count, sizeof *chosen.items, by_age);
    if (choice->count > 0 && process_word_is_many(choice->process) &&
        (size_t) choice->count < chosen.count) {
        spare(&chosen, choice->spared);
        if (choice->drawn)
            draw(&chosen, (size_t) choice->count, choice->seed);
        chosen.count = (size_t) choice->count;
    }
    *ret_chosen = chosen;
    return STATUS_OK;
}

static enum status choose_daemon(struct arena *arena, const struct fault_context *context,
                                 const char *word, struct pg_processes *ret_chosen,
                                 struct error *err)
{
    const char *name = daemon_name(context, word);
    struct daemon_processes found = {0};

    TRY(process_word_is_manager(word)
            ? daemon_find_manager(arena, name, context->data_directory, &found, err)
            : daemon_find(arena, name, &found, err));
    ret_chosen->count = found.count;
    ret_chosen->items = arena_array(arena, found.count, sizeof *ret_chosen->items);
    for (size_t i = 0; i < found.count; i++)
        ret_chosen->items[i] =
            (struct pg_process){.id = found.items[i], .class = PG_OTHER, .title = name};
    return STATUS_OK;
}

enum status process_choose_on_node(struct arena *arena, const struct fault_context *context,
                                   const struct process_choice *choice,
                                   struct pg_processes *ret_chosen, struct error *err)
{
    TRY(process_word_needs(context, choice->process, err));
    if (process_word_is_daemon(choice->process))
        return choose_daemon(arena, context, choice->process, ret_chosen, err);
    return process_choose(arena, context->data_directory, choice, ret_chosen, err);
}

/*
 * Thousands of backends must fit into an undo record. After the first ones, a process of the same
 * class as the one before it is written as the differences of its pid and its start time.
 */
json_t *process_set_to_json(const struct pg_processes *set)
{
    json_t *list = json_array();

    for (size_t i = 0; i < set->count; i++) {
        const struct pg_process *process = &set->items[i];
        json_int_t ticks = (json_int_t) process->id.start_ticks;

        if (i >= WRITTEN_IN_FULL && process->class == process[-1].class)
            json_array_append_new(list,
                                  json_pack("[i, I]", (int) (process->id.pid - process[-1].id.pid),
                                            ticks - (json_int_t) process[-1].id.start_ticks));
        else
            json_array_append_new(list, json_pack("{s:i, s:I, s:s}", "pid", (int) process->id.pid,
                                                  "start_ticks", ticks, "class",
                                                  pg_class_name(process->class)));
    }
    return list;
}

/* `process` is the one before it on entry. */
static enum status read_next_process(const json_t *json, struct pg_process *process,
                                     struct error *err)
{
    static const char what[] = "record, process";
    const char *class = pg_class_name(process->class);
    json_int_t ticks = 0;
    int pid = 0;
    bool relative = json_is_array(json) && process->id.pid != 0;

    TRY(relative ? json_read(json, what, err, "[i, I !]", &pid, &ticks)
                 : json_read(json, what, err, "{s:i, s:I, s:s !}", "pid", &pid, "start_ticks",
                             &ticks, "class", &class));
    if (!relative)
        process->id = (struct process_id){0};
    process->id.pid = (pid_t) ((unsigned) process->id.pid + (unsigned) pid);
    process->id.start_ticks += (uint64_t) ticks;
    return pg_class_from_name(class, &process->class, err);
}

enum status process_set_from_json(struct arena *arena, const json_t *json,
                                  struct pg_processes *ret_set, struct error *err)
{
    struct pg_processes set = {0};
    struct pg_process process = {.title = ""};

    if (!json_is_array(json))
        return error_set(err, STATUS_INVALID, "record: no list of processes");
    set.items = arena_array(arena, json_array_size(json), sizeof *set.items);
    for (size_t i = 0; i < json_array_size(json); i++) {
        TRY(read_next_process(json_array_get(json, i), &process, err));
        set.items[set.count++] = process;
    }
    *ret_set = set;
    return STATUS_OK;
}

bool process_set_has(const struct pg_processes *set, struct process_id id)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i].id.pid == id.pid && set->items[i].id.start_ticks == id.start_ticks)
            return true;
    return false;
}

json_t *process_record(const struct fault_context *context, const char *process, json_t *processes)
{
    bool daemon = process_word_is_daemon(process);

    return json_pack("{s:s, s:s, s:s, s:s?, s:i, s:o}", "process", process,
                     daemon ? "daemon" : "data_directory",
                     daemon ? daemon_name(context, process) : context->data_directory, "node",
                     context->node, "address", context_address(context, context->node), "port",
                     context->database_port, "processes", processes);
}

enum status process_witness_death(const struct fault_context *context, const json_t *record,
                                  const char *victim, struct observation *ret_observation,
                                  struct error *err)
{
    const char *address = json_text(record, "address", NULL);
    int port = (int) json_number(record, "port", 0);
    enum tcp_outcome outcome = TCP_SILENT;

    if (!process_word_has_postmaster(json_text(record, "process", "")) || address == NULL) {
        observation_set(ret_observation, EFFECT_UNKNOWN, NULL, "%s cannot observe the exit of %s",
                        context->node, victim);
        return STATUS_OK;
    }
    TRY(tcp_probe(address, port, WITNESS_MS, &outcome, err));
    /* accepted: killed and started again, or never killed; silent: a fault of the network */
    observation_set(ret_observation, outcome == TCP_REFUSED ? EFFECT_ACTIVE : EFFECT_UNKNOWN,
                    json_pack("{s:s}", "connect", tcp_outcome_name(outcome)),
                    "connect from %s to %s port %d: %s", context->node, address, port,
                    tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status process_can_signal(const struct fault_context *context, const json_t *values,
                               struct error *err)
{
    TRY(process_word_needs(context, json_text(values, "process", ""), err));
    TRY(needs_pidfd(err));
    return needs_capability(CAP_KILL, "CAP_KILL", err);
}

json_t *process_id_to_json(struct process_id id)
{
    return json_pack("{s:i, s:I}", "pid", (int) id.pid, "start_ticks", (json_int_t) id.start_ticks);
}

struct process_id process_id_from_json(const json_t *json)
{
    return (struct process_id){.pid = (pid_t) json_number(json, "pid", 0),
                               .start_ticks = (uint64_t) json_number(json, "start_ticks", 0)};
}
