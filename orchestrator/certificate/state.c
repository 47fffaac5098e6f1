/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/state.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/rpc/keyed_hash.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/certificate/manifest.h"

static const char schema[] = "ordeal/certification-1";

const char *state_path(const struct state *state, const char *relative)
{
    return arena_printf(state->arena, "%s/%s", state->directory, relative);
}

static enum status begin_anew(struct error *err)
{
    error_hint(err, "Restore what has changed, or begin a new certification in another directory.");
    err->code = STATUS_REFUSED;
    return STATUS_REFUSED;
}

/* ---- the file ---- */

static json_t *state_json(const struct state *state, struct values cluster, struct values at_start,
                          json_t *warnings)
{
    const char *version = state->upgrading ? state->saved.ordeal : ordeal_version;
    const char *profile = state->upgrading ? state->saved.profile : state->profile_sha256;

    return json_pack("{s:s, s:s, s:I, s:s, s:s, s:o, s:o, s:o, s:O, s:O}", "schema", schema,
                     "ordeal", version, "started_s", (json_int_t) state->started, "topology",
                     state->topology_sha256, "profile", profile, "cluster", values_json(cluster),
                     "at_start", values_json(at_start), "warnings", warnings, "runs", state->runs,
                     "unfinished", state->unfinished);
}

static enum status save(const struct state *state, struct error *err)
{
    const struct saved_state *saved = &state->saved;
    OWNED_JSON json_t *json = state_json(state, saved->description, saved->at_start_values,
                                         json_from_argv(saved->warnings.items));

    return json_write_file(state_path(state, CERTIFICATE_STATE), json, err);
}

static enum status check_runs(const struct state *state, struct error *err)
{
    EACH_KEY (run, state->saved.runs) {
        const char *sha256 = values_text(state->saved.runs, run), *found = NULL;

        if (sha256 == NULL)
            return error_set(err, STATUS_INVALID, CERTIFICATE_STATE " has no hash of %s", run);
        if (access(state_path(state, run), F_OK) != 0)
            return error_set(err, STATUS_REFUSED, "the finished run %s is missing", run);
        TRY(manifest_sha256(state->arena, state_path(state, run), &found, err));
        if (strcmp(sha256, found) != 0)
            return error_set(err, STATUS_REFUSED, "the files of the finished run %s have changed",
                             run);
    }
    return STATUS_OK;
}

/* Releases up to 1.4 saved the digests of the inputs without a key. */
static void add_key(const struct state *state, const char *key, const char **saved, const char *now)
{
    if (strcmp(keyed_hash(state->arena, key, *saved), now) == 0)
        *saved = now;
}

static enum status load(struct state *state, const char *key, struct error *err)
{
    struct saved_state *saved = &state->saved;
    OWNED_JSON json_t *json = NULL;

    TRY(json_read_file(state_path(state, CERTIFICATE_STATE), &json, err));
    TRY(saved_state_load(state->arena, json, &state->saved, err));
    add_key(state, key, &saved->topology, state->topology_sha256);
    add_key(state, key, &saved->profile, state->profile_sha256);
    const char *key_id = values_text(saved->description, "key_id");
    if (strcmp(saved->topology, state->topology_sha256) != 0)
        return error_set(err, STATUS_REFUSED, "%s has changed",
                         key_id != NULL && strcmp(key_id, keyed_hash_key_id(state->arena, key)) != 0
                             ? "the orchestrator's key, and perhaps the topology file,"
                             : "the topology file");
    state->upgrading = strcmp(saved->ordeal, ordeal_version) != 0;
    if (!state->upgrading && strcmp(saved->profile, state->profile_sha256) != 0)
        return error_set(err, STATUS_REFUSED,
                         "the profile or one of its scenarios has changed since Ordeal %s began it",
                         saved->ordeal);
    state->started = (time_t) saved->started_s;
    state->runs = json_own(state->arena, values_json(saved->runs));
    state->unfinished = json_own(state->arena, values_json(saved->unfinished));
    return check_runs(state, err);
}

/* ---- the directory ---- */

static const char *profile_sha256(struct arena *arena, const struct topology *topology,
                                  const struct profile *profile)
{
    OWNED_JSON json_t *all = json_pack("[o]", json_lossy_string(profile->name));

    for (size_t i = 0; i < profile->count; i++) {
        const struct scenario *scenario = profile->scenarios[i];
        const struct scenario *resolved = scenario_resolve(arena, scenario, topology, NULL);
        json_t *json = scenario_json(resolved);

        if (resolved->loads != NULL) /* not redacted, so that every change counts */
            json_object_set_new(json, "loads", json_deep_copy(resolved->loads));
        json_array_append_new(all, json);
        json_array_append_new(all, json_boolean(scenario->optional));
    }
    OWNED_MEMORY char *text = json_document(all);
    return sha256_of_bytes(arena, text, text != NULL ? strlen(text) : 0);
}

