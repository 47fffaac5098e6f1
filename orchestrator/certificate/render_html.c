/* SPDX-License-Identifier: MIT */
/* certificate.html. It has no script. */
#include <fnmatch.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/first_page.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/html/page.h"

static const char certificate_css[] = {
#embed "certificate.css"
    , 0};

struct sheet {
    struct arena *arena;
    const struct certificate *certificate;
    struct buffer *out;
};

static enum tone tone_of(const char *verdict)
{
    if (strcasecmp(verdict, "pass") == 0)
        return TONE_PASS;
    return strcasecmp(verdict, "fail") == 0 ? TONE_FAIL : TONE_WARN;
}

static void put_badge(const struct sheet *sheet, enum test_verdict verdict)
{
    char *words = arena_strdup(sheet->arena, verdict_text(verdict));

    if (strchr(words, '-') != NULL)
        *strchr(words, '-') = ' ';
    page_badge(sheet->out, tone_of(words), words);
}

/* Escapes the message, and shows what it has in backquotes as code. */
static void put_message(struct buffer *out, const char *message)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (char *rest = arena_strdup(arena, message); rest != NULL;) {
        page_printf(out, "%s", strsep(&rest, "`"));
        if (rest != NULL)
            page_printf(out, "<code>%s</code>", strsep(&rest, "`"));
    }
}

/* With a link to the report of its run, if it has one. */
static void put_name(const struct sheet *sheet, const char *name)
{
    EACH (scenario, sheet->certificate->scenarios)
        if (strcmp(scenario->name, name) == 0 && scenario->directory != NULL) {
            page_link(sheet->out, arena_printf(sheet->arena, "%s/report.html", scenario->directory),
                      name);
            return;
        }
    page_printf(sheet->out, "%s", name);
}

static void put_names(const struct sheet *sheet, struct texts names)
{
    EACH (name, names) {
        page_printf(sheet->out, "%s", name == names.items ? "" : ", ");
        put_name(sheet, *name);
    }
}

/* ---- the first page ---- */

static void put_failure(const struct sheet *sheet, const struct failure_cells *cells)
{
    const struct certified_failure *row = cells->row;
    bool stuck = (row->rto != NULL && (row->rto->until_undo || !row->rto->resumed)) ||
                 (row->restore != NULL && row->restore->verdict == TEST_FAIL);
    bool lost = row->restore == NULL && row->rpo != NULL && row->rpo->transactions > 0;

    page_printf(sheet->out,
                "<tbody id=\"%s\" class=\"%s\"><tr><th scope=\"row\">%s<td class=\"number\">%s"
                "<td><strong class=\"%s\">%s</strong>",
                failure_kind_words[row->kind], row->scenarios.count == 0 ? "untested" : "",
                cells->name, cells->outages, stuck ? "fail" : "", cells->rto);
    if (row->scenario != NULL) {
        page_printf(sheet->out, " <span class=\"muted\">in ");
        put_name(sheet, row->scenario);
        page_printf(sheet->out, "</span>");
    }
    page_printf(sheet->out, "<td>%s<td><strong class=\"%s\">%s</strong>\n", cells->allowed,
                lost ? "fail" : "", cells->rpo);
    if (cells->remark != NULL)
        page_printf(sheet->out, "<tr class=\"remark\"><td><td><td colspan=\"3\" class=\"%s\">%s\n",
                    stuck                   ? "fail"
                    : row->exceeds_settings ? "warn"
                                            : "neutral",
                    cells->remark);
    page_printf(sheet->out, "</tbody>\n");
}

static void put_failures(const struct sheet *sheet, const struct first_page *page)
{
    page_printf(sheet->out,
                "<div class=\"scroll\"><table id=\"failures\">\n<thead><tr><th><th>"
                "<th colspan=\"2\"><strong>RTO</strong>, the time without "
                "writes<th><strong>RPO</strong>, the data lost"
                "<tr><th>Failure<th class=\"number\">Outages<th>Worst measured<th>Settings allow"
                "<th>Acknowledged commits</thead>\n");
    EACH (cells, page->failures)
        put_failure(sheet, cells);
    page_printf(sheet->out, "</table></div>\n");
}

