/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/files.h"

#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "faults/common/setting_list.h"
#include "faults/manager.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/deploy/certificates.h"
#include "topologies/lab/lab.h"

enum { CONNECT_MS = 10000, CONNECT_SOME_MS = 4000, LIST_MS = 5000, DAY_MS = 86400000 };

void files_complain(const struct yaml_errors *errors)
{
    for (size_t i = 0; i < errors->count && i < YAML_ERRORS_MAX; i++)
        fprintf(stderr, "%s\n", errors->texts[i]);
    if (errors->count > YAML_ERRORS_MAX)
        fprintf(stderr, "only the first %d errors are shown\n", YAML_ERRORS_MAX);
}

enum status files_any_topology(struct arena *arena, const char *path,
                               struct topology **ret_topology, struct error *err)
{
    struct yaml_errors errors = {.arena = arena};
    enum status status = STATUS_OK;

    if (path != NULL && pg_is_url(path) && access(path, F_OK) != 0)
        return error_set(err, STATUS_USAGE,
                         "--topology names no file; a connection string needs --url");
    if (path == NULL)
        status = lab_find_up(arena, &path, err);
    if (status == STATUS_OK)
        status = topology_load(arena, path, ret_topology, &errors, err);
    files_complain(&errors);
    if (status == STATUS_OK && (*ret_topology)->url == NULL)
        certificates_warn(arena, *ret_topology);
    return status;
}

enum status files_refuse_url(struct error *err)
{
    error_set(err, STATUS_REFUSED, "this command needs agents on the database hosts");
    error_hint(err, "A connection string serves run, watch, gameday, compare-servers, plan and "
                    "doctor. There, each run removes what a dead one has left.");
    return STATUS_REFUSED;
}

static enum status load_topology(struct arena *arena, const char *path,
                                 struct topology **ret_topology, struct error *err)
{
    TRY(files_any_topology(arena, path, ret_topology, err));
    return (*ret_topology)->url == NULL ? STATUS_OK : files_refuse_url(err);
}

void files_take_own_archive(const struct invocation *invocation, struct topology *topology)
{
    topology->archive.is_own |= invocation_flag(invocation, "own-archive");
}

enum status files_topology(struct arena *arena, const struct invocation *invocation,
                           struct topology **ret_topology, struct error *err)
{
    TRY(load_topology(arena, invocation_option(invocation, "topology"), ret_topology, err));
    files_take_own_archive(invocation, *ret_topology);
    return STATUS_OK;
}

enum status files_topology_path(struct arena *arena, const char *name, const char **ret_path,
                                struct error *err)
{
    const char *lab = arena_printf(arena, LAB_ROOT "/%s/topology.yaml", name);
    bool is_lab = lab_check_name(name, NULL) == STATUS_OK && access(lab, F_OK) == 0;

    if (!is_lab && access(name, F_OK) != 0) {
        error_set(err, STATUS_NOT_FOUND, "%s is neither a running lab nor a topology file", name);
        error_hint(err, "`ordeal lab status` lists the labs.");
        return STATUS_NOT_FOUND;
    }
    *ret_path = is_lab ? lab : name;
    return STATUS_OK;
}

enum status files_topology_named(struct arena *arena, const char *name,
                                 struct topology **ret_topology, struct error *err)
{
    TRY(files_topology_path(arena, name, &name, err));
    return load_topology(arena, name, ret_topology, err);
}

enum status files_topology_of(struct arena *arena, const struct invocation *invocation,
                              const struct run_topology *recorded, struct topology **ret_topology,
                              struct error *err)
{
    const char *path = invocation_option(invocation, "topology");

    if (recorded->connection != NULL)
        return files_refuse_url(err);
    if (path == NULL && access(recorded->file, F_OK) == 0)
        path = recorded->file;
    TRY(load_topology(arena, path, ret_topology, err));
    files_take_own_archive(invocation, *ret_topology);
    return STATUS_OK;
}

void files_suggest_scenario(struct arena *arena, const char *name, struct error *err)
{
    if (strpbrk(name, "./") != NULL || is_readable_file(scenario_find(arena, name)))
        return;
    const char *nearest = nearest_word(name, shipped_list(arena, SHIPPED_SCENARIOS));
    error_hint(err, "%s`ordeal scenarios` lists the shipped scenarios and profiles.",
               nearest != NULL ? arena_printf(arena, "Did you mean %s? ", nearest) : "");
}

