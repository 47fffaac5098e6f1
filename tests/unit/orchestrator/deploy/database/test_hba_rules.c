/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_rules.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "tests/support/suite.h"

#define ANYONE "host all all all - md5;"

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

/* "TYPE DATABASE USER ADDRESS MASK METHOD;" for each row; "clientcert" is md5 with that option. */
static bool admits(const char *text, struct hba_login login)
{
    json_t *rules = json_own(arena, json_array());
    char word[6][48];

    for (; *text != '\0'; text = strchr(text, ';') + 1) {
        ck_assert_int_eq(sscanf(text, "%47s %47s %47s %47s %47s %47[^;]", word[0], word[1], word[2],
                                word[3], word[4], word[5]),
                         6);
        bool certificate = strcmp(word[5], "clientcert") == 0;
        json_array_append_new(rules,
                              json_pack("{s:s, s:[s,s], s:[s], s:s, s:s, s:s, s:b}", "type",
                                        word[0], "database", "other", word[1], "user_name", word[2],
                                        "address", word[3], "netmask", word[4], "auth_method",
                                        certificate ? "md5" : word[5], "clientcert", certificate));
    }
    return hba_admits(rules, &login);
}

START_TEST(the_first_matching_rule_decides)
{
    static const struct {
        const char *rules;
        bool admitted;
    } cases[] = {
        {"", false},
        {ANYONE, true},
        {"host db load 10.0.0.0 255.255.255.0 scram-sha-256;", true},
        {"host db load 10.0.1.0 255.255.255.0 scram-sha-256;", false},
        {"host all all :: :: trust;", false},
        {"host all all all - reject;" ANYONE, false},
        {"host all all all - ident;" ANYONE, false},
        {"host all all all - clientcert;" ANYONE, false},
        {"host all shop all - reject;host shop all all - reject;" ANYONE, true},
        {"host all +staff all - ldap;" ANYONE, true},
        {"host sameuser all all - md5;", false},
        {"host replication all all - md5;", false},
        {"local all all - - trust;hostssl all all all - md5;", false},
        {"hostnossl all all all - reject;" ANYONE, false},
        {"host all all samenet - md5;host all all all - reject;", true},
        {"host all /^x .example.com - reject;" ANYONE, true},
    };

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_msg(
            admits(cases[i].rules,
                   (struct hba_login){.user = "load", .database = "db", .address = "10.0.0.7"}) ==
                cases[i].admitted,
            "%s", cases[i].rules);
}
END_TEST

START_TEST(replication_sockets_and_tls_need_their_own_rules)
{
    struct hba_login replication = {.user = "r", .address = "fd00::1", .tls = true};
    struct hba_login socket = {.user = "a", .database = "postgres"};

    ck_assert(!admits(ANYONE, replication));
    ck_assert(admits("hostssl replication r fd00:: ffff:: md5;", replication));
    ck_assert(!admits(ANYONE "local all all - - peer;", socket));
    ck_assert(admits("local all all - - md5;", socket));
}
END_TEST

START_TEST(a_rule_names_one_role_and_one_address)
{
    ck_assert_str_eq(hba_rule(arena, &(struct hba_login){"load", "db", false, "10.0.0.7", false}),
                     "host db load 10.0.0.7/32 scram-sha-256 " HBA_MARK);
    ck_assert_str_eq(hba_rule(arena, &(struct hba_login){"all", NULL, false, "fd00::1", true}),
                     "hostssl replication \"all\" fd00::1/128 scram-sha-256 " HBA_MARK);
    ck_assert_str_eq(hba_rule(arena, &(struct hba_login){"+a, b", "db", true, NULL, false}),
                     "local all \"+a, b\" scram-sha-256 " HBA_MARK);
    ck_assert(hba_can_name("Load #1"));
    ck_assert(!hba_can_name("a\nb") && !hba_can_name("a\"b") && !hba_can_name("/a"));
}
END_TEST

START_TEST(the_refused_address_is_the_clients)
{
#define SERVER "connection to server at \"10.0.0.1\", port 5432 failed: FATAL:  "
    ck_assert_str_eq(hba_refused_address(arena, SERVER
                                         "28000: no pg_hba.conf entry for host \"10.0.0.7\", user"),
                     "10.0.0.7");
    ck_assert_str_eq(hba_refused_address(arena,
                                         SERVER "28000: kein Eintrag f\xc3\xbcr Host \xc2\xbb"
                                                "fd00::7\xc2\xab"),
                     "fd00::7");
    ck_assert_ptr_null(hba_refused_address(arena, SERVER "28000: Ident authentication failed for "
                                                         "user \"a\"; " SERVER "28P01: no"));
    ck_assert_str_eq(
        hba_refused_address(arena,
                            SERVER "08P01: pg_hba.conf rejects connection for host \"10.0.0.8\""),
        "10.0.0.8");
    ck_assert_ptr_null(hba_refused_address(arena, SERVER "3D000: database \"1.2.3.4\""));
}
END_TEST

TEST_MAIN("hba_rules", 10, setup, teardown, the_first_matching_rule_decides,
          replication_sockets_and_tls_need_their_own_rules, a_rule_names_one_role_and_one_address,
          the_refused_address_is_the_clients)
