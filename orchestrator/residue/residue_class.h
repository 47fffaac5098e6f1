/* SPDX-License-Identifier: MIT */
/*
 * Insides of residue.c: what it knows of each section of a fingerprint. A new section gets one
 * entry in residue_host.c, residue_network.c, residue_postgres.c or residue_manager.c, and a line
 * in docs/recover.md.
 */
#ifndef ORDEAL_ORCHESTRATOR_RESIDUE_CLASS_H
#define ORDEAL_ORCHESTRATOR_RESIDUE_CLASS_H

#include "faults/manager.h"
#include "orchestrator/residue/residue.h"

/* In a recorded difference, the error follows in parentheses. */
#define RESIDUE_NO_SERVER "could not check PostgreSQL"

enum { RESIDUE_ADDED = 1, RESIDUE_REMOVED = 2, RESIDUE_CHANGED = 4, RESIDUE_ANY = 7 };

struct residue_item {
    const struct residue_question *question;
    struct arena *arena;
    const struct node_manager *owner; /* of the section, if that is a manager's configuration */
    const char *key;
    unsigned change;                      /* one of the above */
    bool known;                           /* somebody looked at the section before */
    const json_t *before, *after;         /* NULL when it was, or is, not there */
    const json_t *all_before, *all_after; /* the whole sections; never NULL */
};

struct residue_class {
    const char *name; /* of the section */
    unsigned reports; /* which changes are residue */
    bool cluster;     /* compared between the primary of before and the one of now */
    /* Each may be NULL. natural: no residue after all. ours: by its name. alone: counts also when
     * nobody looked before; without it nothing does. what: without it the name and the key. */
    bool (*natural)(const struct residue_item *item);
    bool (*ours)(const struct residue_item *item);
    bool (*alone)(const struct residue_item *item);
    const char *(*what)(const struct residue_item *item);
    const char *(*remedy)(const struct residue_item *item);
};

/* Each ends with an entry without a name. */
extern const struct residue_class residue_host_classes[], residue_network_classes[],
    residue_postgres_classes[];

/* A member of the item as it is, or as it was when it is gone. */
const char *residue_member(const struct residue_item *item, const char *name);
const char *residue_old(const struct residue_item *item, const char *name);
/* Equal in all members that are compared; either may be NULL. */
bool residue_same(const json_t *left, const json_t *right);
bool residue_named_ours(const char *name); /* begins with "ordeal" */

/* ---- residue_boot.c ---- */
bool residue_rebooted(const struct residue_question *question);
/* The node has booted since, and that explains this difference unless the item is Ordeal's. */
bool residue_is_of_boot(const char *class, const struct residue_item *item);
/* A path of the item's disk that no boot changes; NULL: none is known. */
const char *residue_disk_link(const json_t *item);
/* A copy of `before`, or NULL, in which each disk has its present name, or its link if it is gone.
 */
json_t *residue_with_present_names(const struct residue_question *question);

/* ---- residue_manager.c ---- */
struct residue_class residue_config_class(struct arena *arena, const struct node_manager *manager);
/* Why that configuration cannot be compared on this node; NULL: it can, or need not. */
const char *residue_config_unknown(struct arena *arena, const struct node_manager *manager,
                                   const struct residue_question *question);
/* The manager that wrote this item of file_settings, even if the topology names none; or NULL. */
const struct node_manager *residue_writer(struct arena *arena, const json_t *line);
/* The item is a slot that the manager creates on every member. */
bool residue_is_permanent_slot(const struct residue_item *item);
/* A manager's command, with the cluster's and this member's name. */
const char *residue_for_member(const struct residue_item *item, const char *command);

#endif
