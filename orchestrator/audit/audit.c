/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/audit.h"

#include <string.h>

#include "lib/base/redact.h"
#include "lib/base/utf8.h"
#include "lib/data/list.h"
#include "orchestrator/audit/production.h"
#include "orchestrator/base/hint.h"

enum { TEXT_SIZE = 1024 };

const struct audit_rule *const *audit_tables(void)
{
    static const struct audit_rule *const tables[] = {
        cluster_rules, manager_rules, server_rules,   host_rules,       rewind_rules,
        archive_rules, url_rules,     consumer_rules, version_rules,    resource_rules,
        need_rules,    member_rules,  site_rules,     production_rules, NULL};

    return tables;
}

const struct audit_rule *audit_rule_find(const char *id)
{
    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++)
            if (strcmp(rule->id, id) == 0)
                return rule;
    return NULL;
}

/* ---- findings ---- */

bool audit_refuses(const struct audit_finding *finding, bool asynchronous)
{
    return finding->checked && finding->rule->severity == AUDIT_REFUSAL &&
           !(asynchronous && finding->rule->of_durability);
}

bool audit_is_cluster_error(const struct audit_finding *finding)
{
    const struct audit_rule *rule = finding->rule;

    return finding->checked && rule->severity >= AUDIT_ERROR && rule->need == NULL &&
           !rule->of_runs;
}

/* A slow answer, or one that only differs from another node's, proves no lack. */
static bool stops_scenarios(const struct audit *audit)
{
    const struct fact *fact = audit->fact;

    return audit->rule->need != NULL && !audit->rule->need->only_limits &&
           (fact->state == FACT_KNOWN ||
            (fact->failure != STATUS_OK && fact->failure != STATUS_TIMEOUT));
}

PRINTF_LIKE(3, 0)
static void add(const struct audit *audit, struct audit_finding finding, const char *format,
                va_list args)
{
    struct arena *arena = audit->facts->arena;
    struct audit_findings *findings = audit->findings;
    char text[TEXT_SIZE];

    utf8_format(text, sizeof text, format, args);
    finding.rule = audit->rule;
    finding.stops = finding.checked && stops_scenarios(audit);
    finding.text = utf8_repair(redact_text(arena, text, NULL));
    if (finding.node == NULL && audit->node != NULL && audit->topology->url == NULL)
        finding.node = audit->node->name;
    if (finding.fix == NULL)
        finding.fix = audit->rule->fix;
    finding.fix = hint_with_topology(arena, finding.fix, audit->facts->topology->file);
    *LIST_ADD(arena, *findings) = finding;
}

void audit_found(const struct audit *audit, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(audit, (struct audit_finding){.checked = true}, format, args);
    va_end(args);
}

void audit_found_with(const struct audit *audit, const struct topology_node *node, const char *fix,
                      const char *format, ...)
{
    const char *name = node != NULL ? node->name : NULL;
    va_list args;

    va_start(args, format);
    add(audit, (struct audit_finding){.checked = true, .node = name, .fix = fix}, format, args);
    va_end(args);
}

void audit_found_lines(const struct audit *audit, const char *lines, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(audit, (struct audit_finding){.checked = true, .lines = lines}, format, args);
    va_end(args);
}

void audit_unchecked(const struct audit *audit, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(audit, (struct audit_finding){.checked = false}, format, args);
    va_end(args);
}

void audit_failure(const struct audit *audit)
{
    if (audit->fact->state == FACT_FAILED)
        audit_found_with(audit, NULL, audit->fact->hint, "%s", audit->fact->problem);
}

/* ---- applying the rules ---- */

/* A service may replicate its disks, so only the promise `quorum` asks for standbys there. */
static bool fits_access(const struct audit_rule *rule, const struct topology *topology)
{
    if (topology->url == NULL)
        return rule->access != WITH_URL;
    return rule->access != WITH_AGENTS || (rule->of_durability && rule->source == FACT_SERVER &&
                                           strcmp(topology->promise.durability, "quorum") == 0);
}

