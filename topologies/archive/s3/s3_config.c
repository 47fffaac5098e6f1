/* SPDX-License-Identifier: MIT */
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/archive/s3/s3.h"

enum { LINE_SIZE = 1024 };

static const char blank[] = " \t\r\n";

/* Without blanks, quotes and a comma around it, in place. */
static char *bare(char *text)
{
    text += strspn(text, " \t\"'");
    size_t length = strlen(text);
    while (length > 0 && strchr(" \t\r\n\"',", text[length - 1]) != NULL)
        length--;
    text[length] = '\0';
    return text;
}

/* The sections of an INI file, "[name]" and "[name:command]": all but "global" are a cluster's. */
struct sections {
    char cluster[LINE_SIZE]; /* the last such one */
    bool several;            /* clusters */
    bool inside;             /* the last section of all is a cluster's */
};

static void enter_section(struct sections *sections, char *line)
{
    char *name = line + 1;

    name[strcspn(name, ":]")] = '\0';
    sections->inside = strcmp(name, "global") != 0;
    if (!sections->inside)
        return;
    if (sections->cluster[0] != '\0' && strcmp(sections->cluster, name) != 0)
        sections->several = true;
    snprintf(sections->cluster, sizeof sections->cluster, "%s", name);
}

/* "" where the file does not have it. What a cluster's section says outranks what is said for all.
 */
static enum status read_one(const char *path, const char *name, char *value, size_t size,
                            struct error *err)
{
    char line[LINE_SIZE];
    struct sections sections = {0};
    bool of_cluster = false;
    OWNED_FILE FILE *file = fopen(path, "re");

    value[0] = '\0';
    if (file == NULL)
        return error_system(err, "could not read %s", path);
    while (name != NULL && fgets(line, sizeof line, file) != NULL) {
        char *at = line + strspn(line, blank);
        size_t end = strcspn(at, ":=");
        if (*at == '[')
            enter_section(&sections, at);
        if (*at == '#' || *at == '[' || at[end] == '\0')
            continue;
        at[end] = '\0';
        if (strcmp(bare(at), name) != 0 || (of_cluster && !sections.inside))
            continue;
        snprintf(value, size, "%s", bare(at + end + 1));
        of_cluster = sections.inside;
    }
    explicit_bzero(line, sizeof line);
    if (of_cluster && sections.several)
        return error_set(err, STATUS_UNSUPPORTED,
                         "%s configures several clusters and sets %s per cluster", path, name);
    return STATUS_OK;
}

static enum status read_ini(const struct archiver_s3 *names, const char *path, json_t *settings,
                            struct error *err)
{
    const char *const wanted[] = {names->bucket, names->path,   names->endpoint, names->path_style,
                                  names->key,    names->secret, names->region,   names->ca,
                                  names->detour, names->port};
    char value[LINE_SIZE];
    enum status status = STATUS_OK;

    for (size_t i = 0; i < countof(wanted) && status == STATUS_OK; i++) {
        status = read_one(path, wanted[i], value, sizeof value, err);
        if (wanted[i] != NULL)
            json_object_set_new(settings, wanted[i], json_string_nocheck(value));
    }
    explicit_bzero(value, sizeof value);
    return status;
}

/* "" where the archiver has no such setting, or it is not set. */
static const char *setting(const json_t *settings, const char *name)
{
    return name != NULL ? json_text(settings, name, "") : "";
}

/* "a/b/" or "". */
static const char *as_prefix(struct arena *arena, const char *path)
{
    path += strspn(path, "/");
    size_t length = strlen(path);
    while (length > 0 && path[length - 1] == '/')
        length--;
    return length > 0 ? arena_printf(arena, "%.*s/", (int) length, path) : "";
}

/* "s3://bucket/some/path" or "bucket", and a path of its own. */
static void split(struct arena *arena, const char *place, const char *path, const char **ret_bucket,
                  const char **ret_prefix)
{
    static const char scheme[] = "s3://";

    if (strncmp(place, scheme, strlen(scheme)) == 0)
        place += strlen(scheme);
    size_t length = strcspn(place, "/");
    *ret_bucket = arena_strndup(arena, place, length);
    *ret_prefix = as_prefix(arena, path[0] != '\0' ? path : place + length);
}