enum status files_scenario(struct arena *arena, const char *name, const struct topology *topology,
                           struct scenario_file *ret_file, struct error *err)
{
    struct yaml_errors errors = {.arena = arena};

    if (strstr(name, "://") != NULL)
        return error_set(err, STATUS_USAGE, "name a scenario, and give the server with --url");
    enum status status =
        scenario_load(arena, scenario_find(arena, name), topology, ret_file, &errors, err);

    files_complain(&errors);
    if (status != STATUS_OK)
        files_suggest_scenario(arena, name, err);
    return status;
}

/* ---- connections ---- */

enum status files_run_id(struct arena *arena, const char *what, const char **ret_run,
                         struct error *err)
{
    uint32_t noise;

    if (getrandom(&noise, sizeof noise, 0) != (ssize_t) sizeof noise)
        return error_system(err, "could not generate a run ID");
    *ret_run = arena_printf(arena, "%s-%08" PRIx32, what, noise);
    return STATUS_OK;
}

static enum status connect_as(struct arena *arena, const struct topology *topology,
                              const char *what, struct cluster_options options, bool all,
                              struct cluster **ret_cluster, struct error *err)
{
    struct cluster *cluster = NULL;

    options.purge |= options.run == NULL;
    if (options.run == NULL)
        TRY(files_run_id(arena, what, &options.run, err));
    TRY(cluster_new(topology, &options, &cluster, err));
    enum status status = cluster_wait_connected(
        cluster, NULL, deadline_in_ms(all ? CONNECT_MS : CONNECT_SOME_MS), err);
    if (status != STATUS_OK && all) {
        cluster_free(cluster);
        return status;
    }
    *ret_cluster = cluster;
    return STATUS_OK;
}

enum status files_connect(struct arena *arena, const struct topology *topology, const char *what,
                          bool all, struct cluster **ret_cluster, struct error *err)
{
    return connect_as(arena, topology, what, (struct cluster_options){0}, all, ret_cluster, err);
}

enum status files_connect_with(struct arena *arena, const struct topology *topology,
                               const char *what, const struct cluster_options *options,
                               struct cluster **ret_cluster, struct error *err)
{
    return connect_as(arena, topology, what, *options, true, ret_cluster, err);
}

enum status files_look(struct arena *arena, const struct topology *topology, const char *what,
                       struct cluster **ret_cluster, struct error *err)
{
    return connect_as(arena, topology, what, (struct cluster_options){.no_session = true}, false,
                      ret_cluster, err);
}

enum status files_find_run(struct cluster *look, const struct topology *topology,
                           struct arena *arena, const char **ret_run, struct error *err)
{
    for (size_t i = 0; i < topology->node_count && *ret_run == NULL; i++) {
        const char *name = topology->nodes[i].name;
        const struct fault_list_reply *list = NULL;

        if (!cluster_connected(look, name))
            continue;
        if (CLUSTER_CALL(arena, look, name, fault_list, LIST_MS, &list, err) != STATUS_OK)
            return error_context(err, "could not query %s", name);
        *ret_run = list->run;
    }
    return STATUS_OK;
}

enum status files_require_idle(struct arena *arena, const struct topology *topology,
                               const char *run, struct error *err)
{
    struct cluster *look = NULL;
    const char *serving = NULL;

    TRY(files_look(arena, topology, "recover", &look, err));
    enum status status = files_find_run(look, topology, arena, &serving, err);
    cluster_free(look);
    if (status != STATUS_OK || serving == NULL)
        return status;
    error_set(err, STATUS_REFUSED, "run %s is in progress", serving);
    error_hint(err,
               strcmp(serving, run) == 0 ? "Stop it with SIGINT. It then undoes its faults itself."
                                         : "Wait until it has finished, then recover run %s.",
               run);
    return STATUS_REFUSED;
}

