/* SPDX-License-Identifier: MIT */
/*
 * The base backups, their system identifier, the WAL, and last the members. Where the WAL cannot be
 * listed, the archiver is asked for the primary's current segment, which every agent and policy
 * allows. What cannot be read limits the decision, and is left to failover_gate.c.
 *
 * The reader has only a copy of a container's settings, which may name another archive than the one
 * that a run writes to. So with containers, the evidence comes from the primary. It also does if
 * the archive is only listed, and the primary says which repositories there are.
 */
#include "orchestrator/audit/origin_facts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "faults/allow_list.h"
#include "lib/base/clock.h"
#include "lib/base/timestamp.h"
#include "lib/data/json.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/audit/audit.h"
#include "topologies/archive/requests.h"
#include "topologies/file/topology_policy.h"

enum { LIST_MS = 30000 /* for all ways together */, ASK_MS = 15000, ANSWER_MS = 5000 };

struct inquiry {
    struct facts *facts;
    struct arena *arena;
    struct cluster *cluster;
    const char *reader;
    const char *witness; /* the node whose archiver is asked */
    struct archive_repositories repositories;
    struct origin_evidence evidence;
};

static bool only_primary_lists(const struct inquiry *inquiry)
{
    return inquiry->facts->topology->database.container_data != NULL ||
           inquiry->facts->topology->archive.list_only;
}

static void not_checked(const struct inquiry *inquiry, const char *what, const char *why)
{
    LIST_ADD(inquiry->arena, inquiry->facts->archive.omissions,
             arena_printf(inquiry->arena, "%s: %s", what, why));
}

/* The first reason stays. */
static void note_unexamined(const struct inquiry *inquiry, const char *why)
{
    if (inquiry->facts->archive.unexamined == NULL)
        inquiry->facts->archive.unexamined = why;
}

static void not_listed(const struct inquiry *inquiry, const char *what, const char *why)
{
    not_checked(inquiry, what, why);
    note_unexamined(inquiry, arena_printf(inquiry->arena, "could not list its %s: %s", what, why));
}

/* ---- base backups ---- */

static void identify_by_backup(struct inquiry *inquiry, struct values newest)
{
    struct origin_evidence *evidence = &inquiry->evidence;

    if (!values_has(newest, "system"))
        return;
    evidence->system.name =
        arena_printf(inquiry->arena, "base backup %s", values_text(newest, "name"));
    evidence->system.identifier = strtoull(values_text(newest, "system"), NULL, 10);
    evidence->system.version = values_int(newest, "version").value;
    evidence->system.written_s = values_int(newest, "ended_s").value;
}

/* One that belongs to another cluster decides. */
static void identify_by_repositories(struct inquiry *inquiry)
{
    struct origin_evidence *evidence = &inquiry->evidence;
    uint64_t own = strtoull(ha_primary(&evidence->state)->answer.system_identifier, NULL, 10);

    EACH (repository, inquiry->repositories) {
        if (repository->identifier == own || repository->version < evidence->system.version)
            continue;
        evidence->system.name =
            arena_printf(inquiry->arena, "stanza %s in repo%s",
                         inquiry->facts->topology->archive.stanza, repository->key);
        evidence->system.identifier = repository->identifier;
        evidence->system.version = repository->version;
        evidence->system.written_s = INT64_MAX;
    }
}

/* The reader must have listed its backups last, since one may end in between. */
static void check_reader(const struct inquiry *inquiry, const struct fact *of_witness)
{
    struct fact *of_reader = &inquiry->facts->facts[FACT_BACKUPS];
    const char *newest = values_text((struct values){archiver_newest(of_witness->json, 1)}, "name");

    if (newest == NULL || of_reader->state != FACT_KNOWN)
        return;
    for (size_t i = 0; i < json_array_size(of_reader->json); i++)
        if (strcmp(values_text(values_at((struct values){of_reader->json}, i), "name"), newest) ==
            0)
            return;
    *of_reader = (struct fact){
        .state = FACT_FAILED,
        .problem = arena_printf(inquiry->arena, "%s lists the base backup %s, but %s does not",
                                inquiry->witness, newest, inquiry->reader),
        .hint = "Give the archiver on the restoring node the storage settings of the members."};
}

