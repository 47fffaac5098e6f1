/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/deploy.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/deploy/agents.h"
#include "orchestrator/deploy/certificates.h"
#include "orchestrator/deploy/consent.h"
#include "orchestrator/deploy/database.h"
#include "orchestrator/deploy/extension.h"
#include "orchestrator/discovery/manager.h"
#include "topologies/file/topology_policy.h"

enum { KIB = 1024, MIB = 1024 * KIB, TEXT_MAX = 64 * KIB, SPARE_BYTES = 2 * MIB };

#define POLICY SITE_STATE "/policy.yaml"

struct deployment {
    const struct deploy_options *options;
    struct site *site;
    struct bundle bundle;
    struct inspection *inspections;       /* for each host */
    struct payloads *files;               /* for each host */
    struct extension *extensions;         /* for each host */
    const struct hello_policy **policies; /* for each host, as its agent reports it in the end */
    struct certificate_plan certificates;
    struct database_plan *database;
    bool agreed; /* by --yes, or to a plan that is not empty */
};

/* ---- before anything changes ---- */

static enum status check_space(struct arena *arena, const struct inspection *inspection,
                               const char *key, const char *path, int64_t bytes, struct error *err)
{
    const char *text =
        inspection_fact(arena, inspection, arena_printf(arena, "%s-free", key), NULL);
    int64_t available = text != NULL ? strtoll(text, NULL, 10) * KIB : INT64_MAX;

    if (available >= bytes + SPARE_BYTES)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "not enough disk space for %s: %.1f MiB free, %.1f MiB needed",
              path, (double) available / MIB, (double) (bytes + SPARE_BYTES) / MIB);
    error_hint(err, "Free some space on that file system.");
    return STATUS_REFUSED;
}

static enum status check_vacant(struct arena *arena, const struct topology_node *node,
                                const struct inspection *inspection, struct error *err)
{
    const char *foreign = inspection_fact(arena, inspection, "foreign", NULL);

    if (foreign != NULL)
        error_set(err, STATUS_EXISTS, "%s exists, and deploy did not create it", foreign);
    else if (inspection->running && !inspection_has(inspection, "deployed"))
        error_set(err, STATUS_EXISTS, "an agent is running that deploy did not install");
    else if (inspection_has(inspection, "listening") && !inspection->running)
        error_set(err, STATUS_EXISTS, "another program listens on the agent's port %" PRId64,
                  node->agent_port);
    else
        return STATUS_OK;
    error_hint(err, "Stop and remove an agent that was installed by hand; its policy can stay. "
                    "For another program on the port, set the node's agent-port.");
    return STATUS_EXISTS;
}

/* The name of an earlier node with the same value of this fact, or NULL. */
static const char *node_with_same(const struct deployment *deployment, size_t index,
                                  const char *key)
{
    const struct site *site = deployment->site;
    const char *own = inspection_fact(site->arena, &deployment->inspections[index], key, "");

    for (size_t i = 0; i < index; i++)
        if (strcmp(inspection_fact(site->arena, &deployment->inspections[i], key, "?"), own) == 0)
            return site->hosts[i].node->name;
    return NULL;
}

static enum status check_unshared(const struct deployment *deployment, size_t index,
                                  struct error *err)
{
    static const struct {
        const char *key, *path;
    } directories[] = {{"programs-identity", SITE_PROGRAMS},
                       {"config-identity", SITE_CONFIG},
                       {"state-identity", SITE_STATE}};

    for (size_t i = 0; i < countof(directories); i++) {
        const char *other = node_with_same(deployment, index, directories[i].key);

        if (other == NULL)
            continue;
        error_set(err, STATUS_CONFLICT, "%s is in a directory that this host shares with %s",
                  directories[i].path, other);
        error_hint(err,
                   "Each agent needs its own files. Mount a local file system on the parent "
                   "directory of %s on each host.",
                   directories[i].path);
        return STATUS_CONFLICT;
    }
    return STATUS_OK;
}

