/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>

#include "lib/base/path.h"
#include "tests/support/suite.h"

static const struct {
    const char *path, *folder;
    bool within;
} rows[] = {
    {"/srv/data", "/srv/data", true},
    {"/srv/data/base", "/srv/data", true},
    {"/srv/data/base", "/srv/", true},
    {"/srv", "/srv/", true},
    {"/srv/database", "/srv/data", false},
    {"/srv", "/srv/data", false},
    {"/srv", "/", true},
    {"/", "/", true},
    {"/a/b", "/b", false},
};

START_TEST(a_path_is_within_its_folders)
{
    for (size_t i = 0; i < countof(rows); i++)
        ck_assert_msg(path_is_within(rows[i].path, rows[i].folder) == rows[i].within, "%s in %s",
                      rows[i].path, rows[i].folder);
}
END_TEST

TEST_MAIN("path", 4, NULL, NULL, a_path_is_within_its_folders)
