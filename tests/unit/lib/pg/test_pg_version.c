/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What changes with a PostgreSQL that is newer than the tested ones. No server is needed. */
#include <check.h>
#include <string.h>

#include "faults/database.h"
#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_version.h"
#include "lib/protocol/protocol.h"
#include "tests/support/suite.h"

static void expect_refused(const char *name, int version, const char *reason)
{
    const struct fault_database database = {
        .version = version, .port = 5432, .host_count = 1, .superuser.user = "postgres"};
    const struct fault_context context = {.node = "n1",
                                          .data_directory = "/nonexistent",
                                          .database_port = 5432,
                                          .database = &database};
    OWNED_JSON json_t *values = json_object();
    struct error err = {0};

    ck_assert_int_eq(fault_find(name)->supported(&context, values, &err), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(err.message, reason) != NULL, "%s", err.message);
}

START_TEST(a_fault_refuses_a_file_format_that_it_does_not_know)
{
    expect_refused("postgres.multixact-members", 19, "64 bits");
    expect_refused("node.torn-write", PG_NEWEST_FORMAT + 1, "format of data pages");
    ck_assert_int_eq(pg_version_check_format(PG_NEWEST_TESTED, "WAL", NULL), STATUS_OK);
}
END_TEST

START_TEST(a_padded_lsn_of_zero_is_valid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *reply = json_pack("{s:s}", "lsn", "0/00000000");

    ck_assert_ptr_nonnull(REPLY_OF(arena, archive_switch, reply));
}
END_TEST

TEST_MAIN("pg version", 5, NULL, NULL, a_fault_refuses_a_file_format_that_it_does_not_know,
          a_padded_lsn_of_zero_is_valid)
