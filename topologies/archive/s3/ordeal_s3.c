/* SPDX-License-Identifier: MIT */
/*
 * ordeal-s3 COMMAND TOOL FILE ARGUMENT...
 *
 * What TOOL (wal-g, pgbackrest) keeps in a bucket, as its own configuration FILE says it:
 *
 *     wal BELOW PATH FROM       names of WAL from segment FROM on, and of histories, into a file
 *     ends BELOW                "obj BYTES TIME NAME", at least for both ends of each timeline
 *     newest BELOW KIND         name of the last segment, history or backup; or nothing
 *     list BEGIN                objects whose names begin so, a line each
 *     exists NAME               its name, or nothing
 *     get NAME PATH             an object into a file
 *     put NAME PATH             a file as an object
 *     duplicate NAME NAME
 *     remove NAME
 *     reach PORT                as JSON, the way to the store, and one through a proxy on that port
 *
 * BELOW is a part of the repository. A program of its own, so that nothing else is linked with an
 * HTTP client.
 *
 * Ends with 78 (EX_CONFIG) where FILE leads to no bucket, with 1 where the store failed.
 */
#include <ctype.h>
#include <curl/curl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/pg/newest_object.h"
#include "lib/pg/wal_segment.h"
#include "topologies/archive/s3/s3.h"

enum { EXIT_USAGE = 64, TIMELINE_DIGITS = 8, KEY_SIZE = 2048, HTTP = 80, HTTPS = 443 };

struct call {
    struct arena *arena;
    const struct archiver *archiver;
    struct s3_place place;
    char **arguments;
};

/* --- listings --------------------------------------------------------------------------------- */

/*
 * Keys sort by timeline and then by position. A listing that meets old segments therefore jumps
 * ahead within their timeline, and costs about one request for each timeline.
 */
struct walk {
    const char *begin;
    const char *from; /* segments before the position of this one are left out; NULL: none */
    bool tails;       /* only the last segments of each timeline are needed */
    struct newest_object *newest; /* gets each object; or else its name is printed: */
    FILE *file;
    size_t omitted; /* characters at the start of each name */
    bool detailed;  /* with its size and time */
};

static bool is_wal(const char *name)
{
    return strspn(path_base(name), "0123456789ABCDEF") == WAL_NAME_SIZE - 1;
}

/* Up to the timeline, which pgBackRest has in the name of the segment's directory, too. */
static const char *timeline_prefix(struct arena *arena, const char *name)
{
    enum { DIRECTORY = 2 * TIMELINE_DIGITS + 1 };
    const char *base = path_base(name);

    if (base - name >= DIRECTORY && strncmp(base - DIRECTORY, base, DIRECTORY - 1) == 0)
        base -= DIRECTORY;
    return arena_strndup(arena, name, (size_t) (base - name) + TIMELINE_DIGITS);
}

/* Bisects for the middle part of the names, which counts 4 GiB, near the end of a timeline. */
static enum status find_tail(const struct call *call, const char *prefix, uint32_t *ret_part,
                             struct error *err)
{
    uint32_t part = 0;

    for (uint32_t bit = UINT32_C(1) << 31; bit != 0; bit >>= 1) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct s3_page page = {0};

        TRY(s3_list(arena, &call->place, prefix, arena_printf(arena, "%s%08X", prefix, part | bit),
                    &page, err));
        if (page.count > 0)
            part |= bit;
    }
    *ret_part = part - (part > 0); /* the last may have only a partial segment */
    return STATUS_OK;
}

/* `after` is the last name of a page, and becomes the one after which the listing goes on. */
static enum status jump(const struct call *call, const struct walk *walk, char after[KEY_SIZE],
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *prefix = timeline_prefix(arena, after), *target = "";
    uint32_t part = 0;

    if (walk->tails) {
        TRY(find_tail(call, prefix, &part, err));
        target = arena_printf(arena, "%s%08X", prefix, part);
    } else if (walk->from != NULL) {
        target = arena_printf(arena, "%s%.8s", prefix, walk->from + TIMELINE_DIGITS);
    }
    if (strcmp(target, after) > 0)
        snprintf(after, KEY_SIZE, "%s", target);
    return STATUS_OK;
}

static void visit(const struct walk *walk, const struct s3_object *object)
{
    if (walk->from != NULL && object_precedes(path_base(object->name), walk->from))
        return;
    if (walk->newest != NULL)
        newest_object_consider(walk->newest, object->name, object->bytes);
    else if (walk->detailed)
        fprintf(walk->file, "obj %lld %s %s\n", (long long) object->bytes, object->modified,
                object->name);
    else if (strlen(object->name) > walk->omitted)
        fprintf(walk->file, "%s\n", object->name + walk->omitted);
}

static enum status walk_store(const struct call *call, const struct walk *walk, struct error *err)
{
    char after[KEY_SIZE] = "";
    const char *jumped = ""; /* in this timeline; another jump would have the same target */

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct s3_page page = {0};