/* A host has one set of paths, and so one agent. */
static enum status check_distinct(const struct deployment *deployment, size_t index,
                                  struct error *err)
{
    const char *other = node_with_same(deployment, index, "host");

    if (other == NULL)
        return check_unshared(deployment, index, err);
    error_set(err, STATUS_INVALID, "SSH leads to the same host as for %s", other);
    error_hint(err, "Correct ssh in the topology, or merge the two nodes and their roles.");
    return STATUS_INVALID;
}

/* An agent that runs has been allowed in some other way than by its path. */
static enum status check_fapolicyd(const struct inspection *inspection, struct error *err)
{
    if (!inspection_has(inspection, "fapolicyd") || inspection->running)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "fapolicyd is enforcing, and no rule or trust file names " SITE_PROGRAMS);
    error_hint(err,
               "If the host's policy permits it, write `allow perm=any all : dir=" SITE_PROGRAMS
               "/` to /etc/fapolicyd/rules.d/25-ordeal.rules, and restart fapolicyd. Otherwise "
               "test with --url.");
    return STATUS_UNSUPPORTED;
}

static enum status check_host(const struct deployment *deployment, size_t index, struct error *err)
{
    struct arena *arena = deployment->site->arena;
    const struct inspection *inspection = &deployment->inspections[index];
    const char *noexec = inspection_fact(arena, inspection, "programs-noexec", NULL);
    int64_t bytes = agent_bytes_missing(arena, inspection, &deployment->bundle.files);

    TRY(bundle_check_host(&deployment->bundle,
                          inspection_fact(arena, inspection, "machine", "unknown"),
                          inspection_fact(arena, inspection, "libc", ""), err));
    TRY(check_distinct(deployment, index, err));
    if (noexec != NULL)
        return error_set(err, STATUS_UNSUPPORTED,
                         "programs in " SITE_PROGRAMS " cannot run: %s is mounted with noexec",
                         noexec);
    TRY(check_fapolicyd(inspection, err));
    TRY(check_vacant(arena, deployment->site->hosts[index].node, inspection, err));
    TRY(check_space(arena, inspection, "programs", SITE_PROGRAMS, bytes, err));
    TRY(check_space(arena, inspection, "config", SITE_CONFIG, 0, err));
    return check_space(arena, inspection, "state", SITE_STATE, 0, err);
}

static enum status inspect(struct deployment *deployment, struct error *err)
{
    struct site *site = deployment->site;

    deployment->inspections = inspection_of_all(site, false);
    for (size_t i = 0; i < site->count; i++) {
        struct error error = {0};

        if (site_host_ok(&site->hosts[i]) && check_host(deployment, i, &error) != STATUS_OK)
            site->hosts[i].error = error;
    }
    return site_report_unchanged(site, STATUS_OK, err);
}

static enum status list_files(struct deployment *deployment, struct error *err)
{
    struct site *site = deployment->site;

    deployment->files = arena_array(site->arena, site->count, sizeof *deployment->files);
    for (size_t i = 0; i < site->count; i++)
        TRY(agent_files(site, site->hosts[i].node, &deployment->inspections[i], &deployment->bundle,
                        &deployment->files[i], err));
    return STATUS_OK;
}

static const json_t *new_list(const struct deployment *deployment, size_t index)
{
    const struct site *site = deployment->site;

    return topology_unlisted(site->arena, site->topology, site->hosts[index].node, NULL);
}

/* A power node's policy is only its list. Earlier releases wrote none, and an upgrade adds none. */
static bool needs_policy(const struct deployment *deployment, size_t index)
{
    const struct inspection *inspection = &deployment->inspections[index];

    if (inspection_has(inspection, "policy"))
        return false;
    return consent_is_target(deployment->site->hosts[index].node) ||
           !inspection_has(inspection, "started");
}

/* A change of several lines; changes_print() ends the last one. */
static void add_with_list(struct arena *arena, struct changes *changes, const char *node,
                          const char *text, const json_t *entries)
{
    char *what = arena_printf(arena, "%s\n%s", text, allow_list_lines(arena, entries));

    what[strlen(what) - 1] = '\0';
    changes_add(arena, changes, node, what);
}

