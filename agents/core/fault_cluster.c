/* SPDX-License-Identifier: MIT */
#include "agents/core/fault_cluster.h"

#include "lib/data/json.h"

json_t *fault_peer_json(const struct fault_peer *peer)
{
    return json_pack("{s:s, s:s, s:s*, s:b, s:b}", "name", peer->name, "address", peer->address,
                     "application_name", peer->application_name, "dcs", peer->dcs, "lacks_database",
                     peer->lacks_database);
}

enum status fault_peer_read(const json_t *json, struct fault_peer *ret_peer, struct error *err)
{
    struct fault_peer peer = {0};
    int dcs = 0, lacks_database = 0;

    TRY(json_read(json, "peers", err, "{s:s, s:s, s?s, s?b, s?b !}", "name", &peer.name, "address",
                  &peer.address, "application_name", &peer.application_name, "dcs", &dcs,
                  "lacks_database", &lacks_database));
    if (peer.application_name == NULL)
        peer.application_name = peer.name;
    peer.dcs = dcs != 0;
    peer.lacks_database = lacks_database != 0;
    *ret_peer = peer;
    return STATUS_OK;
}

enum status fault_ha_read(struct arena *arena, const json_t *json, struct fault_ha *ret_ha,
                          struct error *err)
{
    struct fault_ha ha = {0};
    const json_t *api = NULL, *dcs = NULL;
    int may_restart = 0, tls = 0;

    if (json != NULL)
        TRY(json_read(json, "ha", err, "{s:b, s?s, s?o, s?o, s?i !}", "may_restart", &may_restart,
                      "process", &ha.process, "api", &api, "dcs", &dcs, "dcs_port", &ha.dcs_port));
    if (api != NULL)
        TRY(json_read(api, "ha.api", err, "{s:i, s:b, s?s, s?s, s?s, s?s, s?s !}", "port",
                      &ha.api.port, "tls", &tls, "ca", &ha.api.ca, "certificate",
                      &ha.api.certificate, "key", &ha.api.key, "user", &ha.api.user,
                      "password_file", &ha.api.password_file));
    ha.may_restart = may_restart != 0;
    ha.api.tls = tls != 0;
    ha.dcs = json_array_size(dcs) > 0 ? json_argv(arena, dcs) : NULL;
    *ret_ha = ha;
    return STATUS_OK;
}

struct managed_node session_managed_node(const struct session *session)
{
    return (struct managed_node){session->ha.api, session_peer(session, session->node),
                                 session->is_database ? session->database.data : NULL};
}
