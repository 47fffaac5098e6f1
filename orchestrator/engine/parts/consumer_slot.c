/* SPDX-License-Identifier: MIT */
/*
 * The slot of the change stream's consumer. It is a condition of the run and none of its faults,
 * but the fault postgres.consumer-slot gives each member a lease and an undo record for it.
 */
#include "faults/manager.h"
#include "faults/postgres/own_slot.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/parts/consumers.h"
#include "orchestrator/engine/steps/action.h"

/* PostgreSQL starts a slotsync worker at most every 10 s, and a copy awaits open transactions. */
enum { COPY_MS = 45000, COPY_CYCLES = 4, OBSERVE_MS = 10000, POLL_MS = 250, BOOT_LEASE_MS = 60000 };

#define EACH_SLOT(each, engine)                                                                    \
    for (struct injection *each = consumers_of(engine)->slots; each != NULL; each = each->next)

const char *consumer_slot_name(const struct engine *engine)
{
    return check_needing(engine->scenario->checks, CHECK_NEEDS_CONSUMER) != NULL
               ? own_slot_name(engine->arena, engine->prefix)
               : NULL;
}

static void ask(struct engine *engine, struct injection *slot)
{
    struct error error = {0};

    injection_ask(slot, true);
    if (injection_await(slot, INJECTION_ASKING, INT64_MAX, &error) == STATUS_OK)
        error = slot->error;
    if (slot->state != INJECTION_READY)
        preflight_refuse(engine, "consumer-slot", slot->node->name, error.hint,
                         "the check change-stream needs the fault %s: %s", slot->fault->name,
                         error.message);
}

void consumer_slot_check(struct engine *engine)
{
    const struct topology *topology = engine->topology;
    const char *copies =
        promises_permanent_slots(&topology->consumers) ? "manager" : topology->consumers.slots;
    struct injection **last = &consumers_of(engine)->slots;
    int64_t hold_ms = method_longest_ms(engine) + engine->scenario->recovery_ms;

    for (size_t i = 0; i < engine->scenario->step_count; i++)
        hold_ms += engine->scenario->steps[i].action != NULL ? ACTION_MINUTES * 60000 : 0;
    for (size_t i = 0; i < topology->node_count; i++) {
        if ((topology->nodes[i].roles & ROLE_DATABASE) == 0)
            continue;
        *last = injection_new(engine_injector(engine), fault_find("postgres.consumer-slot"),
                              arena_printf(engine->arena, "%s-slot-%zu", engine->prefix, i + 1),
                              &topology->nodes[i],
                              json_pack("{s:s, s:s, s:i}", "copies", copies, "id", engine->prefix,
                                        "boot-lease", BOOT_LEASE_MS),
                              hold_ms);
        ask(engine, *last);
        last = &(*last)->next;
    }
}

/* ---- waiting for it ---- */

/* STATUS_FAILED if the server says that it is not usable; STATUS_TIMEOUT if it says nothing. */
static enum status check_usable(const struct injection *slot, struct error *err)
{
    const struct fault_observe_reply *seen = slot->observed;
    enum effect effect = seen != NULL ? effect_from_name(seen->state) : EFFECT_UNKNOWN;

    if (effect == EFFECT_ACTIVE)
        return STATUS_OK;
    return error_set(err, effect == EFFECT_UNKNOWN ? STATUS_TIMEOUT : STATUS_FAILED, "on %s, %s",
                     slot->node->name, seen != NULL ? seen->text : slot->error.message);
}

static enum status await_usable(struct engine *engine, bool copies, struct error *err)
{
    for (int64_t deadline_ns = deadline_in_ms(COPY_MS + COPY_CYCLES * engine->limits.cycle_ms);;) {
        enum status status = STATUS_OK;

        EACH_SLOT (slot, engine)
            injection_observe(slot, OBSERVE_MS);
        EACH_SLOT (slot, engine) {
            const struct ha_member *member = ha_member_of(consumers_of(engine)->before, slot->node);

            TRY(injection_await(slot, INJECTION_OBSERVING, INT64_MAX, err));
            if (status == STATUS_OK && (member->primary || (copies && ha_is_candidate(member))))
                status = check_usable(slot, err);
        }
        if (status == STATUS_OK || deadline_passed(deadline_ns))
            return status;
        TRY(cluster_pause(engine->cluster, pace_poll_ms(engine->ha.pace, POLL_MS), err));
    }
}

enum status consumer_slot_create(struct engine *engine, struct error *err)
{
    TRY(cluster_pause(engine->cluster, 0, err)); /* nothing is sent after an abort */
    EACH_SLOT (slot, engine)
        injection_send(slot, 0, 0);
    EACH_SLOT (slot, engine) {
        TRY(injection_await(slot, INJECTION_SENT, INT64_MAX, err));
        if (slot->result == NULL) {
            *err = slot->error;
            return err->code;
        }
    }
    return await_usable(engine, false, err);
}

enum status consumer_slot_await_copies(struct engine *engine, const char *step, struct error *err)
{
    if (!consumers_have_slots(engine) || promises_slots(&engine->topology->consumers, "none"))
        return STATUS_OK;
    enum status status = await_usable(engine, true, err);
    if (status == STATUS_FAILED && step != NULL)
        JOURNAL(engine->journal, slot_unusable, .step = step, .text = err->message);
    else if (status != STATUS_OK)
        return status;
    /* an HA manager restarts a standby to give it the copy */
    return healthy_await(engine, deadline_in_ms(engine->limits.recovery_ms), err);
}

/* ---- removing it ---- */

static const char *remedy(const struct engine *engine)
{
    const struct node_manager *manager = node_manager_find(engine->ha.driver->process);
    const char *name = consumer_slot_name(engine);
    const char *entry = !promises_permanent_slots(&engine->topology->consumers)
                            ? ""
                            : arena_printf(engine->arena, "`%s %s.%s=null` and then ",
                                           manager->set_command, manager->slots_key, name);

    return arena_printf(engine->arena, "%s`SELECT pg_drop_replication_slot('%s')`%s", entry, name,
                        promises_slots(&engine->topology->consumers, "native")
                            ? " on the primary; a standby drops its copy when it next synchronizes "
                              "slots, or its guardian does while PostgreSQL is stopped"
                            : "");
}

static void await_removal(struct engine *engine, struct injection *slot)
{
    struct error error = {0};
    const char *node = slot->node->name;
    bool removed = injection_await_undo(slot, &error) == STATUS_OK;
    bool held = slot->state != INJECTION_UNDONE || strcmp(slot->undo.by, "agent") == 0;
    const char *text =
        !removed
            ? arena_printf(
                  engine->arena,
                  "the consumer's slot may remain on %s and retain WAL; remove it with %s (%s)",
                  node, remedy(engine), error.message)
        : held
            ? arena_printf(engine->arena, "the consumer's slot is gone from %s", node)
            : arena_printf(engine->arena, "the guardian of %s removed the slot during the run (%s)",
                           node, slot->undo.by);

    if (!removed)
        engine_unclean(engine, node, text);
    JOURNAL(engine->journal, slot_end, .node = node, .held = held, .removed = removed,
            .text = text);
}

/* All at once: a synchronized copy goes only after the primary's slot. */
void consumer_slot_remove(struct engine *engine)
{
    EACH_SLOT (slot, engine)
        injection_undo(slot);
    EACH_SLOT (slot, engine)
        await_removal(engine, slot);
    recovery_undo_unknown(engine);
}
