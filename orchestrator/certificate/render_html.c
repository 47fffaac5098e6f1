/* SPDX-License-Identifier: MIT */
/* certificate.html. It has no script. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/embed.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/description.h"
#include "orchestrator/certificate/files.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/reports/html/page.h"

EMBED_TEXT(certificate_css, "orchestrator/certificate/certificate.css");

struct sheet {
    struct arena *arena;
    const json_t *certificate, *cluster;
    struct buffer *out;
};

static enum tone tone_of(const char *verdict)
{
    if (strcasecmp(verdict, "pass") == 0)
        return TONE_PASS;
    return strcasecmp(verdict, "fail") == 0 ? TONE_FAIL : TONE_WARN;
}

static void put_badge(struct buffer *out, const json_t *object)
{
    const char *verdict = json_text(object, "verdict", "?");
    char words[32];

    snprintf(words, sizeof words, "%s", verdict);
    if (strchr(words, '-') != NULL)
        *strchr(words, '-') = ' ';
    page_badge(out, tone_of(verdict), words);
}

static const char *text_of(const struct sheet *sheet, const json_t *object, const char *key)
{
    return description_text(sheet->arena, json_object_get(object, key));
}

/* ---- the top ---- */

static void put_figure(struct buffer *out, const char *name, const char *value, const char *remark)
{
    page_printf(out, "<div><dt>%s<dd>%s<dd>%s</div>\n", name, value, remark);
}

static void put_longest_outage(const struct sheet *sheet)
{
    const json_t *worst = NULL;

    EACH_IN (scenario, sheet->certificate, "scenarios")
        if (seconds_of(json_object_get(scenario, "rto"), "ms") >
            seconds_of(json_object_get(worst, "rto"), "ms"))
            worst = scenario;
    put_figure(sheet->out, "Longest outage (RTO)", rto_text(sheet->arena, worst),
               json_text(worst, "name", "not measured"));
}

static void put_lost_commits(const struct sheet *sheet)
{
    int64_t lost = 0, acknowledged = 0;

    EACH_IN (scenario, sheet->certificate, "scenarios") {
        const json_t *rpo = json_object_get(scenario, "rpo");

        lost += json_number(rpo, "transactions", 0);
        acknowledged += json_is_object(rpo) ? json_number(scenario, "acknowledged", 0) : 0;
    }
    put_figure(sheet->out, "Lost commits (RPO)",
               acknowledged == 0 ? "-" : arena_printf(sheet->arena, "%" PRId64, lost),
               arena_printf(sheet->arena, "of %" PRId64 " acknowledged", acknowledged));
}

static void put_figures(const struct sheet *sheet)
{
    const json_t *promise = json_object_get(sheet->certificate, "promise");
    double failover = seconds_of(promise, "failover_ms");

    page_printf(sheet->out, "<dl class=\"figures\">\n");
    put_figure(sheet->out, "Promised durability", json_text(promise, "durability", "?"),
               failover > 0 ? arena_printf(sheet->arena, "failover within %g s", failover)
                            : "no failover time is promised");
    put_longest_outage(sheet);
    put_lost_commits(sheet);
    put_figure(
        sheet->out, "Expires",
        arena_printf(sheet->arena, "%.10s", json_text(sheet->certificate, "expires", "?")),
        arena_printf(sheet->arena, "tested %.10s", json_text(sheet->certificate, "started", "?")));
    page_printf(sheet->out, "</dl>\n");
}

/* ---- what was tested, and what was not ---- */

static void put_parts(const struct sheet *sheet)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<h2>Parts</h2>\n<div class=\"scroll\"><table id=\"parts\">\n"
                     "<thead><tr><th>Part<th>Verdict<th>Tested by</thead>\n");
    EACH_IN (part, sheet->certificate, "parts") {
        page_printf(out, "<tr><td>%s <span class=\"muted\">%s</span><td>",
                    json_text(part, "title", ""), json_text(part, "name", ""));
        put_badge(out, part);
        page_printf(out, "<td>%s\n", text_of(sheet, part, "scenarios"));
    }
    page_printf(out, "</table></div>\n");
}

