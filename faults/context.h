/* SPDX-License-Identifier: MIT */
/* What the agent gives a fault: the node, its cluster and the operations that a fault may call. */
#ifndef ORDEAL_FAULTS_CONTEXT_H
#define ORDEAL_FAULTS_CONTEXT_H

#include <jansson.h>
#include <stdint.h>
#include <string.h>
#include <sys/types.h>

#include "faults/cluster.h"
#include "lib/base/error.h"

/* A volume under test: a fault touches no other. */
struct fault_volume {
    const char *name, *path; /* "data", absolute path */
};

struct fault_database; /* faults/database.h */

/* What archives the WAL, as the topology has it. */
struct fault_archive {
    const char *tool, *config; /* "wal-g"; its configuration on the node */
    const char *files; /* folder in which this node sees the repository; NULL: in a bucket */
    const char *wal, *backups; /* below the repository */
    const json_t *back_up;     /* argv by which a database node makes a base backup */
    const json_t *show;        /* argv that prints the object named after it; NULL: there is none */
    const char *owner;         /* the user who runs it */
    const char *push;          /* an archive_command that uses it */
};

/* The WAL of a stopped server whose volume's files are in another directory. */
struct fault_old_wal {
    const char *top;
    int files;              /* that directory */
    const char *const *env; /* of that server, up to NULL */
    uint64_t fork_lsn;      /* where the primary's history leaves its own; 0: it does not */
};

struct fault_context {
    const char *node;           /* the node this runs on */
    const char *uid;            /* of the fault: [a-z0-9-]{1,40}, unique for ever */
    int64_t deadline_ns;        /* boot time; every call returns by then */
    const char *data_directory; /* of PostgreSQL on this node; NULL on others */
    const char *container_data; /* the same inside its container; NULL: it runs on the host */
    int database_port;
    const struct fault_database *database; /* NULL: no PostgreSQL known */
    const struct fault_archive *archive;   /* NULL: none */
    struct fault_ha ha;
    const char *endpoint; /* the host that clients connect to; NULL: the members themselves */
    pid_t own_session;    /* backend of Ordeal's that only looks: the last to be chosen; 0: none */
    const char *control_address; /* the orchestrator's end of the control connection */
    int control_port;            /* the agent's listening port */
    /* [{node, client?, server?, port?}]: the nodes that are controlled through SSH; NULL: none */
    const json_t *tunnels;
    size_t peer_count;
    const struct fault_peer *peers; /* every node of the topology, this one included */
    size_t volume_count;
    const struct fault_volume *volumes; /* of this node, as the topology lists them */
    const char *sysfs;                  /* NULL: "/sys"; tests have one of their own */
    const char *sysrq; /* NULL: "/proc/sysrq-trigger"; tests have one of their own */
    /*
     * Power driver of the topology (executor EXECUTE_POWER only, else NULL): `word` is off, cut or
     * on; returns when the node is really in that state.
     */
    enum status (*power)(void *argument, const char *word, const char *node, int64_t deadline_ns,
                         struct error *err);
    void *argument;
    bool in_advance; /* supported() is asked before the run, which may yet start the target */
    bool power_cuts; /* it knows the word cut, which a topology may leave out */
    /*
     * Where inject() tells, when it knows, the boot time from which nothing of this node's
     * PostgreSQL could answer anybody: clients see that later. It counts once the effect was seen.
     * Or NULL.
     */
    int64_t *ret_silenced_ns;
    /*
     * Where an inject() that prepares for long tells the last boot time at which the fault had not
     * taken effect (context_preparing()), and one that goes on for long after the effect tells when
     * it saw that. Or NULL.
     */
    int64_t *ret_onset_ns, *ret_effect_ns;
    bool *ret_unchanged; /* see before_change(); or NULL */
    /* By which inject() tells the guardian that its preparation has advanced. Or NULL. */
    enum status (*advanced)(const void *argument, struct error *err);
    const void *advanced_argument;
    bool undone;       /* undo() is over, and observe() is asked what is left of the effect */
    bool copy_kept;    /* another member is stopped, and keeps the last copy */
    bool holds_quorum; /* without this member, no commit is acknowledged */
    /*
     * Stops the PostgreSQL of this node in good order and starts it again; leaves one that is down
     * alone, unless an earlier call died in between. An HA manager that can do it is asked to.
     * NULL where Ordeal may not, and the manager cannot.
     */
    enum status (*restart)(void *argument, int64_t deadline_ns, struct error *err);
    void *restart_argument;
    /* Archives what that server had not, or else keeps it beside its data directory. */
    enum status (*save_wal)(const struct fault_context *context, const struct fault_old_wal *wal,
                            struct error *err);

    /* fault.c sets these for each call: */
    struct arena *arena; /* lasts until the call has returned and its record is written */
    const struct fault_params *params; /* for inject() and observe(), with fault.params_key */
};

/* NULL for an unknown name. */
static inline const struct fault_peer *context_peer(const struct fault_context *context,
                                                    const char *name)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].name, name) == 0)
            return &context->peers[i];
    return NULL;
}

/*
 * For a call of inject() that precedes its first change, or is that change and fails as a whole:
 * after its failure the record is closed without an undo, which may need what the call has lacked.
 */
static inline enum status before_change(const struct fault_context *context, enum status status)
{
    if (status != STATUS_OK && context->ret_unchanged != NULL)
        *context->ret_unchanged = true;
    return status;
}

/* The fault had not taken effect at `at_ns`. A failover is timed from the last such instant. */
static inline void context_preparing(const struct fault_context *context, int64_t at_ns)
{
    if (context->ret_onset_ns != NULL)
        *context->ret_onset_ns = at_ns;
}

#endif