/* Returns those of the witness, and sets FACT_BACKUPS. */
static struct fact list_backups(struct inquiry *inquiry)
{
    struct facts *facts = inquiry->facts;
    const struct topology_node *primary = inquiry->evidence.state.primary;
    bool has_several = archiver_use(facts->topology).archiver->read_repositories != NULL;

    if (primary == NULL || !(has_several || only_primary_lists(inquiry))) {
        facts_ask_backups(facts);
        return facts->facts[FACT_BACKUPS];
    }
    inquiry->witness = primary->name;
    const struct fact backups = facts_backups_on(facts, primary->name, &inquiry->repositories);
    if (backups.state != FACT_KNOWN && inquiry->repositories.count == 0 &&
        !only_primary_lists(inquiry)) {
        not_listed(inquiry, "repositories as the primary sees them", backups.problem);
        inquiry->witness = inquiry->reader;
        facts->facts[FACT_BACKUPS] =
            facts_backups_on(facts, inquiry->reader, &inquiry->repositories);
        return facts->facts[FACT_BACKUPS];
    }
    facts_ask_backups(facts);
    check_reader(inquiry, &backups);
    return backups;
}

static void add_backups(struct inquiry *inquiry, const struct fact *backups)
{
    const char *problem = NULL;

    if (backups->state != FACT_KNOWN) {
        not_listed(inquiry, "base backups", backups->problem);
        return;
    }
    for (size_t i = 0; i < json_array_size(backups->json); i++) {
        const struct values backup = values_at((struct values){backups->json}, i);

        if (values_has(backup, "problem"))
            problem = values_text(backup, "problem");
        if (!values_is_true(backup, "former"))
            LIST_ADD(inquiry->arena, inquiry->evidence.files, .wal = values_text(backup, "first"),
                     .written_s = values_int(backup, "ended_s").value,
                     .backup = values_text(backup, "name"));
    }
    if (problem != NULL)
        not_checked(inquiry, "base backups", problem);
    if (inquiry->repositories.count == 0)
        identify_by_backup(inquiry, (struct values){archiver_newest(backups->json, 1)});
}

/* ---- WAL ---- */

static enum status list_on(struct inquiry *inquiry, const char *node,
                           struct archive_list_request way, int64_t deadline_ns, struct error *err)
{
    const struct archive_list_reply *reply = NULL;
    int64_t left_ms = deadline_left_ms(deadline_ns);

    if (left_ms == 0)
        return error_set(err, STATUS_TIMEOUT, "no listing within %d s", LIST_MS / 1000);
    TRY(CLUSTER_CALL(inquiry->arena, inquiry->cluster, node, archive_list, left_ms + ANSWER_MS,
                     &reply, err, .run = cluster_run(inquiry->cluster),
                     .timeout_ms = KNOWN(left_ms), .argv = way.argv, .store = way.store,
                     .folder = way.folder,
                     .since_s = origin_created_s(ha_primary(&inquiry->evidence.state))));
    EACH (file, reply->files)
        LIST_ADD(inquiry->arena, inquiry->evidence.files, .wal = file->name,
                 .written_s = file->written_s);
    return STATUS_OK;
}

/*
 * The archiver knows best where the archive is, but lists all of a bucket, where ordeal-s3 skips to
 * the end of each timeline. `err` is the failure of the archiver on the witness.
 */
static bool list_wal(struct inquiry *inquiry, int64_t deadline_ns, struct error *err)
{
    const struct topology *topology = inquiry->facts->topology;
    const struct archive_list_request direct = archiver_list_files(inquiry->arena, topology);
    const struct archive_list_request archiver = archiver_list_wal(inquiry->arena, topology);
    const char *reader = inquiry->reader, *primary = inquiry->evidence.state.primary->name;
    bool direct_first = topology->archive.files == NULL && topology->archive.prefix == NULL;

    if (only_primary_lists(inquiry))
        return list_on(inquiry, primary, archiver, deadline_ns, err) == STATUS_OK;
    return (direct_first && list_on(inquiry, reader, direct, deadline_ns, NULL) == STATUS_OK) ||
           list_on(inquiry, reader, archiver, deadline_ns, err) == STATUS_OK ||
           list_on(inquiry, primary, archiver, deadline_ns, NULL) == STATUS_OK ||
           (!direct_first && list_on(inquiry, reader, direct, deadline_ns, NULL) == STATUS_OK);
}

