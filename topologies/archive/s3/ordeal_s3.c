/* SPDX-License-Identifier: MIT */
/*
 * ordeal-s3 COMMAND TOOL FILE ARGUMENT...
 *
 * What TOOL (wal-g, pgbackrest) keeps in a bucket, as its own configuration FILE says it:
 *
 *     copy BELOW FROM FOLDER    WAL from segment FROM on, and all histories, into a folder
 *     newest BELOW KIND         name of the last segment, history or backup; or nothing
 *     list BEGIN                objects whose names begin so, a line each
 *     exists NAME               its name, or nothing
 *     get NAME PATH             an object into a file
 *     put NAME PATH             a file as an object
 *     duplicate NAME NAME
 *     remove NAME
 *     reach PORT                as JSON, the way to the store, and one through a proxy on that port
 *
 * BELOW is a part of the repository. What a folder has already stays: a second copy brings what is
 * new. A program of its own, so that nothing else is linked with an HTTP client.
 *
 * Ends with 78 (EX_CONFIG) where FILE leads to no bucket, with 1 where the store failed.
 */
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/pg/newest_object.h"
#include "lib/pg/wal_segment.h"
#include "topologies/archive/s3/s3.h"

enum { EXIT_USAGE = 64, TIMELINE_DIGITS = 8, HTTP = 80, HTTPS = 443 };

struct call {
    struct arena *arena;
    const struct archiver *archiver;
    struct s3_place place;
    char **arguments;
};

/* --- copy ------------------------------------------------------------------------------------- */

/* Segments of earlier positions are the only names that can be told to be of no use. */
static bool is_earlier(const char *name, const char *from)
{
    const char *slash = strrchr(name, '/'), *base = slash != NULL ? slash + 1 : name;

    return strspn(base, "0123456789ABCDEF") >= WAL_NAME_SIZE - 1 &&
           strncmp(base + TIMELINE_DIGITS, from + TIMELINE_DIGITS,
                   WAL_NAME_SIZE - 1 - TIMELINE_DIGITS) < 0;
}

/* The folders of a file, below one that is there. */
static enum status make_folders(struct arena *arena, const char *folder, const char *name,
                                struct error *err)
{
    for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const char *path = arena_printf(arena, "%s/%.*s", folder, (int) (slash - name), name);
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            return error_system(err, "could not create %s", path);
    }
    return STATUS_OK;
}

static enum status get_into(const struct s3_place *place, const char *name, const char *path,
                            struct error *err)
{
    FILE *file = fopen(path, "we");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    enum status status = s3_get(place, name, file, err);
    if (fclose(file) != 0 && status == STATUS_OK)
        status = error_system(err, "could not write %s", path);
    return status;
}

/* Under its name only when it is whole. */
static enum status copy_one(const struct s3_place *place, const struct s3_object *object,
                            const char *name, const char *folder, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", folder, name);
    const char *part = arena_printf(arena, "%s/.part", folder);
    struct stat info;

    if (stat(path, &info) == 0 && info.st_size == object->bytes)
        return STATUS_OK;
    enum status status = make_folders(arena, folder, name, err);
    if (status == STATUS_OK)
        status = get_into(place, object->name, part, err);
    if (status == STATUS_OK && rename(part, path) != 0)
        status = error_system(err, "could not rename %s", part);
    return status;
}

static enum status copy(struct call *call, struct error *err)
{
    const char *below = call->arguments[0], *from = call->arguments[1];
    struct s3_object *objects = NULL;
    size_t count = 0;

    if (strlen(from) != WAL_NAME_SIZE - 1)
        return error_set(err, STATUS_INVALID, "%s is not a WAL segment name", from);
    const char *begin = arena_printf(call->arena, "%s/", below);
    enum status status = s3_list(call->arena, &call->place, begin, &objects, &count, err);
    for (size_t i = 0; i < count && status == STATUS_OK; i++)
        if (!is_earlier(objects[i].name, from))
            status = copy_one(&call->place, &objects[i], objects[i].name + strlen(below) + 1,
                              call->arguments[2], err);
    return status;
}

/* --- one object ------------------------------------------------------------------------------- */

static enum status list(struct call *call, struct error *err)
{
    struct s3_object *objects = NULL;
    size_t count = 0;
    enum status status =
        s3_list(call->arena, &call->place, call->arguments[0], &objects, &count, err);

    for (size_t i = 0; i < count; i++)
        printf("%s\n", objects[i].name);
    return status;
}

