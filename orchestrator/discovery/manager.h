/* SPDX-License-Identifier: MIT */
/* What `init` and `deploy` ask of an HA manager that keeps its own configuration on the hosts. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_MANAGER_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_MANAGER_H

#include "orchestrator/discovery/facts.h"

struct describing;
struct survey;

/* Where a manager keeps the pg_hba rules that a server has in any of its roles. */
struct hba_source {
    bool in_dcs;
    struct texts files; /* of the manager's configuration */
    bool written;       /* the manager writes pg_hba.conf in the server's present role */
    /* If the rules depend on the role, an array with those of each role; else NULL. */
    const json_t *by_role;
    int64_t cycle_s; /* how often the manager applies its configuration */
};

struct manager {
    const char *name, *title; /* as in a topology; for sentences */
    /*
     * `shell` defines the function `NAME_run PROGRAM DATA ACTION ARGUMENT...`, which exits with 10
     * unless this manager runs the server in the directory DATA. The action `describe` prints the
     * `description` for the functions below, and `superuser` a login for local_sql.sh. It follows
     * lib/os/owner.sh, and starts the manager's programs with exec_as.
     */
    const char *shell, *program;
    const char *data_file; /* that it leaves in a data directory */
    /* The result points into `description`. */
    struct found_manager *(*read_facts)(struct arena *arena, const json_t *description);
    /* Adds the members as peers, and sets the cluster's manager_config for the next three. */
    enum status (*list_members)(struct survey *survey, struct found_host *host, struct error *err);
    bool (*keeps_slot)(const json_t *config, const char *slot);
    /* The promise that its settings keep; also writes the reason as a comment. */
    const char *(*durability)(struct describing *describing);
    int64_t (*longest_failover_ms)(const struct describing *describing);

    /* Optional: it may write pg_hba.conf. Needs the actions `set-hba`, `wake` and `reload`. */
    enum status (*locate_hba)(struct arena *arena, const json_t *description,
                              struct hba_source *ret_source, struct error *err);
    /* As hba_conf_edit(), for its own file. No error quotes the text, which holds passwords. */
    enum status (*edit_hba)(struct arena *arena, const char *text, const json_t *rules,
                            const char **ret_text, struct error *err);
    bool has_api_password;  /* the action `api-password` prints it */
    const char *state_path; /* optional: its REST API has the member's state there */
};

extern const struct manager *const managers[];

#define FOR_EACH_MANAGER(each)                                                                     \
    for (const struct manager *const *each##_at = managers, *each; ((each) = *each##_at) != NULL;  \
         each##_at++)

/* NULL for a manager that has no descriptor. */
const struct manager *manager_find(const char *name);
/* Those of all managers, as "A or B". */
const char *manager_titles(struct arena *arena);

#endif
