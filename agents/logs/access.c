/* SPDX-License-Identifier: MIT */
#include "agents/logs/access.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdcountof.h>
#include <string.h>

#include "agents/core/policy.h"
#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/owner.h"

enum status log_access_init(struct arena *arena, const struct session *session,
                            const char *state_folder, const struct tls_files *tls,
                            struct log_access *ret_access, struct error *err)
{
    const struct session_database *database = &session->database;
    const char *const fixed[] = {"/proc",
                                 "/sys",
                                 state_folder,
                                 tls->key,
                                 session->ha.api.key,
                                 session->ha.api.password_file,
                                 database->superuser_password_file,
                                 database->workload_password_file,
                                 database->replication_password_file};
    size_t fixed_count = countof(fixed), protected_count = 0, count = 0;
    struct policy policy;

    TRY(policy_load(arena, state_folder, &policy, err));
    while (policy.protected_paths != NULL && policy.protected_paths[protected_count] != NULL)
        protected_count++;
    const char **denied = arena_array(arena, fixed_count + protected_count + 1, sizeof *denied);
    for (size_t i = 0; i < fixed_count; i++)
        if (fixed[i] != NULL)
            denied[count++] = path_resolved(arena, fixed[i]);
    for (size_t i = 0; i < protected_count; i++)
        denied[count++] = path_resolved(arena, policy.protected_paths[i]);
    const struct passwd *owner = database->owner != NULL ? owner_account(database->owner) : NULL;
    *ret_access = (struct log_access){.arena = arena,
                                      .denied = denied,
                                      .owner = owner != NULL ? owner->pw_uid : 0,
                                      .in_container = database->container_data != NULL};
    return STATUS_OK;
}

bool log_is_named_like_one(const char *path)
{
    static const char *const names[] = {"*.log", "*.log[.-]*"};
    static const char *const folders[] = {"/log/", "/logs/", "/pg_log/"};
    const char *name = strrchr(path, '/');

    for (size_t i = 0; i < countof(names); i++)
        if (name != NULL && fnmatch(names[i], name, 0) == 0)
            return true;
    for (size_t i = 0; i < countof(folders); i++)
        if (strstr(path, folders[i]) != NULL)
            return true;
    return false;
}

static bool names_the_service(const char *name)
{
    EACH_MANAGER (manager)
        if (strcasestr(name, manager->name) != NULL)
            return true;
    return strcasestr(name, "postgres") != NULL || strcasestr(name, "pgsql") != NULL;
}

static const char *objection(const struct log_access *access, const char *real, const char *written,
                             const struct stat *info)
{
    if (!S_ISREG(info->st_mode) || info->st_nlink != 1)
        return "it is not a regular file with a single link";
    for (const char **denied = access->denied; *denied != NULL; denied++)
        if (path_is_within(real, *denied))
            return "it is protected by the node's policy, or belongs to the agent";
    if (written != NULL && strcmp(real, written) == 0)
        return NULL;
    if (!log_is_named_like_one(real))
        return "it is neither named *.log nor in a log directory";
    if ((access->owner == 0 || info->st_uid != access->owner) && !names_the_service(real))
        return arena_printf(
            access->arena,
            "it is neither owned by the database user nor named after PostgreSQL or %s",
            manager_list(access->arena, true));
    return NULL;
}

/* O_PATH first: opening a device can act on it, and the checks must be of the file that is read. */
enum status log_access_open(const struct log_access *access, const char *path, const char *written,
                            int *ret_fd, struct stat *ret_info, struct error *err)
{
    OWNED_FD int handle = open(path, O_PATH | O_CLOEXEC | (access->in_container ? O_NOFOLLOW : 0));
    const char *link = arena_printf(access->arena, "/proc/self/fd/%d", handle);
    char real[PATH_MAX] = "";

    if (handle < 0 || fstat(handle, ret_info) != 0 || readlink(link, real, sizeof real - 1) < 0)
        return error_system(err, "could not open a matching file");
    const char *reason = objection(access, real, written, ret_info);
    if (access->in_container && strcmp(real, path) != 0 && ret_info->st_uid != access->owner)
        reason = "its path has a symbolic link, and it is not owned by the database user";
    if (reason != NULL)
        return error_set(err, STATUS_REFUSED, "skipped a matching file: %s", reason);
    *ret_fd = open(link, O_RDONLY | O_CLOEXEC);
    return *ret_fd >= 0 ? STATUS_OK : error_system(err, "could not open a matching file");
}

enum status log_access_unit(const char *unit, const char *own, struct error *err)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@:._-\\";
    OWNED_ARENA struct arena *arena = arena_new();
    size_t length = strlen(unit);

    if (length == 0 || strspn(unit, allowed) != length)
        return error_set(err, STATUS_REFUSED, "\"%s\" is not the name of one systemd unit", unit);
    bool is_own = own != NULL && strncmp(own, unit, length) == 0 &&
                  (own[length] == '\0' || strcmp(own + length, ".service") == 0);
    if (is_own || names_the_service(unit))
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED,
                     "skipped unit %s: it neither runs PostgreSQL or %s nor is named after them",
                     unit, manager_list(arena, true));
}
