/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/preflight.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/statvfs.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/plan.h"

enum {
    ASK_MS = 15000,
    NAMES_MAX = 64,
    FREE_PERCENT_MIN = 10, /* of a volume under test */
    LOCAL_MIB_MIN = 64     /* under the run directory */
};

#define MIB INT64_C(1048576)

/* ---- rules ---- */

static bool needs_standby(const char *promise)
{
    return strcmp(promise, "quorum") == 0 || strcmp(promise, "no-loss") == 0;
}

bool preflight_weaker(const char *synchronous_commit, const char *promise)
{
    /* remote_write is not flushed on the standby: it dies with the standby's host */
    static const char *const quorum[] = {"on", "remote_apply", NULL};
    static const char *const local[] = {"on", "remote_apply", "remote_write", "local", NULL};
    const char *const *enough = needs_standby(promise)          ? quorum
                                : strcmp(promise, "local") == 0 ? local
                                                                : NULL;

    for (; enough != NULL && *enough != NULL; enough++)
        if (strcasecmp(*enough, synchronous_commit) == 0)
            return false;
    return enough != NULL;
}

/* Next name of a sync set: words and quoted names, without the keyword and the number. */
static bool next_name(const char **at, char name[64])
{
    size_t length = 0;

    while (**at != '\0' && (isspace((unsigned char) **at) || strchr(",()", **at) != NULL))
        (*at)++;
    if (**at == '\0')
        return false;
    if (**at == '"') {
        for ((*at)++; **at != '\0' && **at != '"' && length < 63; (*at)++)
            name[length++] = **at;
        if (**at == '"')
            (*at)++;
    } else {
        for (; **at != '\0' && !isspace((unsigned char) **at) && strchr(",()", **at) == NULL &&
               length < 63;
             (*at)++)
            name[length++] = (char) tolower((unsigned char) **at);
    }
    name[length] = '\0';
    return true;
}

/* "ANY 1 (", "FIRST 2 (", "2 (": where the list of names begins. */
static const char *list_of(const char *sync_set)
{
    const char *open = strchr(sync_set, '(');

    return open != NULL ? open + 1 : sync_set;
}

enum status preflight_sync_set(const char *sync_set, const char *promise, struct error *err)
{
    char names[NAMES_MAX][64];
    size_t count = 0;
    const char *at = list_of(sync_set);

    if (!needs_standby(promise))
        return STATUS_OK;
    if (sync_set[0] == '\0')
        return error_set(err, STATUS_REFUSED,
                         "synchronous_standby_names is empty: commits wait for no standby, and "
                         "the topology promises %s",
                         strcmp(promise, "quorum") == 0 ? "a quorum" : promise);
    while (count < NAMES_MAX && next_name(&at, names[count])) {
        if (strcmp(names[count], "*") == 0)
            return error_set(err, STATUS_REFUSED,
                             "synchronous_standby_names '%s' contains a wildcard, so Ordeal cannot "
                             "tell which standby acknowledged a commit",
                             sync_set);
        for (size_t i = 0; i < count; i++)
            if (strcasecmp(names[i], names[count]) == 0)
                return error_set(err, STATUS_REFUSED,
                                 "synchronous_standby_names '%s' names %s twice: one standby would "
                                 "count as two",
                                 sync_set, names[count]);
        count++;
    }
    return STATUS_OK;
}

enum status preflight_schema(const json_t *schema, const char *database, struct error *err)
{
    static const char mark[] = "ordeal run ";
    const char *comment = json_text(schema, "comment", "");

    if (!json_is_object(schema) || strncmp(comment, mark, strlen(mark)) == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "database %s has a schema %s that Ordeal did not create (comment: \"%s\"), and the "
              "workload needs that name",
              database, json_text(schema, "schema", "ordeal"), comment);
    error_hint(err, "Rename that schema, or configure another database for the workload.");
    return STATUS_REFUSED;
}

/* ---- findings ---- */

