/* SPDX-License-Identifier: MIT */
/*
 * What commands share: the topology that is meant, scenario files with all their errors,
 * and a connection for a command that is not a run.
 */
#ifndef ORDEAL_ORCHESTRATOR_FILES_H
#define ORDEAL_ORCHESTRATOR_FILES_H

#include "orchestrator/cli/command.h"
#include "orchestrator/scenario/scenario.h"
#include "topologies/cluster/cluster.h"
#include "topologies/ha/ha.h"

/* Options that several commands share, for their tables. */
#define OPTION_TOPOLOGY                                                                            \
    {.name = "topology",                                                                           \
     .letter = 't',                                                                                \
     .value = "FILE",                                                                              \
     .help = "topology file (default: the running lab)"}
#define OPTION_OUTPUT                                                                              \
    {.name = "output",                                                                             \
     .group = FOR_OUTPUT,                                                                          \
     .letter = 'o',                                                                                \
     .value = "DIR",                                                                               \
     .help = "run directory, which must be empty (default: a new one in runs/)"}
#define OPTION_SEED                                                                                \
    {.name = "seed",                                                                               \
     .value = "N",                                                                                 \
     .help = "seed for random choices (default: the scenario's seed, or a random one)"}
#define OPTION_PRODUCTION                                                                          \
    {.name = "production",                                                                         \
     .group = FOR_CONSENT,                                                                         \
     .help = "also use nodes and servers that are marked as production"}
#define OPTION_RISK_ALL_DATA                                                                       \
    {.name = "risk-all-data",                                                                      \
     .group = FOR_CONSENT,                                                                         \
     .help = "allow what can destroy all data or leave a WAL gap; a lab does not need it"}
#define OPTION_OWN_ARCHIVE                                                                         \
    {.name = "own-archive",                                                                        \
     .group = FOR_CONSENT,                                                                         \
     .help = "no other cluster uses the archive: fail over even if it cannot be examined"}
#define OPTION_VERBOSE                                                                             \
    {.name = "verbose",                                                                            \
     .group = FOR_OUTPUT,                                                                          \
     .letter = 'v',                                                                                \
     .help = "print the full event log and more detail"}
/* Five entries; files_ssh_options() reads them. */
/* clang-format off */
#define SSH_OPTIONS                                                                                \
    {.name = "identity", .group = FOR_SSH, .letter = 'i', .value = "FILE",                         \
     .help = "private key for SSH (default: ssh-agent and the keys in ~/.ssh)"},                   \
    {.name = "ssh-config", .group = FOR_SSH, .value = "FILE",                                      \
     .help = "configuration file for ssh (default: ~/.ssh/config)"},                               \
    {.name = "jump", .group = FOR_SSH, .letter = 'J', .value = "HOST",                             \
     .help = "jump host, as for ssh -J"},                                                          \
    {.name = "known-hosts", .group = FOR_SSH, .value = "FILE",                                     \
     .help = "known SSH host keys (default: ~/.ssh/known_hosts)"},                                 \
    {.name = "ssh-port", .group = FOR_SSH, .value = "N",                                           \
     .help = "SSH port of hosts that name none (default: 22)"}
/* clang-format on */

/* Overrides `ssh` with the SSH_OPTIONS that were given. Paths become absolute. */
enum status files_ssh_options(const struct invocation *invocation, struct topology_ssh *ssh,
                              struct error *err);
/* Print every error to stderr. */
void files_complain(const struct yaml_errors *errors);
/* The file, or with NULL the lab that is up. The functions below refuse one without agents. */
enum status files_any_topology(struct arena *arena, const char *path,
                               struct topology **ret_topology, struct error *err);
enum status files_refuse_url(struct error *err);
/* --own-archive stands for the topology's key of that name. */
void files_take_own_archive(const struct invocation *invocation, struct topology *topology);
/* The file of a lab that is up, or `name` itself. */
enum status files_topology_path(struct arena *arena, const char *name, const char **ret_path,
                                struct error *err);
/* -t, or the lab that is up if there is exactly one. Errors of the file are printed here. */
enum status files_topology(struct arena *arena, const struct invocation *invocation,
                           struct topology **ret_topology, struct error *err);
/* The name of a lab that is up, or a path. Errors of the file are printed here. */
enum status files_topology_named(struct arena *arena, const char *name,
                                 struct topology **ret_topology, struct error *err);
/* -t, or the file that a recorded run names, if it is there, or the lab that is up. */
enum status files_topology_of(struct arena *arena, const struct invocation *invocation,
                              const struct run_topology *recorded, struct topology **ret_topology,
                              struct error *err);
/* Adds the nearest shipped name to the error, unless `name` is a path or was found. */
void files_suggest_scenario(struct arena *arena, const char *name, struct error *err);
/* A path or the name of a shipped one. Errors of the file are printed here. */
enum status files_scenario(struct arena *arena, const char *name, const struct topology *topology,
                           struct scenario_file *ret_file, struct error *err);
/* A run id for a command that is not a run: "doctor-1a2b3c4d". */
enum status files_run_id(struct arena *arena, const char *what, const char **ret_run,
                         struct error *err);
/* Sessions with every node under a run id of its own ("recover-1a2b3c"), or with those that answer.
 */
enum status files_connect(struct arena *arena, const struct topology *topology, const char *what,
                          bool all, struct cluster **ret_cluster, struct error *err);
/* With every node, and what else the options say; they may name the run. */
enum status files_connect_with(struct arena *arena, const struct topology *topology,
                               const char *what, const struct cluster_options *options,
                               struct cluster **ret_cluster, struct error *err);
/* Connections to the nodes that answer, beside whatever run holds them: to look and to undo. */
enum status files_look(struct arena *arena, const struct topology *topology, const char *what,
                       struct cluster **ret_cluster, struct error *err);
/* The run whose orchestrator is connected to any node now, or NULL. */
enum status files_find_run(struct cluster *look, const struct topology *topology,
                           struct arena *arena, const char **ret_run, struct error *err);
/* Before `run` is recovered: a run that is under way would lose its sessions to us. */
enum status files_require_idle(struct arena *arena, const struct topology *topology,
                               const char *run, struct error *err);
/*
 * The value of the index-th --set, NULL past the last: settings of PostgreSQL as the fault
 * postgres.settings takes them.
 */
enum status files_settings(const struct invocation *invocation, size_t index,
                           const char **ret_settings, struct error *err);
/* An integer option within limits; `value` is left as it is when the option is absent. */
enum status files_number(const struct invocation *invocation, const char *option, int64_t least,
                         int64_t most, int64_t *value, struct error *err);
/* Likewise, of 1 ms to 24 h. */
enum status files_duration(const struct invocation *invocation, const char *option,
                           int64_t *value_ms, struct error *err);
/* The current roles of the database nodes, as PostgreSQL reports them. */
enum status files_members(struct arena *arena, const struct topology *topology,
                          struct cluster *cluster, struct ha_state *ret_state, struct error *err);
/* The result of a command with --json, on stdout. */
void files_print_json(const json_t *json);
/* A seed from --seed, from the scenario, or drawn. */
enum status files_seed(const struct invocation *invocation, const struct scenario *scenario,
                       uint64_t *ret_seed, struct error *err);
/* USER@HOST of whoever gave the command, also through sudo. */
const char *files_user(struct arena *arena);

#endif
