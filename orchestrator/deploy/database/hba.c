/* SPDX-License-Identifier: MIT */
/*
 * Puts Ordeal's rules where each node keeps its own, and takes them out again. An HA manager may
 * write pg_hba.conf from rules in its own file or in the DCS.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/path.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/deploy/database/plan.h"
#include "orchestrator/discovery/node_access.h"

/* Beyond two cycles of a manager, which applies a change in the next one if it cannot be woken. */
enum { APPLY_MARGIN_MS = 10000 };

static const char *hba_file(const struct database_host *host)
{
    return json_text(host->server, "hba_file", "");
}

static bool changes(const struct database_host *host)
{
    return site_host_ok(host->site) && host->hba.change;
}

static bool changes_in_dcs(const struct database_host *host)
{
    return changes(host) && host->hba.source.in_dcs;
}

/* The server's own pg_hba.conf, which no manager writes in its present role. */
static bool changes_in_file(const struct database_host *host)
{
    return changes(host) && !host->hba.source.written;
}

static struct texts changed_manager_files(const struct database_host *host)
{
    return changes(host) ? host->hba.source.files : (struct texts){0};
}

/* ---- files ---- */

static struct remote_command get_command(const struct database_plan *plan, const char *path)
{
    return host_server_files(plan, "get", (const char *[3]){path}, NULL);
}

/* The output of `get` without its first line, the checksum. */
static const char *file_text(const struct remote_command *get)
{
    const char *end = strchr(get->output, '\n');

    return end != NULL ? end + 1 : "";
}

static void suggest_rules(const struct database_plan *plan, struct error *error)
{
    if (json_array_size(plan->rules) == 0) {
        error_hint(error, "Remove the rules that end in \"" HBA_MARK "\" yourself, and run "
                          "undeploy again.");
        return;
    }
    error_detail(error, "the rules are:\n%s", list_text(plan->arena, plan->rules, "\n"));
    error_hint(error, "Add such rules yourself, before those that would refuse the logins, and "
                      "run deploy again.");
}

/* `kind` is that of a record: "hba", or the name of the manager whose file it is. */
static enum status edit_text(const struct database_plan *plan, const char *kind,
                             const struct remote_command *get, const char **ret_text,
                             struct error *err)
{
    if (strlen(get->output) != get->output_size)
        return error_set(err, STATUS_UNSUPPORTED, "it contains a NUL byte");
    if (strcmp(kind, "hba") != 0)
        return manager_find(kind)->edit_hba(plan->arena, file_text(get), plan->rules, ret_text,
                                            err);
    *ret_text = hba_conf_edit(plan->arena, file_text(get), plan->rules);
    return STATUS_OK;
}

/* The command that gives the file plan->rules; it has no script if there is nothing to write. */
static struct remote_command prepare_edit(const struct database_plan *plan,
                                          struct database_host *host, const char *kind,
                                          const char *path)
{
    const char *doing = arena_printf(plan->arena, "cannot edit %s", path), *text = "";
    struct remote_command get = get_command(plan, path), none = {0};
    struct error error = {0};

    if (!host_run(plan, host, &get, doing))
        return none;
    if (edit_text(plan, kind, &get, &text, &error) != STATUS_OK) {
        suggest_rules(plan, &error);
        host_fail(host, &error, doing);
    }
    if (!site_host_ok(host->site) || strcmp(text, file_text(&get)) == 0)
        return none;
    struct remote_command check =
        host_server_files(plan, "check_writable", (const char *[3]){path}, NULL);
    if (in_containers(plan) && !host_run(plan, host, &check, doing)) {
        suggest_rules(plan, &host->site->error);
        return none;
    }
    const char *arguments[3] = {path, arena_printf(plan->arena, "%zu", strlen(text)),
                                json_array_size(plan->rules) > 0 ? kind : "-"};
    int checksum_length = (int) (file_text(&get) - get.output);
    return host_server_files(
        plan, in_containers(plan) ? "overwrite" : "replace", arguments,
        arena_printf(plan->arena, "%.*s%s", checksum_length, get.output, text));
}