static void journal_finding(struct engine *engine, const char *level, const char *finding,
                            const char *node, const char *text, const char *hint)
{
    json_t *event = json_pack("{s:s, s:s, s:s}", "level", level, "finding", finding, "text", text);

    if (hint != NULL && hint[0] != '\0')
        json_object_set_new(event, "hint", json_string(hint));
    if (node != NULL)
        json_object_set_new(event, "node", json_string(node));
    journal_event(engine->journal, EVENT_preflight, event);
}

void preflight_warn(struct engine *engine, const char *finding, const char *node, const char *text,
                    const char *hint)
{
    journal_finding(engine, "warn", finding, node, text, hint);
}

void preflight_refuse(struct engine *engine, const char *finding, const char *node,
                      const char *hint, const char *format, ...)
{
    char text[sizeof engine->refusal.message];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    journal_finding(engine, "refuse", finding, node, text, hint);
    if (engine->refusals++ > 0)
        return;
    error_set(&engine->refusal, STATUS_REFUSED, "%s%s%s", node != NULL ? node : "",
              node != NULL ? ": " : "", text);
    error_hint(&engine->refusal, "%s", hint != NULL ? hint : "");
}

enum status preflight_outcome(const struct engine *engine, struct error *err)
{
    if (engine->refusals == 0)
        return STATUS_OK;
    *err = engine->refusal;
    if (engine->refusals > 1)
        error_detail(err, "the preflight found %zu problems", engine->refusals);
    return STATUS_REFUSED;
}

struct looking {
    struct engine *engine;
    struct arena *arena;
    struct ha_state state;
    size_t refusals_lack;
};

/* ---- what the topology lacks for this scenario ---- */

/* Optional steps are skipped when their time comes, as long as something else is done at all. */
static void look_at_power(struct looking *looking)
{
    const struct engine *engine = looking->engine;
    const struct scenario *scenario = engine->scenario;
    bool rest = false;

    if (topology_has_power(engine->topology))
        return;
    for (size_t i = 0; i < scenario->step_count; i++)
        rest = rest ||
               (scenario->steps[i].kind == STEP_FAULT && !plan_needs_power(&scenario->steps[i]));
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (!plan_needs_power(step) || (step->optional && rest))
            continue;
        looking->refusals_lack++;
        preflight_refuse(looking->engine, "no-power", NULL,
                         "Add a power section and a node with the role power to the topology.",
                         "step %s needs a power driver (%s)%s", step->name,
                         step->kind == STEP_POWER ? "power" : step->fault->name,
                         step->optional ? ", and without it the scenario does nothing" : "");
    }
}

/* Without one the checks that are there for it could say nothing. */
static void look_at_archive(struct looking *looking)
{
    const struct engine *engine = looking->engine;
    const struct check *check = check_needing(engine->scenario->checks, CHECK_NEEDS_ARCHIVE);

    if (check == NULL || engine->topology->archive.tool != NULL)
        return;
    looking->refusals_lack++;
    preflight_refuse(looking->engine, "no-archive", NULL, "Add an archive section to the topology.",
                     "the check %s needs an archive", check->name);
}

static void look_at_restore(struct looking *looking)
{
    const json_t *check = json_object_get(looking->engine->scenario->checks, "restore");

    if (json_object_get(check, "rate") != NULL &&
        looking->engine->topology->archive.files != NULL) {
        looking->refusals_lack++;
        preflight_refuse(
            looking->engine, "no-archive", NULL, "Remove `rate` from the restore check.",
            "only S3 object storage can be throttled, and this archive is a directory");
    }
    if (strcmp(json_text(check, "from", ""), "latest") == 0 &&
        strcmp(json_text(check, "at", "end"), "end") != 0)
        preflight_refuse(looking->engine, "restore-point", NULL,
                         "Set `from: own` or `at: end` in the restore check.",
                         "the latest base backup may be newer than the recovery target");
}

