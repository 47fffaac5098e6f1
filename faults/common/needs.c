/* SPDX-License-Identifier: MIT */
#include "faults/common/needs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "faults/database.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/unit.h"
#include "lib/pg/pg_processes.h"

enum status needs_database(const struct fault_context *context, struct error *err)
{
    if (context->data_directory != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "node %s " NOT_A_DATABASE_NODE, context->node);
    error_hint(err, "Choose a target with the role \"database\".");
    return STATUS_UNSUPPORTED;
}

enum status needs_endpoint(const struct fault_context *context, struct error *err)
{
    if (context->database != NULL && context->database->host_count > 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "node %s has no PostgreSQL server to connect to",
              context->node);
    error_hint(err, "Add a database section and the endpoint's hosts to the topology.");
    return STATUS_UNSUPPORTED;
}

enum status needs_root(struct error *err)
{
    if (geteuid() == 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "it needs root, and the agent runs as an ordinary user");
    error_hint(err, "Run the agent as root, or use a lab: sudo ordeal lab up");
    if (err != NULL)
        err->errnum = EPERM;
    return STATUS_UNSUPPORTED;
}

enum status needs_capability(int capability, const char *name, struct error *err)
{
    OWNED_FILE FILE *file = fopen("/proc/self/status", "re");
    static const char label[] = "CapEff:\t";
    uint64_t effective = 0;
    char line[256];

    if (file == NULL)
        return error_system(err, "could not open /proc/self/status");
    while (fgets(line, sizeof line, file) != NULL)
        if (strncmp(line, label, sizeof label - 1) == 0)
            effective = strtoull(line + sizeof label - 1, NULL, 16);
    if ((effective >> capability & 1) != 0)
        return STATUS_OK;
    TRY(needs_root(err));
    error_set(err, STATUS_UNSUPPORTED, "this process does not have %s", name);
    error_hint(err, "Run the agent as root, with %s in its bounding set.", name);
    return STATUS_UNSUPPORTED;
}

enum status needs_pidfd(struct error *err)
{
    OWNED_FD int pidfd = (int) syscall(SYS_pidfd_open, getpid(), 0U);

    if (pidfd >= 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "this kernel does not support pidfd: %s", strerror(errno));
    error_hint(err, "Use Linux 5.4 or later.");
    return STATUS_UNSUPPORTED;
}

static bool on_path(const char *name, const char *path)
{
    OWNED_BUFFER struct buffer file = BUFFER(4096);

    while (*path != '\0') {
        size_t length = strcspn(path, ":");
        buffer_reset(&file);
        buffer_printf(&file, "%.*s/%s", (int) length, path, name);
        if (!file.overflow && length > 0 && access(buffer_text(&file), X_OK) == 0)
            return true;
        path += length + (path[length] == ':');
    }
    return false;
}

enum status needs_program(const char *name, const char *package, struct error *err)
{
    const char *path = getenv("PATH");
    bool is_path = strchr(name, '/') != NULL;

    if (is_path ? access(name, X_OK) == 0 : on_path(name, path != NULL ? path : "/bin:/usr/bin"))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the program %s is not %s", name,
              is_path ? "an executable file" : "on PATH");
    if (package != NULL)
        error_hint(err, "Install the package %s.", package);
    else
        error_hint(err, "Install it, or correct its name in the topology.");
    return STATUS_UNSUPPORTED;
}

static enum status complain_of_group(const char *what, const char *controller, const char *why,
                                     struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "%s is not in its own cgroup for %s%s", what, controller,
              why);
    error_hint(err, "Start it as a systemd unit or in its own cgroup.");
    return STATUS_UNSUPPORTED;
}

/* A service gets the cpu or io controller with the fault's limit (group_unit.h). */
static enum status needs_controller_in(const char *group, const char *what, const char *controller,
                                       struct error *err)
{
    bool service = unit_name_of_group(group) != NULL, memory = strcmp(controller, "memory") == 0;

    if (cgroup_has_in(controller, group) || (service && !memory && cgroup_has(controller)))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the cgroup of %s (%s) does not have the controller \"%s\"",
              what, group, strcmp(controller, "blkio") == 0 ? "io" : controller);
    if (service && memory)
        error_hint(err, "Run: systemctl set-property %s MemoryAccounting=yes", path_base(group));
    else
        error_hint(err, "Enable the controller in cgroup.subtree_control of all parent cgroups.");
    return STATUS_UNSUPPORTED;
}

enum status needs_group_of(struct arena *arena, pid_t pid, const char *what, const char *controller,
                           const char **ret_group, struct error *err)
{
    const char *group = "", *agents = "";

    TRY(needs_root(err));
    TRY(cgroup_of_in(arena, controller, pid, &group, err));
    TRY(cgroup_writable_in(controller, group, err));
    TRY(cgroup_of_in(arena, controller, getpid(), &agents, err));
    if (group[0] == '\0')
        return complain_of_group(what, controller, "", err);
    if (path_is_within(agents, group))
        return complain_of_group(what, controller, ": the agent is in the same cgroup", err);
    *ret_group = group;
    return needs_controller_in(group, what, controller, err);
}

enum status needs_own_group(struct arena *arena, const struct fault_context *context,
                            const char *controller, const char **ret_group, struct error *err)
{
    struct pg_processes all = {0};

    TRY(needs_database(context, err));
    TRY(pg_processes_list(arena, context->data_directory, &all, err));
    if (all.count == 0)
        return error_set(err, STATUS_NOT_FOUND, "PostgreSQL is not running in %s",
                         context->data_directory);
    return needs_group_of(arena, all.items[0].id.pid, "PostgreSQL", controller, ret_group, err);
}

const char *context_address(const struct fault_context *context, const char *node)
{
    for (size_t i = 0; i < context->peer_count; i++)
        if (strcmp(context->peers[i].name, node) == 0)
            return context->peers[i].address;
    return NULL;
}

int context_ssh_port(const struct fault_context *context, const char *node)
{
    for (size_t i = 0; i < json_array_size(context->tunnels); i++) {
        const json_t *tunnel = json_array_get(context->tunnels, i);
        if (strcmp(json_text(tunnel, "node", ""), node) == 0)
            return (int) json_number(tunnel, "port", 0);
    }
    return 0;
}

enum status undo_nothing(const struct fault_context *, const struct undo_record *, struct error *)
{
    KILL_POINT("inside-undo");
    return STATUS_OK;
}

enum fault_failure failure_of_node(const struct fault_params *)
{
    return FAILURE_NODE;
}