static void edit_file(const struct database_plan *plan, struct database_host *host,
                      const char *kind, const char *path)
{
    struct remote_command replace = prepare_edit(plan, host, kind, path);

    if (replace.script != NULL && in_containers(plan) && json_array_size(plan->rules) > 0)
        host_record(plan, host, kind, path);
    if (replace.script != NULL)
        host_run(plan, host, &replace, arena_printf(plan->arena, "could not write %s", path));
}

/* ---- where the rules are kept ---- */

/* A failure counts only for a host whose rules are to change, which is not known yet. */
static void locate(const struct database_plan *plan, struct database_host *host,
                   const struct manager *manager, const struct remote_command *command)
{
    struct error error = {0};
    json_t *description = NULL;
    enum status status = node_json(plan->arena, command, &description, &error);

    if (status == STATUS_OK) {
        host->hba.manager = manager;
        status = manager->locate_hba(plan->arena, description, &host->hba.source, &error);
    } else if (status == STATUS_NOT_FOUND) {
        if (manager != manager_find(plan->topology->ha.manager))
            return;
        /* Its process may be gone while its server runs on; it would undo a change to the file. */
        error_hint(&error, "Start %s, and run deploy again.", manager->title);
    }
    if (status != STATUS_OK)
        host->hba.error = error;
}

/* Looks for each manager, because a topology may only observe the one that runs. */
static void locate_all(struct database_plan *plan,
                       bool (*is_concerned)(const struct database_host *))
{
    FOR_EACH_MANAGER (manager) {
        struct remote_command *commands = hosts_commands(plan);

        if (manager->locate_hba == NULL)
            continue;
        for (size_t i = 0; i < plan->count; i++)
            if (is_concerned(&plan->hosts[i]) && plan->hosts[i].hba.manager == NULL)
                commands[i] = host_action(plan, manager, "describe", NULL);
        hosts_run(plan, commands, NULL);
        for (size_t i = 0; i < plan->count; i++)
            if (commands[i].script != NULL && is_concerned(&plan->hosts[i]))
                locate(plan, &plan->hosts[i], manager, &commands[i]);
    }
}

static void check_located(const struct database_plan *plan, struct database_host *host)
{
    struct error *error = &host->hba.error;

    if (!changes(host) || error->code == STATUS_OK ||
        (error->code == STATUS_NOT_FOUND && json_array_size(plan->rules) == 0))
        return;
    if (error->hint[0] == '\0')
        suggest_rules(plan, error);
    host_fail(host, error, "cannot change the pg_hba rules");
}

void hba_read(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (host_serves(&plan->hosts[i]))
            commands[i] = get_command(plan, hba_file(&plan->hosts[i]));
    hosts_run(plan, commands, "could not read pg_hba.conf");
    FOR_EACH_HOST (plan, host) {
        if (host_serves(host))
            host->hba.rules = hba_conf_rules(plan->arena, file_text(&commands[host - plan->hosts]));
        FOR_EACH_TEXT (host->hba.rules, rule)
            list_add(plan->rules, rule);
    }
    locate_all(plan, host_serves);
}

bool hba_has_in_all_roles(const struct database_host *host, const char *rule)
{
    const json_t *lists = host->hba.source.by_role;

    for (size_t i = 0; i < json_array_size(lists); i++)
        if (json_array_size(json_array_get(lists, i)) > 0 &&
            !json_lists(json_array_get(lists, i), rule))
            return false;
    return json_lists(host->hba.rules, rule);
}

/* A server ignores the whole file if one line is wrong. */
static void check_valid(struct database_host *host, long long line)
{
    struct error error = {0};

    if (line == 0)
        return;
    error_set(&error, STATUS_INVALID, "PostgreSQL cannot load %s: line %lld has an error",
              hba_file(host), line);
    error_hint(&error, "The view pg_hba_file_rules shows it. Correct it, and run deploy again.");
    host_fail(host, &error, NULL);
}

/* Only the data directory is certain to outlive its container. */
static void warn_of_loss(struct database_plan *plan, const char *path)
{
    if (!in_containers(plan) || plan->warned_of_restart ||
        path_is_within(path, plan->topology->database.container_data))
        return;
    plan->warned_of_restart = true;
    fprintf(stderr,
            "ordeal: warning: a container that is recreated loses Ordeal's pg_hba rules, unless %s "
            "is kept in a volume; run `ordeal deploy` again then\n",
            path);
}

