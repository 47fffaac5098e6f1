/* SPDX-License-Identifier: MIT */
/* The section `nodes`. */
#include <string.h>

#include "lib/data/list.h"
#include "lib/pg/slot_name.h"
#include "orchestrator/discovery/describe/describing.h"
#include "topologies/topology_names.h"

static const char *key_of(struct arena *arena, const struct described_node *node, const char *key)
{
    return arena_printf(arena, "%s.%s", node->name, key);
}

/* ---- volumes ---- */

/* Why no fault may act on the volume, or NULL. Filling a network share would affect other hosts. */
static const char *volume_problem(struct arena *arena, const struct found_volume *volume)
{
    struct texts local = texts_words(arena, "xfs ext4 ext3 ext2 btrfs zfs f2fs tmpfs", " ");

    if (volume->mount_point == NULL)
        return "an unknown file system";
    if (text_equals(volume->shared_with, "/"))
        return "the root file system";
    if (volume->shared_with != NULL)
        return arena_printf(arena, "the same file system as %s", volume->shared_with);
    return texts_has(local, volume->type) ? NULL : arena_printf(arena, "%s", volume->type);
}

/* Returns the volume's entry under `volumes`, or NULL. */
static const char *describe_volume(struct describing *describing, const char *name,
                                   const char *content, const struct found_volume *volume)
{
    struct arena *arena = describing->arena;
    const char *problem = volume_problem(arena, volume);

    if (problem != NULL)
        draft_comment(describing->draft, "%s is on %s, which disk faults must leave alone.",
                      content, problem);
    else
        draft_comment(describing->draft, "%s is on %s (%s).", content, volume->mount_point,
                      volume->type);
    for (size_t i = 0; i < volume->disks.count; i++)
        draft_comment(describing->draft, "  disk %s", volume->disks.items[i]);
    return problem == NULL
               ? arena_printf(arena, "%s: %s", name, draft_quote(arena, volume->mount_point))
               : NULL;
}

static void describe_volumes(struct describing *describing, const struct found_host *host)
{
    struct arena *arena = describing->arena;
    struct texts entries = {0};

    texts_include(arena, &entries,
                  describe_volume(describing, "data", "The data directory", &host->data));
    if (!text_equals(host->wal.file_system, host->data.file_system))
        texts_include(arena, &entries, describe_volume(describing, "wal", "pg_wal", &host->wal));
    if (entries.count > 0)
        draft_line(describing->draft, "volumes: { %s }", texts_join(arena, entries, ", "));
}

/* ---- one node ---- */

/* The key says where to start the server, and systemd decides that for the groups that it owns. */
static void describe_cgroup(struct describing *describing, const struct found_host *host)
{
    const char *cgroup = host->server->cgroup;
    const char *unit = describe_unit_of(describing->arena, host->server);

    if (unit != NULL)
        draft_comment(describing->draft, "PostgreSQL runs in the unit %s, cgroup %s.", unit,
                      cgroup);
    else if (strstr(cgroup, ".slice") != NULL || strstr(cgroup, ".scope") != NULL ||
             strlen(cgroup) <= 1 || text_equals(cgroup, host->login_cgroup))
        draft_comment(describing->draft, "PostgreSQL has no systemd unit or cgroup of its own.");
    else
        draft_text(describing->draft, "cgroup", cgroup + 1);
}

static void describe_member(struct describing *describing, const struct described_node *node)
{
    struct draft *draft = describing->draft;

    if (node->application_name_guess != NULL)
        draft_guess(draft, key_of(describing->arena, node, "application-name"), "%s",
                    node->application_name_guess);
    if (node->application_name_guess != NULL || strcmp(node->application_name, node->name) != 0)
        draft_text(draft, "application-name", node->application_name);
    if (describing->own_ca)
        draft_text(draft, "api-ca", node->host->manager->api.ca);
    if (describing->own_certificate) {
        draft_text(draft, "api-certificate", node->host->manager->api.certificate);
        draft_text(draft, "api-key", node->host->manager->api.key);
    }
    if (node->host->server->container_data == NULL)
        describe_cgroup(describing, node->host);
    describe_volumes(describing, node->host);
}