static bool allows_faults(const struct deployment *deployment, size_t index)
{
    return consent_is_target(deployment->site->hosts[index].node) &&
           (!deployment->options->production || deployment->options->allow_faults);
}

static void plan_consent(const struct deployment *deployment, size_t index, struct changes *changes)
{
    struct arena *arena = deployment->site->arena;
    const char *node = deployment->site->hosts[index].node->name;

    if (allows_faults(deployment, index))
        changes_add(arena, changes, node,
                    "allow ALL FAULTS, including reboots and erasing volumes, in " POLICY);
    if (deployment->options->production)
        changes_add(arena, changes, node,
                    allows_faults(deployment, index)
                        ? "mark the node as production in " POLICY
                        : "mark the node as production, and allow no fault, in " POLICY);
}

static void plan_policy(const struct deployment *deployment, size_t index, struct changes *changes)
{
    struct arena *arena = deployment->site->arena;
    const struct topology_node *node = deployment->site->hosts[index].node;
    const json_t *list = new_list(deployment, index);

    plan_consent(deployment, index, changes);
    add_with_list(arena, changes, node->name,
                  "let the agent run and read only this, as listed in " POLICY ":", list);
}

static void plan_host(const struct deployment *deployment, size_t index, struct changes *changes)
{
    struct arena *arena = deployment->site->arena;
    const struct topology_node *node = deployment->site->hosts[index].node;
    const struct inspection *inspection = &deployment->inspections[index];
    const struct payloads *files = &deployment->files[index];
    const struct extension *extension = &deployment->extensions[index];
    int64_t programs = agent_bytes_missing(arena, inspection, &deployment->bundle.files);
    bool renewed = deployment->certificates.new_nodes[index];

    if (programs > 0)
        changes_add(arena, changes, node->name,
                    arena_printf(arena, "%s the agent in " SITE_PROGRAMS " (%.1f MiB)",
                                 inspection_has(inspection, "started") ? "upgrade" : "install",
                                 (double) programs / MIB));
    if (agent_has_other_ca(deployment->site, inspection))
        changes_add(
            arena, changes, node->name,
            "TAKE OVER an agent that was deployed with another CA, whose users lose access");
    if (renewed || agent_bytes_missing(arena, inspection, files) > programs)
        changes_add(arena, changes, node->name,
                    "write its certificate and options to " SITE_CONFIG);
    if (renewed || !agent_is_current(deployment->site, index, inspection, files))
        changes_add(
            arena, changes, node->name,
            arena_printf(arena, "%s it as root on port %" PRId64 ", %s",
                         inspection->running ? "restart" : "start", node->agent_port,
                         inspection->systemd ? "as ordeald.service" : "under its own supervisor"));
    if (needs_policy(deployment, index))
        plan_policy(deployment, index, changes);
    if (extension->for_production)
        plan_consent(deployment, index, changes);
    if (extension->entries != NULL)
        add_with_list(
            arena, changes, node->name,
            arena_printf(arena,
                         "also let the agent run and read this, by adding it to %s%s:", POLICY,
                         extension->edited ? ", which an administrator wrote or edited" : ""),
            extension->entries);
}

/* Only the programs, certificates and lists can differ, so PostgreSQL is not needed. */
static bool is_upgrade(const struct deployment *deployment)
{
    for (size_t i = 0; i < deployment->site->count; i++)
        if (!inspection_has(&deployment->inspections[i], "started") || needs_policy(deployment, i))
            return false;
    return !deployment->options->renew;
}

static enum status plan(struct deployment *deployment, struct changes *changes, struct error *err)
{
    struct site *site = deployment->site;
    OWNED_BUFFER struct buffer local = BUFFER(TEXT_MAX);
    OWNED_BUFFER struct buffer database = BUFFER(TEXT_MAX);
    enum status status = certificates_plan(site->arena, site->topology, deployment->options->renew,
                                           &deployment->certificates, &local, err);

