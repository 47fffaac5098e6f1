/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/facts.h"

#include <arpa/inet.h>
#include <string.h>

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
    return text_list_has(&host->addresses, host->reported_address)
               ? host->reported_address
               : text_list_at(&host->addresses, 0);
}

struct found_host *found_by_address(const struct found_cluster *cluster, const char *address)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (text_list_has(&cluster->hosts[i]->addresses, address))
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