void hba_check(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host) {
        check_located(plan, host);
        if (changes(host))
            check_valid(host, json_number(host->server, "hba_error", 0));
        const struct texts files = changed_manager_files(host);
        EACH (file, files)
            prepare_edit(plan, host, host->hba.manager->name, *file);
        if (changes_in_file(host))
            warn_of_loss(plan, hba_file(host));
        for (size_t i = 0; changes(host) && i < files.count; i++)
            warn_of_loss(plan, files.items[i]);
    }
}

/* ---- the plan's text ---- */

static void describe_places(const struct database_plan *plan, const char *change, json_t *places,
                            const struct manager *in_dcs, struct buffer *text)
{
    const char *place;
    json_t *names;

    if (in_dcs != NULL)
        buffer_printf(text, "%s %s's dynamic configuration\n", change, in_dcs->title);
    json_object_foreach(places, place, names)
    {
        buffer_printf(text, "%s %s on %s, and reload\n", change, place,
                      list_text(plan->arena, names, ", "));
    }
}

void hba_describe(const struct database_plan *plan, struct buffer *text)
{
    json_t *places = json_own(plan->arena, json_object());
    size_t count = json_array_size(plan->rules);
    const struct manager *in_dcs = NULL;

    FOR_EACH_HOST (plan, host) {
        const struct texts files = changed_manager_files(host);

        if (changes_in_dcs(host))
            in_dcs = host->hba.manager;
        if (changes_in_file(host))
            group_host(places, hba_file(host), host);
        EACH (file, files)
            group_host(places, *file, host);
    }
    describe_places(plan,
                    arena_printf(plan->arena, "put %zu pg_hba rule%s for Ordeal's roles first in",
                                 count, count == 1 ? "" : "s"),
                    places, in_dcs, text);
    if (in_dcs != NULL || json_object_size(places) > 0)
        FOR_EACH_TEXT (plan->rules, rule)
            buffer_printf(text, "  %s\n", rule);
}

/* ---- changes ---- */

static bool is_recorded_in_dcs(const struct database_host *host)
{
    return changes_in_dcs(host) ||
           (changes(host) && host->hba.manager != NULL && json_lists(host->records, "dcs -"));
}

/* One member is enough, but an allowlist may keep some from using their own API. */
static void edit_dcs(struct database_plan *plan, bool (*is_concerned)(const struct database_host *))
{
    json_t *input =
        json_own(plan->arena, json_pack("{s:s, s:O}", "mark", HBA_MARK, "rules", plan->rules));
    struct error error = {0};

    FOR_EACH_HOST (plan, host) {
        if (!is_concerned(host))
            continue;
        struct remote_command command = host_action(plan, host->hba.manager, "set-hba", input);
        if (host_run(plan, host, &command, NULL) || node_result(&command, &error) == STATUS_OK)
            return;
    }
    suggest_rules(plan, &error);
    FOR_EACH_HOST (plan, host)
        if (is_concerned(host))
            host_fail(host, &error,
                      arena_printf(plan->arena, "could not change %s's dynamic configuration",
                                   host->hba.manager->title));
}

static bool is_managed(const struct database_host *host)
{
    return changes(host) && host->hba.source.written;
}

static void wake_managers(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);
    const char *doing = NULL;

    FOR_EACH_HOST (plan, host)
        if (changes_in_dcs(host) || changed_manager_files(host).count > 0) {
            commands[host - plan->hosts] =
                host_action(plan, host->hba.manager,
                            host->hba.source.files.count > 0 ? "reload" : "wake", NULL);
            doing = arena_printf(plan->arena, "could not reload %s", host->hba.manager->title);
        }
    hosts_run(plan, commands, doing);
}

static void fail_unapplied(struct database_host *host, int64_t waited_ms)
{
    struct error error = {0};

    error_set(&error, STATUS_TIMEOUT, "%s has not written the changed rules to %s after %lld s",
              host->hba.manager->title, hba_file(host), (long long) (waited_ms / 1000));
    error_hint(&error, "%s's log should say why. Then run the command again.",
               host->hba.manager->title);
    host_fail(host, &error, NULL);
}

