/* SPDX-License-Identifier: MIT */
#include "agents/userload/launch.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "agents/userload/pgbench.h"
#include "faults/common/needs.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/base/redact.h"
#include "lib/os/owner.h"

#define SHARED_MEMORY "/dev/shm"
#define HOME SHARED_MEMORY "/load"
#define PASSFILE ".pgpass"
#define ROOT_CERTIFICATE "root.crt"

enum { TEXT_MAX = 1024 * 1024, VARIABLES_MAX = 16 };

/*
 * Other services run as nobody too, and /proc shows a process's private files to each one with the
 * same user and primary group. So a load gets a group ID that Debian and systemd never assign.
 */
enum { PRIVATE_GROUP = 65533 };

/* --- the user --------------------------------------------------------------------------------- */

static enum status find_account(struct launch *launch, const struct policy *policy,
                                struct error *err)
{
    const struct passwd *entry = getpwnam(policy->load_user);

    if (entry == NULL || entry->pw_uid == 0 || entry->pw_gid == 0) {
        error_set(err, STATUS_REFUSED, "loads cannot run as user %s, which %s", policy->load_user,
                  entry == NULL ? "does not exist" : "has root's user or group ID");
        error_hint(err, "Set 'load-user' in %s to an unprivileged user.", policy->path);
        return STATUS_REFUSED;
    }
    launch->account = policy->load_user;
    launch->uid = entry->pw_uid;
    launch->gid = entry->pw_gid;
    return STATUS_OK;
}

/* The load can read its password, so the scenario must not name just any file of root's. */
static enum status check_password_file(const struct launch *launch, const struct policy *policy,
                                       const char *state_folder, struct error *err)
{
    const char *path = launch->spec->password_file;
    const char *resolved = path_resolved(launch->arena, path);
    bool hidden = path_is_within(resolved, path_resolved(launch->arena, state_folder));

    for (const char *const *kept = policy->protected_paths; kept != NULL && *kept != NULL; kept++)
        hidden = hidden || path_is_within(resolved, path_resolved(launch->arena, *kept));
    if (!hidden)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "password file %s is in the agent's state directory or in a protected path", path);
    error_hint(err, "Move the file, for example to /etc/ordeal.");
    return STATUS_REFUSED;
}

/* Another database user does not get the workload's password. */
static enum status find_login(struct launch *launch, struct error *err)
{
    const struct user_load_spec *spec = launch->spec;
    const struct session *session = launch->session;
    struct pg_target target = session_target(session, NULL, SESSION_WORKLOAD);

    if (spec->password_file != NULL || (spec->user != NULL && strcmp(spec->user, target.user) != 0))
        target.password_file = spec->password_file;
    if (spec->user != NULL)
        target.user = spec->user;
    if (spec->database != NULL)
        target.database = spec->database;
    if (session->endpoint_address != NULL && session->endpoint_port != 0)
        target.port = session->endpoint_port;
    launch->target = target;
    if (target.password_file == NULL)
        return STATUS_OK;
    return pg_password(target.password_file, launch->password, sizeof launch->password, err);
}

/* --- private files ---------------------------------------------------------------------------- */

/* No setuid program gives privileges back, and nothing of the agent's environment is inherited. */
static enum status isolate(const struct launch *launch, struct error *err)
{
    static char *no_variables[] = {NULL};

    environ = no_variables;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) != 0)
        return error_system(err, "could not set no_new_privs");
    if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
        mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0 ||
        mount("tmpfs", SHARED_MEMORY, "tmpfs", MS_NOSUID | MS_NODEV, "size=256m,mode=1777") != 0)
        return error_system(err, "could not mount a private /proc and " SHARED_MEMORY);
    if (mkdir(HOME, 0700) != 0 || chown(HOME, launch->uid, launch->gid) != 0)
        return error_system(err, "could not create " HOME);
    return STATUS_OK;
}

static enum status put_file(const struct launch *launch, const char *name, const char *text,
                            struct error *err)
{
    const char *path = arena_printf(launch->arena, HOME "/%s", name);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0 || fchown(fd, launch->uid, launch->gid) != 0 ||
        !file_write_all(fd, text, strlen(text)))
        return error_system(err, "could not write %s", path);
    return STATUS_OK;
}

static void put_login(const struct launch *launch, const char *host, struct buffer *text)
{
    buffer_printf(text, "%s:*:*:%s:%s\n", quote_passfile(launch->arena, host),
                  quote_passfile(launch->arena, launch->target.user),
                  quote_passfile(launch->arena, launch->password));
}

/* libpq sends the password only to the endpoint and the nodes. */
static enum status put_passfile(struct launch *launch, struct error *err)
{
    const struct session *session = launch->session;
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);

    if (launch->target.password_file == NULL)
        return STATUS_OK;
    if (session->endpoint_address != NULL)
        put_login(launch, session->endpoint_address, &text);
    for (size_t i = 0; i < session->peer_count; i++)
        put_login(launch, session->peers[i].address, &text);
    return put_file(launch, PASSFILE, buffer_text(&text), err);
}

/* The original may be in a directory that only root can enter. Nothing but a CA file is copied. */
static enum status put_root_certificate(const struct launch *launch, struct error *err)
{
    const char *path = launch->target.ssl_root;

    if (path == NULL)
        return STATUS_OK;
    char *text = arena_alloc(launch->arena, TEXT_MAX);
    if (file_read_text(path, text, TEXT_MAX) < 0)
        return error_system(err, "could not read %s", path);
    if (strstr(text, "CERTIFICATE-----") == NULL || strstr(text, "PRIVATE KEY-----") != NULL) {
        error_set(err, STATUS_REFUSED, "%s contains a private key, or no certificate", path);
        error_hint(err, "Set database.ssl-root to a file that has only CA certificates.");
        return STATUS_REFUSED;
    }
    return put_file(launch, ROOT_CERTIFICATE, text, err);
}

