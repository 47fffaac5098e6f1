/* SPDX-License-Identifier: MIT */
/* tier: full */
/* libpq computes a handshake inside the event loop: many at once must not stall the worker. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/agents/load_rig.h"
#include "tests/support/commands.h"

/* The password "slow" with 100000 iterations, where 4096 are usual. */
#ifdef __SANITIZE_ADDRESS__ /* each iteration allocates, so a tenth of them are slow enough */
#define SLOW_SECRET                                                                                \
    "SCRAM-SHA-256$10000:c2FsdA==$3KHq5x2/RS1foDWsibJc825gmea293X95Pm/hTjQTZY=:"                   \
    "TQyLa2zbIbZRp5yYvE+83HYUu90AkvBjf/KbKaPy4O8="
#else
#define SLOW_SECRET                                                                                \
    "SCRAM-SHA-256$100000:c2FsdA==$uSVajAhf66uNjtLoGlU+x/Le2ImeOHo5A7rpJGcZHeA=:"                  \
    "5BGmGhyQ95LFafrbuvmIZ2C+oVxm7SkvvkhhIEhZ6QU="
#endif

static void require_slow_logins(void)
{
    static char file[256];

    load_rig_execute("CREATE ROLE slow LOGIN SUPERUSER PASSWORD '" SLOW_SECRET "'");
    must_shell("sed -i '1i host all slow all scram-sha-256' %s/pg_hba.conf", load_rig_server.data);
    load_rig_execute("SELECT pg_reload_conf()");
    snprintf(file, sizeof file, "%s/slow.pass", load_rig_server.data);
    must_shell("umask 077; echo slow >%s", file);
    load_rig_plan.nodes[1].target.user = "slow";
    load_rig_plan.nodes[1].target.password_file = file;
}

static size_t sessions(void)
{
    struct ledger ledger = load_rig_open_ledger(0);
    size_t count = load_rig_count_kind(&ledger, LEDGER_SESSION);

    ledger_close(&ledger);
    return count;
}

START_TEST(heartbeats_go_on_while_all_clients_log_in)
{
    int64_t first_ns = 0, last_ns = 0, longest_ns = 0;
    size_t connected = 0;

    load_rig_make_plan(false, "{\"clients\": 16, \"rate\": 100}", NULL);
    require_slow_logins();
    load_rig_start_workers();
    await(load_rig_acked(0) > 0 && sessions() == 16, 20000);
    load_rig_stop_workers(5000);

    struct ledger ledger = load_rig_open_ledger(0);
    for (const struct ledger_record *record = ledger.records; connected < 16; record++) {
        connected += record->kind == LEDGER_SESSION;
        if (record->kind != LEDGER_BEAT)
            continue;
        if (first_ns == 0)
            first_ns = record->sent_ns;
        if (record->done_ns - record->sent_ns > longest_ns)
            longest_ns = record->done_ns - record->sent_ns;
        last_ns = record->done_ns;
    }
    /* one handshake at a time, and no attempt given up while it waited for the others */
    ck_assert_int_lt(longest_ns, (last_ns - first_ns) / 6);
    ck_assert_uint_eq(load_rig_count_class(&ledger, LEDGER_UNSENT), 0);
    ledger_close(&ledger);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("handshakes of load clients");

    tcase_add_test(load_rig_case(suite, throwaway_isolate()),
                   heartbeats_go_on_while_all_clients_log_in);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