static void look_at_archive_zone(struct looking *looking)
{
    const struct topology *topology = looking->engine->topology;
    const char *zone = topology->archive.zone;

    for (size_t i = 0; zone != NULL && i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];
        if ((node->roles & ROLE_DATABASE) != 0 && node->zone != NULL &&
            strcmp(node->zone, zone) == 0)
            preflight_warn(looking->engine, "archive-zone", node->name,
                           arena_printf(looking->arena,
                                        "the archive is in the same zone (%s) as this node, so one "
                                        "failure may destroy both",
                                        zone),
                           NULL);
    }
}

static void look_at_manager(struct looking *looking)
{
    const struct engine *engine = looking->engine;

    if (!ha_may(engine->ha.driver, HA_ROUTE) && engine->topology->endpoint.managed)
        preflight_refuse(looking->engine, "routing", NULL,
                         "Set `routing: hosts` in the topology, or use `ha: manual`.",
                         "the topology leaves endpoint routing to Ordeal, but with HA manager '%s' "
                         "Ordeal does not route connections",
                         engine->ha.driver->name);
}

static void journal_settings(struct engine *engine)
{
    const struct ha_settings *settings = &engine->ha.settings;

    journal_event(
        engine->journal, EVENT_ha_settings,
        json_pack("{s:s, s:O, s:I, s:I, s:I, s:s*, s:s*}", "manager", engine->ha.driver->name,
                  "values", settings->values, "failover_ms", (json_int_t) settings->failover_ms,
                  "rejoin_ms", (json_int_t) settings->rejoin_ms, "watchdog_ms",
                  (json_int_t) settings->watchdog_ms, "durability_advice",
                  settings->durability_advice, "failover_advice", settings->failover_advice));
}

static enum status inspect_manager(struct looking *looking, struct error *err)
{
    struct engine *engine = looking->engine;
    const struct ha_settings *settings = &engine->ha.settings;
    struct error why = {0};
    enum status status = ha_inspect(&engine->ha, engine->arena, &why);

    if (status == STATUS_ABORTED)
        return error_set(err, status, "%s", why.message);
    if (status != STATUS_OK)
        preflight_refuse(looking->engine, "manager", NULL, why.hint, "%s", why.message);
    if (settings->values != NULL)
        journal_settings(engine);
    if (settings->durability_advice != NULL)
        preflight_warn(looking->engine, "manager-durability", NULL, settings->durability_advice,
                       NULL);
    return STATUS_OK;
}

static void look_at_roles(struct looking *looking)
{
    const struct topology *topology = looking->engine->topology;

    if (topology_first(topology, ROLE_CLIENT) == NULL)
        preflight_refuse(looking->engine, "no-client", NULL,
                         "Give a node outside the cluster the role client.",
                         "the topology has no node with the role client to run the workload");
    if (strcmp(topology->ha.fence, "none") == 0 && !looking->engine->ha.driver->uses_dcs)
        preflight_warn(looking->engine, "no-fence", NULL,
                       "the topology declares no fencing method, so a former primary is not fenced",
                       NULL);
    if (!needs_standby(topology->promise.durability))
        preflight_warn(looking->engine, "promise", NULL,
                       "the topology promises less than a quorum, so lost commits are counted but "
                       "do not fail the run",
                       NULL);
}

/* ---- leftovers of another run ---- */

static void look_at_leftovers(struct looking *looking)
{
    struct engine *engine = looking->engine;
    size_t count = engine->topology->node_count;
    struct cluster_request *requests = arena_array(looking->arena, count, sizeof *requests);

    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){
            .node = engine->topology->nodes[i].name, .method = "fault.list", .timeout_ms = ASK_MS};
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        const json_t *faults = json_object_get(requests[i].result, "faults");

        if (requests[i].status != STATUS_OK)
            preflight_refuse(looking->engine, "unreachable", requests[i].node,
                             requests[i].error.hint, "%s", requests[i].error.message);
        for (size_t j = 0; j < json_array_size(faults); j++) {
            const json_t *fault = json_array_get(faults, j);

            preflight_refuse(
                looking->engine, "open-fault", requests[i].node, "Run `ordeal recover` to undo it.",
                "fault %s (%s) of run %s has not been undone", json_text(fault, "fault", "?"),
                json_text(fault, "uid", "?"), json_text(fault, "run", "?"));
        }
        json_decref(requests[i].result);
    }
}

