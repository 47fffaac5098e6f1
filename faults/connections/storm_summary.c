/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_summary.h"

#include <math.h>
#include <string.h>

#include "faults/connections/storm_fault.h"
#include "lib/data/json.h"

enum { SERVED_PERCENT = 90 }; /* of a rate, as for a level of a ramp */

static double real(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

/* Why the client could not have offered the rate even to a faster server, or NULL. */
static const char *client_limit(const struct fault_outcome *outcome, double rate)
{
    double clients = real(outcome->params, "clients");
    double login_ms = fmax((double) outcome->login_ms, real(outcome->numbers, "fastest_us") / 1000);

    if (real(outcome->numbers, "client_starved") > 0)
        return "Ordeal's client ran out of ports or files";
    if (!outcome->active && real(outcome->numbers, "done") > 0 &&
        !json_flag(outcome->params, "saturate", false))
        return "Ordeal's client lacked CPU time";
    if (!outcome->cpu_saturated && storm_configured_limit(outcome->numbers) == NULL &&
        clients > 0 && rate * login_ms / 1000 >= clients)
        return arena_printf(outcome->arena,
                            "Ordeal's %.0f clients are too few for logins of %.0f ms", clients,
                            login_ms);
    return NULL;
}

static const char *server_limit(const struct fault_outcome *outcome)
{
    const char *limit = storm_configured_limit(outcome->numbers);

    if (limit != NULL)
        return arena_printf(outcome->arena, "they were limited by %s", limit);
    return outcome->cpu_saturated ? "the primary's CPU was saturated" : NULL;
}

/* A few clients measure the time of a login, and find no limit of the server. */
static bool is_closed_storm(const json_t *params)
{
    enum { LEAST_CLIENTS = 10 };

    return real(params, "rate") <= 0 &&
           json_number(params, "clients", LEAST_CLIENTS) >= LEAST_CLIENTS;
}

static bool is_plain(const json_t *params)
{
    return json_object_get(params, "port") == NULL &&
           strcmp(json_text(params, "to", "endpoint"), "endpoint") == 0 &&
           strcmp(json_text(params, "query", ""), "SELECT 1") == 0;
}

static void summarize_logins(struct fault_outcome *outcome)
{
    struct arena *arena = outcome->arena;
    double rate = real(outcome->params, "rate"),
           served = real(outcome->numbers, "connections_per_second");
    double median_ms = real(outcome->numbers, "p50_us") / 1000,
           failed = real(outcome->numbers, "failed");
    bool missed = 100 * served < SERVED_PERCENT * rate;
    const char *client = missed || rate <= 0 ? client_limit(outcome, rate) : NULL;
    const char *cause = client == NULL && (missed || is_closed_storm(outcome->params) || failed > 0)
                            ? server_limit(outcome)
                            : client;
    const char *text = rate > 0 ? arena_printf(arena, "Served %.0f of %.0f logins/s", served, rate)
                                : arena_printf(arena, "Served %.0f logins/s", served);

    if (median_ms > 0 && client == NULL)
        text = median_ms < 1000 ? arena_printf(arena, "%s, median %.1f ms", text, median_ms)
                                : arena_printf(arena, "%s, median %.1f s", text, median_ms / 1000);
    if (failed > 0)
        text = arena_printf(arena, "%s, and %.0f failed", text, failed);
    outcome->text = cause != NULL ? arena_printf(arena, "%s; %s", text, cause) : text;
    outcome->logins.offered = is_plain(outcome->params) ? rate : 0;
    outcome->logins.missed = missed;
    outcome->logins.by_client = client != NULL;
    outcome->logins.advice =
        outcome->cpu_saturated && json_flag(outcome->numbers, "unpooled", false)
            ? "the primary's CPU was saturated by starting a backend for each login, which a "
              "pooler such as PgBouncer avoids"
            : cause;
}

static void summarize_sessions(struct fault_outcome *outcome)
{
    struct arena *arena = outcome->arena;
    const json_t *numbers = outcome->numbers;
    const char *limit = storm_configured_limit(numbers);
    double admitted = real(numbers, "admin_logins"),
           tried = admitted + real(numbers, "admin_refusals");
    const char *text = arena_printf(arena, "Held %.0f connections",
                                    real(numbers, "open") + real(numbers, "half_done"));

    if (limit != NULL)
        text = arena_printf(arena, "%s, and more were refused by %s", text, limit);
    else if (json_object_get(numbers, "server_sessions") != NULL)
        text = arena_printf(arena, "%s in %.0f server sessions", text,
                            real(numbers, "server_sessions"));
    if (real(numbers, "back_us") > 0)
        text = arena_printf(arena, "%s; they reconnected in %.1f s", text,
                            real(numbers, "back_us") / 1e6);
    outcome->text = tried > 0 ? arena_printf(arena, "%s; %.0f of %.0f superuser logins succeeded",
                                             text, admitted, tried)
                              : text;
}

void storm_summarize(struct fault_outcome *outcome)
{
    if (json_object_get(outcome->numbers, "connections_per_second") == NULL)
        return;
    if (strcmp(json_text(outcome->params, "kind", "reconnect"), "reconnect") == 0)
        summarize_logins(outcome);
    else
        summarize_sessions(outcome);
}