static void put_lines(struct buffer *out, const char *id, struct page_lines lines)
{
    page_printf(out, "<dl class=\"facts first\" id=\"%s\">\n", id);
    EACH (line, lines) {
        if (line->label[0] != '\0')
            page_printf(out, "<dt>%s", line->label);
        page_printf(out, "<dd>");
        put_message(out, line->text);
        page_printf(out, "\n");
    }
    page_printf(out, "</dl>\n");
}

static void put_first_page(const struct sheet *sheet, const struct first_page *page)
{
    static const enum tone tones[] = {
        [PROMISE_KEPT] = TONE_PASS, [PROMISE_BROKEN] = TONE_FAIL, [PROMISE_NOT_TESTED] = TONE_WARN};
    const struct certificate *certificate = sheet->certificate;
    struct buffer *out = sheet->out;

    page_printf(out, "<p class=\"kind\">Ordeal certificate</p>\n");
    page_verdict(out, tone_of(page->headline), page->headline,
                 arena_printf(sheet->arena, "Cluster %s", certificate->cluster.name),
                 certificate->reason);
    page_printf(out,
                "<p class=\"muted\">%s</p>\n<div class=\"scroll\"><table id=\"promises\">\n"
                "<thead><tr><th>Promise<th>Verdict<th>Limit<th>Worst measured</thead>\n",
                page->subject);
    EACH (line, page->promises) {
        page_printf(out, "<tr><th scope=\"row\">%s<td>", line->promise->name);
        page_badge(out, tones[line->promise->verdict], line->verdict);
        page_printf(out, "<td>%s<td>", line->promise->limit);
        put_message(out, line->promise->text);
        page_printf(out, "\n");
    }
    page_printf(out, "</table></div>\n");
    put_failures(sheet, page);
    put_lines(out, "not-tested", page->gaps);
    put_lines(out, "first-warnings", page->warnings);
    if (certificate->warnings.count > page->warnings.count)
        page_printf(
            out, "<p class=\"muted\">See also the <a href=\"#warnings\">other warnings</a>.</p>\n");
    put_lines(out, "conditions", page->figures);
}

/* ---- what was tested ---- */

static void put_parts(const struct sheet *sheet)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<h2>Tested parts</h2>\n<div class=\"scroll\"><table id=\"parts\">\n"
                     "<thead><tr><th>Part<th>Verdict<th>Tested by</thead>\n");
    EACH (part, sheet->certificate->parts) {
        if (part->verdict == TEST_NOT_TESTED)
            continue;
        page_printf(out, "<tr><td>%s <span class=\"muted\">%s</span><td>", part->title, part->name);
        put_badge(sheet, part->verdict);
        page_printf(out, "<td>");
        put_names(sheet, part->scenarios);
        page_printf(out, "\n");
    }
    page_printf(out, "</table></div>\n");
}

static void put_member_rows(const struct sheet *sheet)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<h2>Members</h2>\n<div class=\"scroll\"><table id=\"members\">\n"
                     "<thead><tr><th>Member<th>Verdict<th>As the primary</thead>\n");
    EACH (member, sheet->certificate->members) {
        page_printf(out, "<tr><td>%s<td>", member->name);
        put_badge(sheet, member->verdict);
        page_printf(out, "<td>");
        put_message(out, member_row_text(sheet->arena, member));
        if (member->primary_in.count > 0)
            page_printf(out, "<br><span class=\"muted\">The primary in %s</span>",
                        description_list(sheet->arena, member->primary_in));
        page_printf(out, "\n");
    }
    page_printf(out, "</table></div>\n");
}

/* ---- scenarios ---- */

static void put_rto(const struct sheet *sheet, const struct certified_rto *rto)
{
    page_printf(sheet->out, "<td class=\"number\">%s", rto_text(sheet->arena, rto));
    if (rto != NULL && rto->outage && rto->resumed && !rto->until_undo)
        page_printf(sheet->out, " <small>± %s</small>",
                    resolution_text(sheet->arena, rto->resolution_ms));
    if (rto != NULL && rto->limit_ms.known)
        page_printf(sheet->out, "<td class=\"number\">%.0f s", rto->limit_ms.value / 1000);
    else
        page_printf(sheet->out, "<td class=\"number\">-");
}