/* ---- what the owners of the nodes allow ---- */

/* An optional step is skipped when its time comes. */
void preflight_not_permitted(void *argument, const struct owner_refusal *refusal)
{
    struct engine *engine = argument;
    const struct step *step = refusal->step;
    const char *text = step == NULL
                           ? refusal->text
                           : arena_printf(engine->arena, "step %s may target this node: %s",
                                          step->name, refusal->text);

    if (step != NULL && step->optional)
        preflight_warn(engine, "not-permitted", refusal->node, text, NULL);
    else
        preflight_refuse(engine, "not-permitted", refusal->node, refusal->hint, "%s", text);
}

/* ---- the cluster ---- */

static const char *problem_of(const struct ha_member *member)
{
    return member->problem != NULL ? member->problem : "PostgreSQL does not accept connections";
}

/* Only a program of the user's knows what another manager is told. */
static void look_at_pause(struct looking *looking)
{
    enum { PAUSED_MS = 10000 };
    const char *const *script = looking->engine->topology->ha.paused_script;
    OWNED_RESULT struct process_result result = {0};
    struct error problem = {0};

    if (script == NULL || script[0] == NULL)
        return;
    enum status status = process_run(
        &(struct process_spec){.argv = script, .timeout_ms = PAUSED_MS}, &result, &problem);
    if (status == STATUS_OK)
        preflight_refuse(looking->engine, "paused", NULL, "Resume the HA manager.",
                         "the HA manager is paused");
    else if (result.exit_code != 1)
        preflight_refuse(
            looking->engine, "paused", NULL,
            "paused-script must exit with 0 if the HA manager is paused, and with 1 if it is not.",
            "could not determine whether the HA manager is paused: %s", problem.message);
}

static enum status look_at_cluster(struct looking *looking, struct error *err)
{
    struct engine *engine = looking->engine;
    struct error why = {0};
    enum status status =
        engine->ha.driver->state(&engine->ha, looking->arena, &looking->state, err);

    if (status != STATUS_OK)
        return status;
    engine_journal_members(engine, &looking->state, true);
    for (size_t i = 0; i < looking->state.count; i++) {
        const struct ha_member *member = &looking->state.members[i];

        if (!member->running)
            preflight_refuse(looking->engine, "postgres-down", member->node->name,
                             "Start or repair PostgreSQL on that node, then try again.", "%s",
                             problem_of(member));
    }
    look_at_pause(looking);
    if (!ha_healthy(&looking->state, &why))
        preflight_refuse(
            looking->engine, "unhealthy", NULL,
            "Repair the cluster first. A run needs a healthy cluster to give a meaningful result.",
            "%s", why.message);
    if (looking->state.primary != NULL)
        snprintf(engine->first_writer, sizeof engine->first_writer, "%s",
                 looking->state.primary->name);
    return STATUS_OK;
}

/* ---- settings ---- */

static void want_setting(struct looking *looking, const char *node, const json_t *settings,
                         const char *name, bool must, const char *text)
{
    const char *value = json_text(settings, name, "");

    if (strcmp(value, "on") == 0)
        return;
    if (value[0] == '\0')
        preflight_warn(looking->engine, name, node, "the setting could not be read", NULL);
    else if (must)
        preflight_refuse(looking->engine, name, node, "Turn it on and restart PostgreSQL.",
                         "%s = %s: %s", name, value, text);
    else
        preflight_warn(looking->engine, name, node, text, NULL);
}

