/* SPDX-License-Identifier: MIT */
#include "topologies/lab/ops/preflight.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <sched.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/node/switch.h"
#include "topologies/lab/ops/tasks.h"
#include "topologies/lab/programs.h"
#include "topologies/lab/services/etcd.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/lab/services/store.h"
#include "topologies/lab/state.h"

enum { PROBE_MS = 10000 };

static constexpr int64_t MIB = INT64_C(1024) * 1024;
static constexpr int64_t DISK_MARGIN_BYTES = 256 * MIB;

struct question {
    const struct lab_spec *spec;
    const struct lab_programs *programs;
};

static enum status refuse(struct error *err, const char *message, const char *hint)
{
    error_set(err, STATUS_REFUSED, "%s", message);
    error_hint(err, "%s", hint);
    return STATUS_REFUSED;
}

static enum status want_root(const struct question *, struct error *err)
{
    if (geteuid() == 0)
        return STATUS_OK;
    return refuse(err, "a lab needs root privileges to create namespaces, mounts and cgroups",
                  "Run the command as root or with sudo.");
}

static enum status want_absent(const struct question *question, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = question->spec->name;
    struct lab_state state = {0};

    if (state_read(name, &state, NULL) == STATUS_OK && state.up) {
        error_set(err, STATUS_EXISTS, "lab %s is already up, nothing was changed", name);
        error_hint(err,
                   "Show it with \"ordeal lab status --name %s\", or remove it with \"ordeal lab "
                   "down --name %s\".",
                   name, name);
        return STATUS_EXISTS;
    }
    if (access(lab_path(arena, name, ""), F_OK) < 0)
        return STATUS_OK;
    error_set(err, STATUS_EXISTS,
              "lab %s is incomplete: \"ordeal lab up\" is still running or was killed", name);
    error_hint(err, "Remove its leftovers with \"ordeal lab down --name %s\".", name);
    return STATUS_EXISTS;
}

/* ---- programs ---- */

/* `folders` is a list like PATH. */
static const char *find_in(struct arena *arena, const char *folders, const char *name)
{
    while (folders != NULL && *folders != '\0') {
        size_t length = strcspn(folders, ":");
        const char *path = arena_printf(arena, "%.*s/%s", (int) length, folders, name);
        if (path[0] == '/' && access(path, X_OK) == 0)
            return path;
        folders += length + (folders[length] == ':');
    }
    return NULL;
}

static const char *find_program(struct arena *arena, const char *name)
{
    return find_in(arena, getenv("PATH"), name);
}

/* What installs a lab's software: a script of the installation, or make in a source tree. */
static const char *installer(void)
{
    static char script[PATH_MAX];
    bool installed =
        own_program_beside(script, sizeof script, "setup/lab-setup", NULL) == STATUS_OK &&
        access(script, X_OK) == 0;

    return installed ? script : "make";
}

static enum status want_manager(const struct question *question, struct error *err)
{
    const struct lab_manager *manager = question->spec->ha.daemon;
    OWNED_ARENA struct arena *arena = arena_new();

    if (manager == NULL)
        return STATUS_OK;
    const char *program = lab_manager_argv(arena, question->spec)[0];
    if (access(program, X_OK) == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "program %s is missing", program);
    error_hint(err, "\"%s %s\" installs %s, etcd and HAProxy.", installer(),
               lab_manager_package(arena, question->spec), manager->title);
    return STATUS_REFUSED;
}

static enum status want_programs(const struct question *question, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct {
        const char *program, *package;
        bool needed;
    } programs[] = {{"ip", "iproute2", true},
                    {"mkfs.xfs", "xfsprogs", true},
                    {"cp", "coreutils", true},
                    {POOLER_PROGRAM, "pgbouncer", question->spec->pooler.port > 0},
                    {ETCD_PROGRAM, "etcd-server", question->spec->ha.daemon != NULL},
                    {HAPROXY_PROGRAM, "haproxy", question->spec->ha.daemon != NULL}};

    for (size_t i = 0; i < countof(programs); i++)
        if (programs[i].needed && find_in(arena, LAB_SEARCH_PATH, programs[i].program) == NULL) {
            error_set(err, STATUS_REFUSED, "program %s is missing", programs[i].program);
            error_hint(err,
                       "Install the package %s, or run \"%s deps\" to install all dependencies.",
                       programs[i].package, installer());
            return STATUS_REFUSED;
        }
    return STATUS_OK;
}