static void put_gaps(const struct sheet *sheet)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<h2>Not tested</h2>\n<ul id=\"not-tested\">\n");
    EACH_IN (gap, sheet->certificate, "not_tested")
        page_printf(out, "<li><strong>The %s %s</strong>%s: %s\n", json_text(gap, "kind", ""),
                    json_text(gap, "name", ""),
                    json_flag(gap, "accepted", false) ? " (accepted)" : "",
                    json_text(gap, "reason", ""));
    EACH_IN (scenario, sheet->certificate, "scenarios")
        EACH_IN (text, scenario, "not_evaluated")
            page_printf(out, "<li>In %s: %s\n", json_text(scenario, "name", ""),
                        json_string_value(text));
    page_printf(out, "<li>Any other failure, the cluster's own workload, and what the "
                     "<a href=\"#limitations\">limitations</a> name.\n</ul>\n");
}

/* ---- scenarios ---- */

static void put_rto(const struct sheet *sheet, const json_t *scenario)
{
    const json_t *rto = json_object_get(scenario, "rto");

    page_printf(sheet->out, "<td class=\"number\">%s", rto_text(sheet->arena, scenario));
    if (json_flag(rto, "outage", false))
        page_printf(sheet->out, " <small>± %.3f s</small>", seconds_of(rto, "resolution_ms"));
    if (json_is_number(json_object_get(rto, "limit_ms")))
        page_printf(sheet->out, "<td class=\"number\">%.0f s", seconds_of(rto, "limit_ms"));
    else
        page_printf(sheet->out, "<td class=\"number\">-");
}

static void put_details(const struct sheet *sheet, const json_t *scenario)
{
    const json_t *restore = json_object_get(scenario, "restore");
    enum tone tone = tone_of(json_text(scenario, "verdict", ""));

    page_printf(sheet->out, "<tr class=\"details\"><td colspan=\"5\">");
    if (tone != TONE_PASS)
        page_printf(sheet->out, "<p class=\"%s\">%s</p>", tone == TONE_FAIL ? "failure" : "",
                    json_text(scenario, "reason", ""));
    EACH_IN (fault, scenario, "faults")
        page_printf(sheet->out, "<p>%s on %s%s: %s</p>", json_text(fault, "fault", ""),
                    json_text(fault, "node", ""),
                    json_flag(fault, "took_effect", false) ? "" : " did not take effect",
                    json_text(fault, "text", ""));
    if (json_is_object(restore))
        page_printf(sheet->out, "<p>Restore from the archive: %.1f s; not archived yet: %s</p>",
                    seconds_of(restore, "took_ms"),
                    loss_text(sheet->arena, json_object_get(restore, "unarchived")));
}

static void put_scenario(const struct sheet *sheet, const json_t *scenario)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<tbody><tr><td><strong>%s</strong><br>%s<td>",
                json_text(scenario, "name", ""), json_text(scenario, "title", ""));
    put_badge(out, scenario);
    put_rto(sheet, scenario);
    page_printf(out, "<td class=\"number\">%s\n",
                loss_text(sheet->arena, json_object_get(scenario, "rpo")));
    put_details(sheet, scenario);
    page_printf(out, "</tbody>\n");
}

static void put_scenarios(const struct sheet *sheet)
{
    page_printf(
        sheet->out,
        "<h2>Scenarios</h2>\n<p class=\"muted\">Profile %s. RTO is the longest time without "
        "an acknowledged write. RPO is what was acknowledged and then lost.</p>\n"
        "<div class=\"scroll\"><table class=\"scenarios\">\n<thead><tr><th>Scenario"
        "<th>Verdict<th class=\"number\">RTO<th class=\"number\">Limit"
        "<th class=\"number\">RPO</thead>\n",
        json_text(json_object_get(sheet->certificate, "profile"), "name", ""));
    EACH_IN (scenario, sheet->certificate, "scenarios")
        put_scenario(sheet, scenario);
    page_printf(sheet->out, "</table></div>\n");
}