static void look_at_own_setting(struct looking *looking, const char *node, const json_t *own)
{
    const char *promise = looking->engine->topology->promise.durability;
    const char *setting = json_text(own, "setting", "");
    const char *value = json_text(own, "value", "");
    const char *scope = json_text(own, "scope", "?"), *name = json_text(own, "name", "?");

    if (strcmp(setting, "synchronous_commit") == 0 && preflight_weaker(value, promise))
        preflight_refuse(
            looking->engine, "own-synchronous-commit", node,
            "Reset that setting. It lets commits be acknowledged with less durability than the "
            "topology promises.",
            "%s %s sets synchronous_commit = %s, which is weaker than the promised durability (%s)",
            scope, name, value, promise);
}

static void look_at_durability(struct looking *looking, const char *node, const json_t *answer)
{
    const char *promise = looking->engine->topology->promise.durability;
    const json_t *settings = json_object_get(answer, "settings");
    const json_t *own = json_object_get(answer, "own_settings");
    const char *commit = json_text(settings, "synchronous_commit", "");
    const char *advice = looking->engine->ha.settings.durability_advice;
    struct error error = {0};

    if (preflight_weaker(commit, promise))
        preflight_refuse(looking->engine, "synchronous-commit", node, "Set it to on.",
                         "synchronous_commit = %s is weaker than the promised durability (%s)",
                         commit, promise);
    if (preflight_sync_set(json_text(settings, "synchronous_standby_names", ""), promise, &error) !=
        STATUS_OK)
        preflight_refuse(looking->engine, "sync-set", node,
                         "List each standby by name, exactly once.", "%s%s%s", error.message,
                         advice != NULL ? "; " : "", advice != NULL ? advice : "");
    for (size_t i = 0; i < json_array_size(own); i++)
        look_at_own_setting(looking, node, json_array_get(own, i));
}

static void look_at_schema(struct looking *looking, const char *node, const json_t *answer)
{
    const char *database = json_text(json_object_get(answer, "workload"), "database", "?");
    struct error error = {0};

    if (preflight_schema(json_object_get(answer, "leftover"), database, &error) != STATUS_OK)
        preflight_refuse(looking->engine, "schema", node, error.hint, "%s", error.message);
}

static void look_at_volumes(struct looking *looking, const char *node, const json_t *answer)
{
    const json_t *volumes = json_object_get(answer, "volumes");
    int64_t data_bytes = json_number(answer, "data_bytes", 0);

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const char *path = json_text(volume, "path", "?");
        int64_t free_bytes = json_number(volume, "free_bytes", 0);
        int64_t total = json_number(volume, "total_bytes", 0);

        if (free_bytes * 100 < total * FREE_PERCENT_MIN)
            preflight_refuse(looking->engine, "disk", node, "Free some space on the volume.",
                             "%s has %" PRId64 " MiB free of %" PRId64 " MiB, less than %d %%",
                             path, free_bytes / MIB, total / MIB, FREE_PERCENT_MIN);
        else if (free_bytes < data_bytes)
            preflight_warn(looking->engine, "disk-rebuild", node,
                           "the volume has less free space than the size of the data, so a rebuild "
                           "cannot keep the old copy",
                           NULL);
    }
}

static void look_at_logins(struct looking *looking, const char *node, const json_t *answer)
{
    const json_t *logins = json_object_get(answer, "logins");

    for (size_t i = 0; i < json_array_size(logins); i++) {
        const json_t *login = json_array_get(logins, i);

        if (!json_flag(login, "ok", false))
            preflight_refuse(looking->engine, "login", node,
                             "Check the password file on that node, pg_hba.conf and the role.",
                             "user %s could not connect: %s", json_text(login, "user", "?"),
                             json_text(login, "error", "no reason given"));
    }
}

/* The copy is whole, and it shows itself late: what reads there, and what promotes it, waits. */
static void look_at_delay(struct looking *looking, const char *node, const json_t *settings)
{
    int64_t delay_ms = strtoll(json_text(settings, "recovery_min_apply_delay", "0"), NULL, 10);

    if (delay_ms > 0)
        preflight_warn(
            looking->engine, "apply-delay", node,
            arena_printf(
                looking->arena,
                "recovery_min_apply_delay = %" PRId64
                " ms: this standby returns stale rows, and its promotion waits for the delayed WAL",
                delay_ms),
            NULL);
}

