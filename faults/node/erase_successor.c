/* SPDX-License-Identifier: MIT */
#include "faults/node/erase_successor.h"

#include <inttypes.h>

#include "faults/common/local_server.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { ANSWER_MS = 5000 };

static enum status connect_to(const struct fault_context *context, const struct fault_peer *peer,
                              PGconn **ret_connection, struct error *err)
{
    struct local_server server = local_server_of(context);

    server.address = peer->address;
    return local_server_connect(&server, context->deadline_ns, ret_connection, err);
}

/* As {primary, timeline, fork}, or NULL. The control file of a new primary has its old timeline. */
static const json_t *ask(const struct fault_context *context, const struct fault_peer *peer,
                         int64_t timeline)
{
    static const char query[] =
        "SELECT json_build_object('primary', NOT standby, 'timeline', timeline, 'fork',"
        " (SELECT max(line[2]::pg_lsn) - '0/0' FROM regexp_matches(pg_read_file("
        "  'pg_wal/' || upper(lpad(to_hex(timeline), 8, '0')) || '.history', 0, 10000000, true),"
        "  '^([0-9]+)[[:blank:]]+([0-9A-F/]+)', 'gn') AS line WHERE line[1]::bigint <= $1::bigint))"
        " FROM pg_is_in_recovery() AS standby, LATERAL (SELECT CASE WHEN standby THEN greatest("
        "  (pg_control_checkpoint()).timeline_id, "
        "(pg_control_recovery()).min_recovery_end_timeline,"
        "  (SELECT received_tli FROM pg_stat_wal_receiver))"
        " ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END)"
        " AS own (timeline)";
    const char *const values[] = {arena_printf(context->arena, "%" PRId64, timeline)};
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    json_t *answer = NULL;

    if (connect_to(context, peer, &connection, &ignored) != STATUS_OK ||
        local_server_json_query(connection, query, 1, values,
                                deadline_within_ms(context->deadline_ns, ANSWER_MS), &answer,
                                &ignored) != STATUS_OK)
        return NULL;
    return json_own(context->arena, answer);
}

struct successor successor_find(const struct fault_context *context, int64_t timeline,
                                bool promoted, bool rebuilt)
{
    const struct fault_peer *own = context_peer(context, context->node);
    int64_t least = timeline + promoted;
    struct successor found = {0};

    for (size_t i = 0; i < context->peer_count; i++) {
        const struct fault_peer *peer = &context->peers[i];

        if (peer->lacks_database || (peer == own && !rebuilt))
            continue;
        const json_t *answer = ask(context, peer, timeline);
        int64_t theirs = json_number(answer, "timeline", 0);
        if (answer == NULL)
            found.silent = peer->name;
        found.answered |= answer != NULL;
        found.promoted |= theirs > timeline;
        if (!json_flag(answer, "primary", false) || theirs < least)
            continue;
        least = theirs + 1; /* a former primary may still be running */
        found.primary = peer;
        found.fork_lsn = theirs > timeline ? (uint64_t) json_number(answer, "fork", 0) : 0;
    }
    return found;
}

/* The transaction writes a WAL message and no row, so that nothing stays in any database. */
enum status successor_commit(const struct fault_context *context, const struct fault_peer *primary,
                             struct error *err)
{
    static const char commit[] = "SET synchronous_commit = on;"
                                 " SELECT pg_logical_emit_message(true, 'ordeal', 'quorum wait')";
    OWNED_PG PGconn *connection = NULL;

    if (connect_to(context, primary, &connection, err) != STATUS_OK ||
        pg_query(connection, commit, deadline_within_ms(context->deadline_ns, ANSWER_MS), NULL,
                 err) != STATUS_OK)
        return error_context(err, "the primary %s has not acknowledged a commit", primary->name);
    return STATUS_OK;
}