static void put_remark(struct buffer *out, const char *class, const char *message)
{
    page_printf(out, "<p class=\"%s\">", class);
    put_message(out, message);
    page_printf(out, "</p>");
}

static void put_attempts(const struct sheet *sheet, const char *scenario)
{
    EACH_KEY (directory, sheet->certificate->unfinished) {
        const struct values attempt = values_in(sheet->certificate->unfinished, directory);

        if (strcmp(values_text(attempt, "scenario"), scenario) == 0)
            put_remark(sheet->out, "attempt",
                       arena_printf(sheet->arena, "Earlier run in `%s`: %s", directory,
                                    attempt_text(sheet->arena, attempt)));
    }
}

static void put_scenario(const struct sheet *sheet, const struct certified_scenario *scenario)
{
    const struct certified_restore *restore = scenario->restore;
    struct buffer *out = sheet->out;

    page_printf(out, "<tbody><tr><td><strong>");
    put_name(sheet, scenario->name);
    page_printf(out, "</strong><br>%s<td>", scenario->title);
    put_badge(sheet, scenario->verdict);
    put_rto(sheet, scenario->rto);
    page_printf(out, "<td class=\"number\">%s<td class=\"number\">%s",
                rate_back_text(sheet->arena, scenario->service),
                p99_back_text(sheet->arena, scenario->service));
    page_printf(out, "<td class=\"number\">%s\n<tr class=\"details\"><td colspan=\"7\">",
                loss_text(sheet->arena, scenario->rpo));
    if (scenario->verdict != TEST_PASS)
        put_remark(out, scenario->verdict == TEST_FAIL ? "failure" : "", scenario->reason);
    if (scenario->limit_reason != NULL)
        page_printf(out, "<p>%s</p>", scenario->limit_reason);
    if (scenario->flapping != NULL)
        page_printf(out, "<p><strong>%s</strong></p>", scenario->flapping->text);
    EACH (stress, scenario->stresses)
        page_printf(out, "<p><strong>%s</strong></p>", stress->text);
    if (scenario->flapping == NULL && rto_remark(sheet->arena, scenario->rto) != NULL)
        page_printf(out, "<p>%s</p>", rto_remark(sheet->arena, scenario->rto));
    put_attempts(sheet, scenario->name);
    EACH (fault, scenario->faults)
        page_printf(out, "<p>%s on %s%s: %s</p>", fault->fault, fault->node,
                    fault->took_effect ? "" : " did not take effect", fault->text);
    const char *conditions = scenario->conditions != NULL
                                 ? conditions_main_text(sheet->arena, scenario->conditions)
                                 : NULL;
    if (conditions != NULL && scenario == certificate_longest(sheet->certificate))
        page_printf(out, "<p>Its conditions are <a href=\"#conditions\">at the top</a>.</p>");
    else if (conditions != NULL)
        page_printf(out, "<p>Conditions %s</p>", conditions);
    if (restore != NULL && restore->verdict != TEST_FAIL)
        page_printf(out, "<p>Restore from the archive: %.1f s; not archived yet: %s</p>",
                    (double) restore->took_ms / 1000, loss_text(sheet->arena, restore->unarchived));
    page_printf(out, "</tbody>\n");
}

static void put_scenarios(const struct sheet *sheet)
{
    page_printf(
        sheet->out,
        "<h2>Scenarios</h2>\n<p class=\"muted\"><a href=\"" CERTIFICATE_RUNS
        "/report.html\">Profile %s</a>. RTO is the longest time without "
        "an acknowledged write. The commit rate and the p99 latency were back after they had been "
        "poor for so long in total, beyond the fault and its outage; \"no\" gives the last value "
        "instead. RPO is what was acknowledged and then lost.</p>\n"
        "<div class=\"scroll\"><table class=\"scenarios\">\n<thead><tr><th>Scenario"
        "<th>Verdict<th class=\"number\">RTO<th class=\"number\">Limit"
        "<th class=\"number\">Rate back<th class=\"number\">p99 back"
        "<th class=\"number\">RPO</thead>\n",
        sheet->certificate->profile.name);
    EACH (scenario, sheet->certificate->scenarios)
        put_scenario(sheet, scenario);
    page_printf(sheet->out, "</table></div>\n");
}

