/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/patroni/patroni.h"
#include "tests/support/suite.h"

#define ONE "local postgres admin scram-sha-256 " HBA_MARK
#define TWO "host \"it's\" load ::1/128 scram-sha-256 " HBA_MARK
#define TWO_IN_YAML "'host \"it''s\" load ::1/128 scram-sha-256 " HBA_MARK "'"

static struct arena *arena;
static json_t *none, *one, *both;

static void setup(void)
{
    arena = arena_new();
    none = json_own(arena, json_array());
    one = json_own(arena, json_pack("[s]", ONE));
    both = json_own(arena, json_pack("[s, s]", ONE, TWO));
}

static void teardown(void)
{
    arena_free(arena);
}

static const char *yaml(const char *text, const json_t *rules)
{
    struct error err = {0};
    const char *edited = NULL;

    ck_assert_msg(patroni_edit_hba(arena, text, rules, &edited, &err) == STATUS_OK, "%s: %s",
                  err.message, text);
    return edited;
}

START_TEST(conf_gets_its_rules_first_and_is_restored)
{
    static const char *const texts[] = {"", "# comment\nhost all all all reject\n",
                                        "local all all peer\r\n\r\n", "include other.conf",
                                        "# \xe9\nhost all \\\n  all all reject\n"};

    for (size_t i = 0; i < countof(texts); i++) {
        const char *edited = hba_conf_edit(arena, texts[i], both);

        ck_assert_str_eq(edited, arena_printf(arena, ONE "\n" TWO "\n%s", texts[i]));
        ck_assert(json_equal(hba_conf_rules(arena, edited), both));
        ck_assert_str_eq(hba_conf_edit(arena, edited, both), edited);
        ck_assert_str_eq(hba_conf_edit(arena, edited, none), texts[i]);
    }
}
END_TEST

START_TEST(conf_keeps_what_others_added)
{
    const char *text = "host all all all reject\n" ONE "\r\nlocal all x peer\n" TWO;

    ck_assert_str_eq(hba_conf_edit(arena, text, none),
                     "host all all all reject\nlocal all x peer\n");
    ck_assert(!hba_conf_has(arena, text, both));
    ck_assert(!hba_conf_has(arena, text, none));
    ck_assert(hba_conf_has(arena, "# Do not edit\n\n" ONE "\n" TWO "\nlocal all x peer\n", both));
    ck_assert(!hba_conf_has(arena, ONE "\n", both));
}
END_TEST

START_TEST(yaml_keeps_its_layout_and_is_restored)
{
    static const struct {
        const char *before, *added, *after;
    } cases[] = {
        {"bootstrap:\n  pg_hba:\n  - a\npostgresql:  # ours\n  pg_hba:\n    # local\n",
         "    - '" ONE "'\n    - " TWO_IN_YAML "\n", "    - b   # why\n\n  listen: x\n"},
        {"postgresql:\n  pg_hba:\n", "  - '" ONE "'\n  - " TWO_IN_YAML "\n", "  - b"},
        {"postgresql:\r\n  pg_hba:\r\n", "  - '" ONE "'\r\n  - " TWO_IN_YAML "\r\n", "  - b\r\n"},
        {"---\npostgresql:\n pg_hba:\n", "   - '" ONE "'\n   - " TWO_IN_YAML "\n",
         "   -\n     b\n   - >\n     c\n"},
        {"\xef\xbb\xbfpostgresql: {name: \xc3\xa9\xe2\x82\xac, pg_hba: [ ",
         "'" ONE "', " TWO_IN_YAML ", ", "b,c ]}\n"},
        {"x: &a {y: 1}\nz: *a\n\"postgresql\":\n  pg_hba: [\n    ", "'" ONE "', " TWO_IN_YAML ", ",
         "\"b\",\n  ]\n"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        const char *text = arena_printf(arena, "%s%s", cases[i].before, cases[i].after);
        const char *edited = yaml(text, both);

        ck_assert_str_eq(
            edited, arena_printf(arena, "%s%s%s", cases[i].before, cases[i].added, cases[i].after));
        ck_assert_str_eq(yaml(yaml(text, one), both), edited);
        ck_assert_str_eq(yaml(edited, none), text);
    }
}
END_TEST

START_TEST(yaml_that_was_rewritten_loses_only_the_marked_rules)
{
    ck_assert_str_eq(yaml("postgresql:\n  pg_hba:\n  - a\n  - 'local x y md5 # added by\n"
                          "    ordeal deploy'\n  - b\n  - \"" ONE "\"\n  z: 1\n",
                          none),
                     "postgresql:\n  pg_hba:\n  - a\n  - b\n  z: 1\n");
    ck_assert_str_eq(yaml("postgresql: {pg_hba: [a, '" ONE "']}", none),
                     "postgresql: {pg_hba: [a, ]}");
    ck_assert_str_eq(yaml("postgresql:\n  pg_hba:\n  - '" ONE "'\n", none),
                     "postgresql:\n  pg_hba:\n");
    ck_assert_str_eq(yaml("scope: x\n", none), "scope: x\n");
}
END_TEST

START_TEST(yaml_is_refused_without_a_list_of_its_own)
{
    static const struct {
        const char *text, *reason;
    } cases[] = {
        {"bootstrap:\n  pg_hba: [a]\npostgresql:\n  password: secret\n", "no list"},
        {"postgresql:\n  pg_hba: []\n", "no list"},
        {"postgresql:\n  pg_hba:\n", "no list"},
        {"x: &x {pg_hba: [a]}\npostgresql:\n  <<: *x\n", "no list"},
        {"bootstrap:\n  pg_hba: &rules\n  - a\npostgresql:\n  pg_hba: *rules\n", "alias"},
        {"postgresql: &x\n  pg_hba: [a]\n  self: *x\n", "not valid"},
        {"postgresql:\n  password: 'secret\n", "not valid"},
        {"", "not valid"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct error err = {0};
        const char *edited = NULL;

        ck_assert_int_ne(patroni_edit_hba(arena, cases[i].text, one, &edited, &err), STATUS_OK);
        ck_assert_msg(strstr(err.message, cases[i].reason) != NULL, "%zu: %s", i, err.message);
        ck_assert_ptr_null(strstr(err.message, "secret"));
    }
}
END_TEST

START_TEST(yaml_gets_the_rules_in_the_list_of_each_role)
{
    static const char text[] = "postgresql:\n  pg_hba_replica: [b]\n  pg_hba: &base [a]\n"
                               "  pg_hba_primary: *base\n  pg_hba_standby_leader: []\n";
    const char *edited = yaml(text, one);

    ck_assert_str_eq(edited, "postgresql:\n  pg_hba_replica: ['" ONE "', b]\n  pg_hba: &base ['" ONE
                             "', a]\n  pg_hba_primary: *base\n  pg_hba_standby_leader: []\n");
    ck_assert_str_eq(yaml(edited, none), text);
}
END_TEST

TEST_MAIN("hba_text", 10, setup, teardown, conf_gets_its_rules_first_and_is_restored,
          conf_keeps_what_others_added, yaml_keeps_its_layout_and_is_restored,
          yaml_that_was_rewritten_loses_only_the_marked_rules,
          yaml_is_refused_without_a_list_of_its_own, yaml_gets_the_rules_in_the_list_of_each_role)