/* False if it stays unknown whether the archive has the segment that the primary is writing. */
static bool probe_wal(struct inquiry *inquiry)
{
    const struct ha_member *primary = ha_primary(&inquiry->evidence.state);
    const char *node = inquiry->facts->facts[FACT_BACKUPS].state == FACT_KNOWN
                           ? inquiry->reader
                           : primary->node->name;
    struct archive_scan_request request =
        archiver_scan_fetched(inquiry->arena, inquiry->facts->topology);
    char *name = arena_alloc(inquiry->arena, WAL_NAME_SIZE);
    struct error error = {0};

    request.run = cluster_run(inquiry->cluster);
    request.timeout_ms = (struct opt_int){ASK_MS, true};
    request.segment_bytes = MAX(primary->answer.segment_bytes, WAL_SEGMENT_LEAST);
    wal_name(primary->timeline, primary->lsn, (uint64_t) request.segment_bytes, name);
    request.first = name;
    LIST_ADD(inquiry->arena, request.names, name);
    enum status status =
        cluster_call(inquiry->cluster, node, "archive.scan",
                     JSON_FROM(archive_scan_request, &request), ASK_MS + ANSWER_MS, NULL, NULL);
    if (status == STATUS_OK)
        LIST_ADD(inquiry->arena, inquiry->evidence.files, .wal = name, .written_s = time(NULL));
    if (status == STATUS_TIMEOUT &&
        cluster_call(inquiry->cluster, node,
                     REQUEST_OF(archive_clean, .run = request.run, .folder = request.folder),
                     ASK_MS, NULL, &error) != STATUS_OK)
        not_checked(inquiry, "current WAL segment", error.message);
    return status == STATUS_OK || status == STATUS_NOT_FOUND;
}

/* False if the archive is to be listed as a whole: that is the same, or this has failed. */
static bool list_repositories(struct inquiry *inquiry)
{
    struct archive_use use = archiver_use(inquiry->facts->topology);
    bool listed = false;

    EACH (repository, inquiry->repositories) {
        struct error error = {0};

        if (repository->is_all)
            return false;
        use.repository = repository->key;
        use.directory = repository->directory;
        const struct archive_list_request way = {
            .argv =
                texts_of_json(inquiry->arena, archiver_argv(use.archiver->list_repository, &use))};
        if (list_on(inquiry, inquiry->witness, way, deadline_in_ms(LIST_MS), &error) == STATUS_OK)
            listed = true;
        else
            not_listed(inquiry, arena_printf(inquiry->arena, "WAL in repo%s", repository->key),
                       error.message);
    }
    return listed;
}

static void add_wal(struct inquiry *inquiry)
{
    struct error error = {0};

    if (!list_repositories(inquiry) && !list_wal(inquiry, deadline_in_ms(LIST_MS), &error))
        not_listed(inquiry,
                   probe_wal(inquiry) ? "WAL, except the primary's current segment" : "WAL",
                   error.message);
}

/* The topology may describe another archive than the one that archive_command writes to. */
static void find_last_segment(const struct inquiry *inquiry)
{
    const struct postgres_preflight_reply *server =
        facts_preflight(inquiry->facts, inquiry->facts->state.primary);

    if (server == NULL || server->archiver == NULL || server->archiver->last == NULL)
        return;
    EACH (file, inquiry->evidence.files)
        if (file->backup == NULL && strspn(file->wal, "0123456789ABCDEF") == WAL_NAME_SIZE - 1 &&
            strcmp(file->wal, server->archiver->last) >= 0)
            return;
    note_unexamined(inquiry, arena_printf(inquiry->arena,
                                          "the primary has archived %s, but not to the place that "
                                          "the topology's archive section describes",
                                          server->archiver->last));
}

/* ---- all of it ---- */

