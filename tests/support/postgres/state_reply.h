/* SPDX-License-Identifier: MIT */
/* Complete replies to postgres.state, for fake agents. */
#ifndef ORDEAL_TESTS_SUPPORT_POSTGRES_STATE_REPLY_H
#define ORDEAL_TESTS_SUPPORT_POSTGRES_STATE_REPLY_H

#include <jansson.h>

static inline void state_add_missing(json_t *object, const char *members)
{
    json_object_update_missing_new(object, json_loads(members, 0, NULL));
}

static inline void state_complete_items(json_t *list, const char *members)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        state_add_missing(json_array_get(list, i), members);
}

/* Adds to `state` what it lacks of a real agent's reply, and returns it. */
static inline json_t *state_reply(json_t *state)
{
    if (json_is_true(json_object_get(state, "accepting"))) {
        if (json_is_true(json_object_get(state, "in_recovery")))
            state_add_missing(state, "{\"replay_lsn\": \"0/0\", \"replay_paused\": false}");
        state_add_missing(
            state, "{\"running\": true, \"system_identifier\": \"7\", \"in_recovery\": false,"
                   "\"timeline\": 1, \"synchronous_commit\": \"on\", \"settings\": {},"
                   "\"time\": \"2026-01-01T00:00:00+00:00\", \"lost_slots\": null,"
                   "\"segment_bytes\": 16777216, \"awaits_wal\": true, \"hung_writes\": 0}");
        state_add_missing(json_object_get(state, "settings"),
                          "{\"data_checksums\": \"on\", \"hot_standby\": \"on\","
                          "\"primary_slot_name\": \"\", \"recovery_min_apply_delay\": \"0\"}");
    }
    state_add_missing(
        state,
        "{\"at_ns\": 1, \"running\": false, \"frozen\": false, \"accepting\": false,"
        "\"error\": null, \"refusal\": null, \"pid\": null, \"start_ticks\": null, \"orphans\": 0,"
        "\"recovering\": null, \"restoring_ms\": null, \"data_exists\": true, \"time\": null,"
        "\"incarnation\": null, \"room_bytes\": null, \"system_identifier\": null,"
        "\"in_recovery\": null, \"timeline\": null, \"history\": [], \"lsn\": \"0/0\","
        "\"receive_lsn\": null, \"replay_lsn\": null, \"receiver\": null, \"sync_set\": \"\","
        "\"primary_conninfo_host\": null, \"synchronous_commit\": null, \"standbys\": [],"
        "\"slots\": [], \"settings\": {}}");
    if (json_is_object(json_object_get(state, "receiver")))
        state_add_missing(json_object_get(state, "receiver"),
                          "{\"sender_host\": null, \"slot\": null, \"timeline\": null}");
    state_complete_items(json_object_get(state, "standbys"),
                         "{\"sync_state\": \"async\", \"sent_lsn\": null, \"flush_lsn\": null,"
                         "\"replay_lsn\": null}");
    state_complete_items(json_object_get(state, "slots"),
                         "{\"logical\": false, \"temporary\": false, \"restart_lsn\": null}");
    return state;
}

#endif
