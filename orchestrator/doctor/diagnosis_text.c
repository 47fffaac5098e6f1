/* SPDX-License-Identifier: MIT */
/* The diagnosis for people. What several nodes or faults have in common is said once. */
#include <ctype.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/list.h"
#include "lib/data/wrap.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/doctor/doctor.h"

enum { WIDTH = 100, LIST_BYTES = 65536, NAMES_SHOWN = 3 };

struct page {
    const struct diagnosis *diagnosis;
    const struct topology *topology;
    struct arena *arena;
    struct buffer *out;
    bool verbose;
};

/* Text from a cluster must not reach the terminal as control characters. */
static void put(const struct page *page, const char *start, size_t indent, const char *words)
{
    char *printable = arena_strdup(page->arena, words);

    for (char *at = printable; *at != '\0'; at++)
        if (iscntrl((unsigned char) *at))
            *at = ' ';
    buffer_puts(page->out, start);
    wrap_text(page->out, printable, indent, WIDTH);
}

/* ---- groups: members that share a key and a text, in the order of their first appearance ---- */

struct group {
    const char *key, *text, *hint;
    size_t count;
    const char **items; /* the members */
};

struct groups {
    size_t count;
    struct group *items;
};

static struct group *find_group(struct arena *arena, struct groups *groups, struct group like)
{
    for (size_t i = 0; i < groups->count; i++)
        if (strcmp(groups->items[i].key, like.key) == 0 &&
            strcmp(groups->items[i].text, like.text) == 0)
            return &groups->items[i];
    *LIST_ADD(arena, *groups) = like;
    return &groups->items[groups->count - 1];
}

static bool has_member(const struct group *group, const char *member)
{
    for (size_t i = 0; i < group->count; i++)
        if (strcmp(group->items[i], member) == 0)
            return true;
    return false;
}

/* `member` NULL: the group exists, but gets no member. */
static void join(struct arena *arena, struct groups *groups, struct group like, const char *member)
{
    struct group *group = find_group(arena, groups, like);

    if (member == NULL || has_member(group, member))
        return;
    LIST_ADD(arena, *group, member);
}

static const char *list_of(const struct page *page, const struct group *group)
{
    OWNED_BUFFER struct buffer text = BUFFER(LIST_BYTES);

    for (size_t i = 0; i < group->count; i++)
        buffer_printf(&text, "%s%s", i == 0 ? "" : ", ", group->items[i]);
    return arena_strdup(page->arena, buffer_text(&text));
}

static const char *short_list_of(const struct page *page, struct group group)
{
    size_t count = group.count;

    if (count <= NAMES_SHOWN)
        return list_of(page, &group);
    group.count = NAMES_SHOWN;
    return arena_printf(page->arena, "%s and %zu more", list_of(page, &group), count - NAMES_SHOWN);
}

static const char *on_nodes(const struct page *page, const struct group *nodes)
{
    if (nodes->count == 0)
        return "";
    return nodes->count == page->topology->node_count && nodes->count > 1
               ? " on all nodes"
               : arena_printf(page->arena, " on %s", list_of(page, nodes));
}

static bool is_name_character(char character)
{
    return isalnum((unsigned char) character) || character == '-' || character == '_' ||
           character == '/';
}

/* "node n1 has no swap" becomes "the node has no swap", which other nodes can share. */
static const char *without_name(const struct page *page, const char *text, const char *node)
{
    OWNED_BUFFER struct buffer result = BUFFER(LIST_BYTES);
    const char *phrase = arena_printf(page->arena, "node %s", node);

    for (const char *at; (at = strstr(text, phrase)) != NULL; text = at + strlen(phrase))
        buffer_printf(&result, "%.*s%s", (int) (at - text), text,
                      is_name_character(at[strlen(phrase)]) ? phrase : "the node");
    return arena_printf(page->arena, "%s%s", buffer_text(&result), text);
}

/* ---- faults ---- */

static const char *tally(const struct page *page, size_t node)
{
    size_t counts[SUPPORT_WORKS + 1] = {0}, all = page->diagnosis->fault_count;

    for (size_t fault = 0; fault < all; fault++)
        counts[diagnosis_support(page->diagnosis, node, fault)->state]++;
    if (counts[SUPPORT_NOT_CHECKED] == all)
        return "not checked";
    return arena_printf(page->arena, "%zu of %zu work%s", counts[SUPPORT_WORKS], all,
                        counts[SUPPORT_NOT_CHECKED] > 0 ? ", and some were not checked" : "");
}