/* Clears the commands of the hosts that are done, and returns whether any is left. */
static bool still_waiting(const struct database_plan *plan, struct remote_command *commands)
{
    bool waiting = false;

    hosts_run(plan, commands, "could not read pg_hba.conf");
    for (size_t i = 0; i < plan->count; i++) {
        if (commands[i].script == NULL)
            continue;
        const char *text = changes(&plan->hosts[i]) ? file_text(&commands[i]) : NULL;
        /* A manager may empty the file before it writes it. */
        if (text == NULL || (text[0] != '\0' && hba_conf_has(plan->arena, text, plan->rules)))
            commands[i].script = NULL;
        waiting |= commands[i].script != NULL;
    }
    return waiting;
}

static void wait_for_managers(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);
    int64_t start_ns = clock_boot_ns(), limit_ms = 0;

    for (size_t i = 0; i < plan->count; i++) {
        const struct database_host *host = &plan->hosts[i];
        int64_t own_ms = 2000 * host->hba.source.cycle_s + APPLY_MARGIN_MS;

        if (is_managed(host) && host_serves(host))
            commands[i] = get_command(plan, hba_file(host));
        limit_ms = own_ms > limit_ms ? own_ms : limit_ms;
    }
    while (still_waiting(plan, commands) &&
           wait_more(start_ns + limit_ms * NS_PER_MS, HOSTS_POLL_MS))
        continue;
    for (size_t i = 0; i < plan->count; i++)
        if (commands[i].script != NULL)
            fail_unapplied(&plan->hosts[i], limit_ms);
}

/* Also where a manager does it, since the file alone does not show that it has. */
static void reload_servers(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (changes(&plan->hosts[i]) && host_serves(&plan->hosts[i]))
            commands[i] = host_sql(plan, NULL,
                                   "SELECT coalesce(min(line_number), 0), pg_reload_conf()"
                                   " FROM " HBA_INVALID_ROWS);
    hosts_run(plan, commands, "could not reload PostgreSQL");
    for (size_t i = 0; i < plan->count; i++) {
        if (commands[i].script != NULL && changes(&plan->hosts[i]) &&
            json_array_size(plan->rules) > 0)
            check_valid(&plan->hosts[i], strtoll(commands[i].output, NULL, 10));
        plan->hosts[i].hba.change = false;
    }
}

void hba_apply(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host) {
        const struct texts files = changed_manager_files(host);

        if (changes_in_file(host))
            edit_file(plan, host, "hba", hba_file(host));
        EACH (file, files)
            edit_file(plan, host, host->hba.manager->name, *file);
        if (changes_in_dcs(host))
            host_record(plan, host, "dcs", "-");
    }
    edit_dcs(plan, changes_in_dcs);
    wake_managers(plan);
    wait_for_managers(plan);
    reload_servers(plan);
}

/* ---- undeploy ---- */

static bool names_hba_file(const char *record)
{
    FOR_EACH_MANAGER (manager)
        if (text_after_word(record, manager->name) != NULL)
            return true;
    return text_after_word(record, "hba") != NULL;
}

/* pg_rewind and pg_basebackup carry the data directory's files, and managers keep backups. */
static const char *candidate_files(const struct database_plan *plan,
                                   const struct database_host *host)
{
    const char *data = in_containers(plan) ? plan->topology->database.container_data
                                           : plan->topology->database.data;
    json_t *lines = json_own(plan->arena, json_array());

    FOR_EACH_TEXT (host->records, line)
        if (names_hba_file(line))
            list_add(lines, line);
    if (host->server != NULL) {
        list_add(lines, arena_printf(plan->arena, "hba %s", hba_file(host)));
        list_add(lines, arena_printf(plan->arena, "hba %s.backup", hba_file(host)));
    }
    EACH (file, host->hba.source.files)
        list_add(lines, arena_printf(plan->arena, "%s %s", host->hba.manager->name, *file));
    list_add(lines, arena_printf(plan->arena, "hba %s/pg_hba.conf", data));
    list_add(lines, arena_printf(plan->arena, "hba %s/pg_hba.conf.backup", data));
    return arena_printf(plan->arena, "%s\n", list_text(plan->arena, lines, "\n"));
}

