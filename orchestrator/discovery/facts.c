/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/facts.h"

#include <arpa/inet.h>
#include <string.h>

#include "lib/data/json.h"

const char *found_text(const json_t *object, const char *key)
{
    const char *text = json_text(object, key, "");

    return text[0] != '\0' ? text : NULL;
}

/* Installers set such a command, so that archiving can begin later without a restart. */
static bool does_nothing(struct arena *arena, const char *command)
{
    struct texts idle = texts_words(arena, "true,/bin/true,/usr/bin/true,:,cd .,exit 0", ",");
    struct texts words =
        texts_words(arena, arena_strndup(arena, command, strcspn(command, "#")), " \t;'\"");

    while (words.count > 0 && words.items[words.count - 1][0] == '%')
        words.count--;
    return words.count == 0 || texts_has(idle, texts_join(arena, words, " "));
}

struct found_settings found_settings_read(struct arena *arena, const json_t *answer)
{
    const json_t *values = json_object_get(answer, "settings");
    const json_t *slots = json_object_get(answer, "idle_slots");
    struct found_settings settings = {
        .primary = json_flag(answer, "primary", false),
        .data_bytes = json_number(answer, "data_bytes", 0),
        .system_identifier = json_text(answer, "system_identifier", ""),
        .conninfo_name = found_text(answer, "conninfo_name"),
        .cluster_name = found_text(values, "cluster_name"),
        .listen_addresses = json_text(values, "listen_addresses", ""),
        .synchronous_standby_names = json_text(values, "synchronous_standby_names", ""),
        .synchronous_commit = json_text(values, "synchronous_commit", "on")};

    if (strcmp(json_text(values, "archive_mode", "off"), "off") != 0) {
        const char *command = json_text(values, "archive_command", "");

        settings.archive_command = does_nothing(arena, command) ? NULL : command;
        settings.archive_library = found_text(values, "archive_library");
    }
    for (size_t i = 0; i < json_array_size(slots); i++)
        texts_include(arena, &settings.idle_slots, json_string_value(json_array_get(slots, i)));
    return settings;
}

const struct found_lookup *found_lookup(const struct found_host *host, const char *name)
{
    const struct found_lookup *lookup = host->lookups;

    while (lookup != NULL && !text_equals(lookup->host, name))
        lookup = lookup->next;
    return lookup;
}

const char *found_path(const struct found_host *host, const char *path)
{
    for (const struct found_path *found = host->paths; found != NULL; found = found->next)
        if (text_equals(found->path, path))
            return found->identity;
    return NULL;
}

const char *found_contact(const struct found_host *host)
{
    if (host->server == NULL)
        return NULL;
    return texts_has(host->addresses, host->reported_address) ? host->reported_address
                                                              : texts_at(host->addresses, 0);
}

struct found_host *found_by_address(const struct found_cluster *cluster, const char *address)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (texts_has(cluster->hosts[i]->addresses, address))
            return cluster->hosts[i];
    return NULL;
}

struct ssh_destination found_target_read(struct arena *arena, const char *text)
{
    struct ssh_destination target;

    if (ssh_destination_parse(arena, text, &target, NULL) != STATUS_OK)
        return (struct ssh_destination){.host = text};
    return target;
}

const char *found_target_text(struct arena *arena, struct ssh_destination target)
{
    const char *text = target.host;

    if (target.port != 0)
        text = strchr(text, ':') != NULL ? arena_printf(arena, "[%s]:%d", text, (int) target.port)
                                         : arena_printf(arena, "%s:%d", text, (int) target.port);
    return target.user != NULL ? arena_printf(arena, "%s@%s", target.user, text) : text;
}

const char *found_address_text(struct arena *arena, const char *address)
{
    struct in6_addr bytes;
    char text[INET6_ADDRSTRLEN];

    if (inet_pton(AF_INET6, address, &bytes) != 1)
        return address;
    if (IN6_IS_ADDR_V4MAPPED(&bytes))
        inet_ntop(AF_INET, &bytes.s6_addr[sizeof bytes - sizeof(struct in_addr)], text,
                  sizeof text);
    else
        inet_ntop(AF_INET6, &bytes, text, sizeof text);
    return arena_strdup(arena, text);
}
