/* SPDX-License-Identifier: MIT */
#include "topologies/ha/role_text.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/pg/fork_failure.h"

const char *role_text_of_member(const struct ha_member *member)
{
    if (!member->running)
        return fork_failure_text(member->server.refusal) != NULL ? "cannot fork" : "down";
    if (member->primary)
        return "primary";
    if (member->delayed)
        return "delayed standby";
    return member->sync ? "sync standby" : "standby";
}

const char *role_text_of_node(const struct topology_node *node)
{
    static const struct {
        unsigned role;
        const char *text;
    } roles[] = {{ROLE_DATABASE, "database"},
                 {ROLE_CLIENT, "client"},
                 {ROLE_PROXY, "proxy"},
                 {ROLE_DCS, "dcs"},
                 {ROLE_POWER, "power"}};

    for (size_t i = 0; i < countof(roles); i++)
        if ((node->roles & roles[i].role) != 0)
            return roles[i].text;
    return "other";
}

/* The SQLSTATE is the same while it starts, so only the server's message tells. */
bool role_is_stopping(const struct ha_member *member)
{
    return ha_starting(member) && member->server.error != NULL &&
           strstr(member->server.error, "the database system is shutting down") != NULL;
}