static const char *working_faults(const struct page *page, size_t node)
{
    OWNED_BUFFER struct buffer text = BUFFER(LIST_BYTES);

    for (size_t fault = 0; fault < page->diagnosis->fault_count; fault++)
        if (diagnosis_support(page->diagnosis, node, fault)->state == SUPPORT_WORKS)
            buffer_printf(&text, "%s%s", text.length == 0 ? ": " : ", ", fault_list()[fault]->name);
    return arena_strdup(page->arena, buffer_text(&text));
}

static void put_tallies(const struct page *page)
{
    struct groups tallies = {0};

    for (size_t node = 0; node < page->topology->node_count; node++)
        join(page->arena, &tallies,
             (struct group){.key = tally(page, node), .text = working_faults(page, node)},
             page->topology->nodes[node].name);
    for (size_t i = 0; i < tallies.count; i++)
        put(page, "  ", 6,
            arena_printf(page->arena, "%s: %s%s", list_of(page, &tallies.items[i]),
                         tallies.items[i].key, tallies.items[i].text));
}

static struct group reason_of(const struct page *page, size_t node, size_t fault)
{
    const struct support *support = diagnosis_support(page->diagnosis, node, fault);
    const char *name = page->topology->nodes[node].name;

    return (struct group){.key = support->state == SUPPORT_NOT_CHECKED ? " not checked" : "",
                          .text = without_name(page, support->reason, name),
                          .hint = without_name(page, support->hint, name)};
}

/* Groups the nodes of one fault by reason, then the faults by nodes and reason. */
static void add_reasons(const struct page *page, size_t fault, struct groups *reasons)
{
    struct groups nodes = {0};

    for (size_t node = 0; node < page->topology->node_count; node++)
        if (diagnosis_support(page->diagnosis, node, fault)->state != SUPPORT_WORKS)
            join(page->arena, &nodes, reason_of(page, node, fault),
                 page->topology->nodes[node].name);
    for (size_t i = 0; i < nodes.count; i++) {
        const struct group *same = &nodes.items[i];
        const char *key = arena_printf(page->arena, "%s%s", same->key, on_nodes(page, same));

        join(page->arena, reasons,
             (struct group){.key = key, .text = same->text, .hint = same->hint},
             fault_list()[fault]->name);
    }
}

static void put_faults(const struct page *page)
{
    struct groups reasons = {0};

    buffer_puts(page->out, "\nFaults\n");
    put_tallies(page);
    for (size_t fault = 0; fault < page->diagnosis->fault_count; fault++)
        add_reasons(page, fault, &reasons);
    if (reasons.count > 0)
        buffer_puts(page->out, "\nFaults that are not available\n");
    for (size_t i = 0; i < reasons.count; i++) {
        const struct group *same = &reasons.items[i];

        put(page, "  ", 6,
            arena_printf(page->arena, "%s%s: %s.%s%s", list_of(page, same), same->key, same->text,
                         same->hint[0] != '\0' ? " " : "", same->hint));
    }
}

/* ---- findings ---- */

/* The findings of one rule, by text and with their lines as the key. An agent's errors begin with
 * the node's name. */
static struct groups findings_of(const struct page *page, const struct audit_rule *rule,
                                 bool checked)
{
    struct groups groups = {0};

    for (size_t i = 0; i < page->diagnosis->findings.count; i++) {
        const struct audit_finding *finding = &page->diagnosis->findings.items[i];
        const char *text = finding->text, *node = finding->node;

        if (finding->rule != rule || finding->checked != checked)
            continue;
        if (node != NULL && strncmp(text, node, strlen(node)) == 0 &&
            strncmp(text + strlen(node), ": ", 2) == 0)
            text += strlen(node) + 2;
        const char *lines = finding->lines != NULL ? finding->lines : "";
        join(page->arena, &groups, (struct group){.key = lines, .text = text, .hint = finding->fix},
             node);
    }
    return groups;
}

static bool stops_scenarios(const struct page *page, const struct audit_rule *rule)
{
    EACH (finding, page->diagnosis->findings)
        if (finding->rule == rule && finding->stops)
            return true;
    return false;
}

static void put_rule(const struct page *page, const struct audit_rule *rule)
{
    const struct groups groups = findings_of(page, rule, true);
    struct groups fixes = {0};

    if (groups.count == 0)
        return;
    for (size_t i = 0; i < groups.count; i++) {
        put(page, arena_printf(page->arena, "%s ", diagnosis_severity(rule)), 7,
            arena_printf(page->arena, "[%s]%s: %s", rule->id, on_nodes(page, &groups.items[i]),
                         groups.items[i].text));
        buffer_puts(page->out, groups.items[i].key);
        join(page->arena, &fixes, (struct group){.key = "", .text = groups.items[i].hint}, NULL);
    }
    put(page, "  why: ", 7, rule->why);
    if (rule->need != NULL)
        put(page, stops_scenarios(page, rule) ? "  stops: " : "  limits: ", 7,
            rule->need->scenarios);
    for (size_t i = 0; i < fixes.count; i++)
        put(page, "  fix: ", 7, fixes.items[i].text);
    buffer_puts(page->out, "\n");
}

