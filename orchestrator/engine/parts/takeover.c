/* SPDX-License-Identifier: MIT */
/*
 * Would each member work as the primary? Before any run that may promote one, the audit says what
 * is known against it. With the check `members`, no switchover leads to a member that would do
 * harm, and whichever member is the primary after a `pause: until-healthy` is tried. A member
 * that was erased is examined again after its rebuild.
 *
 * A primary that cannot archive holds up its own shutdown, and no successor archives its WAL. So a
 * standby that the audit could not check must first archive a segment again. If a member fails only
 * as the primary, another member archives that member's WAL in its place.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/engine/parts/user_loads.h"
#include "orchestrator/scenario/data_risk.h"

enum { PUSH_MS = 90000 };   /* the agent gives up on a file after 60 s */
enum { PROMPT_MS = 20000 }; /* for the three attempts that a shutdown waits for */

/* What is left to archive of a turn in which the primary did not. */
struct owed_wal {
    const char *node; /* NULL: nothing */
    uint32_t timeline;
    uint64_t lsn;
    bool history;
};

struct takeover_run {
    struct texts unsafe;
    struct texts unproven; /* members whose archive_command or archive was not checked */
    struct owed_wal owed;
    struct audit_findings known; /* before the run */
    uint32_t tried_timeline;
    bool archives;
};

static struct takeover_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_takeover);
}

bool takeover_is_checked(const struct engine *engine)
{
    return state_of(engine) != NULL &&
           check_needing(engine->scenario->checks, CHECK_NEEDS_MEMBERS) != NULL;
}

/* ---- the preflight ---- */

static void report_finding(struct engine *engine, const struct audit_finding *finding)
{
    bool unsafe = finding->rule->takeover == TAKEOVER_UNSAFE;

    preflight_warn(engine, finding->rule->id, finding->node, finding->text, finding->fix);
    JOURNAL(engine->journal, member_unfit, .node = finding->node, .finding = finding->rule->id,
            .unsafe = unsafe, .text = finding->text, .fix = finding->fix);
    if (unsafe)
        LIST_ADD(engine->arena, state_of(engine)->unsafe, finding->node);
}

static bool erases(const struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->step_count; i++)
        if (risk_erases(&scenario->steps[i]))
            return true;
    return false;
}

static void takeover_check(struct engine *engine, struct facts *facts)
{
    members_ask_application(facts);
    const struct audit_findings slots = audit_preflight(facts, FACT_APPLICATION);
    EACH (finding, slots)
        preflight_warn(engine, finding->rule->id, NULL, finding->text, finding->fix);
    if (!takeover_is_checked(engine) && !erases(engine->scenario) &&
        (!scenario_may_fail_over(engine->scenario) || engine->options->members_sound))
        return;
    const struct postgres_preflight_reply *server = facts_preflight(facts, facts->state.primary);
    state_of(engine)->archives = server != NULL && wal_is_archived(server);
    members_ask(facts);
    const struct audit_findings findings = audit_takeovers(facts);
    state_of(engine)->known = findings;
    EACH (finding, findings)
        if (finding->checked && finding->node != NULL)
            report_finding(engine, finding);
    for (size_t i = 0; takeover_is_checked(engine) && i < facts->state.count; i++) {
        const struct topology_node *node = facts->state.members[i].node;
        const struct node_facts *of = &facts->nodes[node - engine->topology->nodes];
        const struct values description = member_description(facts, of);
        const struct postgres_describe_reply *reply =
            REPLY_OF(engine->arena, postgres_describe, of->facts[FACT_MEMBER].json);

        if (reply == NULL || !member_knows(description, "archive.content") ||
            (reply->archive_command != NULL && reply->archive_command->untried != NULL))
            LIST_ADD(engine->arena, state_of(engine)->unproven, node->name);
        if (description.json == NULL)
            preflight_warn(engine, "member-not-compared", node->name,
                           "the member was not compared with the others before its promotion",
                           "See `ordeal doctor`.");
    }
}

