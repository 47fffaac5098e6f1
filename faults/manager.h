/* SPDX-License-Identifier: MIT */
/*
 * An HA manager as a node sees it; topologies/ha/ha.h has the orchestrator's side. Each one has a
 * directory and a line in managers.def. Other code asks for a capability, and an API port or a DCS
 * implies none. Only `name` and `title` are required; the members of a group come together.
 */
#ifndef ORDEAL_FAULTS_MANAGER_H
#define ORDEAL_FAULTS_MANAGER_H

#include "faults/context.h"
#include "faults/tables.h"
#include "lib/base/arena.h"

/* The database node on which this code runs. */
struct managed_node {
    struct fault_api api;
    const struct fault_peer *member;
    const char *data_directory; /* NULL: it serves no database */
};

struct node_manager {
    /* Its daemon (fault_ha.process), its log source, and its key in records and fingerprints. */
    const char *name;
    const char *title; /* for messages */

    /* Restarts a running PostgreSQL, and waits until it accepts connections. */
    enum status (*restart)(const struct managed_node *node, int64_t deadline_ns, struct error *err);
    /* The watchdog device that a process of the daemon has open, or NULL. */
    enum status (*watchdog)(struct arena *arena, pid_t pid, const char **ret_device,
                            struct error *err);
    /* Each gives the reply of its method in lib/protocol/ha.def. */
    enum status (*request)(const struct managed_node *node, const char *path, int64_t deadline_ns,
                           json_t **ret_reply, struct error *err);
    enum status (*switchover)(const struct managed_node *node, const char *leader,
                              const char *candidate, int64_t deadline_ns, json_t **ret_reply,
                              struct error *err);
    enum status (*rewind_logins)(const struct managed_node *node, int64_t deadline_ns,
                                 json_t **ret_reply, struct error *err);
    /*
     * What it configures differently by role, with secrets: {"settings": {NAME: BY_ROLE}, "files":
     * {"pg_hba.conf": BY_ROLE}}, where BY_ROLE is {"primary": VALUE, "standby": VALUE}. A setting's
     * value is a text or null. A file's is a list of its rules, each as [rule, secret options].
     */
    enum status (*read_roles)(const struct managed_node *node, int64_t deadline_ns,
                              json_t **ret_roles, struct error *err);

    /* A `change` of its configuration is the member `name` of a fault's record. */
    enum status (*apply)(const json_t *change, int64_t deadline_ns, struct error *err);
    enum status (*revert)(const json_t *change, int64_t deadline_ns, struct error *err);
    enum status (*is_applied)(const json_t *change, int64_t deadline_ns, bool *ret_applied,
                              struct error *err);

    /* It drops slots that it does not know, unless this change is applied. No side effects. */
    enum status (*slot_supported)(const struct fault_context *context, struct error *err);
    enum status (*prepare_slot)(const struct fault_context *context, const char *slot,
                                json_t **ret_change, struct error *err);
    /* With this change it creates a pgoutput slot of the workload's database on every member. */
    enum status (*prepare_permanent_slot)(const struct fault_context *context, const char *slot,
                                          json_t **ret_change, struct error *err);

    /*
     * It owns some settings of PostgreSQL. In `list`, [{"name", "value"}], those get "dcs": true
     * and need the change, which stays NULL without any. Refuses what the manager would overwrite.
     */
    enum status (*prepare_settings)(const struct fault_context *context, json_t *list, bool restart,
                                    json_t **ret_change, struct error *err);
    /* A fault on another node has made the same change of this setting. */
    bool (*shares_setting)(const json_t *change, const char *name);
    /* After revert(): restarts the other members of that role that still use the fault's values. */
    enum status (*restart_others)(const json_t *change, bool primary, int64_t deadline_ns,
                                  struct error *err);

    /* --set changes its own settings with this fault, if a list of settings names one of them. */
    const char *settings_fault;
    bool (*names_setting)(const char *text);
    enum status (*parse_settings)(const char *text, json_t **ret_changes, struct error *err);

    /* It writes the configuration files that begin with this text. */
    const char *file_header;
    const char *reload_command, *restart_command; /* take the cluster's and a member's name */

    /* It has a cluster-wide configuration, which fingerprints keep by dotted keys. */
    enum status (*read_config)(const struct managed_node *node, int64_t deadline_ns,
                               json_t **ret_config, struct error *err);
    bool (*may_be_secret)(const char *key, const json_t *value);
    const char *config_title;
    const char *set_command; /* takes KEY=JSON, where null removes, and the cluster's name */
    const char *slots_key;   /* below it are the slots that it creates on every member */

    /* What a line of its log contains when its rewind login has failed, and how to repair that. */
    const char *login_failure, *login_repair;
    const char *copy_failure, *copy_repair; /* likewise when it could not create a replica */
    const char *rebuilt;                    /* and when it has taken a new base backup */
};

enum {
#define MANAGER(descriptor) descriptor##_index,
#include "faults/managers.def"
#undef MANAGER
    MANAGER_COUNT
};

extern const struct node_manager *const manager_table[MANAGER_COUNT + 1]; /* up to NULL */

#define EACH_MANAGER(item)                                                                         \
    for (const struct node_manager *const *at_ = manager_table, *item; (item = *at_) != NULL; at_++)

/* For an unknown daemon or NULL, a descriptor without a name and without capabilities. */
const struct node_manager *node_manager_find(const char *process);
/* The manager whose settings `text` names; NULL for those of PostgreSQL, and for NULL. */
const struct node_manager *manager_of_settings(const char *text);

/* For EMBEDDED in a record: the change of at most one manager, under that manager's name. */
struct manager_change {
    struct values of[MANAGER_COUNT];
    bool damaged;
};

const struct schema *manager_change_schema(void);
/* The change of this node's manager. context->arena takes `change`, which may be NULL. */
struct manager_change manager_change_of(const struct fault_context *context, json_t *change);
/* `ret_change` gets NULL if the record holds no change. */
const struct node_manager *manager_of_record(const struct manager_change *recorded,
                                             const json_t **ret_change);
/* The names or the titles of all, separated by commas. */
const char *manager_list(struct arena *arena, bool titles);

#endif
