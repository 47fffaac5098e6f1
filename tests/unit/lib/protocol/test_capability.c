/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/version.h"
#include "lib/protocol/capability.h"
#include "tests/support/suite.h"

static const char *const rows[] = {
#define CAPABILITY(name, major, minor, does, without)                                              \
    "| " #major "." #minor " | " does " | " without " |\n",
#include "lib/protocol/capabilities.def"
#undef CAPABILITY
};

enum { COUNT = sizeof rows / sizeof rows[0] };

START_TEST(a_capability_begins_with_its_release)
{
    static const char *const lacking[] = {"", "other", "0.1", "0.9+1a2b3c4d", "1", "1.2.9+1a2b"};
    static const char *const having[] = {"1.3.0+66b9e31f", "1.10.0", "2.0.0"};

    for (size_t i = 0; i < sizeof lacking / sizeof lacking[0]; i++)
        ck_assert_msg(!capability_in_version(AGENT_GUARDED_ERASE, lacking[i]), "%s", lacking[i]);
    for (size_t i = 0; i < sizeof having / sizeof having[0]; i++)
        ck_assert_msg(capability_in_version(AGENT_GUARDED_ERASE, having[i]), "%s", having[i]);
    ck_assert_str_eq(capability_requirement(AGENT_GUARDED_ERASE), "an agent of 1.3 or later");
}
END_TEST

/* Otherwise the orchestrator would take its own agents for older ones. */
START_TEST(this_version_has_all)
{
    for (unsigned i = 0; i < COUNT; i++)
        ck_assert_msg(capability_in_version(i, ordeal_version), "%s", rows[i]);
}
END_TEST

START_TEST(the_manual_has_this_table)
{
    static char page[65536];

    ck_assert_int_gt(file_read_text("docs/older-agents.md", page, sizeof page), 0);
    const char *at = strstr(page, rows[0]);
    for (size_t i = 0; i < COUNT; at += strlen(rows[i++]))
        ck_assert_msg(at != NULL && strncmp(at, rows[i], strlen(rows[i])) == 0,
                      "docs/older-agents.md lacks the row %s", rows[i]);
    ck_assert_int_ne(at[0], '|');
}
END_TEST

TEST_MAIN("capability", 10, NULL, NULL, a_capability_begins_with_its_release, this_version_has_all,
          the_manual_has_this_table)