static enum status require_primary(const struct ha_state *state, struct error *err)
{
    return state->primary != NULL ? STATUS_OK
                                  : error_set(err, STATUS_FAILED, "%s", ha_no_primary_text(state));
}

static enum status decide(struct inquiry *inquiry, struct error *err)
{
    add_wal(inquiry);
    TRY(ha_await(inquiry->facts->ha, inquiry->arena, &inquiry->evidence.state, err));
    TRY(require_primary(&inquiry->evidence.state, err));
    inquiry->facts->archive.origin = origin_decide(inquiry->arena, &inquiry->evidence);
    return STATUS_OK;
}

static enum status inquire(struct inquiry *inquiry, struct error *err)
{
    const struct origin *origin = &inquiry->facts->archive.origin;
    const struct fact backups = list_backups(inquiry);

    TRY(require_primary(&inquiry->evidence.state, err));
    add_backups(inquiry, &backups);
    identify_by_repositories(inquiry);
    TRY(decide(inquiry, err));
    if (origin->kind == ORIGIN_OWN && origin->watch_s > 0) {
        TRY(cluster_pause(inquiry->cluster, origin->watch_s * 1000, err));
        TRY(decide(inquiry, err));
    }
    find_last_segment(inquiry);
    if (origin->kind == ORIGIN_UNCHECKED)
        not_checked(inquiry, "earlier timelines", origin->text);
    return STATUS_OK;
}

/* What the primary's policy lacks, or NULL. */
static const char *missing_lines(const struct facts *facts)
{
    const struct topology_node *node = facts->state.primary;
    const struct hello_reply *hello =
        node == NULL
            ? NULL
            : REPLY_OF(facts->arena, hello,
                       facts->nodes[node - facts->topology->nodes].facts[FACT_GREETING].json);

    if (hello == NULL || hello->policy == NULL || hello->policy->allow.json == NULL)
        return NULL;
    const json_t *missing =
        topology_unlisted_listings(facts->arena, facts->topology, node, hello->policy->allow.json);
    return json_array_size(missing) > 0 ? allow_list_lines(facts->arena, missing) : NULL;
}

void facts_ask_origin(struct facts *facts)
{
    const struct topology *topology = facts->topology;
    const struct topology_node *reader = archiver_reader(topology);
    struct error error = {0};

    if (archiver_use(topology).archiver == NULL || reader == NULL)
        return;
    struct inquiry inquiry = {
        .facts = facts,
        .arena = facts->arena,
        .cluster = facts->ha->cluster,
        .reader = reader->name,
        .witness = reader->name,
        .evidence = {.state = facts->state, .version = topology->database.version}};
    if (topology->archive.accept_until != NULL)
        timestamp_parse(topology->archive.accept_until, &inquiry.evidence.accepted_s);
    if (inquire(&inquiry, &error) != STATUS_OK)
        not_listed(&inquiry, "files", error.message);
    facts->archive.allow_lines = missing_lines(facts);
    facts->facts[FACT_ORIGIN].state = FACT_KNOWN;
}

enum status origin_require_archiving(const struct ha_state *state, struct error *err)
{
    const struct ha_member *primary = ha_primary(state);
    const char *mode =
        primary != NULL ? values_text(primary->server.settings, "archive_mode") : NULL;

    if (mode == NULL || strcmp(mode, "off") != 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "archive_mode is off on %s, so Ordeal takes no base backup and changes nothing in "
              "the archive",
              primary->node->name);
    error_hint(err, "Give this cluster an archive of its own and set archive_mode = on, or remove "
                    "the archive section from the topology.");
    return STATUS_REFUSED;
}

enum status origin_require_own(struct facts *facts, const char **ret_warning, struct error *err)
{
    *ret_warning = NULL;
    facts_ask_origin(facts);
    const struct audit_findings findings = audit_preflight(facts, FACT_ORIGIN);
    EACH (finding, findings) {
        if (audit_refuses(finding, false)) {
            error_set(err, STATUS_REFUSED, "%s", finding->text);
            error_hint(err, "%s", finding->fix);
            return STATUS_REFUSED;
        }
        *ret_warning = finding->text;
    }
    return STATUS_OK;
}
