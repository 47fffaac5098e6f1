/* SPDX-License-Identifier: MIT */
/*
 * The list `allow` of a node's policy: the commands that the agent runs and the files that it reads
 * for an orchestrator (docs/agent.md).
 *
 * A list is a JSON array of entries. An entry is an object with one member, whose name is the use
 * and whose value is a text or an argv: {"service": ["systemctl", "start", "postgresql"]}.
 * The agent and the orchestrator derive entries from requests with the same function.
 */
#ifndef ORDEAL_FAULTS_ALLOW_LIST_H
#define ORDEAL_FAULTS_ALLOW_LIST_H

#include <jansson.h>

#include "lib/data/yaml.h"

/* In an argument of an entry, it stands for the name of any backup. */
#define ALLOW_ANY_BACKUP "{backup}"

/* Appends the entries that the request needs, except those that `list` already allows. */
void allow_list_add(json_t *list, const char *method, const json_t *params);
/* A new list of the entries of `needed` that `list` does not allow. */
json_t *allow_list_missing(const json_t *list, const json_t *needed);

/* The list of a policy file; it belongs to the arena of `errors`. */
const json_t *allow_list_read(const struct yaml_node *node, struct yaml_errors *errors);
/* The lines below `allow:` in that file. */
const char *allow_list_lines(struct arena *arena, const json_t *list);
/* An entry for a message or a journal. It omits a command's arguments, which may be secret. */
const char *allow_entry_name(struct arena *arena, const json_t *entry);

#endif