    if (status == STATUS_OK)
        status = list_files(deployment, err);
    if (status == STATUS_OK)
        status = database_plan_deploy(site, deployment->options, is_upgrade(deployment),
                                      &deployment->database, &database, err);
    if (status == STATUS_OK)
        deployment->extensions = extensions_plan(site, deployment->inspections, deployment->options,
                                                 database_production(deployment->database) != NULL);
    TRY(site_report_unchanged(site, status, err));
    changes_add_lines(site->arena, changes, "This host", buffer_text(&local));
    for (size_t i = 0; i < site->count; i++)
        plan_host(deployment, i, changes);
    changes_add_lines(site->arena, changes, "PostgreSQL", buffer_text(&database));
    if (changes->count > 0 && topology_first(site->topology, ROLE_DATABASE) != NULL &&
        database_postponed(deployment->database) == NULL)
        changes_add(site->arena, changes, "PostgreSQL",
                    "log in from each node, and add a pg_hba rule for a login that needs one");
    return STATUS_OK;
}

/* The hosts are inspected again after a question: a run may have started in the meantime. */
static enum status agree(struct deployment *deployment, struct error *err)
{
    struct changes changes = {0};

    TRY(plan(deployment, &changes, err));
    deployment->agreed = changes.count > 0 || deployment->options->yes;
    if (changes.count == 0) {
        puts("The hosts are up to date.");
        fflush(stdout);
        return STATUS_OK;
    }
    changes_print(&changes);
    TRY(consent_ask("Deploy?", deployment->options->yes, err));
    return deployment->options->yes ? STATUS_OK : inspect(deployment, err);
}

/* ---- the changes ---- */

static void record_consent(const struct deployment *deployment)
{
    struct site *site = deployment->site;
    struct remote_command *commands = site_commands(site);

    for (size_t i = 0; i < site->count; i++) {
        if (!needs_policy(deployment, i))
            continue;
        const char *policy =
            consent_policy(site->arena, deployment->options->yes,
                           consent_is_target(site->hosts[i].node), new_list(deployment, i));
        if (deployment->options->production)
            policy = consent_for_production(site->arena, policy, allows_faults(deployment, i));
        commands[i] = NODE_COMMAND(site->arena, "consent");
        commands[i].input = policy;
        commands[i].input_size = strlen(policy);
    }
    site_run(site, commands, "could not write the policy");
}

static enum status apply(struct deployment *deployment, struct error *err)
{
    struct site *site = deployment->site;

    TRY(certificates_issue(site->arena, site->topology, &deployment->certificates, err));
    TRY(list_files(deployment, err));
    deployment->policies = arena_array(site->arena, site->count, sizeof(struct hello_policy *));
    agents_copy(site, deployment->inspections, deployment->files);
    record_consent(deployment);
    agents_start(site, deployment->inspections, deployment->files);
    extensions_apply(site, deployment->extensions);
    if (database_postponed(deployment->database) == NULL) {
        fputs("preparing PostgreSQL and testing logins\n", stderr);
        TRY(database_deploy(site, deployment->database, deployment->agreed, err));
    }
    return agents_confirm(site, deployment->policies, err);
}