/* What `make deps` has built lies where no PATH leads. */
static const char *find_store(struct arena *arena)
{
    static const char built[] = "/var/cache/ordeal/bin/" STORE_PROGRAM;
    const char *path = find_program(arena, STORE_PROGRAM);

    return path == NULL && access(built, X_OK) == 0 ? built : path;
}

void preflight_archiver(struct arena *arena, struct lab_spec *spec)
{
    if (spec->archive.s3)
        spec->archive.store = find_store(arena);
    for (const struct archiver *const *one = archiver_list(); spec->archive.any && *one != NULL;
         one++)
        if (spec->archive.archiver == NULL && find_program(arena, (*one)->program) != NULL)
            spec->archive.archiver = *one;
    if (spec->archive.archiver != NULL && spec->archive.program == NULL)
        spec->archive.program = find_program(arena, spec->archive.archiver->program);
}

static enum status want_archiver(const struct question *question, struct error *err)
{
    const struct lab_spec *spec = question->spec;

    if ((spec->archive.archiver == NULL && !spec->archive.any) ||
        (spec->archive.program != NULL && access(spec->archive.program, X_OK) == 0))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "program %s is missing",
              spec->archive.program != NULL    ? spec->archive.program
              : spec->archive.archiver != NULL ? spec->archive.archiver->program
                                               : "wal-g or pgbackrest");
    error_hint(err, "Install it (docs/wal-g.md), or set archive.program in %s.", spec->file);
    return STATUS_REFUSED;
}

static enum status want_store(const struct question *question, struct error *err)
{
    if (!question->spec->archive.s3 || question->spec->archive.store != NULL)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "program " STORE_PROGRAM ", the lab's S3 server, is missing");
    error_hint(err, "Build it with \"%s s3\", which needs Go.", installer());
    return STATUS_REFUSED;
}

/* `bin` may be NULL, or a directory that make does not install. */
static enum status want_minor_version(const char *bin, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char version[16];

    if (bin == NULL || sscanf(bin, LAB_CACHE "/postgresql/%15[0-9.]", version) != 1 ||
        access(arena_printf(arena, "%s/postgres", bin), X_OK) == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "PostgreSQL %s is not installed", version);
    error_hint(err, "Run \"%s postgresql-%s\".", installer(), version);
    return STATUS_REFUSED;
}

static enum status want_postgres(const struct question *question, struct error *err)
{
    static const char *const needed[] = {"initdb", "postgres", "pg_ctl"};
    OWNED_ARENA struct arena *arena = arena_new();
    int version = (int) question->spec->version;