static void put_findings(const struct page *page)
{
    const struct audit_findings *findings = &page->diagnosis->findings;

    for (size_t i = 0; i < findings->count; i++) {
        const struct audit_rule *rule = findings->items[i].rule;

        if ((i == 0 || rule != findings->items[i - 1].rule) &&
            (page->verbose || rule->severity != AUDIT_NOTE))
            put_rule(page, rule);
    }
}

static void add_unchecked(const struct page *page, const struct audit_rule *rule,
                          struct groups *reasons)
{
    const struct groups nodes = findings_of(page, rule, false);

    for (size_t i = 0; i < nodes.count; i++)
        join(page->arena, reasons,
             (struct group){.key = on_nodes(page, &nodes.items[i]), .text = nodes.items[i].text},
             rule->id);
}

static void put_unchecked(const struct page *page)
{
    struct groups reasons = {0};

    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++)
            add_unchecked(page, rule, &reasons);
    if (reasons.count > 0)
        buffer_puts(page->out, "\nNot checked\n");
    for (size_t i = 0; i < reasons.count; i++)
        put(page, "  ", 6,
            arena_printf(page->arena, "%s%s: %s", list_of(page, &reasons.items[i]),
                         reasons.items[i].key, reasons.items[i].text));
}

/* ---- the page ---- */

static void put_cluster(const struct page *page)
{
    const struct topology *topology = page->topology;
    char time[32];

    units_duration_text(topology->promise.failover_ms, time, sizeof time);
    put(page, "Cluster ", 2,
        arena_printf(page->arena, "%s: %s, HA manager %s, promised durability %s%s%s",
                     topology->name, count_text(page->arena, topology->node_count, "node"),
                     topology->ha.manager, topology->promise.durability,
                     topology->promise.failover_ms > 0 ? ", failover " : "",
                     topology->promise.failover_ms > 0 ? time : ""));
}

static void put_archive(const struct page *page)
{
    int64_t rpo_ms = facts_archive_rpo_ms(page->diagnosis->facts);
    char time[32];

    if (rpo_ms > 0)
        buffer_printf(
            page->out,
            "Archive: archive_timeout allows an RPO of %s, plus the time to archive a segment\n",
            units_duration_text(rpo_ms, time, sizeof time));
}

static void put_wal_times(const struct page *page)
{
    const struct wal_time_rows rows = wal_time_rows(
        page->arena, wal_times_of(page->diagnosis->facts, (struct wal_measurements){0}));

    EACH (row, rows)
        put(page, arena_printf(page->arena, "%s: ", row->label), 2, row->text);
}

static void put_objections(const struct page *page)
{
    const struct objections objections = objections_of(page->arena, &page->diagnosis->findings,
                                                       facts_asynchronous(page->diagnosis->facts));
    struct groups line = {0};

    EACH (objection, objections)
        join(page->arena, &line, (struct group){.key = "", .text = ""}, objection->name);
    if (line.count > 0 && page->topology->url == NULL)
        put(page, "Cannot be certified: ", 2, list_of(page, line.items));
}

static void put_needs(const struct page *page)
{
    struct groups line = {0};

    EACH (finding, page->diagnosis->findings)
        if (finding->checked && finding->rule->need != NULL)
            join(page->arena, &line, (struct group){.key = "", .text = ""}, finding->rule->id);
    if (line.count > 0)
        put(page, "Missing for some scenarios: ", 2, list_of(page, line.items));
}

/* That a fault does not work on a proxy or a client is no news. */
static bool is_missing(const struct page *page, size_t fault)
{
    for (size_t node = 0; node < page->topology->node_count; node++)
        if ((page->topology->nodes[node].roles & ROLE_DATABASE) != 0 &&
            diagnosis_support(page->diagnosis, node, fault)->state == SUPPORT_UNAVAILABLE)
            return true;
    return false;
}

