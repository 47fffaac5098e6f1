/* SPDX-License-Identifier: MIT */
/* What the agent and other faults can ask of a node's Patroni; see faults/manager.h. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdcountof.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "faults/database.h"
#include "faults/patroni/patroni_change.h"
#include "faults/patroni/patroni_edit.h"
#include "faults/patroni/patroni_keys.h"
#include "faults/patroni/patroni_roles.h"
#include "faults/patroni/patroni_scripts.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/process.h"

enum { MISC_MAJOR = 10, WATCHDOG_MINOR = 130 };
enum { NO_SUCH_PATRONI = 10 }; /* exit code of patroni_run */

#define LOCAL(node) (&(const struct patroni_target){&(node)->api, (node)->member, true})

/* --- requests -------------------------------------------------------------------------------- */

static enum status restart(const struct managed_node *node, int64_t deadline_ns, struct error *err)
{
    OWNED_JSON json_t *conditions = json_object();

    return patroni_restart(LOCAL(node), conditions, deadline_ns, err);
}

static enum status forward(const struct managed_node *node, const char *method, const char *path,
                           const json_t *body, int64_t deadline_ns, json_t **ret_reply,
                           struct error *err)
{
    OWNED_ANSWER struct patroni_answer answer = {0};

    TRY(patroni_request(LOCAL(node), method, path, body, deadline_ns, &answer, err));
    *ret_reply = json_pack("{s:i, s:O}", "status", answer.status, "body", answer.body);
    return STATUS_OK;
}

/* The answer to /config can hold secrets: it goes to the caller and into no log. */
static enum status request(const struct managed_node *node, const char *path, int64_t deadline_ns,
                           json_t **ret_reply, struct error *err)
{
    static const char *const paths[] = {"/patroni", "/cluster", "/config", "/history"};

    for (size_t i = 0; i < countof(paths); i++)
        if (strcmp(path, paths[i]) == 0)
            return forward(node, "GET", path, NULL, deadline_ns, ret_reply, err);
    return error_set(err, STATUS_INVALID,
                     "path '%s' is not one of /patroni, /cluster, /config and /history", path);
}

static enum status switchover(const struct managed_node *node, const char *leader,
                              const char *candidate, int64_t deadline_ns, json_t **ret_reply,
                              struct error *err)
{
    OWNED_JSON json_t *body = json_pack("{s:s, s:s*}", "leader", leader, "candidate", candidate);

    return forward(node, "POST", "/switchover", body, deadline_ns, ret_reply, err);
}

/* The session only selects the local Patroni, which supplies the credentials and the addresses. */
static enum status run_action(const struct managed_node *node, const char *action,
                              int64_t deadline_ns, json_t **ret_reply, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};

    if (node->data_directory == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "this node is not a member of a Patroni cluster");
    const char *script = container_script(arena, node->data_directory,
                                          arena_printf(arena, "%s" PATRONI_RUN, patroni_sh));
    const char *const argv[] = {"sh",   "-c", script, "sh", patroni_py, node->data_directory,
                                action, NULL};
    const struct process_spec spec = {.argv = argv,
                                      .timeout_ms = deadline_left_ms(deadline_ns) + 1};
    enum status status = process_run(&spec, &result, err);
    if (status != STATUS_OK)
        return result.exit_code == NO_SUCH_PATRONI ? STATUS_NOT_FOUND : status;
    return json_parse_text(buffer_text(&result.output), result.output.length, ret_reply, err);
}

static enum status rewind_logins(const struct managed_node *node, int64_t deadline_ns,
                                 json_t **ret_reply, struct error *err)
{
    if (run_action(node, "rewind-logins", deadline_ns, ret_reply, err) != STATUS_OK)
        return error_context(err, "could not try Patroni's rewind login");
    return STATUS_OK;
}

static enum status read_roles(const struct managed_node *node, int64_t deadline_ns,
                              json_t **ret_roles, struct error *err)
{
    struct error why = {0};
    enum status status =
        node->data_directory == NULL || patroni_may_have_roles(node->data_directory)
            ? run_action(node, "roles", deadline_ns, ret_roles, &why)
            : STATUS_NOT_FOUND;

    if (status == STATUS_NOT_FOUND)
        *ret_roles = json_pack("{s:{}, s:{}}", "settings", "files");
    else if (status != STATUS_OK)
        return error_set(err, status, "could not read Patroni's configuration for each role: %s",
                         why.message);
    return STATUS_OK;
}

/* --- the watchdog ---------------------------------------------------------------------------- */

static const char *link_target(struct arena *arena, const char *path)
{
    char target[PATH_MAX];
    ssize_t length = readlink(path, target, sizeof target);

    return length < 0 ? "" : arena_strndup(arena, target, (size_t) length);
}

/* /dev/watchdog has a fixed number; /dev/watchdogN has one that the kernel chose. */
static bool is_watchdog_device(struct arena *arena, dev_t device, const char *path)
{
    const char *subsystem = link_target(
        arena, arena_printf(arena, "/sys/dev/char/%u:%u/subsystem", major(device), minor(device)));
    const char *last = strrchr(subsystem, '/');

    return device == makedev(MISC_MAJOR, WATCHDOG_MINOR) ||
           (last != NULL && strcmp(last, "/watchdog") == 0) ||
           strncmp(path, "/dev/watchdog", strlen("/dev/watchdog")) == 0;
}

