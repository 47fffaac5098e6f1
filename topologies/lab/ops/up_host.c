/* SPDX-License-Identifier: MIT */
/* What `lab up` prepares on the host: certificates, passwords, images, control groups. */
#include <stdcountof.h>
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/rpc/tls.h"
#include "topologies/lab/node/swap.h"
#include "topologies/lab/node/volume.h"
#include "topologies/lab/ops/up.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/lab/services/store.h"
#include "topologies/lab/state.h"
#include "topologies/topology.h"

enum { CERTIFICATE_DAYS = 3650 };

/* ---- on the host ---- */

static enum status issue(const struct up *up, const char *folder, const struct lab_node *node,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = pki_issue(folder, node->name, TLS_AGENT, CERTIFICATE_DAYS, err);

    if (status == STATUS_OK && (node->roles & ROLE_DATABASE) != 0)
        status = pki_issue_server(folder, arena_printf(arena, "postgresql-%s", node->name),
                                  node->address, CERTIFICATE_DAYS, err);
    if (status == STATUS_OK && lab_has_store(up->spec, node))
        /* pgBackRest 2.45 looks for the address among the names */
        status = pki_issue_server(folder, node->address, node->address, CERTIFICATE_DAYS, err);
    return status;
}

enum status up_make_certificates(struct up *up, struct error *err)
{
    const char *folder = lab_path(up->arena, up->spec->name, "pki");
    enum status status = pki_init(folder, CERTIFICATE_DAYS, err);

    if (status == STATUS_OK)
        status = pki_issue(folder, "orchestrator", TLS_ORCHESTRATOR, CERTIFICATE_DAYS, err);
    for (size_t i = 0; i < up->spec->node_count && status == STATUS_OK; i++)
        status = issue(up, folder, &up->spec->nodes[i], err);
    return status;
}

enum status up_make_secrets(struct up *up, struct error *err)
{
    const char *folder = lab_path(up->arena, up->spec->name, "secrets");
    const struct {
        const char *name, *password;
    } files[] = {{"admin.pass", up->passwords.admin.text},
                 {"load.pass", up->passwords.load.text},
                 {"replication.pass", up->passwords.replication.text}};
    enum status status = files_folder(folder, 0700, FILES_ROOT, err);

    for (size_t i = 0; i < countof(files) && status == STATUS_OK; i++)
        status =
            files_write(arena_printf(up->arena, "%s/%s", folder, files[i].name),
                        arena_printf(up->arena, "%s\n", files[i].password), 0600, FILES_ROOT, err);
    return status;
}

/* Beside the nodes, as storage in another failure domain: it outlives all of them. */
enum status up_make_archive(struct up *up, struct error *err)
{
    struct file_owner postgres;
    enum status status = files_owner("postgres", &postgres, err);

    if (status != STATUS_OK || up->spec->archive.s3)
        return status;
    return files_folder(lab_path(up->arena, up->spec->name, "archive"), 0700, postgres, err);
}

/* Where the supervisor sees it: what it holds in memory, nobody else does. */
static enum status make_images(void *argument, struct error *err)
{
    const struct on_node *at = argument;
    const struct lab_node *node = up_node(at);
    struct arena *arena = at->up->arena;
    const char *folder = arena_printf(arena, "/proc/%d/root%s", (int) at->up->supervisor,
                                      lab_path(arena, at->up->spec->name, node->name));

    TRY(volume_create(arena_printf(arena, "%s/system.img", folder), node->system_bytes, err));
    if (node->data_bytes > 0)
        TRY(volume_create(arena_printf(arena, "%s/data.img", folder), node->data_bytes, err));
    if (node->wal_bytes > 0)
        TRY(volume_create(arena_printf(arena, "%s/wal.img", folder), node->wal_bytes, err));
    return STATUS_OK;
}

enum status up_make_volumes(struct up *up, struct error *err)
{
    return up_on_nodes(up, ALL_BUT_POWER, "creating the volumes of", make_images, err);
}

/* A lab without swap is a whole lab but for the faults that need it, and those say so. */
enum status up_make_swap(struct up *up, struct error *)
{
    int64_t bytes = lab_swap_bytes(up->spec);
    struct error trouble = {0};

    if (bytes > 0 &&
        swap_start(lab_path(up->arena, up->spec->name, "swap"), bytes, &trouble) != STATUS_OK)
        fprintf(stderr, "         the nodes have no swap: %s\n", trouble.message);
    return STATUS_OK;
}

/*
 * A host that is busy with other things starves the lab as a whole, not its clocks and probes
 * first: the lab weighs as much as its machines, and in it weigh agents and clients more than
 * servers.
 */
enum { WEIGHT = 100, WEIGHT_TO_MEASURE = 400 };

static enum status share_processors(const struct up *up, const struct lab_node *node,
                                    struct error *err)
{
    const char *lab = up->spec->name;
    int64_t machine = (node->roles & ROLE_DATABASE) != 0 ? WEIGHT : WEIGHT_TO_MEASURE;

    TRY(cgroup_weight(lab_cgroup(up->arena, lab, NULL, NULL),
                      WEIGHT * (int64_t) up->spec->node_count, err));
    TRY(cgroup_weight(lab_cgroup(up->arena, lab, node->name, NULL), machine, err));
    return cgroup_weight(lab_cgroup(up->arena, lab, node->name, "agent"), WEIGHT_TO_MEASURE, err);
}

static enum status make_group(const struct up *up, const struct lab_node *node, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *limited = lab_cgroup(arena, up->spec->name, node->name, "postgres");
    struct cgroup_limits limits = {
        .memory_bytes = node->memory_bytes,
        .memory_swap_bytes = node->memory_bytes > 0 && node->swap_bytes >= 0
                                 ? node->memory_bytes + node->swap_bytes
                                 : 0,
        .cpu_percent = node->cpu_percent,
    };

    TRY(cgroup_create(lab_cgroup(arena, up->spec->name, node->name, "agent"), err));
    TRY(share_processors(up, node, err));
    if (node->roles != ROLE_POWER)
        TRY(cgroup_create(limited, err));
    if (node->roles != ROLE_POWER)
        TRY(cgroup_limit(limited, &limits, err));
    if (lab_has_pooler(up->spec, node))
        TRY(cgroup_create(lab_cgroup(arena, up->spec->name, node->name, "pooler"), err));
    if ((node->roles & ROLE_DCS) != 0)
        TRY(cgroup_create(lab_cgroup(arena, up->spec->name, node->name, "etcd"), err));
    if ((node->roles & ROLE_PROXY) != 0)
        TRY(cgroup_create(lab_cgroup(arena, up->spec->name, node->name, "haproxy"), err));
    return STATUS_OK;
}

enum status up_make_groups(struct up *up, struct error *err)
{
    for (size_t i = 0; i < up->spec->node_count; i++)
        TRY(make_group(up, &up->spec->nodes[i], err));
    return STATUS_OK;
}