        TRY(s3_list(arena, &call->place, walk->begin, after, &page, err));
        for (size_t i = 0; i < page.count; i++)
            visit(walk, &page.items[i]);
        if (!page.more)
            return STATUS_OK;
        snprintf(after, sizeof after, "%s", page.items[page.count - 1].name);
        if (!is_wal(after) || strcmp(timeline_prefix(arena, after), jumped) == 0)
            continue;
        jumped = timeline_prefix(call->arena, after);
        TRY(jump(call, walk, after, err));
    }
}

static enum status list_wal(struct call *call, struct error *err)
{
    const char *begin = arena_printf(call->arena, "%s/", call->arguments[0]);
    const char *path = call->arguments[1], *from = call->arguments[2];

    if (strlen(from) != WAL_NAME_SIZE - 1)
        return error_set(err, STATUS_INVALID, "%s is not a WAL segment name", from);
    OWNED_FILE FILE *file = fopen(path, "we");
    if (file == NULL)
        return error_system(err, "could not create %s", path);
    const struct walk walk = {.begin = begin, .from = from, .file = file, .omitted = strlen(begin)};
    TRY(walk_store(call, &walk, err));
    return fflush(file) == 0 && !ferror(file) ? STATUS_OK
                                              : error_system(err, "could not write %s", path);
}

static enum status list(struct call *call, struct error *err)
{
    return walk_store(call, &(struct walk){.begin = call->arguments[0], .file = stdout}, err);
}

static enum status list_ends(struct call *call, struct error *err)
{
    const char *begin = arena_printf(call->arena, "%s/", call->arguments[0]);

    return walk_store(
        call, &(struct walk){.begin = begin, .tails = true, .file = stdout, .detailed = true}, err);
}

static enum status newest(struct call *call, struct error *err)
{
    const char *begin = arena_printf(call->arena, "%s/", call->arguments[0]);
    struct newest_object found = {.kind = call->arguments[1], .below = strlen(begin)};
    const struct walk walk = {
        .begin = begin,
        .from = strcmp(found.kind, "history") == 0 ? "FFFFFFFFFFFFFFFFFFFFFFFF" : NULL,
        .tails = strcmp(found.kind, "segment") == 0,
        .newest = &found};

    TRY(walk_store(call, &walk, err));
    printf("%s", found.name);
    return STATUS_OK;
}

/* --- one object ------------------------------------------------------------------------------- */

static enum status exists(struct call *call, struct error *err)
{
    bool there = false;
    enum status status = s3_exists(&call->place, call->arguments[0], &there, err);

    printf("%s", there ? call->arguments[0] : "");
    return status;
}

static enum status get(struct call *call, struct error *err)
{
    const char *path = call->arguments[1];
    FILE *file = fopen(path, "we");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    enum status status = s3_get(&call->place, call->arguments[0], file, err);
    if (fclose(file) != 0 && status == STATUS_OK)
        status = error_system(err, "could not write %s", path);
    return status;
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

/* The agent splits the answer of reach() at spaces, into variables of its own environment. */
static enum status require_host_name(const char *host, struct error *err)
{
    for (const char *at = host; *at != '\0'; at++)
        if (!isalnum((unsigned char) *at) && strchr(".-_:[]", *at) == NULL)
            return error_set(err, STATUS_INVALID,
                             "the endpoint of the object storage is not a valid host name");
    return STATUS_OK;
}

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
    {"wal", 3, list_wal},        {"newest", 2, newest},    {"list", 1, list},
    {"exists", 1, exists},       {"get", 2, get},          {"put", 2, put},
    {"duplicate", 2, duplicate}, {"remove", 1, take_away}, {"reach", 1, reach},
    {"ends", 1, list_ends},
};

static const struct command *find(int argc, char **argv)
{
    for (size_t i = 0; argc > 3 && i < countof(commands); i++)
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
        fputs("usage: ordeal-s3 wal|ends|newest|list|exists|get|put|duplicate|remove|reach"
              " wal-g|pgbackrest FILE ARGUMENT...\n",
              stderr);
        return EXIT_USAGE;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    enum status status = s3_read_config(arena, call.archiver, argv[3], &call.place, &err);
    if (status == STATUS_OK)
        status = command->run == reach ? require_host_name(call.place.host, &err)
                                       : s3_require_key(call.archiver, argv[3], &call.place, &err);
    int failure = status == STATUS_OK ? EXIT_FAILURE : EX_CONFIG;
    if (status == STATUS_OK)
        status = command->run(&call, &err);
    explicit_bzero(&call.place, sizeof call.place);
    curl_global_cleanup();
    if (status != STATUS_OK)
        fprintf(stderr, "ordeal-s3: %s\n", err.message);
    return status == STATUS_OK ? 0 : failure;
}