static void put_omissions(const struct page *page)
{
    const struct audit_findings *findings = &page->diagnosis->findings;
    struct groups lines = {0};

    for (size_t i = 0; i < findings->count; i++)
        if (!findings->items[i].checked)
            join(page->arena, &lines, (struct group){.key = "Not checked: ", .text = ""},
                 findings->items[i].rule->id);
    for (size_t fault = 0; fault < page->diagnosis->fault_count; fault++)
        if (is_missing(page, fault))
            join(page->arena, &lines, (struct group){.key = "Unavailable faults: ", .text = ""},
                 fault_list()[fault]->name);
    for (size_t i = 0; i < lines.count; i++)
        put(page, lines.items[i].key, 2,
            arena_printf(page->arena, "%s (--verbose says why)",
                         short_list_of(page, lines.items[i])));
}

/* Through a connection string, what works is the shorter list. */
static void put_access(const struct page *page)
{
    const char *faults = "actions", *checks[2] = {NULL};

    for (size_t i = 0; i < page->diagnosis->fault_count; i++)
        if (diagnosis_support(page->diagnosis, 0, i)->state == SUPPORT_WORKS)
            faults = arena_printf(page->arena, "%s, %s", faults, fault_list()[i]->name);
    for (const struct check *const *check = check_list(); *check != NULL; check++) {
        const char **list = &checks[(*check)->needs_agents];

        *list = *list == NULL ? (*check)->name
                              : arena_printf(page->arena, "%s, %s", *list, (*check)->name);
    }
    put(page, "Server ", 2,
        arena_printf(
            page->arena, "%s: no agents, at most %s", page->topology->url->url.text,
            count_text(page->arena, (size_t) page->topology->url->connections, "connection")));
    put(page, "Steps that work: ", 2, faults);
    put(page, "Checks that work: ", 2, checks[false]);
    put(page, "Checks that need agents: ", 2, checks[true]);
}

/* ---- the change ---- */

static void put_verbatim(const struct page *page, const char *lines)
{
    for (; *lines != '\0'; lines++)
        buffer_append(page->out, iscntrl((unsigned char) *lines) && *lines != '\n' ? "?" : lines,
                      1);
}

static bool is_reported(const struct page *page, const struct audit_finding *left)
{
    EACH (finding, page->diagnosis->findings)
        if (finding->checked && finding->rule == left->rule)
            return true;
    return false;
}

/* A finding that only the change brings about has not been shown yet. */
static void put_left(const struct page *page, const struct change *change)
{
    struct texts reported = {0};

    EACH (left, change->left) {
        const char *text = audit_joint_text(page->arena, &change->left, left);

        if (is_reported(page, left))
            texts_include(page->arena, &reported, left->rule->id);
        else if (text != NULL)
            put(page, "- ", 2,
                arena_printf(page->arena, "After the change, the %s [%s]: %s. %s",
                             diagnosis_severity(left->rule), left->rule->id, text, left->fix));
    }
    if (reported.count > 0)
        put(page, "- ", 2,
            arena_printf(page->arena, "These findings above: %s.",
                         texts_join(page->arena, reported, ", ")));
}

static void put_limits(const struct page *page)
{
    const struct texts limits = change_limits(page->diagnosis->facts);

    buffer_puts(page->out, "\nNo setting of PostgreSQL or its HA manager cures the following:\n");
    if (page->diagnosis->change != NULL)
        put_left(page, page->diagnosis->change);
    EACH (limit, limits)
        put(page, "- ", 2, *limit);
}

static void put_change(const struct page *page, const struct change *change)
{
    const char *commands = change_commands(change), *topology = change_topology(change);

    buffer_puts(page->out, "\nOrdeal advises this change, and does not apply it:\n");
    if (commands[0] != '\0')
        put_verbatim(page, arena_printf(page->arena, "\n%s", commands));
    if (topology[0] != '\0')
        put_verbatim(page, arena_printf(page->arena, "\n# Set this in %s:\n%s",
                                        page->topology->file, topology));
}

void diagnosis_text(const struct diagnosis *diagnosis, bool verbose, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct page page = {diagnosis, diagnosis->facts->topology, arena, text, verbose};
    const struct diagnosis_counts counts = diagnosis_count(diagnosis);

    put_findings(&page);
    (page.topology->url != NULL ? put_access : put_cluster)(&page);
    put_archive(&page);
    put_wal_times(&page);
    put_objections(&page);
    put_needs(&page);
    if (verbose) {
        put_unchecked(&page);
        put_faults(&page);
    } else {
        put_omissions(&page);
    }
    if (diagnosis->change != NULL)
        put_change(&page, diagnosis->change);
    if (diagnosis->change != NULL || (verbose && page.topology->url == NULL))
        put_limits(&page);
    buffer_printf(text, "\n%s, %s, %zu not checked\n",
                  count_text(page.arena, counts.errors, "error"),
                  count_text(page.arena, counts.warnings, "warning"), counts.not_checked);
}
