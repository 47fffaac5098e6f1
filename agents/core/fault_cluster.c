/* SPDX-License-Identifier: MIT */
#include "agents/core/fault_cluster.h"

#include "lib/data/json.h"

json_t *fault_peer_json(const struct fault_peer *peer)
{
    return json_pack("{s:s, s:s, s:s*, s:b}", "name", peer->name, "address", peer->address,
                     "application_name", peer->application_name, "dcs", peer->dcs);
}

enum status fault_peer_read(const json_t *json, struct fault_peer *ret_peer, struct error *err)
{
    struct fault_peer peer = {0};
    int dcs = 0;
    enum status status =
        json_read(json, "peers", err, "{s:s, s:s, s?s, s?b !}", "name", &peer.name, "address",
                  &peer.address, "application_name", &peer.application_name, "dcs", &dcs);

    if (status != STATUS_OK)
        return status;
    if (peer.application_name == NULL)
        peer.application_name = peer.name;
    peer.dcs = dcs != 0;
    *ret_peer = peer;
    return STATUS_OK;
}

static enum status read_api(const json_t *json, struct fault_api *api, struct error *err)
{
    int tls = 0;
    enum status status =
        json_read(json, "ha.api", err, "{s:i, s:b, s?s, s?s, s?s, s?s, s?s !}", "port", &api->port,
                  "tls", &tls, "ca", &api->ca, "certificate", &api->certificate, "key", &api->key,
                  "user", &api->user, "password_file", &api->password_file);

    api->tls = tls != 0;
    return status;
}

enum status fault_ha_read(struct arena *arena, const json_t *json, struct fault_ha *ret_ha,
                          struct error *err)
{
    struct fault_ha ha = {0};
    const json_t *api = NULL, *dcs = NULL;
    int may_restart = 0;
    enum status status = STATUS_OK;

    if (json != NULL)
        status =
            json_read(json, "ha", err, "{s:b, s?s, s?o, s?o, s?i !}", "may_restart", &may_restart,
                      "process", &ha.process, "api", &api, "dcs", &dcs, "dcs_port", &ha.dcs_port);
    if (status == STATUS_OK && api != NULL)
        status = read_api(api, &ha.api, err);
    if (status != STATUS_OK)
        return status;
    ha.may_restart = may_restart != 0;
    ha.dcs = json_array_size(dcs) > 0 ? json_argv(arena, dcs) : NULL;
    *ret_ha = ha;
    return STATUS_OK;
}
