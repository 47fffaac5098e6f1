/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What changes with a PostgreSQL that is newer than the tested ones. No server is needed. */
#include <check.h>
#include <string.h>

#include "faults/database.h"
#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/protocol/protocol.h"
#include "tests/support/suite.h"

START_TEST(member_space_of_64_bits_is_refused)
{
    const struct fault_database database = {.version = 19, .host_count = 1};
    const struct fault_context context = {.node = "c1", .database = &database};
    const struct fault *fault = fault_find("postgres.multixact-members");
    OWNED_JSON json_t *values = json_object();
    struct error err = {0};

    ck_assert_int_eq(fault_call_supported(fault, &context, values, &err), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(err.message, "64 bits") != NULL, "%s", err.message);
}
END_TEST

START_TEST(a_padded_lsn_of_zero_is_valid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *reply = json_pack("{s:s}", "lsn", "0/00000000");

    ck_assert_ptr_nonnull(REPLY_OF(arena, archive_switch, reply));
}
END_TEST

TEST_MAIN("pg version", 5, NULL, NULL, member_space_of_64_bits_is_refused,
          a_padded_lsn_of_zero_is_valid)