/* Patroni opens its watchdog with O_WRONLY alone; a log that is a named pipe is appended to. */
static bool is_opened_as_watchdog(struct arena *arena, pid_t pid, long fd)
{
    OWNED_FILE FILE *info = fopen(arena_printf(arena, "/proc/%d/fdinfo/%ld", pid, fd), "re");
    char line[64];

    while (info != NULL && fgets(line, sizeof line, info) != NULL)
        if (strncmp(line, "flags:", strlen("flags:")) == 0)
            return (strtol(line + strlen("flags:"), NULL, 8) & (O_ACCMODE | O_APPEND)) == O_WRONLY;
    return false;
}

static enum status check_descriptor(struct arena *arena, pid_t pid, long fd,
                                    const char **ret_device, struct error *err)
{
    const char *link = arena_printf(arena, "/proc/%d/fd/%ld", pid, fd);
    const char *path = link_target(arena, link);
    struct statx info;

    /* without DONT_SYNC a file on a hung network file system would block */
    if (statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_TYPE, &info) != 0)
        return errno == EACCES || errno == EPERM ? error_system(err, "could not read %s", link)
                                                 : STATUS_OK;
    dev_t device = makedev(info.stx_rdev_major, info.stx_rdev_minor);
    if ((S_ISCHR(info.stx_mode) && is_watchdog_device(arena, device, path)) ||
        (S_ISFIFO(info.stx_mode) && path[0] == '/' && is_opened_as_watchdog(arena, pid, fd)))
        *ret_device = path;
    return STATUS_OK;
}

/* Only the leader has one open: a character device, or the named pipe of the driver `testing`. */
static enum status watchdog(struct arena *arena, pid_t pid, const char **ret_device,
                            struct error *err)
{
    OWNED_DIR DIR *descriptors = opendir(arena_printf(arena, "/proc/%d/fd", pid));

    if (descriptors == NULL)
        return error_system(err, "could not read the file descriptors of process %d", pid);
    *ret_device = NULL;
    for (const struct dirent *entry;
         *ret_device == NULL && (entry = readdir(descriptors)) != NULL;) {
        long fd = strtol(entry->d_name, NULL, 10);
        if (fd > STDERR_FILENO)
            TRY(check_descriptor(arena, pid, fd, ret_device, err));
    }
    return STATUS_OK;
}

/* --- slots and settings ---------------------------------------------------------------------- */

static enum status prepare_change(const struct fault_context *context, json_t *changes,
                                  json_t **ret_change, struct error *err)
{
    struct patroni_change change;

    TRY(patroni_change_prepare(context, changes, &change, err));
    *ret_change = schema_write(patroni_change_schema(), &change);
    return STATUS_OK;
}

static enum status apply(const json_t *json, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct patroni_change change = {0};

    TRY(fault_read_struct(arena, patroni_change_schema(), json, &change, err));
    return patroni_change_apply(&change, deadline_ns, err);
}

static enum status revert(const json_t *json, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct patroni_change change = {0};
    struct error problem = {0};
    enum schema_damage damage =
        schema_salvage(arena, patroni_change_schema(), json, &change, &problem);

    if (damage != SCHEMA_UNUSABLE)
        TRY(patroni_change_revert(&change, deadline_ns, err));
    return damage <= SCHEMA_USABLE ? STATUS_OK
                                   : error_set(err, STATUS_INVALID, "record: %s", problem.message);
}

static enum status is_applied(const json_t *json, int64_t deadline_ns, bool *ret_applied,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *config = NULL;
    struct patroni_change change = {0};

    TRY(fault_read_struct(arena, patroni_change_schema(), json, &change, err));
    return patroni_change_read(&change, deadline_ns, &config, ret_applied, err);
}

/* An entry of ignore_slots. */
static enum status prepare_slot(const struct fault_context *context, const char *slot,
                                json_t **ret_change, struct error *err)
{
    OWNED_JSON json_t *changes = json_pack("[{s:s}]", "slot", slot);

    return prepare_change(context, changes, ret_change, err);
}

static enum status prepare_permanent_slot(const struct fault_context *context, const char *slot,
                                          json_t **ret_change, struct error *err)
{
    OWNED_JSON json_t *changes = json_pack(
        "[{s:o, s:{s:s, s:s, s:s}}]", "key", json_sprintf("slots.%s", slot), "value", "type",
        "logical", "database", context->database->workload.database, "plugin", "pgoutput");

    return prepare_change(context, changes, ret_change, err);
}

/* Only one setting depends on the configuration; the others must work without the DCS. */
static enum status check_not_rewritten(const struct fault_context *context, const char *name,
                                       struct error *err)
{
    OWNED_JSON json_t *config = NULL;
    struct patroni_target target;

    TRY(patroni_local(context, &target, err));
    if (strcasecmp(name, "synchronous_standby_names") == 0)
        TRY(patroni_get_config(&target, context->deadline_ns, &config, NULL, err));
    return patroni_check_not_rewritten(config, name, err);
}