static enum status put_files(struct launch *launch, struct error *err)
{
    const struct pgbench_spec *pgbench = launch->spec->pgbench;

    TRY(put_passfile(launch, err));
    for (size_t i = 0; pgbench != NULL && i < pgbench->scripts.count; i++)
        if (pgbench->scripts.items[i].sql != NULL)
            TRY(put_file(launch, pgbench_script_file(launch->arena, pgbench, i),
                         pgbench->scripts.items[i].sql, err));
    return put_root_certificate(launch, err);
}

/* --- the program ------------------------------------------------------------------------------ */

static int try_access(void *argument)
{
    const struct launch *launch = argument;
    struct stat info;

    if (initgroups(launch->account, launch->gid) != 0 || setgid(launch->gid) != 0 ||
        setuid(launch->uid) != 0 || stat(launch->program, &info) != 0 ||
        access(launch->program, X_OK) != 0)
        return errno;
    return S_ISREG(info.st_mode) ? 0 : EACCES;
}

static enum status find_command(struct launch *launch, const struct policy *policy,
                                struct error *err)
{
    struct process process;
    int wait_status = 0;

    launch->program = launch->spec->command.items[0];
    redact_learn_command(launch->spec->command.items);
    TRY(process_fork(try_access, launch, &process, err));
    TRY(process_reap(&process, INT64_MAX, &wait_status, err));
    if (wait_status == 0)
        return STATUS_OK;
    errno = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : EINTR;
    enum status status =
        error_system(err, "user %s cannot execute %s", launch->account, launch->program);
    error_hint(err, "Install the program on this node, or set 'load-user' in %s.", policy->path);
    return status;
}

enum status launch_find_login(struct launch *launch, const char *state_folder,
                              struct policy *ret_policy, struct error *err)
{
    TRY(policy_load(launch->arena, state_folder, ret_policy, err));
    if (!launch->session->has_database)
        return error_set(err, STATUS_INVALID, "the topology has no database for the load");
    TRY(load_spec_allowed(launch->spec, ret_policy, err));
    if (launch->spec->password_file != NULL)
        TRY(check_password_file(launch, ret_policy, state_folder, err));
    return find_login(launch, err);
}

enum status launch_prepare(struct launch *launch, const char *state_folder, struct error *err)
{
    const char *search_path = getenv("PATH");
    struct policy policy;

    TRY(launch_find_login(launch, state_folder, &policy, err));
    TRY(needs_root(err));
    TRY(find_account(launch, &policy, err));
    TRY(isolate(launch, err));
    TRY(put_files(launch, err));
    if (launch->spec->pgbench == NULL)
        return find_command(launch, &policy, err);
    return pgbench_find(launch->arena, launch->session->database.bin, search_path, launch->account,
                        &launch->program, &launch->version, err);
}

/* --- starting it ------------------------------------------------------------------------------ */

/* After the routed node come the others, for a program that reconnects by itself. */
static const char *hosts(struct arena *arena, const struct session *session, const char *route)
{
    const struct fault_peer *first = session_peer(session, route);
    const char *list = first != NULL ? first->address : "";

    if (session->endpoint_address != NULL)
        return session->endpoint_address;
    for (size_t i = 0; i < session->endpoint_count; i++)
        if (strcmp(session->endpoint[i].name, route) != 0)
            list = arena_printf(arena, "%s%s%s", list, list[0] == '\0' ? "" : ",",
                                session->endpoint[i].address);
    return list;
}

static const char *const *environment(struct arena *arena, const struct launch *launch,
                                      const char *route)
{
    const struct pg_target *target = &launch->target;
    const char **variables = arena_array(arena, VARIABLES_MAX, sizeof *variables);
    const char **next = variables;

    *next++ = "PATH=/usr/local/bin:/usr/bin:/bin";
    *next++ = "LANG=C.UTF-8";
    *next++ = "HOME=" HOME;
    *next++ = "TMPDIR=" HOME;
    *next++ = arena_printf(arena, "PGHOST=%s", hosts(arena, launch->session, route));
    *next++ = arena_printf(arena, "PGPORT=%d", target->port);
    *next++ = arena_printf(arena, "PGDATABASE=%s", target->database);
    *next++ = arena_printf(arena, "PGUSER=%s", target->user);
    *next++ = arena_printf(arena, "PGAPPNAME=%s", launch->spec->name);
    *next++ = "PGPASSFILE=" HOME "/" PASSFILE;
    *next++ = "PGTARGETSESSIONATTRS=read-write";
    *next++ = "PGCONNECT_TIMEOUT=2";
    if (target->ssl_root != NULL) {
        *next++ = arena_printf(arena, "PGSSLMODE=%s", target->sslmode);
        *next = "PGSSLROOTCERT=" HOME "/" ROOT_CERTIFICATE;
    }
    return variables;
}

enum status launch_start(const struct launch *launch, const char *route,
                         struct process *ret_process, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct user_load_spec *spec = launch->spec;
    const struct process_spec process = {
        .argv = spec->pgbench == NULL
                    ? spec->command.items
                    : pgbench_argv(arena, launch->program, spec->pgbench, launch->target.database),
        .env = environment(arena, launch, route),
        .user = launch->account,
        .group = launch->uid == NOBODY ? PRIVATE_GROUP : 0,
        .directory = HOME,
        .inherit_output = true};

    return process_start(&process, ret_process, err);
}
