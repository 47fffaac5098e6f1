/* SPDX-License-Identifier: MIT */
/* Opens the ledgers of a run, summarizes them, and finds the offsets of their clocks. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/ledger_server.h"
#include "lib/data/list.h"
#include "orchestrator/record/record_loading.h"

/* Copying a run on macOS adds a hidden ._NAME beside each file. */
static int is_ledger(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return entry->d_name[0] != '.' && dot != NULL && strcmp(dot, ".ledger") == 0;
}

struct first_pass {
    struct record *record;
    struct record_ledger *file;
    int64_t first_ns; /* the first timestamp, on the ledger's own clock */
};

static void note_server(struct record *record, uint64_t identity, const char *node)
{
    size_t count = record->servers.count;

    for (size_t i = count; i > 0; i--)
        if (record->servers.items[i - 1].identity == identity)
            return;
    if (identity == 0 || strcmp(node, LEDGER_UNKNOWN_NODE) == 0)
        return;
    const struct record_server server = {identity, arena_strdup(record->arena, node)};
    *LIST_ADD(record->arena, record->servers) = server;
}

static void note_beat(const struct first_pass *pass, const struct ledger *ledger, int64_t at_ns)
{
    struct record_ledger *file = pass->file;

    if (file->beats_ns == NULL) /* pages that are never written take no memory */
        file->beats_ns = arena_array(pass->record->arena,
                                     ledger->map_size / sizeof(struct ledger_record), sizeof at_ns);
    if (at_ns > (file->beat_count == 0 ? 0 : file->beats_ns[file->beat_count - 1]))
        file->beats_ns[file->beat_count++] = at_ns;
}

static void summarize(void *argument, const struct ledger *ledger, const struct ledger_record *at)
{
    struct first_pass *pass = argument;
    struct record_ledger *file = pass->file;

    file->counts.kinds[at->kind]++;
    if (pass->first_ns == 0)
        pass->first_ns = at->done_ns;
    if (at->kind == LEDGER_OUTCOME && at->flags <= LEDGER_DIRECT) {
        file->counts.outcomes[at->flags][at->class]++;
    } else if (at->kind == LEDGER_SESSION) {
        file->roles |= 1U << at->flags;
        note_server(pass->record, at->lsn, ledger->header.nodes[at->node]);
    } else if (at->kind == LEDGER_BEAT || at->kind == LEDGER_END) {
        note_beat(pass, ledger, at->done_ns);
    }
}

/* Every client node has a clock of its own; checks compare timestamps of all of them. */
static enum status set_clock(const struct first_pass *pass, struct error *err)
{
    const struct record *record = pass->record;
    struct record_ledger *file = pass->file;
    int64_t client_ns = 0;

    if (record->client == NULL || pass->first_ns == 0)
        return STATUS_OK;
    enum status status = record_client_ns(record, file->ledger.header.client_node, pass->first_ns,
                                          &client_ns, &file->error_ns, err);
    if (status != STATUS_OK)
        return status;
    file->shift_ns = client_ns - pass->first_ns;
    for (size_t i = 0; i < file->beat_count; i++)
        file->beats_ns[i] += file->shift_ns;
    return STATUS_OK;
}

static enum status read_ledger(struct record *record, struct record_ledger *file, struct error *err)
{
    struct first_pass pass = {.record = record, .file = file};
    const char *path = arena_printf(record->arena, "%s/%s", record->folder, file->path);
    enum status status = ledger_open_visiting(path, summarize, &pass, &file->ledger, err);

    if (status != STATUS_OK)
        return status;
    if (strcmp(file->ledger.header.run, record->start->run) != 0)
        return error_set(err, STATUS_INVALID, "it belongs to run %s", file->ledger.header.run);
    return set_clock(&pass, err);
}

static void add_counts(struct ledger_counts *sum, const struct ledger_counts *counts)
{
    for (int kind = 0; kind <= LEDGER_END; kind++)
        sum->kinds[kind] += counts->kinds[kind];
    for (int role = 0; role <= LEDGER_DIRECT; role++)
        for (int class = 0; class <= LEDGER_UNSENT; class++)
            sum->outcomes[role][class] += counts->outcomes[role][class];
}

static void open_ledger(struct arena *arena, struct record *record, const char *name)
{
    struct record_ledger *file = &record->ledgers[record->ledger_count++];
    size_t servers = record->servers.count;
    struct error problem = {0};

    file->path = arena_printf(arena, "ledger/%s", name);
    if (read_ledger(record, file, &problem) == STATUS_OK) {
        add_counts(&record->ledger_counts, &file->counts);
        return;
    }
    ledger_close(&file->ledger);
    record->servers.count = servers;
    *file =
        (struct record_ledger){.path = file->path, .problem = arena_strdup(arena, problem.message)};
}

/* The two worst clocks: one instant may come from each. */
static int64_t ledgers_error(const struct record *record)
{
    const struct record_ledger *worst = record->ledgers;
    int64_t second_ns = 0;

    if (record->ledger_count == 0)
        return 0;
    for (size_t i = 1; i < record->ledger_count; i++)
        if (record->ledgers[i].error_ns > worst->error_ns)
            worst = &record->ledgers[i];
    for (size_t i = 0; i < record->ledger_count; i++)
        if (record->ledgers[i].error_ns > second_ns &&
            strcmp(record->ledgers[i].ledger.header.client_node,
                   worst->ledger.header.client_node) != 0)
            second_ns = record->ledgers[i].error_ns;
    return worst->error_ns + second_ns;
}

enum status record_open_ledgers(struct record *record, struct error *err)
{
    struct arena *arena = record->arena;
    const char *folder = arena_printf(arena, "%s/ledger", record->folder);
    struct dirent **names = NULL;
    int count = scandir(folder, &names, is_ledger, alphasort);

    if (count < 0 && errno == ENOENT)
        return STATUS_OK;
    if (count < 0)
        return error_system(err, "could not read directory %s", folder);
    record->ledgers = arena_array(arena, (size_t) count + 1, sizeof *record->ledgers);
    for (int i = 0; i < count; i++) {
        open_ledger(arena, record, names[i]->d_name);
        free(names[i]);
    }
    free(names);
    record->ledgers_error_ns = ledgers_error(record);
    return STATUS_OK;
}
