/* SPDX-License-Identifier: MIT */
/* For the commands that also work through a connection string, and those that run actions. */
#ifndef ORDEAL_ORCHESTRATOR_CLI_ACCESS_H
#define ORDEAL_ORCHESTRATOR_CLI_ACCESS_H

#include "orchestrator/cli/files.h"

/* clang-format off */
#define OPTION_URL                                                                                 \
    {.name = "url", .group = FOR_URL, .value = "URL",                                              \
     .help = "libpq connection string of a server without agents, instead of a topology"}
#define CONNECTION_OPTIONS                                                                         \
    {.name = "password-command", .group = FOR_URL, .value = "COMMAND",                             \
     .help = "shell command that prints the password or token"},                                   \
    {.name = "max-connections", .group = FOR_URL, .value = "N",                                    \
     .help = "most connections to use (default: half of the free ones)"},                          \
    {.name = "max-outage", .group = FOR_URL, .value = "DURATION",                                  \
     .help = "fail on a longer write outage (default: only report it)"},                           \
    {.name = "durability", .group = FOR_URL, .value = "PROMISE",                                   \
     .help = "quorum, no-loss (default), local or none"},                                          \
    {.name = "moves-disk", .group = FOR_URL,                                                       \
     .help = "the service fails over by moving its disk, without a promotion"},                    \
    {.name = "yes", .group = FOR_URL, .letter = 'y',                                               \
     .help = "do not ask before writing"}
#define OPTION_MEMBER                                                                              \
    {.name = "member", .group = FOR_URL, .value = "HOST:PORT",                                     \
     .help = "also probe this server directly; repeat it for each member"}
#define ACTION_OPTIONS                                                                             \
    {.name = "action", .group = FOR_ACTIONS, .value = "NAME=COMMAND",                              \
     .help = "shell command for the steps `action: NAME`; may be repeated"},                       \
    {.name = "undo", .group = FOR_ACTIONS, .value = "NAME=COMMAND",                                \
     .help = "shell command that undoes that action, even if ordeal is killed"},                   \
    {.name = "wait-for-failover", .group = FOR_ACTIONS, .value = "DURATION",                       \
     .help = "longest wait for a failover to begin after its action (default: 10m)"},              \
    {.name = "watch-for", .group = FOR_ACTIONS, .value = "DURATION",                               \
     .help = "after the last action, watch until there is no outage for so long (default: 30s)"},  \
    {.name = "watch-limit", .group = FOR_ACTIONS, .value = "DURATION",                             \
     .help = "stop watching after this time, even if outages recur (default: 10m)"}
#define ACCESS_OPTIONS OPTION_TOPOLOGY, OPTION_URL, CONNECTION_OPTIONS, OPTION_MEMBER
/* clang-format on */

/*
 * The topology with these options applied. `name` is a connection string, a lab or a file; NULL:
 * --url, -t or the running lab. The server of a connection string is contacted, and shown.
 */
enum status access_topology(struct arena *arena, const struct invocation *invocation,
                            const char *name, struct topology **ret_topology, struct error *err);
/* Reads NAME=COMMAND, the value of that option. */
enum status access_named_command(struct arena *arena, const char *option, const char *text,
                                 struct topology_action *ret_action, struct error *err);
enum status access_actions(struct arena *arena, const struct invocation *invocation,
                           struct topology *topology, struct error *err);
/* Where no node policy protects the server: refuses production, shows the load, and asks. */
enum status access_confirm(const struct invocation *invocation, const struct topology *topology,
                           const struct scenario *const *scenarios, size_t count,
                           struct error *err);

#endif