static void describe_roles(struct describing *describing, const struct described_node *node)
{
    const struct found_host *host = node->host;
    struct texts roles = {0};

    LIST_ADD(describing->arena, roles, host->server != NULL ? "database" : "client");
    if (node->is_dcs)
        LIST_ADD(describing->arena, roles, "dcs");
    if (texts_has(host->daemons, "haproxy") || texts_has(host->daemons, "pgbouncer"))
        LIST_ADD(describing->arena, roles, "proxy");
    if (host->cascades)
        draft_guess(describing->draft, key_of(describing->arena, node, "roles"),
                    "this server streams from a standby; runs are refused unless that one is in "
                    "this file, too");
    draft_list(describing->draft, "roles", &roles);
}

static void describe_login(struct describing *describing, const struct described_node *node)
{
    const char *login = node->host->destination;
    struct ssh_destination target = found_target_read(describing->arena, login);

    if (node->virtual_login) {
        draft_guess(
            describing->draft, key_of(describing->arena, node, "ssh"),
            "%s is a virtual IP, so this is the host's own address; that login was not tried",
            target.host);
        target.host = node->address;
        login = found_target_text(describing->arena, target);
    }
    draft_text(describing->draft, "ssh", login);
}

static const char *site_of(const struct described_node *node)
{
    return node->host->manager != NULL ? node->host->manager->site : NULL;
}

static void describe_zone(struct describing *describing, const struct described_node *node)
{
    const char *site = site_of(node);

    if (site != NULL && topology_name_is_valid(site, TOPOLOGY_NAME_MAX))
        draft_text(describing->draft, "zone", site);
    else if (site != NULL)
        draft_guess(describing->draft, key_of(describing->arena, node, "zone"),
                    "its site \"%s\" is no valid name; add one that all nodes of that site share",
                    draft_printable(describing->arena, site));
}

static void describe_node(struct describing *describing, const struct described_node *node)
{
    struct draft *draft = describing->draft;

    draft_line(draft, "- name: %s", draft_quote(describing->arena, node->name));
    draft->indent += 2;
    if (node->address_guess != NULL)
        draft_guess(draft, key_of(describing->arena, node, "address"), "%s", node->address_guess);
    draft_text(draft, "address", node->address);
    describe_zone(describing, node);
    describe_login(describing, node);
    describe_roles(describing, node);
    if (node->host->server != NULL)
        describe_member(describing, node);
    draft->indent -= 2;
}

/* ---- members that may be missing ---- */

/* A manager may keep slots for the leader itself and for members that stream from a standby. */
static struct texts unused_slots(const struct describing *describing)
{
    const struct texts *idle = &describing->primary->settings.idle_slots;
    const struct found_manager *manager = describing->primary->manager;
    struct arena *arena = describing->arena;
    struct texts of_members = {0}, unused = {0};

    for (size_t i = 0; i < describing->member_count; i++)
        texts_include(arena, &of_members,
                      slot_name_of(arena, describing->nodes[i].application_name));
    for (size_t i = 0; i < idle->count; i++)
        if (!texts_has(of_members, idle->items[i]) &&
            (manager == NULL ||
             !manager->kind->keeps_slot(describing->cluster->manager_config, idle->items[i])))
            texts_include(arena, &unused, idle->items[i]);
    return unused;
}

static void guess_missing(struct describing *describing)
{
    const struct texts *left_out = &describing->cluster->left_out;
    const struct texts slots = unused_slots(describing);

    for (size_t i = 0; i < left_out->count; i++)
        draft_guess(describing->draft, "nodes", "%s", left_out->items[i]);
    if (slots.count > 0)
        draft_guess(describing->draft, "nodes",
                    "the primary has unused replication slots (%s); if a member is down, bring it "
                    "back as a standby and run `ordeal init --update`",
                    texts_join(describing->arena, slots, ", "));
    if (describing->member_count == 1)
        draft_guess(describing->draft, "nodes",
                    "no standby was found, and most scenarios need one");
}

void describe_nodes(struct describing *describing)
{
    draft_comment(describing->draft,
                  "Add `zone: NAME` to each node for scenarios that fail a whole zone.");
    draft_section(describing->draft, "nodes");
    guess_missing(describing);
    for (size_t i = 0; i < describing->count; i++)
        describe_node(describing, &describing->nodes[i]);
}
