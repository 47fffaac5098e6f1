/* SPDX-License-Identifier: MIT */
/* What is known of a cluster at one moment, or why it is not known. The input of the audit. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_FACTS_H
#define ORDEAL_ORCHESTRATOR_AUDIT_FACTS_H

#include "orchestrator/audit/origin.h"
#include "topologies/ha/ha.h"

enum fact_source {
    /* Of the whole cluster: */
    FACT_TOPOLOGY,
    FACT_CONNECTION,       /* the orchestrator can dial, and all addresses are usable */
    FACT_CA,               /* number: days until the certificate expires */
    FACT_CERTIFICATE,      /* the same of the orchestrator's */
    FACT_MANAGER,          /* ha_inspect() accepts the HA manager */
    FACT_MANAGER_SETTINGS, /* facts.ha->settings */
    FACT_MEMBERS,          /* facts.state */
    FACT_PAUSE,            /* number: 1 if the topology's paused-script says so */
    FACT_BACKUPS,          /* json: of backup_list_describe(); number: when, in s since 1970 */
    FACT_ORIGIN,           /* facts.archive */
    FACT_SCRATCH,          /* number: free bytes for a test restore */
    FACT_RESTORER,         /* json: archive.needs of the restoring node */
    FACT_SERVERS,          /* the descriptions of member.h; its rules run once for all members */
    FACT_APPLICATION,      /* json: user-load.logins by the name of the load */
    FACT_CLOCKS,           /* node_facts.clock */
    /* Of each node: */
    FACT_FAULTS,   /* json: fault.list */
    FACT_GREETING, /* json: hello */
    FACT_CONSENT,  /* its policy and its emergency stop let a run begin */
    FACT_HOST,     /* json: node.facts */
    FACT_REWIND,   /* json: ha.rewind-logins; database nodes only */
    FACT_MEMBER,   /* json: postgres.describe; database nodes only */
    FACT_SERVER,   /* json: postgres.preflight; database nodes only */
    FACT_SOURCES
};

enum fact_state { FACT_NOT_ASKED, FACT_FAILED, FACT_KNOWN };

struct fact {
    enum fact_state state;
    const json_t *json;
    int64_t number;
    enum status failure;        /* of the request */
    const char *problem, *hint; /* why it is not known, and what to do; may be NULL */
};

struct node_facts {
    const struct topology_node *node;
    const char *no_session; /* why nothing that needs a session can be asked; NULL: it can */
    struct fact facts[FACT_SOURCES];
    struct {
        bool known;
        int64_t offset_ns, error_ns; /* of its wall clock, from a reference common to all nodes */
    } clock;
};

struct archive_repositories;

struct facts {
    struct arena *arena;
    const struct topology *topology;
    struct ha *ha;
    struct ha_state state;
    struct fact facts[FACT_SOURCES];
    struct {
        struct origin origin;
        struct texts omissions;  /* what could not be checked, and why */
        const char *unexamined;  /* why a part of the cluster's archive was not listed; or NULL */
        const char *allow_lines; /* that a policy lacks for it; or NULL */
    } archive;
    const char *logged_cause; /* "; why" a member does not stream; or NULL */
    int64_t unread_databases; /* whose needs the descriptions lack */
    struct node_facts *nodes; /* in the order of the topology */
};

/* Only the topology is known at first. */
struct facts *facts_new(struct arena *arena, struct ha *ha);
bool fact_is_of_nodes(enum fact_source source);
/* Can this node have a fact of that source at all? */
bool fact_applies(enum fact_source source, const struct topology_node *node);
/* Known if `status` is STATUS_OK, else failed with a copy of the error's texts. */
struct fact fact_of_status(struct arena *arena, enum status status, const struct error *error);
struct fact fact_not_asked(const char *why);

/* These ask through facts->ha->cluster. They fail only when the run is aborted. */
enum status facts_ask_manager(struct facts *facts, struct arena *settings_owner, struct error *err);
/* Waits a few of the HA manager's cycles for it to agree with a healthy cluster. */
enum status facts_ask_members(struct facts *facts, struct error *err);
/* One method without parameters, on every node whose fact is not asked yet and has no `problem`. */
void facts_ask_nodes(struct facts *facts, enum fact_source source, const char *method);
/* The same with parameters, which it takes. */
void facts_ask_nodes_with(struct facts *facts, enum fact_source source, const char *method,
                          json_t *params);
/* After facts_ask_members(). */
void facts_ask_servers(struct facts *facts);
/* What FACT_BACKUPS would be with the archiver of that node. `repositories` may be NULL. */
struct fact facts_backups_on(const struct facts *facts, const char *node,
                             struct archive_repositories *repositories);
/* Those of FACT_BACKUPS that belong to this cluster. */
const json_t *facts_own_backups(const struct facts *facts);
/* Says that there are none, and why the newest one that is listed does not count. */
const char *facts_no_backup_text(const struct facts *facts);
/* These do nothing if the topology has no archive. */
void facts_ask_backups(struct facts *facts);
void facts_ask_scratch(struct facts *facts);
void facts_ask_restorer(struct facts *facts); /* after facts_ask_servers() */
/* Does the HA manager rewind a former primary, with logins that its agents can try? */
bool facts_manager_rewinds(const struct facts *facts);
/* The node's answer to postgres.preflight; NULL if it is unknown, or `node` is NULL. */
const struct postgres_preflight_reply *facts_preflight(const struct facts *facts,
                                                       const struct topology_node *node);
/* The primary's archive_timeout, which limits the archive's RPO; 0: off, unknown or no archive. */
int64_t facts_archive_rpo_ms(const struct facts *facts);
/* The setting by which the workload's commits wait for no standby; NULL if none is known. */
const char *facts_asynchronous(const struct facts *facts);

#endif
