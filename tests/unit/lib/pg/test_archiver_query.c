/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pg/archiver_query.h"
#include "tests/support/suite.h"

#define SET "WALG_LOG_DESTINATION=stderr"

/* The variables and the words of the query, as a shell command. */
static const char *query_of(struct arena *arena, const char *command)
{
    const char **argv = arena_array(arena, strlen(command) + 1, sizeof *argv);
    char *rest = arena_strdup(arena, command);

    for (size_t i = 0; rest != NULL; i++)
        argv[i] = strsep(&rest, " ");
    const struct process_spec spec = archiver_query(arena, argv);
    const char *text = spec.env != NULL ? spec.env[0] : "";
    for (const char *const *word = spec.argv; *word != NULL; word++)
        text = arena_printf(arena, "%s%s%s", text, text[0] != '\0' ? " " : "", *word);
    return text;
}

START_TEST(the_log_destination_is_set_after_any_prefix)
{
    static const char *const cases[][2] = {
        {"wal-g backup-list --json", SET " wal-g backup-list --json"},
        {"wal-g --config c st cat st", SET " wal-g --config c st cat st"},
        {"envdir e wal-g st ls", "envdir e /usr/bin/env " SET " wal-g st ls"},
        {"envdir e w --config c wal-verify",
         "envdir e /usr/bin/env " SET " w --config c wal-verify"},
        {"envdir e pgbackrest info", SET " envdir e pgbackrest info"},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_str_eq(query_of(arena, cases[i][0]), cases[i][1]);
}
END_TEST

TEST_MAIN("archiver_query", 10, NULL, NULL, the_log_destination_is_set_after_any_prefix)
