/* SPDX-License-Identifier: MIT */
/* The section `ha` of a topology file. */
#include <string.h>

#include "topologies/file/topology_reading.h"
#include "topologies/ha/ha.h"

enum { DETECT_MS = 1000, ETCD_PORT = 2379 };

struct ha_section {
    const char *manager, *fence, *promote, *rebuild;
    bool management_network;
    int64_t detect_ms, rebuild_ms;
    const char *const *fence_script, *const *paused_script, *const *dcs;
    int64_t dcs_port;
    struct topology_api api;
};

#define HA_MEMBER(key, kind, member, ...)                                                          \
    {.name = key, .type = kind, .offset = offsetof(struct ha_section, member), __VA_ARGS__}

const struct yaml_field topology_ha_fields[] = {
    HA_MEMBER("manager", YAML_TEXT, manager, .required = true,
              .help = "patroni, manual for the built-in failover, or observe for any other"),
    HA_MEMBER("fence", YAML_CHOICE, fence, .choices = "control|power|script|none",
              .help = "how the built-in failover fences the old primary; default none"),
    HA_MEMBER("promote", YAML_CHOICE, promote, .choices = "safe|allow-loss",
              .help = "allow-loss lets it promote a standby that may lack commits; default safe"),
    HA_MEMBER("rebuild", YAML_CHOICE, rebuild, .choices = "primary|archive",
              .help = "from where it rebuilds a member; default primary"),
    HA_MEMBER("rebuild-time", YAML_DURATION, rebuild_ms, .minimum = 1000, .maximum = 43200000,
              .help = "limit for copying a member, up to 12h"),
    HA_MEMBER("management-network", YAML_BOOLEAN, management_network,
              .help = "yes lets it fence through the control connection"),
    HA_MEMBER("detect", YAML_DURATION, detect_ms, .minimum = 50, .maximum = 600000,
              .help = "time without a commit after which it examines the primary; default 1s"),
    HA_MEMBER("fence-script", YAML_COMMAND, fence_script,
              .help = "runs on the orchestrator's host, and must exit with 0 within 20 s"),
    HA_MEMBER("paused-script", YAML_COMMAND, paused_script,
              .help =
                  "runs there too; exits with 0 if the manager is paused, 1 if not, 2 if unknown"),
    HA_MEMBER("dcs", YAML_TEXTS, dcs, .help = "DCS hosts without an agent, for partitions"),
    HA_MEMBER("dcs-port", YAML_INTEGER, dcs_port, .minimum = 1, .maximum = 65535,
              .help = "default 2379"),
    HA_MEMBER("port", YAML_INTEGER, api.port, .minimum = 1, .maximum = 65535,
              .help = "of Patroni's REST API; default 8008"),
    HA_MEMBER("tls", YAML_BOOLEAN, api.tls,
              .help = "yes for HTTPS, the default with ca or certificate"),
    HA_MEMBER("ca", YAML_PATH, api.ca,
              .help = "of the API's certificate, on the members; default the system's"),
    HA_MEMBER("certificate", YAML_PATH, api.certificate, .help = "client certificate for the API"),
    HA_MEMBER("key", YAML_PATH, api.key, .help = "its private key"),
    HA_MEMBER("user", YAML_TEXT, api.user,
              .help = "for basic authentication, which is sent only with changes"),
    HA_MEMBER("password-file", YAML_PATH, api.password_file, .help = "that user's password"),
    {.type = YAML_END},
};

static void want_both(struct loading *loading, const struct yaml_node *section, const char *one,
                      const char *other)
{
    if ((yaml_get(section, one) == NULL) != (yaml_get(section, other) == NULL))
        yaml_complain(loading->errors, section, "ha: give both %s and %s, or neither", one, other);
}

static void refuse_api_keys(struct loading *loading, const struct yaml_node *section,
                            const char *manager)
{
    for (const struct yaml_field *field = topology_ha_fields; field->type != YAML_END; field++)
        if (field->offset >= offsetof(struct ha_section, api) &&
            yaml_get(section, field->name) != NULL)
            yaml_complain(loading->errors, yaml_get(section, field->name),
                          "%s configures a REST API, but the HA manager %s has none", field->name,
                          manager);
}

static void read_manager(struct loading *loading, const struct yaml_node *section,
                         struct ha_section *ha)
{
    const struct ha_driver *driver = ha_find(ha->manager);
    struct topology_api *api = &ha->api;