    if (version == 0) {
        error_set(err, STATUS_REFUSED, "no PostgreSQL server is installed");
        error_hint(err, "Run \"%s deps\", or set database.version and database.bin in %s.",
                   installer(), question->spec->file);
        return STATUS_REFUSED;
    }
    if (promises_slots(&question->spec->consumers, "native") && version < 17)
        return error_set(err, STATUS_REFUSED, "slots: native needs PostgreSQL 17 or later");
    TRY(want_minor_version(question->spec->bin, err));
    TRY(want_minor_version(question->spec->upgrade_bin, err));
    for (size_t i = 0; i < countof(needed); i++) {
        const char *path =
            arena_printf(arena, "%s/%s", lab_host_bin(arena, question->spec), needed[i]);

        if (access(path, X_OK) == 0)
            continue;
        error_set(err, STATUS_REFUSED, "%s is missing", path);
        if (question->spec->bin != NULL)
            error_hint(err,
                       "Correct database.bin in the lab file, or remove it and run "
                       "\"%s postgresql-%d\".",
                       installer(), version);
        else
            error_hint(err, "Run \"%s postgresql-%d\", or install the package postgresql-%d.",
                       installer(), version, version);
        return STATUS_REFUSED;
    }
    if (getpwnam("postgres") == NULL || access(NODE_DATA, F_OK) < 0) {
        error_set(err, STATUS_REFUSED,
                  "the user postgres or the directory " NODE_DATA " is missing");
        error_hint(err, "Both come with the package postgresql-common.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

static enum status want_agent(const struct question *question, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *agent = question->programs->agent;
    const char *slash = strrchr(agent, '/');
    const char *guardian = arena_printf(arena, "%.*s/ordeal-guardian",
                                        slash != NULL ? (int) (slash - agent) : 0, agent);
    const char *missing = access(agent, X_OK) < 0      ? agent
                          : access(guardian, X_OK) < 0 ? guardian
                                                       : NULL;

    if (missing == NULL)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s is missing", missing);
    error_hint(err, "Build it with \"make\". It must be in the same directory as ordeal.");
    return STATUS_REFUSED;
}

/* ---- kernel ---- */

static enum status want_kernel_files(const struct question *, struct error *err)
{
    static const char *const needed[] = {"/proc/self/ns/pid", "/proc/self/ns/net",
                                         "/proc/self/ns/mnt", "/proc/self/ns/ipc",
                                         "/proc/self/ns/uts", "/proc/sys/kernel/ns_last_pid",
                                         "/dev/loop-control"};

    for (size_t i = 0; i < countof(needed); i++)
        if (access(needed[i], F_OK) < 0) {
            error_set(err, STATUS_UNSUPPORTED, "this kernel has no %s", needed[i]);
            error_hint(err, "%s",
                       strncmp(needed[i], "/dev/", 5) == 0
                           ? "Load the loop module (\"modprobe loop\"). In a container, mount the "
                             "host's /dev."
                           : "The lab needs a kernel with namespaces (and, for ns_last_pid, "
                             "CONFIG_CHECKPOINT_RESTORE).");
            return STATUS_UNSUPPORTED;
        }
    return STATUS_OK;
}

static bool kernel_has_xfs(void)
{
    char line[128];
    OWNED_FILE FILE *file = fopen("/proc/filesystems", "re");

    while (file != NULL && fgets(line, sizeof(line), file) != NULL)
        if (strcmp(line, "\txfs\n") == 0)
            return true;
    return false;
}

static enum status want_xfs(const struct question *, struct error *err)
{
    const char *argv[] = {"modprobe", "xfs", NULL};

    if (kernel_has_xfs())
        return STATUS_OK;
    if (process_run(&(struct process_spec){.argv = argv, .timeout_ms = PROBE_MS}, NULL, NULL) ==
            STATUS_OK &&
        kernel_has_xfs())
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "this kernel does not support XFS");
    error_hint(err, "Load the xfs module, or use a kernel with XFS support.");
    return STATUS_UNSUPPORTED;
}

static enum status want_cgroups(const struct question *, struct error *err)
{
    static const char *const needed[] = {"memory", "cpu", "freezer"};

    for (size_t i = 0; i < countof(needed); i++)
        if (!cgroup_has(needed[i])) {
            error_set(err, STATUS_UNSUPPORTED, "the cgroup controller %s is missing", needed[i]);
            error_hint(err, "Mount it under /sys/fs/cgroup, or boot with cgroup_enable=%s.",
                       needed[i]);
            return STATUS_UNSUPPORTED;
        }
    return STATUS_OK;
}

/* In a network namespace that ends with this child: bridge and veth, for a try. */
static enum status try_network(void *, struct error *err)
{
    if (unshare(CLONE_NEWNET) < 0)
        return error_system(err, "could not create a network namespace");
    TRY(switch_create("10.77.0.254", err));
    return switch_connect("probe", "10.77.0.1", getpid(), err);
}

static enum status want_network(const struct question *, struct error *err)
{
    const struct task task = {"testing a network namespace with bridge and veth", try_network,
                              NULL};

    enum status status = tasks_run(&task, 1, NULL, deadline_in_ms(PROBE_MS), err);
    if (status == STATUS_OK)
        return STATUS_OK;
    error_hint(
        err,
        "Load the bridge and veth modules. A container needs CAP_NET_ADMIN and CAP_SYS_ADMIN.");
    if (err != NULL)
        err->code = STATUS_UNSUPPORTED;
    return STATUS_UNSUPPORTED;
}

/* ---- room ---- */

int64_t preflight_available_memory(void)
{
    char line[128];
    int64_t kib = 0;
    OWNED_FILE FILE *file = fopen("/proc/meminfo", "re");

    while (file != NULL && fgets(line, sizeof(line), file) != NULL)
        if (sscanf(line, "MemAvailable: %" SCNd64, &kib) == 1)
            return kib * 1024;
    return 0;
}

static enum status too_little(const char *what, const char *where, int64_t needed, int64_t there,
                              const char *hint, struct error *err)
{
    error_set(err, STATUS_REFUSED,
              "not enough %s%s: the lab needs %" PRId64 " MiB, but only %" PRId64
              " MiB is available",
              what, where, (needed + MIB - 1) / MIB, there / MIB);
    error_hint(err, "%s", hint);
    return STATUS_REFUSED;
}

enum status preflight_memory(const struct lab_spec *spec, int64_t available_bytes,
                             struct error *err)
{
    int64_t needed = 0;

    for (size_t i = 0; i < spec->node_count; i++)
        needed += spec->nodes[i].memory_bytes;
    if (lab_in_memory(spec))
        needed += lab_volume_bytes(spec);
    if (needed <= available_bytes)
        return STATUS_OK;
    return too_little("memory", "", needed, available_bytes,
                      "Free some memory, or use a lab file with smaller nodes (-t FILE).", err);
}

enum status preflight_disk(const struct lab_spec *spec, int64_t free_bytes, struct error *err)
{
    int64_t needed = DISK_MARGIN_BYTES + lab_swap_bytes(spec);

    if (!lab_in_memory(spec))
        needed += lab_volume_bytes(spec);
    if (needed <= free_bytes)
        return STATUS_OK;
    return too_little("disk", " space in /var/lib", needed, free_bytes,
                      "Free some disk space, or use a lab file with smaller volumes (-t FILE).",
                      err);
}

const char *preflight_storage(const struct lab_spec *spec, int64_t available_bytes,
                              enum cgroup_version version)
{
    struct lab_spec in_memory = *spec;

    if (strcmp(spec->storage, "auto") != 0)
        return spec->storage;
    in_memory.storage = "memory";
    return version != CGROUP_V2 && preflight_memory(&in_memory, available_bytes, NULL) == STATUS_OK
               ? "memory"
               : "disk";
}

/* A loop device writes on the account of whoever wrote to it, where there is one for both. */
static enum status want_storage(const struct question *question, struct error *err)
{
    if (!lab_in_memory(question->spec) || cgroup_version() != CGROUP_V2)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "storage: memory is not supported with cgroup v2, which counts a volume in memory as "
              "memory of its node");
    error_hint(err, "Set \"storage: disk\" in %s, or remove the key.", question->spec->file);
    return STATUS_UNSUPPORTED;
}

static enum status want_room(const struct question *question, struct error *err)
{
    struct statvfs about;

    TRY(preflight_memory(question->spec, preflight_available_memory(), err));
    if (statvfs("/var/lib", &about) < 0)
        return error_system(err, "could not determine the free space in /var/lib");
    return preflight_disk(question->spec, (int64_t) about.f_bavail * (int64_t) about.f_frsize, err);
}

static enum status (*const questions[])(const struct question *question, struct error *err) = {
    want_root,         want_absent,   want_manager, want_programs, want_archiver,
    want_store,        want_postgres, want_agent,   want_storage,  want_room,
    want_kernel_files, want_cgroups,  want_xfs,     want_network,
};

enum status lab_preflight(const struct lab_spec *spec, const struct lab_programs *programs,
                          struct error *err)
{
    struct question question = {.spec = spec, .programs = programs};

    for (size_t i = 0; i < countof(questions); i++)
        TRY(questions[i](&question, err));
    return STATUS_OK;
}
