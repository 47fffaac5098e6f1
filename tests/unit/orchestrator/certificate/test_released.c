/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The certificate in tests/fixtures, which an earlier release issued. */
#include <check.h>
#include <stdlib.h>

#include "lib/base/owned.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/certificate/certificate.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/verification.h"
#include "tests/support/commands.h"
#include "tests/support/required_fields.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { JANUARY_2027 = 1798761600, APRIL_2027 = 1806537600 };

static struct arena *arena;
static char *directory;
static struct certificate certificate;
static struct error err;

static const char *inside(const char *name)
{
    return arena_printf(arena, "%s/%s", directory, name);
}

static enum status verify(time_t now)
{
    return verification_run(arena, inside("certificate"), inside("ca.crt"), now, NULL, &certificate,
                            &err);
}

static void setup(void)
{
    OWNED_MEMORY char *archive = realpath("tests/fixtures/certificate.tar.xz", NULL);

    arena = arena_new();
    directory = mkdtemp(arena_strdup(arena, "/tmp/ordeal-released-XXXXXX"));
    ck_assert_ptr_nonnull(directory);
    must_shell("tar -xJf %s -C %s", archive, directory);
    ck_assert_msg(verify(JANUARY_2027) == STATUS_OK, "%s", err.message);
}

static void teardown(void)
{
    must_shell("rm -r %s", directory);
    arena_free(arena);
}

START_TEST(it_is_valid_until_it_expires)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);

    certificate_brief(&certificate, &text);
    expect_words(buffer_text(&text), "INCOMPLETE  not tested: node-kill");
    ck_assert_int_eq(verify(APRIL_2027), STATUS_REFUSED);
    expect_words(err.message, "it expired on 2027-03-28");
}
END_TEST

START_TEST(its_figures_are_shown)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    certificate_text(&certificate, &text);
    expect_words(buffer_text(&text), "2.6 s - - 0 commits");
    expect_words(buffer_text(&text), "conditions unknown");
    certificate_html(&certificate, &text);
    expect_words(buffer_text(&text), "<td class=\"number\">0 commits");
    ck_assert_int_eq(certificate_exit_code(&certificate), 2);
}
END_TEST

static json_t *saved_state(void)
{
    json_t *json = NULL;

    ck_assert_int_eq(json_read_file(inside("certificate/state.json"), &json, NULL), STATUS_OK);
    return json_own(arena, json);
}

START_TEST(its_state_loads_only_with_every_field)
{
    json_t *json = saved_state();
    struct saved_state state;

    for (const struct required_field *field =
             required_fields(arena, saved_state_schema(), json, "", NULL);
         field != NULL; field = field->next) {
        OWNED_JSON json_t *value = json_incref(json_object_get(field->object, field->key));

        for (int remove = 0; remove <= 1; remove++) {
            required_field_spoil(field, remove);
            ck_assert_int_eq(saved_state_load(arena, json, &state, &err), STATUS_INVALID);
            expect_words(err.message, arena_printf(arena, "\"%s\" is", field->path));
        }
        json_object_set(field->object, field->key, value);
    }
    ck_assert_msg(saved_state_load(arena, json, &state, &err) == STATUS_OK, "%s", err.message);
}
END_TEST

/* What is written today has all that the table requires, also for a scenario that did not run. */
START_TEST(its_state_and_its_run_give_a_certificate_again)
{
    struct state state = {.arena = arena,
                          .topology_sha256 = "",
                          .profile_sha256 = "",
                          .unfinished = json_own(arena, json_object())};
    const struct certified_scenario *then = certificate.scenarios.items;
    struct entry items[] = {{.name = then->name,
                             .title = then->title,
                             .directory = then->directory,
                             .sha256 = then->sha256},
                            {.name = "later", .title = "Later", .reason = "interrupted"}};
    struct result *result = NULL;
    struct certificate again;

    ck_assert_int_eq(saved_state_load(arena, saved_state(), &state.saved, &err), STATUS_OK);
    ck_assert_int_eq(
        result_evaluate(arena, inside("certificate/runs/01-primary-kill"), &result, &err),
        STATUS_OK);
    entry_take(arena, &items[0], result);
    ck_assert_msg(certificate_create(&state, &(struct profile){.name = "p", .title = "P"},
                                     &(struct entries){.count = 2, .items = items},
                                     &(struct signer){.name = "s", .ca_sha256 = ""}, &again,
                                     &err) == STATUS_OK,
                  "%s", err.message);
    ck_assert_str_eq(again.ordeal, ordeal_version);
    ck_assert(json_equal(again.description.json, certificate.description.json));
    ck_assert_int_eq(again.scenarios.items[0].verdict, TEST_PASS);
    ck_assert_int_eq(again.scenarios.items[0].acknowledged.value, then->acknowledged.value);
    ck_assert_double_eq_tol(again.scenarios.items[0].rto->ms,
                            in_ms(result->figures.availability.outage_ns), 0.001);
    ck_assert_int_eq(again.scenarios.items[1].verdict, TEST_NOT_RUN);
}
END_TEST