/* ---- the cluster ---- */

static void put_members(const struct sheet *sheet, const char *title, const char *path)
{
    const struct values object = values_in(sheet->certificate->description, path);
    const char *separator = "";

    page_printf(sheet->out, "<dt>%s<dd>%s", title, values_count(object) == 0 ? "unknown" : "");
    EACH_KEY (key, object) {
        page_printf(sheet->out, "%s%s: %s", separator, key,
                    description_text(sheet->arena, object, key));
        separator = ", ";
    }
}

static void put_cluster(const struct sheet *sheet)
{
    const struct certificate *certificate = sheet->certificate;
    const char *sync_set = certificate->at_start.synchronous_standby_names;

    page_printf(sheet->out, "<h2>Cluster</h2>\n<dl class=\"facts\"><dt>HA manager<dd>%s\n",
                certificate->cluster.ha.manager);
    put_members(sheet, "Its settings", "ha.settings");
    put_members(sheet, "Replication", "replication");
    page_printf(sheet->out, "<dt>First primary<dd>%s, with synchronous_standby_names = %s\n",
                certificate->at_start.primary, sync_set[0] != '\0' ? sync_set : "''");
    put_members(sheet, "Endpoint", "endpoint");
    page_printf(sheet->out, "<dt>Archiver<dd>%s</dl>\n",
                certificate->archiver != NULL ? certificate->archiver
                                              : certificate->cluster.archiver);
}

/* One cell if all nodes have the same value. */
static void put_node_row(const struct sheet *sheet, const char *path, struct values nodes)
{
    size_t count = values_count(nodes), same = 0;
    const char **cells = arena_array(sheet->arena, count, sizeof *cells), *dot = strchr(path, '.');

    for (size_t i = 0; i < count; i++) {
        cells[i] = member_value_text(sheet->arena,
                                     description_text(sheet->arena, values_at(nodes, i), path));
        same += strcmp(cells[0], cells[i]) == 0;
    }
    page_printf(sheet->out, "<tr><th scope=\"row\">%s", dot != NULL ? dot + 1 : path);
    for (size_t i = 0; i < (same == count ? 1 : count); i++)
        page_printf(sheet->out, "<td colspan=\"%zu\">%s", same == count ? count : 1, cells[i]);
    page_printf(sheet->out, "\n");
}

/* The descriptions of the members are long, so they have a table of their own. */
static void put_database_nodes(const struct sheet *sheet, struct values nodes, bool descriptions)
{
    OWNED_JSON json_t *columns = json_array();
    OWNED_JSON json_t *rows = json_object();

    page_printf(sheet->out,
                "<div class=\"scroll\"><table class=\"nodes\">\n<thead><tr><th>Database node");
    EACH_KEY (name, nodes) {
        if (!values_has(values_in(nodes, name), "postgresql"))
            continue;
        json_t *column = description_flatten(sheet->arena, values_in(nodes, name));
        json_object_update(rows, column);
        json_array_append(columns, column);
        page_printf(sheet->out, "<th>%s", name);
    }
    page_printf(sheet->out, "</thead>\n");
    EACH_KEY (path, (struct values){rows})
        if ((fnmatch("@(member|services).*", path, FNM_EXTMATCH) == 0) == descriptions)
            put_node_row(sheet, path, (struct values){columns});
    page_printf(sheet->out, "</table></div>\n");
}

static void put_other_nodes(const struct sheet *sheet, struct values nodes)
{
    const char *separator = "Other nodes: ";

    page_printf(sheet->out, "<p class=\"muted\">Settings are in the units of pg_settings. ");
    EACH_KEY (name, nodes) {
        if (values_has(values_in(nodes, name), "postgresql"))
            continue;
        page_printf(sheet->out, "%s%s (%s)", separator, name,
                    description_text(sheet->arena, values_in(nodes, name), "roles"));
        separator = ", ";
    }
    page_printf(sheet->out, "</p>\n");
}

