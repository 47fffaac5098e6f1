/* SPDX-License-Identifier: MIT */
/*
 * The action `describe` of patroni.py prints, with "[removed]" for each secret:
 *
 *     version           Patroni's
 *     config            the effective configuration: files and variables over the dynamic one
 *     hba_places        where its lists of pg_hba rules are kept: "dcs", "environment" or a file
 *     hba_written       whether Patroni writes pg_hba.conf in the member's present role
 *     hba_by_role       what it writes there as the primary and as a standby; [] for nothing
 */
#include "orchestrator/patroni/patroni.h"

#include <inttypes.h>
#include <string.h>

#include "faults/patroni/patroni_scripts.h"
#include "lib/data/json.h"
#include "orchestrator/discovery/describe/describing.h"
#include "orchestrator/discovery/node_access.h"
#include "orchestrator/discovery/survey_state.h"
#include "topologies/ha/patroni/patroni_cluster.h"
#include "topologies/ha/patroni/patroni_config.h"

enum { HTTP_OK = 200 };

/* The request has the credentials of Patroni's own configuration. */
static enum status get(struct survey *survey, const struct found_host *host, const char *path,
                       const json_t **ret_body, struct error *err)
{
    struct remote_command command =
        node_manager_command(survey->arena, host->remote, &manager_patroni, host->server->data,
                             (const char *[3]){"request", "GET", path}, NULL);
    json_t *answer = NULL;

    remote_run_all(survey->arena, &command, 1);
    if (node_json(survey->arena, &command, &answer, err) != STATUS_OK)
        return error_context(err, "%s", host->destination);
    *ret_body = json_object_get(answer, "body");
    if (json_number(answer, "status", 0) == HTTP_OK && json_is_object(*ret_body))
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "Patroni on %s answered GET %s with status %" PRId64,
              host->destination, path, json_number(answer, "status", 0));
    error_hint(err, "Check that it can reach the DCS, for example with `patronictl list`.");
    return STATUS_FAILED;
}

static enum status list_members(struct survey *survey, struct found_host *host, struct error *err)
{
    static const char refused[] = "; runs are refused until it has the tag nofailover";
    const json_t *answer = NULL, *member;
    size_t index;

    TRY(get(survey, host, "/cluster", &answer, err));
    TRY(get(survey, host, "/config", &survey->cluster->manager_config, err));
    json_array_foreach(json_object_get(answer, "members"), index, member)
    {
        survey_add_peer(survey,
                        &(struct peer){.kind = PEER_LISTED,
                                       .name = json_text(member, "name", ""),
                                       .host = json_text(member, "host", ""),
                                       .if_left_out = patroni_may_lead(member) ? refused : NULL,
                                       .reporter = host});
    }
    return STATUS_OK;
}

static bool keeps_slot(const json_t *config, const char *slot)
{
    const json_t *ignored = json_object_get(config, "ignore_slots");

    for (size_t i = 0; i < json_array_size(ignored); i++)
        if (text_equals(slot, json_text(json_array_get(ignored, i), "name", NULL)))
            return true;
    return json_object_get(json_object_get(config, "slots"), slot) != NULL;
}

static struct patroni_config config_of(const struct describing *describing)
{
    return patroni_config_read(describing->cluster->manager_config,
                               describing->primary->manager->version);
}

static const char *durability(struct describing *describing)
{
    struct patroni_config config = config_of(describing);

    if (config.synchronous_mode == PATRONI_SYNC_OFF) {
        draft_comment(describing->draft, "Patroni's synchronous_mode is off, so a failover may "
                                         "lose the latest commits.");
        return "local";
    }
    draft_comment(describing->draft,
                  "Patroni's synchronous_mode is %s, and synchronous_mode_strict is %s.",
                  config.synchronous_mode == PATRONI_SYNC_QUORUM ? "quorum" : "on",
                  config.synchronous_mode_strict ? "on" : "off");
    return config.synchronous_mode_strict ? "quorum" : "no-loss";
}

static int64_t longest_failover_ms(const struct describing *describing)
{
    const struct haproxy_checks *checks = &describing->endpoint.checks;
    const struct topology topology = {.endpoint = {.check_interval_ms = checks->inter_ms,
                                                   .fast_interval_ms = checks->fastinter_ms,
                                                   .rise = checks->rise}};
    struct patroni_config config = config_of(describing);
    struct ha_window node = {0}, crash = {0};

    patroni_predict(&config, &topology, FAILURE_NODE, &node);
    patroni_predict(&config, &topology, FAILURE_POSTGRES, &crash);
    return node.max_ms > crash.max_ms ? node.max_ms : crash.max_ms;
}

static enum status locate_hba(struct arena *arena, const json_t *description,
                              struct hba_source *ret_source, struct error *err)
{
    const json_t *lists = json_object_get(description, "hba_by_role");

    *ret_source = (struct hba_source){
        .written = json_flag(description, "hba_written", false),
        .by_role = json_equal(json_array_get(lists, 0), json_array_get(lists, 1)) ? NULL : lists,
        .cycle_s = json_number(json_object_get(description, "config"), "loop_wait", 0)};
    for (const char *const *place = json_argv(arena, json_object_get(description, "hba_places"));
         *place != NULL; place++) {
        if (strcmp(*place, "environment") == 0)
            return error_set(
                err, STATUS_UNSUPPORTED,
                "Patroni has its pg_hba rules from the variable PATRONI_CONFIGURATION");
        if (strcmp(*place, "dcs") == 0)
            ret_source->in_dcs = true;
        else
            LIST_ADD(arena, ret_source->files, *place);
    }
    return STATUS_OK;
}

const struct manager manager_patroni = {
    .name = "patroni",
    .title = "Patroni",
    .shell = patroni_sh,
    .program = patroni_py,
    .data_file = "patroni.dynamic.json",
    .read_facts = patroni_read_facts,
    .list_members = list_members,
    .keeps_slot = keeps_slot,
    .durability = durability,
    .longest_failover_ms = longest_failover_ms,
    .locate_hba = locate_hba,
    .edit_hba = patroni_edit_hba,
    .has_api_password = true,
    .state_path = "/patroni",
};