/* ---- the cluster ---- */

static void put_members(const struct sheet *sheet, const char *title, json_t *object)
{
    const char *key, *separator = "";
    json_t *value;

    page_printf(sheet->out, "<dt>%s<dd>%s", title, json_object_size(object) == 0 ? "unknown" : "");
    json_object_foreach(object, key, value)
    {
        page_printf(sheet->out, "%s%s: %s", separator, key, description_text(sheet->arena, value));
        separator = ", ";
    }
}

static void put_cluster(const struct sheet *sheet)
{
    const json_t *cluster = sheet->cluster, *ha = json_object_get(cluster, "ha");
    const json_t *start = json_object_get(sheet->certificate, "at_start");

    page_printf(sheet->out, "<h2>Cluster</h2>\n<dl class=\"facts\"><dt>HA manager<dd>%s\n",
                json_text(ha, "manager", "?"));
    put_members(sheet, "Its settings", json_object_get(ha, "settings"));
    put_members(sheet, "Replication", json_object_get(cluster, "replication"));
    page_printf(sheet->out, "<dt>First primary<dd>%s, with synchronous_standby_names = %s\n",
                text_of(sheet, start, "primary"),
                text_of(sheet, start, "synchronous_standby_names"));
    put_members(sheet, "Endpoint", json_object_get(cluster, "endpoint"));
    page_printf(sheet->out, "<dt>Archiver<dd>%s</dl>\n",
                json_text(sheet->certificate, "archiver", json_text(cluster, "archiver", "?")));
}

/* One cell if all nodes have the same value. */
static void put_node_row(const struct sheet *sheet, const char *path, const json_t *nodes)
{
    const json_t *first = json_object_get(json_array_get(nodes, 0), path);
    const char *dot = strchr(path, '.');
    size_t count = json_array_size(nodes), same = 0;

    for (size_t i = 0; i < count; i++)
        same += json_equal(first, json_object_get(json_array_get(nodes, i), path)) != 0;
    page_printf(sheet->out, "<tr><th scope=\"row\">%s", dot != NULL ? dot + 1 : path);
    for (size_t i = 0; i < (same == count ? 1 : count); i++)
        page_printf(sheet->out, "<td colspan=\"%zu\">%s", same == count ? count : 1,
                    text_of(sheet, json_array_get(nodes, i), path));
    page_printf(sheet->out, "\n");
}

static void put_database_nodes(const struct sheet *sheet)
{
    OWNED_JSON json_t *columns = json_array();
    OWNED_JSON json_t *rows = json_object();
    json_t *nodes = json_object_get(sheet->cluster, "nodes"), *value;
    const char *name;

    page_printf(sheet->out,
                "<div class=\"scroll\"><table class=\"nodes\">\n<thead><tr><th>Database node");
    json_object_foreach(nodes, name, value)
    {
        if (json_object_get(value, "postgresql") == NULL)
            continue;
        json_t *column = description_flatten(value);
        json_object_update(rows, column);
        json_array_append_new(columns, column);
        page_printf(sheet->out, "<th>%s", name);
    }
    page_printf(sheet->out, "</thead>\n");
    json_object_foreach(rows, name, value) put_node_row(sheet, name, columns);
    page_printf(sheet->out, "</table></div>\n");
}