static enum status newest(struct call *call, struct error *err)
{
    const char *begin = arena_printf(call->arena, "%s/", call->arguments[0]);
    struct newest_object found = {.kind = call->arguments[1], .below = strlen(begin)};
    struct s3_object *objects = NULL;
    size_t count = 0;
    enum status status = s3_list(call->arena, &call->place, begin, &objects, &count, err);

    for (size_t i = 0; i < count; i++)
        newest_object_consider(&found, objects[i].name, objects[i].bytes);
    printf("%s", found.name);
    return status;
}

static enum status exists(struct call *call, struct error *err)
{
    bool there = false;
    enum status status = s3_exists(&call->place, call->arguments[0], &there, err);

    printf("%s", there ? call->arguments[0] : "");
    return status;
}

static enum status get(struct call *call, struct error *err)
{
    return get_into(&call->place, call->arguments[0], call->arguments[1], err);
}

static enum status put(struct call *call, struct error *err)
{
    const char *path = call->arguments[1];
    OWNED_FILE FILE *file = fopen(path, "re");

    return file != NULL ? s3_put(&call->place, call->arguments[0], file, err)
                        : error_system(err, "could not read %s", path);
}

static enum status duplicate(struct call *call, struct error *err)
{
    return s3_duplicate(&call->place, call->arguments[0], call->arguments[1], err);
}

static enum status take_away(struct call *call, struct error *err)
{
    return s3_remove(&call->place, call->arguments[0], err);
}

/* --- the way there ---------------------------------------------------------------------------- */

static enum status reach(struct call *call, struct error *err)
{
    const struct s3_place *place = &call->place;
    const char *port = strrchr(place->host, ':');

    if (place->detour[0] != '\0')
        return error_set(err, STATUS_UNSUPPORTED,
                         "the object storage is already accessed through %s", place->detour);
    const struct archive_use use = {.host = place->host, .port = call->arguments[0]};
    json_t *answer = json_pack("{s:i, s:b, s:s*, s:s, s:b}", "port",
                               port != NULL ? (int) strtol(port + 1, NULL, 10)
                               : place->tls ? HTTPS
                                            : HTTP,
                               "tls", place->tls, "ca", place->ca, "through",
                               archiver_command(call->arena, call->archiver->through, &use),
                               "through_tls", call->archiver->through_tls);

    if (answer == NULL)
        return error_set(err, STATUS_INVALID, "the archiver's settings are not valid UTF-8");
    json_dumpf(answer, stdout, JSON_COMPACT);
    json_decref(answer);
    return STATUS_OK;
}

/* --- commands --------------------------------------------------------------------------------- */

static const struct command {
    const char *name;
    int arguments; /* behind TOOL and FILE */
    enum status (*run)(struct call *call, struct error *err);
} commands[] = {
    {"copy", 3, copy},           {"newest", 2, newest},    {"list", 1, list},
    {"exists", 1, exists},       {"get", 2, get},          {"put", 2, put},
    {"duplicate", 2, duplicate}, {"remove", 1, take_away}, {"reach", 1, reach},
};

static const struct command *find(int argc, char **argv)
{
    for (size_t i = 0; argc > 3 && i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(commands[i].name, argv[1]) == 0 && commands[i].arguments == argc - 4)
            return &commands[i];
    return NULL;
}

int main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct command *command = find(argc, argv);
    struct call call = {.arena = arena,
                        .archiver = command != NULL ? archiver_find(argv[2]) : NULL,
                        .arguments = argv + 4};
    struct error err = {0};

    if (call.archiver == NULL) {
        fputs("usage: ordeal-s3 copy|newest|list|exists|get|put|duplicate|remove|reach"
              " wal-g|pgbackrest FILE ARGUMENT...\n",
              stderr);
        return EXIT_USAGE;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    enum status status = s3_read_config(arena, call.archiver, argv[3], &call.place, &err);
    if (status == STATUS_OK && command->run != reach)
        status = s3_require_key(call.archiver, argv[3], &call.place, &err);
    int failure = status == STATUS_OK ? EXIT_FAILURE : EX_CONFIG;
    if (status == STATUS_OK)
        status = command->run(&call, &err);
    explicit_bzero(&call.place, sizeof call.place);
    curl_global_cleanup();
    if (status != STATUS_OK)
        fprintf(stderr, "ordeal-s3: %s\n", err.message);
    return status == STATUS_OK ? 0 : failure;
}
