/* SPDX-License-Identifier: MIT */
/* Decides whether this cluster can have written the files in its archive. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_ORIGIN_H
#define ORDEAL_ORCHESTRATOR_AUDIT_ORIGIN_H

#include "topologies/ha/members.h"

struct archived_file {
    const char *wal;    /* a segment or history file; of a backup, its first segment */
    int64_t written_s;  /* since 1970, by the storage's clock */
    const char *backup; /* its name; NULL for WAL */
};

struct origin_evidence {
    struct {
        size_t count;
        const struct archived_file *items;
    } files;              /* the base backups, and the WAL of archive.list */
    struct {              /* of a repository, or else of the newest backup */
        const char *name; /* for a message; NULL: unknown */
        uint64_t identifier;
        int64_t version, written_s;
    } system;
    struct ha_state state; /* has a primary, and was read after the files were listed */
    int64_t version;       /* the cluster's major version */
    int64_t accepted_s;    /* archive.accept-until, or 0 */
};

enum origin_kind {
    ORIGIN_OWN,
    ORIGIN_UNCHECKED, /* it is unknown since when no member is on an abandoned timeline */
    ORIGIN_UNDECIDED,
    ORIGIN_FOREIGN
};

struct origin {
    enum origin_kind kind;
    const char *text;  /* about the newest file of that kind; NULL for ORIGIN_OWN */
    int64_t written_s; /* of that file */
    int64_t watch_s;   /* a timeline was abandoned just now: list again after this time; or 0 */
};

/* When initdb ran, which is the upper half of the system identifier. */
int64_t origin_created_s(const struct ha_member *primary);
struct origin origin_decide(struct arena *arena, const struct origin_evidence *evidence);
/*
 * Why an entry of backup_list_describe() is no backup of this cluster, as the rest of a sentence
 * that begins with its name. NULL if nothing says so, or if `primary` is NULL.
 */
const char *origin_backup_problem(const struct ha_member *primary, struct values backup);
/* The entries without such a problem, as a new array. */
json_t *origin_own_backups(const struct ha_member *primary, const json_t *backups);

#endif