/* ---- the end ---- */

static void put_texts(const struct sheet *sheet, struct texts texts, const char *id,
                      const char *title)
{
    if (texts.count == 0)
        return;
    page_printf(sheet->out, "<h2 id=\"%s\">%s</h2>\n<ul class=\"fine\">\n", id, title);
    EACH (text, texts) {
        page_printf(sheet->out, "<li>");
        put_message(sheet->out, *text);
        page_printf(sheet->out, "\n");
    }
    page_printf(sheet->out, "</ul>\n");
}

/* What the checks could not evaluate: each once, with all scenarios that have it. */
static struct texts omissions_of(const struct sheet *sheet)
{
    OWNED_JSON json_t *scenarios = json_object();
    const struct values by_text = {scenarios};
    struct texts texts = {0};

    EACH (scenario, sheet->certificate->scenarios)
        EACH (text, scenario->not_evaluated) {
            const char *others = values_text(by_text, *text);

            json_object_set_new(scenarios, *text,
                                others == NULL ? json_string(scenario->name)
                                               : json_sprintf("%s, %s", others, scenario->name));
        }
    EACH_KEY (text, by_text)
        LIST_ADD(sheet->arena, texts,
                 arena_printf(sheet->arena, "%s (in %s)", text, values_text(by_text, text)));
    return texts;
}

static void put_evidence(const struct sheet *sheet)
{
    const struct certificate *certificate = sheet->certificate;

    page_printf(
        sheet->out,
        "<h2>Evidence</h2>\n<p class=\"muted\">SHA-256 of each run and of the "
        "CA; keyed digests of the profile and the topology.</p>\n<dl class=\"facts fine\">\n");
    EACH (scenario, certificate->scenarios)
        if (scenario->directory != NULL && scenario->sha256 != NULL)
            page_printf(sheet->out, "<dt><a href=\"%s/report.html\">%s</a><dd><code>%s</code>\n",
                        scenario->directory, scenario->directory, scenario->sha256);
    page_printf(
        sheet->out,
        "<dt>Profile<dd><code>%s</code>\n<dt>Topology<dd><code>%s</code>\n"
        "<dt>CA<dd><code>%s</code></dl>\n"
        "<footer>Issued %s by %s with Ordeal %s; expires %s. This page is not proof by "
        "itself: <code>ordeal verify DIRECTORY --ca ca.crt</code> checks the Ed25519 "
        "signature of " CERTIFICATE_JSON ", and with it this page and the evidence.</footer>\n",
        certificate->profile.sha256, certificate->topology_sha256, certificate->signer.ca_sha256,
        certificate->issued, certificate->signer.name, certificate->ordeal, certificate->expires);
}

void certificate_html(const struct certificate *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct sheet sheet = {arena, certificate, out};
    const struct first_page first = first_page_of(arena, certificate);
    const struct texts other_warnings = {certificate->warnings.count - first.warnings.count,
                                         certificate->warnings.items + first.warnings.count};
    const struct page page = {.title = arena_printf(arena, "Certificate of %s: %s",
                                                    certificate->cluster.name, first.headline),
                              .style = certificate_css};

    page_begin(out, &page);
    put_first_page(&sheet, &first);
    put_parts(&sheet);
    if (certificate->members.count > 0)
        put_member_rows(&sheet);
    put_scenarios(&sheet);
    put_texts(&sheet, other_warnings, "warnings", "Other warnings");
    put_texts(&sheet, certificate->notes, "notes", "Notes");
    put_texts(&sheet, omissions_of(&sheet), "not-evaluated", "Not evaluated");
    put_cluster(&sheet);
    put_database_nodes(&sheet, certificate->cluster.nodes, false);
    put_other_nodes(&sheet, certificate->cluster.nodes);
    page_printf(out, "<details id=\"descriptions\"><summary>Other settings, logins, libraries and "
                     "the archiver</summary>\n");
    put_database_nodes(&sheet, certificate->cluster.nodes, true);
    page_printf(out, "</details>\n");
    put_texts(&sheet, certificate->limitations, "limitations", "Limitations");
    put_evidence(&sheet);
    page_end(out, &page);
}
