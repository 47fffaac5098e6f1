/* SPDX-License-Identifier: MIT */
#include "faults/connections/id_space.h"

#include <stdlib.h>
#include <sys/param.h>

#include "faults/connections/server_watch.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg_url.h"

enum {
    FORESEEN_S = 60,
    SETUP_IDS = 1000, /* transactions that create and drop tables */
    PURPOSE_PERCENT = 10,
    STOP_TENTHS = 9, /* of the share: the rest is for the time until the sessions have ended */
    ASK_MS = 1000,   /* when a step is due */
    IN_ADVANCE_MS = 8000
};

/*
 * `fastest` is what a large server assigns in a second. With these rates, nothing is refused before
 * `doctor` warns. A MultiXact can have hundreds of members, so their share is larger.
 */
static const struct {
    const char *name;
    int percent;
    double fastest;
} kinds[ID_KINDS] = {
    [TRANSACTION_IDS] = {"transaction IDs", 1, 150000},
    [MULTIXACT_IDS] = {"MultiXact IDs", 1, 150000},
    [MULTIXACT_MEMBERS] = {"MultiXact members", 10, 2500000},
};

enum status id_space_read(PGconn *connection, const struct id_use *use, int64_t deadline_ns,
                          struct ids_left *ret_left, struct error *err)
{
    static const char ids[] = "SELECT " TRANSACTION_IDS_LEFT ", " MULTIXACT_IDS_LEFT ", NULL";
    static const char all[] = "SELECT " TRANSACTION_IDS_LEFT ", " MULTIXACT_IDS_LEFT
                              ", greatest(4294967296 - " MULTIXACT_MEMBERS_USED ", 0)";
    bool members = use->per_second[MULTIXACT_MEMBERS] > 0 && pg_url_inherited() == NULL &&
                   PQserverVersion(connection) < 190000;
    OWNED_PG_RESULT PGresult *result = NULL;

    if (pg_query(connection, members ? all : ids, deadline_ns, &result, err) != STATUS_OK)
        return error_context(err, "could not read how many transaction IDs are left");
    for (int i = 0; i < ID_KINDS; i++)
        ret_left->of[i] = (struct opt_int){strtoll(PQgetvalue(result, 0, i), NULL, 10),
                                           !PQgetisnull(result, 0, i)};
    return STATUS_OK;
}

enum status id_space_check(const struct id_use *use, const struct ids_left *left, struct error *err)
{
    for (int i = 0; i < ID_KINDS; i++) {
        double most = FORESEEN_S * MIN(use->per_second[i], kinds[i].fastest) +
                      (i == TRANSACTION_IDS ? SETUP_IDS : 0);

        if (!left->of[i].known || 100 * most <= (double) left->of[i].value * kinds[i].percent)
            continue;
        error_set(err, STATUS_UNSUPPORTED,
                  "only %lld %s are left before a wraparound, and the load could use over %d%% of "
                  "them",
                  (long long) left->of[i].value, kinds[i].name, kinds[i].percent);
        error_hint(err, HINT_FREE_IDS);
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

enum status id_space_supported(const struct fault_context *context, const struct id_use *use,
                               struct error *err)
{
    int64_t wait_ms = context->in_advance ? IN_ADVANCE_MS : ASK_MS;
    int64_t deadline_ns = deadline_within_ms(context->deadline_ns, wait_ms);
    struct server_watch watch = {.database = context->database, .host_ms = wait_ms / 3};
    struct server_look look;
    struct ids_left left = {0};
    OWNED_PG PGconn *connection = server_enter(&watch, deadline_ns, &look);

    if (connection == NULL ||
        id_space_read(connection, use, deadline_ns, &left, &(struct error){0}) != STATUS_OK)
        return STATUS_OK;
    return id_space_check(use, &left, err);
}

const char *id_space_spent(struct arena *arena, const struct id_use *use,
                           const struct ids_left *start, const struct ids_left *now)
{
    for (int i = 0; i < ID_KINDS; i++) {
        int percent = use->is_purpose ? PURPOSE_PERCENT : kinds[i].percent;
        int64_t used = start->of[i].value - now->of[i].value;

        if (use->per_second[i] > 0 && now->of[i].known &&
            1000 * used >= start->of[i].value * percent * STOP_TENTHS)
            return arena_printf(arena, "%d%% of the %s", percent, kinds[i].name);
    }
    return NULL;
}
