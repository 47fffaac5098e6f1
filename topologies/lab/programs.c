/* SPDX-License-Identifier: MIT */
#include "topologies/lab/programs.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/pg/pg_version.h"

/* Of Debian's packages, the PostgreSQL project's RPMs, and "make postgresql-N". */
static const char *const prefixes[] = {"/usr/lib/postgresql/", "/usr/pgsql-",
                                       LAB_CACHE "/postgresql/"};

static const char *server_directory(struct arena *arena, const char *prefix, int version)
{
    const char *bin = arena_printf(arena, "%s%d/bin", prefix, version);

    /* Debian's client package has the same directory, without a server. */
    return access(arena_printf(arena, "%s/postgres", bin), X_OK) == 0 ? bin : NULL;
}

const char *lab_postgres_find(struct arena *arena, int version)
{
    const char *bin = NULL;

    for (size_t i = 0; bin == NULL && i < countof(prefixes); i++)
        bin = server_directory(arena, prefixes[i], version);
    return bin;
}

int lab_postgres_default(struct arena *arena)
{
    for (size_t i = 0; i < countof(prefixes); i++)
        for (int version = PG_NEWEST_VALID; version >= PG_OLDEST; version--)
            if (server_directory(arena, prefixes[i], version) != NULL)
                return version;
    return 0;
}

/* How many numbers a version such as 17.9 has; 0 for any other text. */
static int count_parts(const char *version)
{
    for (int count = 1;; count++) {
        size_t length = strspn(version, "0123456789");

        if (length == 0 || length > 3 || (length > 1 && version[0] == '0'))
            return 0;
        if (version[length] != '.')
            return version[length] == '\0' ? count : 0;
        version += length + 1;
    }
}

static const char *minor_bin(struct arena *arena, const char *version)
{
    return arena_printf(arena, LAB_CACHE "/postgresql/%s/bin", version);
}

enum status lab_postgres_choose(struct arena *arena, struct lab_spec *spec, const char *version,
                                struct error *err)
{
    long major = strtol(version, NULL, 10);
    int parts = count_parts(version);

    if (parts < 1 || parts > 2 || major < PG_OLDEST || major > PG_NEWEST_VALID)
        return error_set(err, STATUS_INVALID,
                         "--postgres takes version %d or later, such as 17 or 17.9, not \"%s\"",
                         PG_OLDEST, version);
    if (parts == 2)
        spec->bin = minor_bin(arena, version);
    else if (spec->version != major)
        spec->bin = NULL;
    spec->version = major;
    return STATUS_OK;
}

enum status lab_postgres_choose_upgrade(struct arena *arena, struct lab_spec *spec,
                                        const char *version, struct error *err)
{
    if (count_parts(version) != 2 || strtol(version, NULL, 10) != spec->version)
        return error_set(
            err, STATUS_INVALID,
            "--upgrade-to takes a minor version of the lab's PostgreSQL %d, not \"%s\"",
            (int) spec->version, version);
    spec->upgrade_bin = minor_bin(arena, version);
    return STATUS_OK;
}

enum status lab_manager_choose(struct lab_spec *spec, const char *version, struct error *err)
{
    if (spec->ha.daemon == NULL)
        return error_set(err, STATUS_INVALID, "the HA manager %s has no versions",
                         spec->ha.manager);
    if (count_parts(version) != 3)
        return error_set(err, STATUS_INVALID, "--%s takes a version such as 4.0.5, not \"%s\"",
                         spec->ha.manager, version);
    spec->ha.version = version;
    return STATUS_OK;
}

const char *lab_manager_package(struct arena *arena, const struct lab_spec *spec)
{
    const char *name = spec->ha.daemon->name;

    return spec->ha.version == NULL ? name : arena_printf(arena, "%s-%s", name, spec->ha.version);
}

const char *const *lab_manager_argv(struct arena *arena, const struct lab_spec *spec)
{
    const char **argv = arena_array(arena, 3, sizeof *argv);

    argv[0] = arena_printf(arena, LAB_CACHE "/%s/bin/%s", lab_manager_package(arena, spec),
                           spec->ha.daemon->name);
    argv[1] = spec->ha.daemon->config;
    return argv;
}