enum status files_settings(const struct invocation *invocation, size_t index,
                           const char **ret_settings, struct error *err)
{
    OWNED_JSON json_t *list = NULL;

    *ret_settings = invocation_repeated(invocation, "set", index);
    const struct node_manager *manager = manager_of_settings(*ret_settings);
    if (*ret_settings == NULL || (manager != NULL ? manager->parse_settings : setting_list_parse)(
                                     *ret_settings, &list, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "--set");
    err->code = STATUS_USAGE;
    return STATUS_USAGE;
}

enum status files_seed(const struct invocation *invocation, const struct scenario *scenario,
                       uint64_t *ret_seed, struct error *err)
{
    const char *text = invocation_option(invocation, "seed");
    uint32_t drawn;
    int64_t given;

    if (text != NULL) {
        if (units_integer(text, &given, err) != STATUS_OK) {
            error_context(err, "--seed");
            err->code = STATUS_USAGE;
            return STATUS_USAGE;
        }
        *ret_seed = (uint64_t) given;
        return STATUS_OK;
    }
    if (scenario->has_seed) {
        *ret_seed = (uint64_t) scenario->seed;
        return STATUS_OK;
    }
    if (getrandom(&drawn, sizeof drawn, 0) != (ssize_t) sizeof drawn)
        return error_system(err, "could not generate a seed");
    *ret_seed = drawn;
    return STATUS_OK;
}

enum status files_number(const struct invocation *invocation, const char *option, int64_t least,
                         int64_t most, int64_t *value, struct error *err)
{
    const char *text = invocation_option(invocation, option);
    int64_t given = 0;

    if (text == NULL)
        return STATUS_OK;
    if (units_integer(text, &given, NULL) != STATUS_OK || given < least || given > most)
        return error_set(err, STATUS_USAGE, "--%s: %s is not a number from %" PRId64 " to %" PRId64,
                         option, text, least, most);
    *value = given;
    return STATUS_OK;
}

enum status files_duration(const struct invocation *invocation, const char *option,
                           int64_t *value_ms, struct error *err)
{
    const char *text = invocation_option(invocation, option);

    if (text != NULL &&
        (units_duration(text, value_ms, NULL) != STATUS_OK || *value_ms < 1 || *value_ms > DAY_MS))
        return error_set(err, STATUS_USAGE, "--%s: %s is not a duration of up to 24h, such as 90s",
                         option, text);
    return STATUS_OK;
}

static void override_path(const char *given, char room[2 * PATH_MAX], const char **path)
{
    char directory[PATH_MAX];

    if (given == NULL)
        return;
    *path = given;
    if (given[0] != '/' && getcwd(directory, sizeof directory) != NULL &&
        snprintf(room, 2 * (size_t) PATH_MAX, "%s/%s", directory, given) < 2 * PATH_MAX)
        *path = room;
}

enum status files_ssh_options(const struct invocation *invocation, struct topology_ssh *ssh,
                              struct error *err)
{
    static const struct command_option options[] = {SSH_OPTIONS};
    static char key[2 * PATH_MAX], config[2 * PATH_MAX], known_hosts[2 * PATH_MAX];
    const char *jump = invocation_option(invocation, "jump");

    for (size_t i = 0; i < countof(options); i++)
        ssh->given |= invocation_option(invocation, options[i].name) != NULL;
    override_path(invocation_option(invocation, "identity"), key, &ssh->key);
    override_path(invocation_option(invocation, "ssh-config"), config, &ssh->config);
    override_path(invocation_option(invocation, "known-hosts"), known_hosts, &ssh->known_hosts);
    if (jump != NULL)
        ssh->jump = jump;
    return files_number(invocation, "ssh-port", 1, UINT16_MAX, &ssh->port, err);
}

enum status files_members(struct arena *arena, const struct topology *topology,
                          struct cluster *cluster, struct ha_state *ret_state, struct error *err)
{
    struct ha ha = {
        .driver = ha_find(topology->ha.manager), .cluster = cluster, .topology = topology};

    return ha_ask(&ha, arena, ret_state, err);
}

void files_print_json(const json_t *json)
{
    json_dumpf(json, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(12));
    putchar('\n');
}

const char *files_user(struct arena *arena)
{
    const char *name = getenv("SUDO_USER");
    const struct passwd *entry = name == NULL ? getpwuid(getuid()) : NULL;
    char host[256] = "?";

    gethostname(host, sizeof host - 1);
    return arena_printf(arena, "%s@%s",
                        name != NULL    ? name
                        : entry != NULL ? entry->pw_name
                                        : "?",
                        host);
}