static void put_other_nodes(const struct sheet *sheet)
{
    json_t *nodes = json_object_get(sheet->cluster, "nodes"), *node;
    const char *name, *separator = "Other nodes: ";

    page_printf(sheet->out, "<p class=\"muted\">Settings are in the units of pg_settings. ");
    json_object_foreach(nodes, name, node)
    {
        if (json_object_get(node, "postgresql") != NULL)
            continue;
        page_printf(sheet->out, "%s%s (%s)", separator, name, text_of(sheet, node, "roles"));
        separator = ", ";
    }
    page_printf(sheet->out, "</p>\n");
}

/* ---- the end ---- */

static void put_texts(const struct sheet *sheet, const char *key, const char *title)
{
    if (json_array_size(json_object_get(sheet->certificate, key)) == 0)
        return;
    page_printf(sheet->out, "<h2 id=\"%s\">%s</h2>\n<ul class=\"fine\">\n", key, title);
    EACH_IN (text, sheet->certificate, key)
        page_printf(sheet->out, "<li>%s\n", json_string_value(text));
    page_printf(sheet->out, "</ul>\n");
}

static void put_runs(const struct sheet *sheet)
{
    json_t *unfinished = json_object_get(sheet->certificate, "unfinished"), *run;
    const char *directory;

    EACH_IN (scenario, sheet->certificate, "scenarios") {
        directory = json_text(scenario, "directory", NULL);
        if (directory != NULL)
            page_printf(sheet->out, "<dt><a href=\"%s/report.html\">%s</a><dd><code>%s</code>\n",
                        directory, directory, json_text(scenario, "sha256", ""));
    }
    json_object_foreach(unfinished, directory, run)
        page_printf(sheet->out, "<dt>%s<dd>did not finish, and does not count: %s\n", directory,
                    json_text(run, "reason", ""));
}

static void put_evidence(const struct sheet *sheet)
{
    const json_t *certificate = sheet->certificate,
                 *signer = json_object_get(certificate, "signer");

    page_printf(sheet->out, "<h2>Evidence</h2>\n<p class=\"muted\">SHA-256 of each run and of the "
                            "inputs.</p>\n<dl class=\"facts fine\">\n");
    put_runs(sheet);
    page_printf(sheet->out,
                "<dt>Profile<dd><code>%s</code>\n<dt>Topology<dd><code>%s</code>\n"
                "<dt>CA<dd><code>%s</code></dl>\n"
                "<footer>Issued %s by %s with Ordeal %s; expires %s. This page is not proof by "
                "itself: <code>ordeal verify DIRECTORY --ca ca.crt</code> checks the Ed25519 "
                "signature of " CERTIFICATE_JSON
                ", and with it this page and the evidence.</footer>\n",
                json_text(json_object_get(certificate, "profile"), "sha256", ""),
                json_text(certificate, "topology_sha256", ""), json_text(signer, "ca_sha256", ""),
                json_text(certificate, "issued", ""), json_text(signer, "name", ""),
                json_text(certificate, "ordeal", ""), json_text(certificate, "expires", ""));
}

void certificate_html(const json_t *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct sheet sheet = {arena, certificate, json_object_get(certificate, "cluster"), out};
    const char *name = json_text(sheet.cluster, "name", "?");
    const char *verdict = json_text(certificate, "verdict", "?");
    const struct page page = {.title = arena_printf(arena, "Certificate of %s: %s", name, verdict),
                              .style = certificate_css};

    page_begin(out, &page);
    page_printf(out, "<p class=\"kind\">Ordeal certificate</p>\n");
    page_verdict(out, tone_of(verdict), verdict, arena_printf(arena, "Cluster %s", name),
                 json_text(certificate, "reason", ""));
    put_figures(&sheet);
    put_parts(&sheet);
    put_gaps(&sheet);
    put_scenarios(&sheet);
    put_texts(&sheet, "warnings", "Warnings");
    put_cluster(&sheet);
    put_database_nodes(&sheet);
    put_other_nodes(&sheet);
    put_texts(&sheet, "limitations", "Limitations");
    put_evidence(&sheet);
    page_end(out, &page);
}