static void unlock(void *fd)
{
    close(*(int *) fd);
}

static enum status lock(const struct state *state, struct error *err)
{
    int *fd = arena_alloc(state->arena, sizeof *fd);

    *fd = open(state->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*fd < 0)
        return error_system(err, "could not open %s", state->directory);
    arena_adopt(state->arena, fd, unlock);
    /* Where a file system cannot lock, the agents still serve only one run at a time. */
    if (flock(*fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return error_set(err, STATUS_REFUSED, "a certification is in progress in %s",
                         state->directory);
    return STATUS_OK;
}

enum status state_open(struct arena *arena, const char *directory, const struct topology *topology,
                       const struct profile *profile, struct state *ret_state, struct error *err)
{
    struct state state = {.arena = arena,
                          .directory = directory,
                          .started = time(NULL),
                          .runs = json_own(arena, json_object()),
                          .unfinished = json_own(arena, json_object())};
    const char *key = keyed_hash_key(arena, topology->control.key), *sha256 = NULL;

    if (key == NULL)
        return error_set(err, STATUS_INVALID, "could not read the orchestrator's key %s",
                         topology->control.key);
    TRY(sha256_of_file(arena, topology->file, &sha256, err));
    state.topology_sha256 = keyed_hash(arena, key, sha256);
    state.profile_sha256 = keyed_hash(arena, key, profile_sha256(arena, topology, profile));
    state.resumed = access(state_path(&state, CERTIFICATE_STATE), F_OK) == 0;
    if (!state.resumed)
        TRY(files_outer_folder(arena, directory, profile->name, &state.directory, err));
    files_make_private(state.directory); /* an earlier release left it open */
    TRY(lock(&state, err));
    if (state.resumed && load(&state, key, err) != STATUS_OK) {
        error_context(err, "the certification in %s cannot be resumed", state.directory);
        return begin_anew(err);
    }
    *ret_state = state;
    return STATUS_OK;
}

/* Empty if the directory has none. */
static struct values state_in(struct arena *arena, const char *directory)
{
    json_t *json = NULL;

    if (json_read_file(arena_printf(arena, "%s/" CERTIFICATE_STATE, directory), &json, NULL) !=
        STATUS_OK)
        return (struct values){0};
    const struct values state = {json_own(arena, json)};
    return choice_is(values_text(state, "schema"), schema) ? state : (struct values){0};
}

const char *state_runs(struct arena *arena, const char *directory)
{
    return state_in(arena, directory).json != NULL
               ? arena_printf(arena, "%s/" CERTIFICATE_RUNS, directory)
               : directory;
}

struct values state_description(struct arena *arena, const char *directory)
{
    return values_in(state_in(arena, arena_printf(arena, "%s/..", state_runs(arena, directory))),
                     "cluster");
}

bool state_holds(const char *directory)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return state_in(arena, arena_printf(arena, "%s/..", directory)).json != NULL ||
           state_in(arena, arena_printf(arena, "%s/../..", directory)).json != NULL;
}

/* ---- the cluster ---- */

static const char *finding_text(struct arena *arena, const struct audit_finding *finding)
{
    return finding->node == NULL ? finding->text
                                 : arena_printf(arena, "%s: %s", finding->node, finding->text);
}

static enum status check_ready(const struct diagnosis *diagnosis, struct error *err)
{
    const struct facts *facts = diagnosis->facts;
    bool asynchronous = facts_asynchronous(facts) != NULL;