    if (driver == NULL)
        return;
    ha->manager = driver->name;
    if (driver->api_port == 0) {
        refuse_api_keys(loading, section, driver->name);
        return;
    }
    want_both(loading, section, "certificate", "key");
    want_both(loading, section, "user", "password-file");
    if (api->ca != NULL || api->certificate != NULL) {
        if (!api->tls && yaml_get(section, "tls") != NULL)
            yaml_complain(loading->errors, yaml_get(section, "tls"),
                          "tls: no contradicts the keys ca and certificate");
        api->tls = true;
    }
    if (api->port == 0)
        api->port = driver->api_port;
    loading->topology->ha.api = *api;
}

void topology_read_ha(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;
    struct ha_section ha = {.manager = "observe",
                            .fence = "none",
                            .promote = "safe",
                            .rebuild = "primary",
                            .detect_ms = DETECT_MS,
                            .dcs_port = ETCD_PORT};

    if (section != NULL) {
        yaml_read(section, topology_ha_fields, &ha, loading->errors);
        read_manager(loading, section, &ha);
    }
    for (size_t i = 0; ha.dcs != NULL && ha.dcs[i] != NULL; i++)
        topology_want_address(loading, yaml_get(section, "dcs"), ha.dcs[i]);
    if (strcmp(ha.fence, "script") == 0 && ha.fence_script == NULL)
        yaml_complain(loading->errors, section, "fence: script needs the key fence-script");
    if (ha.fence_script != NULL && yaml_get(section, "fence") == NULL)
        yaml_complain(loading->errors, section, "fence-script is not run without fence: script");
    topology_want_placeholders(loading, section, "fence-script", ha.fence_script);
    topology->ha.manager = ha.manager;
    topology->ha.fence = ha.fence;
    topology->ha.management_network = ha.management_network;
    topology->ha.allow_loss = strcmp(ha.promote, "allow-loss") == 0;
    topology->ha.from_archive = strcmp(ha.rebuild, "archive") == 0;
    topology->ha.rebuild_ms = ha.rebuild_ms;
    topology->ha.detect_ms = ha.detect_ms;
    topology->ha.fence_script = ha.fence_script;
    topology->ha.paused_script = ha.paused_script;
    topology->ha.dcs = ha.dcs;
    topology->ha.dcs_port = ha.dcs_port;
}

static void check_manager(struct loading *loading, const struct yaml_node *at)
{
    const char *name = loading->topology->ha.manager;

    if (name != NULL && ha_find(name) == NULL)
        yaml_complain_unknown(loading->errors, yaml_get(at, "manager"), "HA manager", name,
                              ha_names());
}

/* What a manager that acts, or one that does not, needs of the rest of the file. */
void topology_check_ha(struct loading *loading, const struct yaml_node *root)
{
    const struct topology *topology = loading->topology;
    const struct yaml_node *ha = yaml_get(root, "ha"), *at = ha != NULL ? ha : root;
    const struct ha_driver *driver =
        topology->ha.manager == NULL ? NULL : ha_find(topology->ha.manager);

    check_manager(loading, at);
    if (strcmp(topology->ha.fence, "power") == 0 && topology->power.off == NULL)
        yaml_complain(loading->errors, at, "fence: power needs the key power");
    if (topology->ha.from_archive && topology->archive.tool == NULL)
        yaml_complain(loading->errors, at, "rebuild: archive needs the key archive");
    if (driver == NULL)
        return;
    if (topology->database.container_data != NULL && driver->process == NULL)
        yaml_complain(loading->errors, at,
                      "container-data: PostgreSQL in a container is supported only under Patroni, "
                      "but ha.manager is %s; test other clusters with --url",
                      driver->name);
    if (!ha_may(driver, HA_ROUTE) && topology->endpoint.managed)
        yaml_complain(loading->errors, yaml_get(root, "endpoint"),
                      "routing: manager is not supported with the HA manager %s; use routing: "
                      "hosts, so that clients try each host until one accepts writes",
                      driver->name);
    if (ha_may(driver, HA_STOP_SERVER) && strcmp(topology->ha.fence, "control") == 0 &&
        !topology->ha.management_network)
        yaml_complain(
            loading->errors, at,
            "fence: control needs management-network: yes, which declares that the agents are "
            "reached over a separate network; without it no node can be fenced or promoted");
}