/* "https://host:port", "host", or nothing: AWS. */
static void read_endpoint(struct arena *arena, const char *endpoint, const char *port,
                          struct s3_place *place)
{
    static const char clear[] = "http://";
    const char *host = strstr(endpoint, "://");

    place->tls = strncmp(endpoint, clear, strlen(clear)) != 0;
    host = host != NULL ? host + strlen("://") : endpoint;
    place->host = *host != '\0' ? arena_strndup(arena, host, strcspn(host, "/"))
                                : arena_printf(arena, "s3.%s.amazonaws.com", place->region);
    if (port[0] != '\0' && strchr(place->host, ':') == NULL)
        place->host = arena_printf(arena, "%s:%s", place->host, port);
}

static const char *url_of(struct arena *arena, const struct s3_place *place, const char *bucket)
{
    const char *scheme = place->tls ? "https" : "http";

    return place->path_style ? arena_printf(arena, "%s://%s/%s", scheme, place->host, bucket)
                             : arena_printf(arena, "%s://%s.%s", scheme, bucket, place->host);
}

enum status s3_require_key(const struct archiver *archiver, const char *path,
                           const struct s3_place *place, struct error *err)
{
    if (place->temporary)
        return error_set(err, STATUS_UNSUPPORTED, "%s sets %s or %s, which only %s can use", path,
                         archiver->s3.role, archiver->s3.token, archiver->name);
    if (place->key[0] != '\0' && place->secret[0] != '\0')
        return STATUS_OK;
    return error_set(err, STATUS_UNSUPPORTED, "%s must set both %s and %s", path, archiver->s3.key,
                     archiver->s3.secret);
}

static void read_access(const struct archiver_s3 *names, const json_t *settings,
                        struct s3_place *place)
{
    const char *region = setting(settings, names->region), *ca = setting(settings, names->ca);
    const char *style = setting(settings, names->path_style);

    place->key = setting(settings, names->key);
    snprintf(place->secret, sizeof place->secret, "%s", setting(settings, names->secret));
    place->temporary =
        *setting(settings, names->role) != '\0' || *setting(settings, names->token) != '\0';
    place->region = region[0] != '\0' ? region : "us-east-1";
    place->ca = ca[0] != '\0' ? ca : NULL;
    place->path_style = strcmp(style, "true") == 0 || strcmp(style, "path") == 0;
    place->detour = setting(settings, names->detour);
}

static void read_location(struct arena *arena, const struct archiver_s3 *names,
                          const json_t *settings, struct s3_place *place)
{
    const char *below = setting(settings, names->path), *prefix;

    if (below[0] == '\0' && names->usual_path != NULL)
        below = names->usual_path;
    split(arena, setting(settings, names->bucket), below, &place->bucket, &prefix);
    place->prefix =
        arena_printf(arena, "%s%s", prefix, as_prefix(arena, setting(settings, names->subfolder)));
    read_endpoint(arena, setting(settings, names->endpoint), setting(settings, names->port), place);
    place->url = url_of(arena, place, place->bucket);
}

enum status s3_read_config(struct arena *arena, const struct archiver *archiver, const char *path,
                           struct s3_place *ret_place, struct error *err)
{
    const struct archiver_s3 *names = &archiver->s3;
    json_t *settings = json_own(arena, json_object());

    if (path[0] == '\0')
        return error_set(err, STATUS_UNSUPPORTED,
                         "%s gets its storage settings from its environment, and Ordeal reads them "
                         "only from archive.config",
                         archiver->name);

    TRY(archiver->read_settings != NULL ? archiver->read_settings(path, settings, err)
                                        : read_ini(names, path, settings, err));
    if (*setting(settings, names->bucket) == '\0')
        return error_set(err, STATUS_UNSUPPORTED, "%s does not set %s", path, names->bucket);
    if (*setting(settings, names->customer_key) != '\0')
        return error_set(
            err, STATUS_UNSUPPORTED,
            "%s sets %s: with a customer-provided key, only %s can access the objects, "
            "and not through a proxy",
            path, names->customer_key, archiver->name);
    read_access(names, settings, ret_place);
    read_location(arena, names, settings, ret_place);
    return STATUS_OK;
}