/* Patroni owns what it puts on the command line. */
static enum status prepare_settings(const struct fault_context *context, json_t *list,
                                    bool may_restart, json_t **ret_change, struct error *err)
{
    OWNED_JSON json_t *changes = json_array();

    if (may_restart)
        TRY(patroni_change_supported(context, err));
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *setting = json_array_get(list, i), *change = NULL;
        const char *name = json_text(setting, "name", "");

        if (patroni_controls(name))
            json_object_set_new(setting, "dcs", json_true());
        /* without a restart it is refused like any setting that needs one */
        if (!may_restart || !patroni_controls(name)) {
            TRY(check_not_rewritten(context, name, err));
            continue;
        }
        TRY(patroni_controlled_change(name, json_text(setting, "value", ""), &change, err));
        json_array_append_new(changes, change);
    }
    return json_array_size(changes) > 0 ? prepare_change(context, changes, ret_change, err)
                                        : STATUS_OK;
}

static const char *name_of(const json_t *change)
{
    const char *dot = strrchr(patroni_change_key(change), '.');

    return dot != NULL ? dot + 1 : "";
}

static bool shares_setting(const json_t *json, const char *name)
{
    const json_t *changes = json_object_get(json, "changes");

    for (size_t i = 0; i < json_array_size(changes); i++)
        if (strcasecmp(name_of(json_array_get(changes, i)), name) == 0)
            return values_is_true(values_at((struct values){changes}, i), "shared");
    return false;
}

static enum status restart_others(const json_t *json, bool primary, int64_t deadline_ns,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct patroni_change change = {0};
    struct patroni_members members;

    TRY(fault_read_struct(arena, patroni_change_schema(), json, &change, err));
    const json_t *changes = change.changes.json;
    if (!patroni_edit_is_planned(changes))
        return error_set(err, STATUS_INVALID, "record: \"changes\" is damaged");
    const char **names = arena_array(arena, json_array_size(changes) + 1, sizeof *names);
    for (size_t i = 0; i < json_array_size(changes); i++)
        names[i] = name_of(json_array_get(changes, i));
    TRY(patroni_members_read(arena, &change.members, &members, err));
    return patroni_members_restart_pending(&members, primary, names, deadline_ns, err);
}

/* --- the dynamic configuration --------------------------------------------------------------- */

static enum status read_config(const struct managed_node *node, int64_t deadline_ns,
                               json_t **ret_config, struct error *err)
{
    return patroni_get_config(LOCAL(node), deadline_ns, ret_config, NULL, err);
}

static bool matches(const char *const *patterns, const char *key)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, key, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

/* Any text may hold a password (pg_hba, callbacks, replica methods) unless it is known not to. */
static bool may_be_secret(const char *key, const json_t *value)
{
    static const char *const secret[] = {"*conninfo*", "*pass*",    "*secret*", "*token*",
                                         "*key*",      "*command*", NULL};
    static const char *const plain[] = {"ttl",
                                        "loop_wait",
                                        "*_timeout",
                                        "synchronous_*",
                                        "maximum_lag_*",
                                        "failsafe_mode",
                                        "check_timeline",
                                        "ignore_slots",
                                        "slots.*",
                                        "postgresql.use_*",
                                        NULL};
    /* settings of extensions have a dot */
    bool built_in = strncmp(key, PATRONI_PARAMETERS, strlen(PATRONI_PARAMETERS)) == 0 &&
                    strchr(key + strlen(PATRONI_PARAMETERS), '.') == NULL;

    if (json_is_boolean(value))
        return false;
    return matches(secret, key) || !(json_is_number(value) || built_in || matches(plain, key));
}

const struct node_manager node_manager_patroni = {
    .name = "patroni",
    .title = "Patroni",
    .restart = restart,
    .watchdog = watchdog,
    .request = request,
    .switchover = switchover,
    .rewind_logins = rewind_logins,
    .read_roles = read_roles,
    .apply = apply,
    .revert = revert,
    .is_applied = is_applied,
    .slot_supported = patroni_change_supported,
    .prepare_slot = prepare_slot,
    .prepare_permanent_slot = prepare_permanent_slot,
    .prepare_settings = prepare_settings,
    .shares_setting = shares_setting,
    .restart_others = restart_others,
    .settings_fault = "patroni.config",
    .names_setting = patroni_keys_named,
    .parse_settings = patroni_keys_parse,
    .file_header = "# Do not edit this file manually!\n# It will be overwritten by Patroni!",
    .reload_command = "patronictl reload --force",
    .restart_command = "patronictl restart --force",
    .read_config = read_config,
    .may_be_secret = may_be_secret,
    .config_title = "Patroni's dynamic configuration",
    .set_command = "patronictl edit-config --force --set", /* it reads JSON as YAML */
    .slots_key = "slots",
    .rebuilt = "replica has been created using",
    .copy_failure = "Error creating replica using method ",
    .copy_repair = "correct that method of postgresql.create_replica_methods",
    .login_failure = "OperationalError",
    .login_repair = "let Patroni's rewind user log in to the other members",
};
