/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/load_fit.h"

#include <sys/param.h>

#include "lib/schema/values.h"

enum {
    SLOW_LOGIN_MS = 200,        /* both are ten times what a server usually takes */
    SLOW_STATEMENT_US = 250,    /* the default probes then take almost half of a core */
    STATEMENTS_PER_WRITE = 400, /* a write costs about 35, and may use a tenth of the server */
    STATEMENTS_PER_LOGIN = 200, /* with its first write, which fills the caches of the backend */
    FEW_CONNECTIONS = 2
};

static void at_least(json_t *object, const char *key, int64_t least)
{
    json_object_set_new(object, key,
                        json_integer(MAX(values_int((struct values){object}, key).value, least)));
}

static void at_most(json_t *object, const char *key, int64_t most)
{
    json_object_set_new(object, key,
                        json_integer(MIN(values_int((struct values){object}, key).value, most)));
}

int64_t load_fit_login_ms(int64_t login_ms, int64_t statement_us)
{
    return statement_us <= SLOW_STATEMENT_US
               ? login_ms
               : MAX(login_ms, SLOW_LOGIN_MS + STATEMENTS_PER_LOGIN * statement_us / 1000);
}

int64_t load_fit_timeout_ms(int64_t login_ms)
{
    return login_ms <= SLOW_LOGIN_MS ? 1000 : 5 * login_ms;
}

bool load_fit_probes(json_t *probes, int64_t login_ms)
{
    if (login_ms <= SLOW_LOGIN_MS)
        return false;
    at_least(probes, "interval_ms", 2 * login_ms);
    at_least(probes, "direct_interval_ms", 4 * login_ms);
    at_most(probes, "connections", FEW_CONNECTIONS);
    return true;
}

bool load_fit_workload(json_t *workload, int64_t statement_us, size_t client_nodes)
{
    double rate = values_real((struct values){workload}, "rate").value;

    if (statement_us <= SLOW_STATEMENT_US)
        return false;
    double most = 1e6 / (double) (STATEMENTS_PER_WRITE * statement_us);
    json_object_set_new(workload, "rate", json_real(rate > 0 && rate < most ? rate : most));
    at_most(workload, "clients", (int64_t) MAX(FEW_CONNECTIONS, client_nodes));
    return true;
}