/* `node` is NULL for a fact of the whole cluster. */
static void apply(const struct facts *facts, const struct audit_rule *rule,
                  const struct node_facts *node, bool tell_unknown, struct audit_findings *findings)
{
    const struct fact *fact = &(node != NULL ? node->facts : facts->facts)[rule->source];
    const struct audit audit = {.facts = facts,
                                .topology = facts->topology,
                                .rule = rule,
                                .node = node != NULL ? node->node : NULL,
                                .fact = fact,
                                .server =
                                    rule->source == FACT_SERVER
                                        ? REPLY_OF(facts->arena, postgres_preflight, fact->json)
                                        : NULL,
                                .findings = findings};

    if (!fits_access(rule, facts->topology) ||
        (node != NULL && !fact_applies(rule->source, node->node)) ||
        (rule->applies != NULL && !rule->applies(facts)))
        return;
    if (fact->state == FACT_KNOWN || (fact->state == FACT_FAILED && rule->of_failure))
        rule->check(&audit);
    else if (tell_unknown)
        audit_unchecked(&audit, "%s", fact->problem != NULL ? fact->problem : "it was not read");
}

static size_t subjects_of(const struct facts *facts, enum fact_source source)
{
    return fact_is_of_nodes(source) ? facts->topology->node_count : 1;
}

static const struct node_facts *subject(const struct facts *facts, enum fact_source source,
                                        size_t index)
{
    return fact_is_of_nodes(source) ? &facts->nodes[index] : NULL;
}

static bool is_worse(const struct audit_rule *rule, const struct audit_rule *other)
{
    return rule->severity != other->severity ? rule->severity > other->severity
                                             : rule->risk > other->risk;
}

/* Stable, so that the findings of a rule stay together. */
static void sort_worst_first(struct audit_findings *findings)
{
    for (size_t i = 1; i < findings->count; i++) {
        const struct audit_finding finding = findings->items[i];
        size_t at = i;

        for (; at > 0 && is_worse(finding.rule, findings->items[at - 1].rule); at--)
            findings->items[at] = findings->items[at - 1];
        findings->items[at] = finding;
    }
}

struct audit_findings audit_all(const struct facts *facts)
{
    struct audit_findings findings = {0};

    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++)
            for (size_t i = 0; i < subjects_of(facts, rule->source); i++)
                apply(facts, rule, subject(facts, rule->source, i), true, &findings);
    sort_worst_first(&findings);
    return findings;
}

struct audit_findings audit_preflight(const struct facts *facts, enum fact_source source)
{
    struct audit_findings findings = {0};

    for (size_t i = 0; i < subjects_of(facts, source); i++)
        for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
            for (const struct audit_rule *rule = *table; rule->id != NULL; rule++)
                if (rule->preflight && rule->source == source)
                    apply(facts, rule, subject(facts, source, i), false, &findings);
    return findings;
}

struct audit_findings audit_needs(const struct facts *facts, const struct scenario *scenario)
{
    struct audit_findings findings = {0};

    for (const struct audit_rule *rule = need_rules; rule->id != NULL; rule++)
        for (size_t i = 0; rule->need->is_of(scenario) && i < subjects_of(facts, rule->source); i++)
            apply(facts, rule, subject(facts, rule->source, i), false, &findings);
    return findings;
}

struct audit_findings audit_takeovers(const struct facts *facts)
{
    struct audit_findings findings = {0};

    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++)
            for (size_t i = 0;
                 rule->takeover != TAKEOVER_WORKS && i < subjects_of(facts, rule->source); i++)
                apply(facts, rule, subject(facts, rule->source, i), false, &findings);
    return findings;
}

const char *audit_joint_text(struct arena *arena, const struct audit_findings *findings,
                             const struct audit_finding *finding)
{
    const char *nodes = finding->node;

    if (nodes == NULL)
        return finding->text;
    EACH (other, *findings) {
        if (other == finding || other->rule != finding->rule || other->node == NULL ||
            other->lines != NULL || strcmp(other->text, finding->text) != 0)
            continue;
        if (other < finding)
            return NULL;
        nodes = arena_printf(arena, "%s, %s", nodes, other->node);
    }
    return arena_printf(arena, "%s: %s", nodes, finding->text);
}