/* What is left for the node's administrator. Returns whether the policy lets the topology run. */
static bool advise(const struct deployment *deployment, size_t index, struct changes *advice)
{
    const struct site *site = deployment->site;
    const struct topology_node *node = site->hosts[index].node;
    const struct hello_policy *policy = deployment->policies[index];
    const char *obstacle = deployment->extensions[index].obstacle;

    if (policy->error != NULL) {
        changes_add(site->arena, advice, node->name,
                    terminal_plain(arena_strdup(site->arena, policy->error)));
        return false;
    }
    if (policy->target && deployment->extensions[index].edited && deployment->options->production &&
        !deployment->options->allow_faults)
        changes_add(site->arena, advice, node->name,
                    "Faults stay allowed until " POLICY " has `target: no` and `production: yes`.");
    if ((node->roles & ROLE_DATABASE) != 0 && !policy->target && !policy->production) {
        changes_add(site->arena, advice, node->name,
                    "Runs are refused until " POLICY " has `target: yes`.");
        return false;
    }
    const json_t *allowed = policy->allow.json;
    const json_t *missing = topology_unlisted(site->arena, site->topology, node, allowed);
    const json_t *wanted = topology_unlisted_listings(site->arena, site->topology, node, allowed);
    if (json_is_array(allowed) && json_array_size(wanted) > 0 && obstacle != NULL)
        changes_add(site->arena, advice, node->name, obstacle);
    if (json_array_size(missing) == 0 && json_array_size(wanted) > 0)
        add_with_list(site->arena, advice, node->name,
                      "To check which cluster wrote the archive, add to `allow:` in " POLICY ":",
                      wanted);
    if (json_array_size(missing) == 0)
        return true;
    add_with_list(site->arena, advice, node->name,
                  json_is_array(allowed)
                      ? "Runs are refused until " POLICY " has the key `allow:` with these lines:"
                      : "The orchestrator's key is root here. To restrict it, add to " POLICY
                        ":\nallow:",
                  wanted);
    return !json_is_array(allowed);
}

static const bool *find_ready(const struct deployment *deployment, struct changes *advice)
{
    const struct site *site = deployment->site;
    const struct manager *manager = manager_find(site->topology->ha.manager);
    bool *ready = arena_array(site->arena, site->count, sizeof *ready);

    for (size_t i = 0; i < site->count; i++)
        ready[i] = site_host_ok(&site->hosts[i]) && advise(deployment, i, advice);
    if (manager == NULL || manager->state_path == NULL)
        return ready;
    const char **problems = agents_api_problems(site, manager->state_path, ready);
    for (size_t i = 0; i < site->count; i++) {
        if (problems[i] == NULL)
            continue;
        ready[i] = false;
        changes_add(
            site->arena, advice, site->hosts[i].node->name,
            terminal_plain(arena_printf(site->arena,
                                        "The agent cannot use %s's API: %s. Check %s and "
                                        "the topology's section `ha`, and run deploy again.",
                                        manager->title, problems[i], manager->title)));
    }
    return ready;
}

static void print_outcome(const struct deployment *deployment)
{
    const struct site *site = deployment->site;
    struct changes advice = {0};
    const bool *ready = find_ready(deployment, &advice);
    const char *postponed = database_postponed(deployment->database);

    for (size_t i = 0; i < site->count; i++) {
        const struct extension *extension = &deployment->extensions[i];

        if (!site_host_ok(&site->hosts[i]))
            continue;
        const struct hello_policy *policy = deployment->policies[i];
        printf("%s: %s%s%s\n", site->hosts[i].node->name,
               ready[i] && postponed == NULL ? "ready" : "deployed, but not ready",
               policy->production && !policy->target ? " for doctor and verify" : "",
               extension->edited && extension->entries == NULL ? "; its own policy was kept" : "");
    }
    if (postponed != NULL)
        changes_add(site->arena, &advice, "PostgreSQL",
                    terminal_plain(arena_printf(site->arena,
                                                "Roles and rules were not examined: %s. Run deploy "
                                                "again when all members are running.",
                                                postponed)));
    changes_print(&advice);
}

enum status deploy(struct arena *arena, const struct topology *topology,
                   const struct deploy_options *options, struct error *err)
{
    struct deployment deployment = {.options = options};

    TRY(bundle_collect(arena, topology, options->agent, &deployment.bundle, err));
    TRY(site_open(arena, topology, &deployment.site, err));
    TRY(inspect(&deployment, err));
    TRY(agree(&deployment, err));
    site_begin_changes();
    enum status status = apply(&deployment, err);
    if (status == STATUS_OK)
        print_outcome(&deployment);
    return site_report_unfinished(deployment.site, status, err);
}
