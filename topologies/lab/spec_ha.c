/* SPDX-License-Identifier: MIT */
#include "topologies/lab/spec_ha.h"

#include <stdcountof.h>
#include <stddef.h>
#include <string.h>

#include "topologies/ha/ha.h"

enum { ETCD_MEMBERS = 3 };

struct ha_section {
    struct lab_spec spec;
    const struct yaml_node *settings;
};

#define FIELD(key, kind, member, ...)                                                              \
    {.name = key, .type = kind, .offset = offsetof(struct ha_section, member), __VA_ARGS__}

const struct yaml_field lab_ha_fields[] = {
    FIELD("manager", YAML_TEXT, spec.ha.manager, .help = "as in a topology"),
    FIELD("fence", YAML_CHOICE, spec.ha.fence, .choices = "control|power|none",
          .help = "as in a topology"),
    FIELD("promote", YAML_CHOICE, spec.ha.promote, .choices = "safe|allow-loss",
          .help = "as in a topology"),
    FIELD("rebuild", YAML_CHOICE, spec.ha.rebuild, .choices = "primary|archive",
          .help = "as in a topology"),
    FIELD("management-network", YAML_BOOLEAN, spec.ha.management_network,
          .help = "as in a topology"),
    FIELD("detect", YAML_DURATION, spec.ha.detect_ms, .minimum = 50, .maximum = 600000,
          .help = "as in a topology"),
    FIELD("watchdog", YAML_BOOLEAN, spec.ha.watchdog,
          .help = "yes resets a node when Patroni's keepalives stop"),
    FIELD("drive-probe", YAML_DURATION, spec.ha.drive_probe_ms, .minimum = 2000, .maximum = 600000,
          .help = "runs that script with this limit"),
    FIELD("settings", YAML_NODE, settings,
          .help = "top-level keys of Patroni's dynamic configuration"),
    {.type = YAML_END},
};

enum status lab_check_manager(const char *manager, struct error *err)
{
    if (manager == NULL || ha_find(manager) != NULL)
        return STATUS_OK;
    return error_set(err, STATUS_USAGE, "unknown HA manager %s, expected one of: %s", manager,
                     ha_names_text());
}

/* NULL for a manager that the lab does not run. */
static const struct lab_manager *daemon_of(const char *manager)
{
#define LAB_MANAGER(descriptor)                                                                    \
    extern const struct lab_manager descriptor;                                                    \
    if (strcasecmp((descriptor).name, manager) == 0)                                               \
        return &(descriptor);
#include "topologies/lab/managers.def"
    return NULL;
}

static bool zone_has_dcs(const struct lab_spec *spec, const char *zone)
{
    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_DCS) != 0 && strcmp(spec->nodes[i].zone, zone) == 0)
            return true;
    return false;
}

/* Three members, in different zones where there are so many: a zone may fail without the quorum. */
static void place_dcs(struct lab_spec *spec)
{
    static const unsigned order[] = {ROLE_DATABASE, ALL_BUT_POWER, ALL_BUT_POWER};
    enum { PASSES = countof(order) };

    for (size_t pass = 0; pass < PASSES; pass++)
        for (size_t i = 0; i < spec->node_count && lab_count(spec, ROLE_DCS) < ETCD_MEMBERS; i++) {
            struct lab_node *node = &spec->nodes[i];

            if ((node->roles & order[pass]) != 0 &&
                (pass == PASSES - 1 || !zone_has_dcs(spec, node->zone)))
                node->roles |= ROLE_DCS;
        }
}

static void place_services(const struct yaml_node *nodes, struct lab_spec *spec,
                           struct yaml_errors *errors)
{
    const struct lab_node *client = lab_first(spec, ROLE_CLIENT);

    if (lab_count(spec, ROLE_DCS) == 0)
        place_dcs(spec);
    if (lab_count(spec, ROLE_PROXY) == 0 && client != NULL)
        spec->nodes[client - spec->nodes].roles |= ROLE_PROXY;
    if (lab_count(spec, ROLE_PROXY) != 1)
        yaml_complain(errors, nodes,
                      "a lab with %s needs exactly one node with the role proxy, not %zu",
                      spec->ha.daemon->title, lab_count(spec, ROLE_PROXY));
}

/* They would do nothing: the runbook's keys, and settings below the top level. */
static void refuse_idle_keys(const struct yaml_node *section, const char *title,
                             struct yaml_errors *errors)
{
    static const char *const keys[] = {"fence", "promote", "rebuild", "management-network",
                                       "detect"};
    const struct yaml_node *settings = yaml_get(section, "settings");

    for (size_t i = 0; i < countof(keys); i++)
        if (yaml_get(section, keys[i]) != NULL)
            yaml_complain(errors, yaml_get(section, keys[i]), "%s cannot be used with %s", keys[i],
                          title);
    for (size_t i = 0; settings != NULL && settings->kind == YAML_MAPPING && i < settings->count;
         i++)
        if (strchr(settings->keys[i]->text, '.') != NULL)
            yaml_complain(errors, settings->keys[i],
                          "%s: only top-level %s settings are allowed here; PostgreSQL "
                          "settings belong under database",
                          settings->keys[i]->text, title);
}

void lab_read_ha(struct arena *arena, const struct yaml_node *root, const char *manager,
                 struct lab_spec *spec, struct yaml_errors *errors)
{
    const struct yaml_node *section = yaml_get(root, "ha");
    struct ha_section read = {.spec = *spec};
    struct error problem = {0};

    if (section != NULL)
        yaml_read(section, lab_ha_fields, &read, errors);
    spec->ha = read.spec.ha;
    spec->ha.settings = lab_read_settings(arena, read.settings, "Patroni", errors);
    if (lab_check_manager(spec->ha.manager, &problem) != STATUS_OK) {
        yaml_complain(errors, section, "%s", problem.message);
        return;
    }
    const struct lab_manager *of_file = daemon_of(spec->ha.manager);
    if (of_file != NULL)
        refuse_idle_keys(section, of_file->title, errors);
    spec->ha.manager = ha_find(manager != NULL ? manager : spec->ha.manager)->name;
    spec->ha.daemon = daemon_of(spec->ha.manager);
    if (spec->ha.daemon != NULL) {
        if (of_file != spec->ha.daemon && spec->failover_ms > 0 &&
            spec->failover_ms < spec->ha.daemon->promise_ms)
            spec->failover_ms = spec->ha.daemon->promise_ms;
        if (spec->node_count > 0)
            place_services(yaml_get(root, "nodes"), spec, errors);
    } else if (spec->ha.watchdog || spec->ha.drive_probe_ms > 0 || read.settings != NULL ||
               lab_count(spec, ROLE_DCS) + lab_count(spec, ROLE_PROXY) > 0) {
        yaml_complain(
            errors, section != NULL ? section : root,
            "drive-probe, watchdog, settings and the roles dcs and proxy need Patroni, but the "
            "manager is %s",
            spec->ha.manager);
    }
}