/* Of a certificate with the recorded run, and a second one with a shorter gap in writes. */
static bool is_nearly_idle(enum load_level first, enum load_level second, bool second_has_outage)
{
    struct state state = {.arena = arena,
                          .topology_sha256 = "",
                          .profile_sha256 = "",
                          .unfinished = json_own(arena, json_object())};
    struct entry items[] = {{.name = "a", .title = "A"}, {.name = "b", .title = "B"}};
    struct result *result = NULL;
    struct certificate made;

    ck_assert_int_eq(saved_state_load(arena, saved_state(), &state.saved, &err), STATUS_OK);
    ck_assert_int_eq(
        result_evaluate(arena, inside("certificate/runs/01-primary-kill"), &result, &err),
        STATUS_OK);
    result->conditions.load = first;
    entry_take(arena, &items[0], result);
    result->conditions.load = second;
    result->figures.availability.outage_ns /= 2;
    result->figures.availability.interrupted = second_has_outage;
    entry_take(arena, &items[1], result);
    ck_assert_int_eq(certificate_create(&state, &(struct profile){.name = "p", .title = "P"},
                                        &(struct entries){.count = 2, .items = items},
                                        &(struct signer){.name = "s", .ca_sha256 = ""}, &made,
                                        &err),
                     STATUS_OK);
    return made.nearly_idle;
}

START_TEST(only_an_outage_under_load_counts_as_load)
{
    ck_assert(is_nearly_idle(LEVEL_NEARLY_IDLE, LEVEL_LOADED, false));
    ck_assert(!is_nearly_idle(LEVEL_NEARLY_IDLE, LEVEL_LOADED, true));
    ck_assert(!is_nearly_idle(LEVEL_LOADED, LEVEL_NEARLY_IDLE, true));
    ck_assert(!is_nearly_idle(load_level_is_absent, LEVEL_NEARLY_IDLE, true));
}
END_TEST

/* Merges `update`, JSON with single quotes, into the recorded cluster, and compares the two. */
static void expect_changes(const char *update, const char *changed, const char *unknown)
{
    const json_t *recorded = certificate.description.json;
    json_t *now = json_own(arena, json_deep_copy(recorded));
    char *text = arena_strdup(arena, update);

    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    ck_assert_int_eq(json_object_update_recursive(now, json_own(arena, json_loads(text, 0, NULL))),
                     0);
    const struct description_changes changes =
        description_compare(arena, certificate.description, (struct values){now});
    ck_assert_str_eq(description_list(arena, changes.changed), changed);
    ck_assert_str_eq(description_list(arena, changes.unknown), unknown);
}

START_TEST(what_a_later_release_adds_is_no_change)
{
    expect_changes("{'pooler': {'mode': 'session'}, 'promise': {'read_ms': 1}}", "none", "none");
    expect_changes("{'nodes': {'n1': {'postgresql': {'io_method': 'sync'}}}}", "none", "none");
    expect_changes("{'nodes': {'n1': {'host': {'data': {'firmware': ['1']}}}}}", "none", "none");
    expect_changes("{'arch': null, 'nodes': {'c1': {'host': null}}}", "none", "none");
}
END_TEST

START_TEST(data_counts_once_it_has_doubled)
{
    expect_changes("{'data_mib': 2000}", "none", "none");
    certificate.description.json = json_own(arena, json_pack("{s:i}", "data_mib", 1000));
    expect_changes("{'data_mib': 1999}", "none", "none");
    expect_changes("{'data_mib': 2000}", "the data has at least doubled: 1000 MiB -> 2000 MiB",
                   "none");
}
END_TEST

START_TEST(a_change_of_the_cluster_still_counts)
{
    expect_changes("{'nodes': {'n1': {'postgresql': {'fsync': 'off', 'io_method': 'sync'}}}}",
                   "nodes.n1.postgresql.fsync: on -> off", "none");
    expect_changes("{'nodes': {'n4': {'zone': 'a'}}}", "node n4 was added", "none");
    expect_changes("{'nodes': {'n2': {'host': {'wal': {'mount': '/wal'}}}}}",
                   "nodes.n2.host.wal.mount: (none) -> /wal", "none");
    expect_changes("{'endpoint': {'address': 'db'}}", "endpoint.address: (none) -> db", "none");
    expect_changes("{'nodes': {'n1': {'host': null}}}", "none", "nodes.n1.host");
}
END_TEST

/* Without a cluster, only what comes from the topology is known. */
START_TEST(its_topology_is_described_as_before)
{
    struct topology *topology = NULL;
    struct yaml_errors errors = {0};

    ck_assert_msg(topology_load(arena, inside("topology.yaml"), &topology, &errors, &err) ==
                      STATUS_OK,
                  "%s", err.message);
    struct ha ha = {.topology = topology, .driver = ha_find(topology->ha.manager)};
    const struct description_changes changes = description_compare(
        arena, certificate.description,
        (struct values){json_own(arena, description_of(facts_new(arena, &ha)))});
    ck_assert_str_eq(description_list(arena, changes.changed), "none");
    ha.settings.values = json_own(arena, json_object());
    const json_t *without_slots = json_own(arena, description_of(facts_new(arena, &ha)));
    json_object_set_new(ha.settings.values, "permanent_slots", json_pack("[s]", "cdc"));
    ck_assert(json_equal(without_slots, json_own(arena, description_of(facts_new(arena, &ha)))));
}
END_TEST

TEST_MAIN("released certificate", 120, setup, teardown, it_is_valid_until_it_expires,
          its_figures_are_shown, its_state_loads_only_with_every_field,
          its_state_and_its_run_give_a_certificate_again, only_an_outage_under_load_counts_as_load,
          what_a_later_release_adds_is_no_change, data_counts_once_it_has_doubled,
          a_change_of_the_cluster_still_counts, its_topology_is_described_as_before)