/* ---- before a switchover ---- */

static bool is_unsafe(const struct engine *engine, const struct topology_node *node)
{
    EACH (name, state_of(engine)->unsafe)
        if (node != NULL && strcmp(*name, node->name) == 0)
            return true;
    return false;
}

const char *takeover_decline(struct engine *engine, const struct topology_node *node,
                             const char *why)
{
    JOURNAL(engine->journal, member_turn, .node = node->name, .outcome = TURN_NOT_PROMOTED,
            .text = why);
    return arena_printf(engine->arena, "%s was not promoted: %s", node->name, why);
}

const char *takeover_obstacle(const struct step_run *run, const struct target_scope *scope)
{
    struct engine *engine = run->engine;
    struct target_nodes to = {0};

    if (!takeover_is_checked(engine) || run->step->kind != STEP_SWITCHOVER ||
        run->step->node_count == 0)
        return NULL;
    if (target_resolve(engine->arena, &run->step->nodes[0].target, scope, &to, NULL) != STATUS_OK)
        return run->step->optional ? "no further standby can be promoted" : NULL;
    const struct topology_node *node = to.nodes[0];
    if (node == scope->state->primary)
        return arena_printf(engine->arena, "%s is the primary already", node->name);
    if (node != engine->method.at_start->primary &&
        !ha_is_candidate(ha_member_of(engine->method.at_start, node)))
        return takeover_decline(engine, node,
                                "it is delayed, cascading or excluded from failovers");
    if (is_unsafe(engine, node))
        return takeover_decline(engine, node, "that would be unsafe");
    if (is_unsafe(engine, scope->state->primary))
        return takeover_decline(engine, node, "it would be unsafe to leave the primary");
    return NULL;
}

/* ---- members that cannot archive ---- */

/* STATUS_FAILED: the member's archive_command has failed. Any other error shows nothing. */
static enum status push(struct engine *engine, const struct topology_node *node, const char *name)
{
    const struct archive_push_reply *reply = NULL;
    struct texts names = {0};

    LIST_ADD(engine->arena, names, name);
    TRY(CLUSTER_CALL(engine->arena, engine->cluster, node->name, archive_push,
                     PUSH_MS + ARCHIVE_ANSWER_MS, &reply, NULL, .run = engine->run, .names = names,
                     .timeout_ms = KNOWN(PUSH_MS)));
    return reply->pushed.count > 0 ? STATUS_OK : STATUS_NOT_FOUND;
}

/* A command may refuse a file that the archive has, so the primary's must accept the same one. */
static void try_standbys(struct engine *engine, const struct ha_member *primary)
{
    char segment[WAL_NAME_SIZE];

    archive_name_at(primary, primary->lsn, segment);
    EACH (name, state_of(engine)->unproven) {
        const struct topology_node *node = topology_node(engine->topology, *name);

        if (node == primary->node || is_unsafe(engine, node) ||
            !ha_is_candidate(ha_member_of(engine->method.at_start, node)) ||
            healthy_await(engine, deadline_in_ms(PUSH_MS), &(struct error){0}) != STATUS_OK ||
            push(engine, node, segment) != STATUS_FAILED ||
            push(engine, primary->node, segment) != STATUS_OK)
            continue;
        JOURNAL(engine->journal, member_unfit, .node = node->name, .finding = "member-unsafe",
                .unsafe = true,
                .text = arena_printf(engine->arena,
                                     "its archive_command fails or hangs on %s, unlike that of %s; "
                                     "after a failover to it, no WAL would be archived",
                                     segment, primary->node->name),
                .fix = "The log of its agent has the command's error.");
        LIST_ADD(engine->arena, state_of(engine)->unsafe, node->name);
    }
}

