/* SPDX-License-Identifier: MIT */
/* The advised change as text to paste, and as JSON. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/data/wrap.h"
#include "orchestrator/doctor/change.h"

enum { TEXT_BYTES = 65536, COMMENT_WIDTH = 94 };

struct texts change_limits(const struct facts *facts)
{
    struct texts limits = {0};

    if (facts->ha->driver->uses_dcs)
        LIST_ADD(facts->arena, limits,
                 "A primary whose drive hangs keeps the leader lock. That needs a watchdog and "
                 "drive-probe (see docs/certify.md).");
    LIST_ADD(facts->arena, limits,
             "After a link has flapped, a standby can wait for net.ipv4.tcp_keepalive_time, by "
             "default 2 hours. Lower it on each member (docs/recommended.md).");
    return limits;
}

static void put_comment(struct arena *arena, struct buffer *out, const char *mark, const char *text)
{
    OWNED_BUFFER struct buffer wrapped = BUFFER(TEXT_BYTES);

    wrap_text(&wrapped, text, 0, COMMENT_WIDTH);
    const struct texts lines = texts_words(arena, buffer_text(&wrapped), "\n");
    EACH (line, lines)
        buffer_printf(out, "%s %s%s\n", mark, line == lines.items ? "" : "  ", *line);
}

/* The manager's cluster-wide value has no effect on a member that has its own. */
static void put_overrides(const struct facts *facts, const struct ha_change *setting,
                          struct buffer *out)
{
    struct arena *arena = facts->arena;
    struct texts in_file = {0}, by_sql = {0};

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        const struct postgres_preflight_reply *server = facts_preflight(facts, node);

        if (change_manager_on(facts, i) != NULL &&
            texts_has(change_manager_on(facts, i)->own_keys, setting->name))
            LIST_ADD(arena, in_file, node->name);
        if (server != NULL &&
            text_equals(values_text(server->setting_sources, setting->name), "ALTER SYSTEM"))
            LIST_ADD(arena, by_sql, node->name);
    }
    if (in_file.count > 0)
        put_comment(arena, out, "#  ",
                    arena_printf(arena,
                                 "First remove it from the own or the per-role configuration of "
                                 "%s on %s, and reload.",
                                 facts->ha->driver->whose, texts_join(arena, in_file, ", ")));
    if (by_sql.count > 0)
        put_comment(arena, out, "#  ",
                    arena_printf(arena, "First run ALTER SYSTEM RESET %s on %s.", setting->name,
                                 texts_join(arena, by_sql, ", ")));
}

static const char *manager_commands(const struct change *change)
{
    const struct facts *facts = change->facts;
    struct arena *arena = facts->arena;
    const struct ha_rewind_logins_reply *manager =
        change_manager_on(facts, (size_t) (facts->state.primary - facts->topology->nodes));
    const char *cluster = values_text(ha_primary(&facts->state)->server.settings, "cluster_name");
    struct texts words = {0};

    for (size_t i = 0; manager != NULL && i < manager->control.count; i++)
        LIST_ADD(arena, words, quote_shell(arena, manager->control.items[i]));
    return facts->ha->driver->change_commands(
        facts->ha, arena, words.count > 0 ? texts_join(arena, words, " ") : NULL,
        quote_shell(arena, cluster != NULL ? cluster : "CLUSTER"), change->settings);
}

static void put_statements(const struct change *change, struct buffer *out)
{
    bool restarts = false;

    buffer_puts(out, "-- Run this in psql on each member, as a superuser:\n");
    EACH (setting, change->settings) {
        if (setting->place == CHANGE_POSTGRES)
            buffer_printf(out, "ALTER SYSTEM SET %s = %s;\n", setting->name,
                          quote_literal(change->facts->arena, setting->value));
        restarts |= setting->restarts;
    }
    buffer_puts(out, "SELECT pg_reload_conf();\n");
    if (restarts)
        buffer_puts(out, "-- Then restart PostgreSQL on each member, the standbys first.\n");
}

const char *change_commands(const struct change *change)
{
    struct arena *arena = change->facts->arena;
    bool by_manager = change->facts->ha->driver->change_commands != NULL;
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_BYTES);

    EACH (setting, change->settings) {
        if (setting->place == CHANGE_PROMISE)
            continue;
        put_comment(arena, &text, by_manager ? "#" : "--",
                    arena_printf(arena, "%s: %s", setting->name, setting->cost));
        if (by_manager)
            put_overrides(change->facts, setting, &text);
    }
    if (text.length > 0 && by_manager)
        buffer_puts(&text, manager_commands(change));
    else if (text.length > 0)
        put_statements(change, &text);
    return arena_strdup(arena, buffer_text(&text));
}

const char *change_topology(const struct change *change)
{
    const char *lines = "";

    EACH (setting, change->settings)
        if (setting->place == CHANGE_PROMISE)
            lines = arena_printf(change->facts->arena, "%s  %s: %s # %s\n",
                                 lines[0] != '\0' ? lines : "promise:\n", setting->name,
                                 setting->value, setting->cost);
    return lines;
}

json_t *change_json(const struct change *change)
{
    static const char *const places[] = {[CHANGE_MANAGER] = "manager",
                                         [CHANGE_POSTGRES] = "postgresql",
                                         [CHANGE_PROMISE] = "promise"};
    json_t *settings = json_array(), *left = json_array();

    EACH (setting, change->settings)
        json_array_append_new(
            settings, json_pack("{s:s, s:s, s:o, s:s, s:b}", "of", places[setting->place], "name",
                                setting->name, "value", json_lossy_string(setting->value), "cost",
                                setting->cost, "restarts", setting->restarts));
    EACH (finding, change->left)
        if (!json_lists(left, finding->rule->id))
            json_array_append_new(left, json_string(finding->rule->id));
    return json_pack("{s:o, s:o, s:o}", "settings", settings, "commands",
                     json_lossy_string(change_commands(change)), "left", left);
}
