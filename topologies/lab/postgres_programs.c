/* SPDX-License-Identifier: MIT */
#include "topologies/lab/postgres_programs.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { OLDEST = 13, NEWEST = 18 };

/* "make postgresql-N" installs into the second. */
static const char *const parents[] = {"/usr/lib/postgresql", "/var/cache/ordeal/postgresql"};

const char *lab_postgres_find(struct arena *arena, int version)
{
    for (size_t i = 0; i < sizeof parents / sizeof parents[0]; i++) {
        const char *bin = arena_printf(arena, "%s/%d/bin", parents[i], version);

        /* Debian's client package has the same directory, without a server. */
        if (access(arena_printf(arena, "%s/postgres", bin), X_OK) == 0)
            return bin;
    }
    return NULL;
}

enum status lab_postgres_choose(struct lab_spec *spec, const char *version, struct error *err)
{
    for (int major = OLDEST; major <= NEWEST; major++) {
        char text[16];

        snprintf(text, sizeof text, "%d", major);
        if (strcmp(text, version) != 0)
            continue;
        if (spec->version != major)
            spec->bin = NULL;
        spec->version = major;
        return STATUS_OK;
    }
    return error_set(err, STATUS_INVALID,
                     "--postgres takes a major version from %d to %d, not \"%s\"", OLDEST, NEWEST,
                     version);
}