/* A promotion recycles WAL that the other standbys still have. Returns who has archived it. */
static const char *push_from_any(struct engine *engine, const char *name)
{
    const struct ha_state *state = engine->method.at_start;

    if (push(engine, state->primary, name) == STATUS_OK)
        return state->primary->name;
    for (size_t i = 0; i < state->count; i++) {
        const struct topology_node *node = state->members[i].node;

        if (node != state->primary && strcmp(node->name, state_of(engine)->owed.node) != 0 &&
            ha_is_candidate(&state->members[i]) && !is_unsafe(engine, node) &&
            push(engine, node, name) == STATUS_OK)
            return node->name;
    }
    return NULL;
}

/* Both during that turn and after it, since a checkpoint may remove what a standby has received. */
static void push_owed(struct engine *engine, const struct ha_member *primary)
{
    struct owed_wal *owed = &state_of(engine)->owed;
    uint64_t bytes = archive_segment_bytes(primary);
    bool is_over = primary->timeline != owed->timeline;
    char name[WAL_NAME_SIZE];

    if (owed->node == NULL)
        return;
    const char *history = arena_printf(engine->arena, "%08X.history", (unsigned) owed->timeline);
    owed->history = owed->history && push_from_any(engine, history) == NULL;
    if (is_over && owed->history)
        journal_warn(engine->journal, "%s has not archived %s; archive it, or take a base backup",
                     owed->node, history);
    for (; archive_timeline_at(primary, owed->lsn + bytes) == owed->timeline &&
           owed->lsn <= primary->lsn;
         owed->lsn += bytes) {
        wal_name(owed->timeline, owed->lsn, bytes, name);
        const char *by = push_from_any(engine, name);
        if (by != NULL) {
            journal_note(engine->journal, "%s has archived %s for %s", by, name, owed->node);
        } else if (is_over) {
            journal_warn(engine->journal,
                         "the archive may have a WAL gap from %s on, which no member could archive "
                         "for %s; take a base backup",
                         name, owed->node);
            break;
        } else {
            return;
        }
    }
    if (is_over)
        owed->node = NULL;
}

/* A shutdown ends all sessions, and then waits for archive_command. */
static bool would_hang_at_shutdown(struct engine *engine, const struct ha_member *primary)
{
    int64_t prompt_ns = deadline_in_ms(PROMPT_MS);

    if (archive_of(engine)->stalled_node == NULL)
        return false;
    (void) push(engine, primary->node, archive_of(engine)->stalled);
    return deadline_passed(prompt_ns);
}

/* The first primary stays, since its backlog may be older than any WAL that a standby has. */
static void make_up_for(struct engine *engine, const struct ha_member *primary)
{
    uint64_t lsn = 0;

    if (primary->node == engine->method.at_start->primary) {
        LIST_ADD(engine->arena, state_of(engine)->unsafe, primary->node->name);
        return;
    }
    EACH (earlier, primary->server.history)
        lsn = earlier->lsn;
    state_of(engine)->owed = (struct owed_wal){primary->node->name, primary->timeline,
                                               lsn - lsn % archive_segment_bytes(primary), true};
    push_owed(engine, primary);
    if (would_hang_at_shutdown(engine, primary))
        LIST_ADD(engine->arena, state_of(engine)->unsafe, primary->node->name);
}

/* ---- after a switchover ---- */

static enum status try_primary(struct engine *engine, const struct ha_member *primary,
                               struct error *err)
{
    struct error of_archive = {0};
    const char *failure = NULL, *doubt = NULL;
    bool archives = engine->topology->archive.tool != NULL || state_of(engine)->archives;

