/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The members whose absence could be taken for a healthy server are required. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/protocol/protocol.h"
#include "tests/support/postgres/preflight_reply.h"
#include "tests/support/suite.h"

static const struct example {
    const char *method, *reply; /* JSON with single quotes */
    const char *keys[11];       /* of the reply or its settings */
} examples[] = {
    {"postgres.pages",
     "{'blocks': 9, 'bad': 0, 'checksums': true, 'problems': [], 'orphans': []}",
     {"bad", "blocks", "orphans"}},
    {"postgres.amcheck",
     "{'relations': 9, 'problems': [], 'omitted': [], 'unchecked_databases': []}",
     {"problems", "omitted", "unchecked_databases"}},
    {"postgres.relation-files",
     "{'relations': 9, 'problems': [], 'unchecked': [], 'checksum_failures': 0}",
     {"problems", "checksum_failures"}},
    {"postgres.tokens",
     "{'file': 'f', 'tokens': 1, 'rows': 1, 'odd': 0, 'agree': true}",
     {"agree", "tokens", "file"}},
    {"postgres.quorum-wait",
     "{'waited': true, 'seen_waiting': true, 'event': '', 'ack_ns': 1, 'standbys': [],"
     "'sync_set': 'n2', 'needed': 1}",
     {"waited", "ack_ns", "event"}},
    {"postgres.preflight",
     preflight_reply,
     {"fsync", "synchronous_standby_names", "synchronous_commit", "track_counts", "own_settings",
      "logins", "volumes", "layout", "data_bytes", "workload"}},
};

static void assert_required(const struct example *example, const char *key)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct protocol_method *method = protocol_find(example->method);
    char *text = arena_strdup(arena, example->reply);
    struct error err = {0};

    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    OWNED_JSON json_t *reply = json_loads(text, 0, NULL);
    ck_assert_msg(protocol_check_reply(method, reply, true, &err) == STATUS_OK, "%s", err.message);
    if (json_object_del(reply, key) != 0)
        ck_assert_int_eq(json_object_del(json_object_get(reply, "settings"), key), 0);
    ck_assert_int_eq(protocol_check_reply(method, reply, false, &err), STATUS_PROTOCOL);
    ck_assert_msg(strstr(err.message, arena_printf(arena, "%s\" is missing", key)) != NULL, "%s",
                  err.message);
}

START_TEST(a_missing_member_is_not_a_success)
{
    for (size_t i = 0; i < countof(examples); i++)
        for (const char *const *key = examples[i].keys; *key != NULL; key++)
            assert_required(&examples[i], *key);
}
END_TEST

TEST_MAIN("replies of postgres methods", 10, NULL, NULL, a_missing_member_is_not_a_success)
