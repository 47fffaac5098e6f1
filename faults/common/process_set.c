/* SPDX-License-Identifier: MIT */
#include "faults/common/process_set.h"

#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/daemons.h"
#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "lib/data/json.h"
#include "lib/data/random.h"
#include "lib/os/container.h"

enum { WITNESS_MS = 500, WRITTEN_IN_FULL = 100 };

STRUCT(listed_process, EMBEDDED(recorded_id, id, UNDO_NEEDS), REQUIRED(TEXT, class));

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

/* No client would notice a fault that hit only Ordeal's own sampling session. */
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

    if (process_word_is_manager(word) && context->container_data != NULL &&
        container_of(context->data_directory) == 0)
        return error_set(err, STATUS_NOT_FOUND, "no %s process is running in the container of %s",
                         name, context->data_directory);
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
static json_t *write_processes(const struct pg_processes *set)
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
            json_array_append_new(list, JSON_OF(listed_process, .id = recorded_id_of(process->id),
                                                .class = pg_class_name(process->class)));
    }
    return list;
}

/* On entry, `process` is the previous item, or has pid 0 if that is unknown. */
static enum schema_damage read_next_process(struct arena *arena, const json_t *json,
                                            struct pg_process *process)
{
    struct listed_process listed = {0};
    json_int_t ticks = 0;
    int pid = 0;

    if (process->id.pid != 0 &&
        json_read(json, "process", NULL, "[i, I !]", &pid, &ticks) == STATUS_OK) {
        process->id.pid = (pid_t) ((unsigned) process->id.pid + (unsigned) pid);
        process->id.start_ticks += (uint64_t) ticks;
        return SCHEMA_INTACT;
    }
    if (schema_salvage(arena, listed_process_schema(), json, &listed, NULL) == SCHEMA_UNUSABLE) {
        process->id.pid = 0;
        return SCHEMA_UNUSABLE;
    }
    process->id = process_id_of(&listed.id);
    return pg_class_from_name(listed.class, &process->class, NULL) == STATUS_OK ? SCHEMA_INTACT
                                                                                : SCHEMA_USABLE;
}

enum schema_damage process_set_salvage(struct arena *arena, const struct process_record *record,
                                       struct pg_processes *ret_set)
{
    size_t count = values_count(record->processes);
    struct pg_process process = {.title = ""};
    enum schema_damage worst = SCHEMA_INTACT;

    *ret_set = (struct pg_processes){.items = arena_array(arena, count, sizeof process)};
    for (size_t i = 0; i < count; i++) {
        enum schema_damage damage =
            read_next_process(arena, values_at(record->processes, i).json, &process);

        if (damage != SCHEMA_UNUSABLE)
            ret_set->items[ret_set->count++] = process;
        if (damage > worst)
            worst = damage;
    }
    return worst;
}

enum status process_set_read(struct arena *arena, const struct process_record *record,
                             struct pg_processes *ret_set, struct error *err)
{
    if (process_set_salvage(arena, record, ret_set) != SCHEMA_INTACT)
        return error_set(err, STATUS_INVALID, "record: a process is unreadable");
    if ((process_word_is_daemon(record->process) ? record->daemon : record->data_directory) == NULL)
        return error_set(err, STATUS_INVALID, "record: no daemon or data_directory");
    return STATUS_OK;
}

bool process_set_has(const struct pg_processes *set, struct process_id id)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i].id.pid == id.pid && set->items[i].id.start_ticks == id.start_ticks)
            return true;
    return false;
}

struct process_record process_record(const struct fault_context *context, const char *process,
                                     const struct pg_processes *set)
{
    bool daemon = process_word_is_daemon(process);

    return (struct process_record){.process = process,
                                   .daemon = daemon ? daemon_name(context, process) : NULL,
                                   .data_directory = daemon ? NULL : context->data_directory,
                                   .node = context->node,
                                   .address = context_address(context, context->node),
                                   .port = context->database_port,
                                   .processes = {json_own(context->arena, write_processes(set))}};
}

enum status process_witness_death(const struct fault_context *context,
                                  const struct process_record *record, const char *victim,
                                  struct observation *ret_observation, struct error *err)
{
    const char *address = record->address;
    int port = (int) record->port;
    enum tcp_outcome outcome = TCP_SILENT;

    if (!process_word_has_postmaster(record->process) || address == NULL) {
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

/* A server runs as the owner of its data directory. */
static bool is_own_server(const struct fault_context *context)
{
    struct stat info;

    return geteuid() != 0 && stat(context->data_directory, &info) == 0 && info.st_uid == geteuid();
}

enum status process_can_signal(const struct fault_context *context, const char *word,
                               struct error *err)
{
    TRY(process_word_needs(context, word, err));
    TRY(needs_pidfd(err));
    if (!process_word_is_daemon(word) && is_own_server(context))
        return STATUS_OK;
    return needs_capability(CAP_KILL, "CAP_KILL", err);
}

struct recorded_id recorded_id_of(struct process_id id)
{
    return (struct recorded_id){.pid = id.pid, .start_ticks = (int64_t) id.start_ticks};
}

struct process_id process_id_of(const struct recorded_id *recorded)
{
    return (struct process_id){(pid_t) recorded->pid, (uint64_t) recorded->start_ticks};
}