    user_loads_mark(engine);
    enum status archived = archives ? archive_try_segment(engine, primary, &of_archive) : STATUS_OK;
    TRY(user_loads_await(engine, primary->node->name, err));
    if (archived == STATUS_ABORTED)
        return error_set(err, archived, "%s", of_archive.message);
    EACH_USER_LOAD (load, engine) {
        failure = failure != NULL ? failure : load->failure;
        doubt = doubt != NULL ? doubt : load->doubt;
    }
    if (failure == NULL && archived == STATUS_FAILED)
        failure = of_archive.message;
    if (archived != STATUS_OK)
        doubt = of_archive.message;
    const char *worked =
        arena_printf(engine->arena, "commits succeeded and the other members streamed%s%s",
                     !archives || archived != STATUS_OK       ? ""
                     : engine->topology->archive.tool != NULL ? "; its WAL reached the archive"
                                                              : "; its archiver reported success",
                     user_loads_first(engine) != NULL ? "; the application worked" : "");
    JOURNAL(engine->journal, member_turn, .node = primary->node->name,
            .outcome = failure != NULL ? TURN_FAILED
                       : doubt != NULL ? TURN_UNDECIDED
                                       : TURN_WORKED,
            .text = failure != NULL ? failure
                    : doubt != NULL ? doubt
                                    : worked);
    if (archived == STATUS_FAILED)
        make_up_for(engine, primary);
    else if (archives && archived == STATUS_OK)
        try_standbys(engine, primary);
    state_of(engine)->unproven = (struct texts){0};
    return STATUS_OK;
}

enum status takeover_try(struct engine *engine, const char *unhealthy, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    if (!takeover_is_checked(engine))
        return STATUS_OK;
    TRY(engine_members(engine, arena, &state, err));
    const struct ha_member *primary = ha_primary(&state);
    if (primary == NULL || primary->timeline == state_of(engine)->tried_timeline)
        return STATUS_OK;
    state_of(engine)->tried_timeline = primary->timeline;
    push_owed(engine, primary);
    if (unhealthy == NULL)
        return try_primary(engine, primary, err);
    JOURNAL(engine->journal, member_turn, .node = primary->node->name, .outcome = TURN_FAILED,
            .text = unhealthy);
    return STATUS_OK;
}

/* ---- after a rebuild ---- */

/* The last clause of a finding may depend on which member is the primary. */
static bool was_known(const struct engine *engine, const struct audit_finding *finding)
{
    const char *last = strrchr(finding->text, ';');
    size_t length = last != NULL ? (size_t) (last - finding->text) : strlen(finding->text);

    EACH (known, state_of(engine)->known)
        if (known->rule == finding->rule && strncmp(known->text, finding->text, length) == 0 &&
            known->text[length] == finding->text[length])
            return true;
    return false;
}

static void journal_examined(struct engine *engine, const struct facts *facts,
                             const struct topology_node *node)
{
    const struct fact *fact = &facts->nodes[node - engine->topology->nodes].facts[FACT_MEMBER];
    const struct audit_findings findings = audit_all(facts);
    struct event_member_examined event = {
        .node = node->name, .errors.items = schema_no_items, .spare = site_spare_members(facts)};

    if (fact->state != FACT_KNOWN)
        event.unknown = fact->problem != NULL ? fact->problem : "the members were not described";
    EACH (finding, findings) {
        if (!finding->checked || !choice_is(finding->node, node->name) ||
            was_known(engine, finding))
            continue;
        if (finding->rule->takeover != TAKEOVER_WORKS)
            LIST_ADD(engine->arena, event.errors, finding->text);
        else if (finding->rule->source == FACT_SERVERS)
            journal_warn(engine->journal, "%s after its rebuild: %s", node->name, finding->text);
    }
    JOURNAL_FROM(engine->journal, member_examined, &event);
}

void takeover_examine_rebuilt(struct engine *engine)
{
    struct facts *facts = facts_new(engine->arena, &engine->ha);
    bool asked = false;

    if (!engine->recovered || engine->resumed || engine_aborted(engine))
        return;
    EACH_INJECTION (erase, engine) {
        if (!risk_erases(erase->run->step) || erase->result == NULL ||
            (erase->node->roles & ROLE_DATABASE) == 0)
            continue;
        if (!asked && facts_ask_members(facts, &(struct error){0}) != STATUS_OK)
            return;
        if (!asked) {
            facts_ask_servers(facts);
            members_ask(facts);
            members_ask_application(facts);
        }
        asked = true;
        journal_examined(engine, facts, erase->node);
    }
}

const struct run_part part_takeover = {
    .size = sizeof(struct takeover_run),
    .check = takeover_check,
};
