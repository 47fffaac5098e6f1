/* SPDX-License-Identifier: MIT */
#include "topologies/prometheus_server.h"

#include <ctype.h>
#include <libgen.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"

/* No message quotes the URL, which may hold a password. */
static const char *url_problem(const char *url)
{
    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return "must begin with http:// or https://";
    if (strchr(url, '@') != NULL)
        return "must not hold credentials; use user and password-file, or token-file";
    if (strchr("/:", url[strcspn(url, ":") + strlen("://")]) != NULL)
        return "has no host";
    if (strpbrk(url, "?# \t\r\n") != NULL || strstr(url, "/api/v1/query") != NULL)
        return "must be the server's base URL, such as http://prometheus:9090";
    return NULL;
}

static const char *read_url(const struct yaml_node *mapping, const char *url,
                            struct yaml_errors *errors)
{
    const char *problem = url_problem(url);
    size_t length = strlen(url);

    if (problem != NULL)
        yaml_complain(errors, yaml_get(mapping, "url"), "url %s", problem);
    while (length > 0 && url[length - 1] == '/')
        length--;
    return arena_strndup(errors->arena, url, length);
}

static const char *absolute_path(struct arena *arena, const char *file, const char *path)
{
    if (path == NULL || path[0] == '/')
        return path;
    OWNED_MEMORY char *here = getcwd(NULL, 0);
    const char *directory = dirname(arena_strdup(arena, file));

    if (directory[0] != '/' && here != NULL)
        directory = arena_printf(arena, "%s/%s", here, directory);
    return path_normalized(arena, arena_printf(arena, "%s/%s", directory, path));
}

void prometheus_server_read(struct prometheus_server *server, const struct yaml_node *mapping,
                            const char *file, struct yaml_errors *errors)
{
    if (server->url != NULL)
        server->url = read_url(mapping, server->url, errors);
    server->token_file = absolute_path(errors->arena, file, server->token_file);
    server->password_file = absolute_path(errors->arena, file, server->password_file);
    server->ca = absolute_path(errors->arena, file, server->ca);
    if ((server->user == NULL) != (server->password_file == NULL))
        yaml_complain(errors, mapping, "give both user and password-file, or neither");
    if (server->user != NULL && server->token_file != NULL)
        yaml_complain(errors, mapping, "give either token-file, or user and password-file");
    if (server->ca != NULL && server->url != NULL && strncmp(server->url, "http://", 7) == 0)
        yaml_complain(errors, yaml_get(mapping, "ca"), "ca needs a url that begins with https://");
}

/* ---- the section of a topology ---- */

#define KEY(key, kind, member, ...)                                                                \
    {.name = key, .type = kind, .offset = offsetof(struct topology_prometheus, member), __VA_ARGS__}

const struct yaml_field topology_prometheus_fields[] = {
    PROMETHEUS_SERVER_FIELDS(KEY),
    KEY("labels", YAML_NODE, labels,
        .help = "an alert must have all of these, each with a value or a list of alternatives"),
    KEY("alert-within", YAML_DURATION, alert_within_ms, .minimum = 1000, .maximum = 3600000,
        .help = "time that an alert may take, unless a step states another; default 5m"),
    {.type = YAML_END},
};

/* As an alternative of a regular expression in a PromQL string. */
static void put_value(const struct yaml_node *value, struct buffer *text,
                      struct yaml_errors *errors)
{
    if (value->kind != YAML_SCALAR || strpbrk(value->text, "\r\n") != NULL) {
        yaml_complain(errors, value, "a label has one line of text, or a list of alternatives");
        return;
    }
    for (const char *at = value->text; *at != '\0'; at++)
        buffer_printf(text, "%s%c",
                      *at == '\\'                            ? "\\\\\\"
                      : *at == '"'                           ? "\\"
                      : strchr(".+*?()|[]{}^$", *at) != NULL ? "\\\\"
                                                             : "",
                      *at);
}

static bool is_label_name(const char *name)
{
    const char *at = name;

    while (isalpha((unsigned char) *at) || *at == '_' ||
           (at > name && isdigit((unsigned char) *at)))
        at++;
    return at > name && *at == '\0';
}

static const char *selector_of(const struct yaml_node *labels, struct yaml_errors *errors)
{
    enum { SELECTOR_BYTES_MAX = 1900 }; /* as for the query of a stop condition */
    OWNED_BUFFER struct buffer text = BUFFER(2 * SELECTOR_BYTES_MAX);

    if (labels != NULL && labels->kind != YAML_MAPPING)
        yaml_complain(errors, labels, "labels must be a mapping, such as { cluster: staging }");
    if (labels == NULL || labels->kind != YAML_MAPPING || labels->count == 0)
        return "";
    for (size_t i = 0; i < labels->count; i++) {
        const struct yaml_node *value = labels->items[i];
        size_t alternatives = value->kind == YAML_SEQUENCE ? value->count : 0;

        if (!is_label_name(labels->keys[i]->text))
            yaml_complain(errors, labels->keys[i], "%s is not the name of a Prometheus label",
                          labels->keys[i]->text);
        buffer_printf(&text, "%s%s=~\"", i == 0 ? "{" : ", ", labels->keys[i]->text);
        put_value(alternatives > 0 ? value->items[0] : value, &text, errors);
        for (size_t j = 1; j < alternatives; j++) {
            buffer_puts(&text, "|");
            put_value(value->items[j], &text, errors);
        }
        buffer_puts(&text, "\"");
    }
    if (text.length > SELECTOR_BYTES_MAX)
        yaml_complain(errors, labels, "labels can have up to %d bytes", SELECTOR_BYTES_MAX);
    return arena_printf(errors->arena, "%s}", buffer_text(&text));
}

const struct topology_prometheus *topology_prometheus_read(const struct yaml_node *section,
                                                           const char *file,
                                                           struct yaml_errors *errors)
{
    if (section == NULL)
        return NULL;
    struct topology_prometheus *prometheus = arena_alloc(errors->arena, sizeof *prometheus);

    prometheus->alert_within_ms = ALERT_WITHIN_MS;
    yaml_read(section, topology_prometheus_fields, prometheus, errors);
    prometheus_server_read(&prometheus->server, section, file, errors);
    prometheus->selector = selector_of(prometheus->labels, errors);
    return prometheus;
}
