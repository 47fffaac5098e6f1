/* SPDX-License-Identifier: MIT */
#include "tests/support/postgres/postgres_version.h"

#include <stdlib.h>

#include "topologies/lab/programs.h"

static int chosen;

static struct arena *texts(void)
{
    static struct arena *arena;

    if (arena == NULL)
        arena = arena_new();
    return arena;
}

int test_postgres_version(void)
{
    const char *given = getenv("POSTGRES_VERSION");

    if (chosen != 0)
        return chosen;
    return given != NULL && given[0] != '\0' ? (int) strtol(given, NULL, 10)
                                             : lab_postgres_default(texts());
}

const char *test_postgres_use(int version)
{
    chosen = version;
    return test_postgres_missing();
}

const char *test_postgres_missing(void)
{
    int version = test_postgres_version();

    if (test_postgres_bin() != NULL)
        return NULL;
    return arena_printf(texts(), "PostgreSQL %d is not installed: make postgresql-%d", version,
                        version);
}

const char *test_postgres_bin(void)
{
    return lab_postgres_find(texts(), test_postgres_version());
}

const char *test_postgres_program(const char *name)
{
    return arena_printf(texts(), "%s/%s", test_postgres_bin(), name);
}