    EACH (finding, diagnosis->findings) {
        if (!audit_refuses(finding, asynchronous))
            continue;
        error_set(err, STATUS_REFUSED, "%s", finding_text(facts->arena, finding));
        error_hint(err, "%s `ordeal doctor` lists all problems.", finding->fix);
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

static bool is_of_drives(const struct audit_finding *finding)
{
    return strcmp(finding->rule->id, DRIVE_HEALTH_RULE) == 0 && finding->node != NULL;
}

static enum status add_warning(struct state *state, const char *text, struct error *err)
{
    if (texts_has(state->saved.warnings, text))
        return STATUS_OK;
    json_t *list = json_from_argv(state->saved.warnings.items);
    json_array_append_new(list, json_lossy_string(text));
    state->saved.warnings = texts_of_json(state->arena, list);
    return save(state, err);
}

/* At every examination, since a drive can also fail between the samples of two runs. */
static enum status add_drive_warnings(struct state *state, const struct diagnosis *diagnosis,
                                      struct error *err)
{
    EACH (finding, diagnosis->findings)
        if (is_of_drives(finding))
            TRY(add_warning(
                state, drive_warning(state->arena, finding->node, finding->checked, finding->text),
                err));
    return STATUS_OK;
}

static json_t *findings_json(const struct diagnosis *diagnosis)
{
    json_t *list = json_array();

    EACH (finding, diagnosis->findings) {
        const char *text = audit_joint_text(diagnosis->facts->arena, &diagnosis->findings, finding);

        /* the runs report those of the preflight */
        if (text != NULL && finding->checked && !finding->rule->preflight &&
            !finding->rule->described && !is_of_drives(finding))
            json_array_append_new(list, json_lossy_string(text));
        else if (text != NULL && !finding->checked &&
                 (finding->rule->source == FACT_SERVERS || finding->rule->source == FACT_MEMBER))
            json_array_append_new(list, json_sprintf("not checked: %s", text));
    }
    return list;
}

static enum status begin(struct state *state, const struct diagnosis *diagnosis,
                         struct values cluster, struct error *err)
{
    const struct facts *facts = diagnosis->facts;
    OWNED_JSON json_t *at_start = JSON_OF(certified_start, .primary = facts->state.primary->name,
                                          .synchronous_standby_names = facts->state.sync_set,
                                          .asynchronous = facts_asynchronous(facts));
    OWNED_JSON json_t *json =
        state_json(state, cluster, (struct values){at_start}, findings_json(diagnosis));

    TRY(saved_state_load(state->arena, json, &state->saved, err));
    return save(state, err);
}

enum status state_take_cluster(struct state *state, const struct diagnosis *diagnosis,
                               struct error *err)
{
    const struct values cluster = {json_own(state->arena, description_of(diagnosis->facts))};
    bool begun = state->saved.description.json != NULL;
    struct texts moved_wal = {0};
    const struct values before =
        begun ? description_hidden_like(diagnosis->facts, state->saved.description, cluster)
              : cluster;
    const struct description_changes changes =
        description_compare_tested(state->arena, before, cluster, &moved_wal);

    TRY(check_ready(diagnosis, err));
    if (changes.unknown.count > 0)
        return error_set(err, STATUS_REFUSED, "could not read these facts of the cluster: %s",
                         description_list(state->arena, changes.unknown));
    if (changes.changed.count == 0) {
        if (!begun)
            TRY(begin(state, diagnosis, cluster, err));
        EACH (node, moved_wal)
            TRY(add_warning(
                state,
                drive_warning(state->arena, *node, true,
                              "pg_wal has moved to the data volume during the tests, as after a "
                              "rebuild without the option waldir; move it back"),
                err));
        return add_drive_warnings(state, diagnosis, err);
    }
    error_set(err, STATUS_REFUSED, "the cluster has changed since the certification in %s began",
              state->directory);
    error_detail(err, "%s", description_list(state->arena, changes.changed));
    return begin_anew(err);
}

/* ---- runs ---- */

enum status state_keep_run(struct state *state, const char *run, struct entry *entry,
                           struct error *err)
{
    entry->directory = run;
    entry->sha256 = values_text((struct values){state->runs}, run);
    if (entry->sha256 != NULL)
        return STATUS_OK;
    TRY(manifest_sha256(state->arena, state_path(state, run), &entry->sha256, err));
    json_object_set_new(state->runs, run, json_string(entry->sha256));
    return save(state, err);
}

static const char *free_place(const struct state *state, const char *run)
{
    for (unsigned number = 1;; number++) {
        const char *place =
            arena_printf(state->arena, CERTIFICATE_UNFINISHED "/%s.%u", path_base(run), number);

        if (access(state_path(state, place), F_OK) != 0)
            return place;
    }
}

/* Recorded first: after a crash in between, the same place is chosen again. */
enum status state_set_aside(struct state *state, const char *run, const struct entry *entry,
                            struct error *err)
{
    const char *place = free_place(state, run), *parent = state_path(state, CERTIFICATE_UNFINISHED);

    assert(entry->state != ENTRY_FAILED);
    if (mkdir(parent, 0700) != 0 && errno != EEXIST)
        return error_system(err, "could not create %s", parent);
    json_object_set_new(state->unfinished, place,
                        JSON_OF(unfinished_run, .scenario = entry->name, .reason = entry->reason,
                                .verdict = entry_is_final(entry) ? entry_verdict(entry) : 0));
    json_object_del(state->runs, run);
    TRY(save(state, err));
    if (rename(state_path(state, run), state_path(state, place)) != 0)
        return error_system(err, "could not move %s", state_path(state, run));
    return STATUS_OK;
}