static void look_at_answer(struct looking *looking, const struct ha_member *member,
                           const json_t *answer)
{
    const char *node = member->node->name;
    const json_t *settings = json_object_get(answer, "settings");

    want_setting(looking, node, settings, "fsync", true,
                 "acknowledged commits are not on disk, and a crash may destroy the cluster");
    want_setting(looking, node, settings, "full_page_writes", false,
                 "full_page_writes is off: torn pages after a crash are not repaired");
    want_setting(looking, node, settings, "data_checksums", false,
                 "data checksums are off, so damaged pages are not detected");
    if (member->primary) {
        look_at_durability(looking, node, answer);
        look_at_schema(looking, node, answer);
    } else {
        look_at_delay(looking, node, settings);
    }
    look_at_volumes(looking, node, answer);
    look_at_logins(looking, node, answer);
}

static void look_at_settings(struct looking *looking)
{
    struct engine *engine = looking->engine;
    size_t count = looking->state.count;
    struct cluster_request *requests = arena_array(looking->arena, count, sizeof *requests);

    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){.node = looking->state.members[i].node->name,
                                               .method = "postgres.preflight",
                                               .timeout_ms = ASK_MS};
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_OK)
            look_at_answer(looking, &looking->state.members[i], requests[i].result);
        else if (looking->state.members[i].running)
            preflight_refuse(looking->engine, "settings", requests[i].node, requests[i].error.hint,
                             "%s", requests[i].error.message);
        json_decref(requests[i].result);
    }
}

/* ---- this host ---- */

static void look_at_folder(struct looking *looking)
{
    const char *folder = looking->engine->options->folder;
    struct statvfs info;

    if (statvfs(folder, &info) != 0)
        return;
    int64_t free_mib = (int64_t) info.f_bavail * (int64_t) info.f_frsize / MIB;
    if (free_mib < LOCAL_MIB_MIN)
        preflight_refuse(looking->engine, "run-directory", NULL,
                         "Free some space, or choose another directory with -o.",
                         "the run directory's file system has %" PRId64 " MiB free, %d are needed",
                         free_mib, LOCAL_MIB_MIN);
}

/* ---- the plan on this cluster ---- */

/*
 * On a healthy cluster every target has nodes and no two faults exclude each other; a step that
 * will not find its target is better known now.
 */
static void look_at_plan(struct looking *looking)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);
    struct engine *engine = looking->engine;
    struct error error = {0};

    if (looking->state.primary == NULL ||
        plan_text(looking->arena, engine->scenario, engine->topology, &looking->state,
                  engine->options->seed, &text, &error) == STATUS_OK)
        return;
    preflight_refuse(looking->engine, "plan", NULL,
                     "`ordeal plan` shows what each step would act on.", "%s", error.message);
}

enum status preflight_run(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct looking looking = {.engine = engine, .arena = arena};

    look_at_folder(&looking);
    look_at_roles(&looking);
    look_at_power(&looking);
    look_at_archive(&looking);
    look_at_restore(&looking);
    look_at_archive_zone(&looking);
    look_at_manager(&looking);
    enum status status = inspect_manager(&looking, err);
    if (status != STATUS_OK)
        return status;
    look_at_leftovers(&looking);
    owners_ask(arena, engine->cluster, engine->topology, engine->scenario, preflight_not_permitted,
               engine);
    status = look_at_cluster(&looking, err);
    if (status != STATUS_OK)
        return status;
    look_at_plan(&looking);
    look_at_settings(&looking);
    if (engine->refusals == 0)
        return journal_failure(engine->journal, err);
    engine->refused_lack = engine->refusals == looking.refusals_lack;
    return preflight_outcome(engine, err);
}