/* A member whose container is down keeps its records, for the next undeploy. */
static void find_marked_files(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (host_is(&plan->hosts[i], ROLE_DATABASE) &&
            (!in_containers(plan) || host_serves(&plan->hosts[i])))
            commands[i] = host_server_files(plan, "marked", (const char *[3]){HBA_MARK},
                                            candidate_files(plan, &plan->hosts[i]));
    hosts_run(plan, commands, "could not search for Ordeal's pg_hba rules");
    for (size_t i = 0; i < plan->count; i++) {
        char *rest = commands[i].script != NULL && host_is(&plan->hosts[i], ROLE_DATABASE)
                         ? arena_strdup(plan->arena, commands[i].output)
                         : NULL;

        plan->hosts[i].hba.marked = json_own(plan->arena, json_array());
        while (rest != NULL && *rest != '\0')
            list_add(plan->hosts[i].hba.marked, strsep(&rest, "\n"));
    }
}

/* The rules may be gone from the files and still be loaded, if an undeploy was interrupted. */
static bool has_hba_records(const struct database_host *host)
{
    FOR_EACH_TEXT (host->records, line)
        if (names_hba_file(line) || text_after_word(line, "dcs") != NULL)
            return true;
    return false;
}

/* The DCS can only be changed through a running manager. */
static void check_dcs_reachable(struct database_plan *plan)
{
    struct error error = {0};

    FOR_EACH_HOST (plan, host)
        if (is_recorded_in_dcs(host))
            return;
    error_set(&error, STATUS_NOT_FOUND,
              "cannot remove the pg_hba rules from the DCS: %s is not running",
              manager_titles(plan->arena));
    error_hint(&error, "Start %s, and run undeploy again.", manager_titles(plan->arena));
    FOR_EACH_HOST (plan, host)
        if (json_lists(host->records, "dcs -"))
            host_fail(host, &error, NULL);
}

void hba_plan_removal(struct database_plan *plan, struct buffer *text)
{
    json_t *places = json_own(plan->arena, json_object());
    const struct manager *in_dcs = NULL;

    find_marked_files(plan);
    FOR_EACH_HOST (plan, host)
        host->hba.change = json_array_size(host->hba.marked) > 0 || has_hba_records(host);
    locate_all(plan, changes);
    FOR_EACH_HOST (plan, host)
        check_located(plan, host);
    find_marked_files(plan);
    check_dcs_reachable(plan);
    FOR_EACH_HOST (plan, host) {
        if (is_recorded_in_dcs(host))
            in_dcs = host->hba.manager;
        FOR_EACH_TEXT (changes(host) ? host->hba.marked : NULL, line)
            if (!is_managed(host) || text_after_word(line, "hba") == NULL)
                group_host(places, strchrnul(line, ' ') + 1, host);
    }
    describe_places(plan, "remove Ordeal's pg_hba rules from", places, in_dcs, text);
}

static void edit_marked_files(struct database_plan *plan, const char *kind)
{
    FOR_EACH_HOST (plan, host)
        FOR_EACH_TEXT (host->hba.marked, line)
            if (text_after_word(line, kind) != NULL)
                edit_file(plan, host, kind, text_after_word(line, kind));
}

/* Without the record of the DCS, a later undeploy needs no manager on a member that is down. */
static void confirm_removal(struct database_plan *plan)
{
    find_marked_files(plan);
    FOR_EACH_HOST (plan, host) {
        struct remote_command forget =
            host_files(plan, "forget", (const char *[3]){"dcs", "-"}, NULL);

        if (json_array_size(host->hba.marked) > 0) {
            error_set(&host->site->error, STATUS_FAILED, "still has Ordeal's pg_hba rules in%s",
                      strchrnul(json_string_value(json_array_get(host->hba.marked, 0)), ' '));
            suggest_rules(plan, &host->site->error);
        }
        host_run(plan, host, &forget, NULL);
    }
}

/* What is still marked after a manager has written its files is a file or copy that it leaves. */
void hba_remove(struct database_plan *plan)
{
    FOR_EACH_MANAGER (manager)
        edit_marked_files(plan, manager->name);
    edit_dcs(plan, is_recorded_in_dcs);
    wake_managers(plan);
    wait_for_managers(plan);
    find_marked_files(plan);
    edit_marked_files(plan, "hba");
    reload_servers(plan);
    confirm_removal(plan);
}
