/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The members of a restore's reply that are required only by what was asked. */
#include <check.h>
#include <string.h>

#include "orchestrator/engine/engine_archive_inside.h"
#include "tests/support/suite.h"

static const struct archive_restore_reply complete = {.file = "present-restore.tokens",
                                                      .tokens = {7, true},
                                                      .slowed_bytes = {0, true},
                                                      .examined.count = 4};

static void expect_missing(struct archive_restore_reply reply, const char *member)
{
    struct error err = {0};

    ck_assert_int_eq(archive_check_restored(&reply, true, true, &err), STATUS_PROTOCOL);
    ck_assert_msg(strstr(err.message, member) != NULL, "%s", err.message);
}

START_TEST(a_restore_that_omits_what_was_asked_is_an_error)
{
    struct archive_restore_reply replies[] = {complete, complete, complete, complete};

    replies[0].file = NULL;
    replies[1].tokens.known = false;
    replies[2].examined.count = 3;
    replies[3].slowed_bytes.known = false;
    expect_missing(replies[0], "\"file\"");
    expect_missing(replies[1], "\"tokens\"");
    expect_missing(replies[2], "\"examined\"");
    expect_missing(replies[3], "\"slowed_bytes\"");
}
END_TEST

START_TEST(what_was_not_asked_may_be_absent)
{
    ck_assert_int_eq(archive_check_restored(&complete, true, true, NULL), STATUS_OK);
    ck_assert_int_eq(archive_check_restored(&(struct archive_restore_reply){0}, false, false, NULL),
                     STATUS_OK);
}
END_TEST

TEST_MAIN("engine archive", 5, NULL, NULL, a_restore_that_omits_what_was_asked_is_an_error,
          what_was_not_asked_may_be_absent)
