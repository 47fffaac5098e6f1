/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Relative sizes, from the agents' facts to the request and the journal. */
#include <stdcountof.h>

#include "orchestrator/record/record.h"
#include "tests/support/sim/sim_run.h"

#define STORM(with)                                                                                \
    "method: [{ fault: postgres.connect-storm, target: client, for: 2s, with: { " with " } }]\n"
#define SCALED                                                                                     \
    STORM("rate: '50 x cores, at most 200 x client_cores, at least 200/s', clients: '4 x cores, "  \
          "at most 50% of free_connections, at least 40'")

static void set_settings(struct sim_message *message)
{
    OWNED_JSON json_t *more =
        sim_json("{'sessions':65, 'settings':{'max_connections':'500', "
                 "'superuser_reserved_connections':'3', 'shared_buffers':'16777216'}}");

    json_object_update_recursive(message->reply, more);
}

static void prepare(const char *topology, const char *scenario, const char *server)
{
    sim_prepare(topology, scenario);
    SIM_RULE(.method = "postgres.preflight", .reply = server, .edit = set_settings);
}

static void assert_injected(const char *params)
{
    const struct values sent = {sim_sent("fault.inject", NULL)};

    ck_assert_msg(sim_has(values_in(sent, "params.params").json, params), "not %s", params);
}

START_TEST(a_storm_fits_the_server_and_the_client)
{
    static const struct {
        const char *server, *client, *sent;
    } cases[] = {
        {"{'cores':32}", "{'cores':32}", "{'rate':1600.0, 'clients':128}"},
        {"{'cores':96}", "{'cores':4}", "{'rate':800.0, 'clients':200}"},
        {"{'cores':96, 'core_limit':2.0}", "{'cores':96}", "{'rate':200.0, 'clients':40}"},
        {"{'cores':96}", NULL, "{'rate':200.0}"},
        {NULL, NULL, "{'rate':200.0, 'clients':40}"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        prepare("", "workload: { clients: 8, rate: 10/s }\n" SCALED, cases[i].server);
        SIM_RULE(.method = "hello", .reply = cases[i].client);
        ASSERT_PASSES();
        assert_injected(cases[i].sent);
    }
}
END_TEST

START_TEST(filling_the_slots_takes_its_time_and_spares_the_memory)
{
    static const char fill[] =
        "method: [{ fault: postgres.connect-storm, target: client, for: build-up + 5s,\n"
        "  with: { kind: hold, clients: 100% of max_connections, rate: 25/s } }]\n";

    for (int small = 0; small < 2; small++) {
        prepare("", fill,
                small ? "{'memory_bytes':138000000000}" : "{'memory_bytes':140000000000}");
        struct scenario scenario = *sim_run.options.scenario;
        scenario.where_possible = true;
        sim_run.options.scenario = &scenario;
        ASSERT_RUN(small ? EXIT_REFUSED : EXIT_PASS,
                   small ? "500 sessions need about 1000 MiB" : "passed");
        ASSERT_EVENTS(!small, "fault.inject", "{'hold_ms':27000}");
        ASSERT_EVENTS(small, "preflight", "{'level':'warn', 'finding':'connection-memory'}");
    }
}
END_TEST

START_TEST(the_journal_has_the_share_and_the_number)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;
    struct error err = {0};

    prepare("",
            "method: [{ fault: postgres.update, target: client, for: 4s, with: { size: 25% of "
            "shared_buffers } }]\n",
            NULL);
    ASSERT_PASSES();
    ck_assert_int_eq(record_load_journal(arena, "run", &record, &err), STATUS_OK);
    const struct run_step *step = record->scenario->method.items;
    ck_assert_int_eq(values_int(step->with, "size").value, INT64_C(32) << 30);
    ck_assert_pstr_eq(values_text(step->shares, "size"), "25% of shared_buffers");
}
END_TEST

START_TEST(a_connection_string_needs_a_minimum_for_what_it_hides)
{
    prepare(BY_URL, SCALED, NULL);
    ASSERT_PASSES();
    assert_injected("{'rate':200.0}");
    prepare(BY_URL, STORM("clients: 1% of max_connections"), NULL);
    ASSERT_PASSES();
    assert_injected("{'clients':5}");
    prepare(BY_URL, STORM("clients: 2 x cores"), NULL);
    ASSERT_RUN(EXIT_REFUSED, "clients is relative to cores");
}
END_TEST

START_TEST(the_numbers_are_validated)
{
    prepare("", STORM("kind: hold, rate: 10/s, clients: 1 x cores"), "{'cores':96}");
    ASSERT_RUN(EXIT_REFUSED, "needs 11.6s");
}
END_TEST

START_TEST(recycled_wal_is_used_up_only_where_there_is_much)
{
    static const char scenario[] =
        "method:\n"
        "  - { fault: postgres.wal, target: client, with: { skip: 100% of recycled_wal },\n"
        "      for: 4s, only-if: recycled-wal }\n"
        "  - { pause: 1s }\n";

    prepare("", scenario, "{'recycled_wal_bytes':1073741824}");
    ASSERT_PASSES();
    assert_injected("{'skip':1073741824}");
    prepare("", scenario, "{'recycled_wal_bytes':16777216}");
    ASSERT_PASSES();
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

START_TEST(malformed_shares_are_refused)
{
    static const char *const texts[] = {
        "2 x core",     "-1 x cores", "nan x cores",        " x cores",
        "5% of memory", "2 x cores,", "2 x cores, about 4", "2 x cores, at least many"};
    const struct param count = {.name = "clients", .type = PARAM_INTEGER};
    struct error err = {0};
    double value = 0;

    for (size_t i = 0; i < countof(texts); i++)
        ck_assert_msg(share_resolve(&count, texts[i], &capacity_assumed, &value, &err) ==
                          STATUS_INVALID,
                      "%s", texts[i]);
}
END_TEST

TEST_MAIN("sizes", 60, NULL, sim_remove, a_storm_fits_the_server_and_the_client,
          filling_the_slots_takes_its_time_and_spares_the_memory,
          the_journal_has_the_share_and_the_number,
          a_connection_string_needs_a_minimum_for_what_it_hides, the_numbers_are_validated,
          recycled_wal_is_used_up_only_where_there_is_much, malformed_shares_are_refused)
