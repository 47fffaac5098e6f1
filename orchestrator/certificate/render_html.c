/* SPDX-License-Identifier: MIT */
/* certificate.html. It has no script. */
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>

#include "lib/base/embed.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/certificate/description.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/render_gaps.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/html/page.h"

EMBED_TEXT(certificate_css, "orchestrator/certificate/certificate.css");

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
    char *words = arena_strdup(sheet->arena, test_verdict_words[verdict]);

    if (strchr(words, '-') != NULL)
        *strchr(words, '-') = ' ';
    page_badge(sheet->out, tone_of(words), words);
}

/* ---- the top ---- */

static void put_figure(struct buffer *out, const char *name, const char *value, const char *remark)
{
    page_printf(out, "<div><dt>%s<dd>%s<dd>%s</div>\n", name, value, remark);
}

static void put_outage_and_loss(const struct sheet *sheet)
{
    const struct certified_scenario *longest = certificate_longest(sheet->certificate);
    int64_t lost = 0, acknowledged = 0;

    EACH (scenario, sheet->certificate->scenarios) {
        if (scenario->rpo != NULL) {
            lost += scenario->rpo->transactions;
            acknowledged += scenario->acknowledged.value;
        }
    }
    put_figure(sheet->out, "Longest outage (RTO)",
               rto_text(sheet->arena, longest != NULL ? longest->rto : NULL),
               longest != NULL ? arena_printf(sheet->arena, "%s, %s%s", longest->name,
                                              activity_text(longest), waiting_text(longest->rto))
                               : "not measured");
    if (longest != NULL && longest->service != NULL)
        put_figure(sheet->out, "Commit rate back", rate_back_text(sheet->arena, longest->service),
                   arena_printf(sheet->arena, "p99 back: %s",
                                p99_back_text(sheet->arena, longest->service)));
    put_figure(sheet->out, "Lost commits (RPO)",
               acknowledged == 0 ? "-" : arena_printf(sheet->arena, "%" PRId64, lost),
               arena_printf(sheet->arena, "of %" PRId64 " acknowledged", acknowledged));
}

static void put_figures(const struct sheet *sheet)
{
    const struct certificate *certificate = sheet->certificate;
    const struct run_service_promise *service = certificate->promise.service;
    double failover = (double) certificate->promise.failover_ms / 1000;

    page_printf(sheet->out, "<dl class=\"figures\">\n");
    put_figure(sheet->out, "Promised durability", promise_words[certificate->promise.durability],
               failover > 0 ? arena_printf(sheet->arena, "failover within %g s", failover)
                            : "no failover time is promised");
    if (service != NULL)
        put_figure(sheet->out, "Promised service",
                   arena_printf(sheet->arena, "%g%%", service->rate_percent),
                   arena_printf(sheet->arena, "of the commit rate%s within %g s",
                                service->p99_ms.known
                                    ? arena_printf(sheet->arena, " and a p99 of %" PRId64 " ms",
                                                   service->p99_ms.value)
                                    : "",
                                (double) service->within_ms / 1000));
    if (certificate->promise.logins_per_second.known)
        put_figure(sheet->out, "Promised logins",
                   arena_printf(sheet->arena, "%g/s", certificate->promise.logins_per_second.value),
                   "through the endpoint");
    if (certificate->promise.slots != NULL)
        put_figure(sheet->out, "Promised slot failover", certificate->promise.slots,
                   certificate->promise.allow_phantoms ? "phantoms are allowed" : "no phantoms");
    put_outage_and_loss(sheet);
    const struct certified_scenario *rebuild = certificate_slowest_rebuild(certificate);
    if (rebuild != NULL)
        put_figure(sheet->out, "Redundancy back",
                   arena_printf(sheet->arena, "%.0f s", (double) rebuild->redundancy->ms / 1000),
                   rebuild->redundancy->text);
    put_figure(sheet->out, "Expires", arena_printf(sheet->arena, "%.10s", certificate->expires),
               arena_printf(sheet->arena, "tested %.10s", certificate->started));
    page_printf(sheet->out, "</dl>\n");
}

static void put_conditions(const struct sheet *sheet)
{
    const struct certified_scenario *longest = certificate_longest(sheet->certificate);

    if (longest == NULL || longest->conditions == NULL)
        return;
    page_printf(sheet->out, "<dl class=\"facts\" id=\"conditions\"><dt>Conditions of that RTO");
    if (sheet->certificate->nearly_idle)
        page_printf(sheet->out, "<dd><strong>%s</strong>", NEARLY_IDLE_TEXT);
    page_printf(sheet->out, "<dd>%s<dd>%s</dl>\n",
                conditions_size_text(sheet->arena, longest->conditions),
                conditions_main_text(sheet->arena, longest->conditions));
}

static void put_wal_times(const struct sheet *sheet)
{
    const struct wal_time_rows rows = wal_time_rows(sheet->arena, sheet->certificate->wal_times);

    page_printf(sheet->out, "<h2>How long the drives last</h2>\n<dl class=\"facts\" id=\"wal\">\n");
    EACH (row, rows)
        page_printf(sheet->out, "<dt>%s<dd>%s\n", row->label, row->text);
    if (sheet->certificate->promise.archive_outage_ms.known)
        page_printf(sheet->out,
                    "<dt>Promise<dd>the cluster survives %.1f min without its archive\n",
                    (double) sheet->certificate->promise.archive_outage_ms.value / 60000);
    page_printf(sheet->out, "</dl>\n");
}

/* ---- what was tested ---- */

static void put_parts(const struct sheet *sheet)
{
    struct buffer *out = sheet->out;

    page_printf(out, "<h2>Parts</h2>\n<div class=\"scroll\"><table id=\"parts\">\n"
                     "<thead><tr><th>Part<th>Verdict<th>Tested by</thead>\n");
    EACH (part, sheet->certificate->parts) {
        page_printf(out, "<tr><td>%s <span class=\"muted\">%s</span><td>", part->title, part->name);
        put_badge(sheet, part->verdict);
        page_printf(out, "<td>%s\n", description_list(sheet->arena, part->scenarios));
    }
    page_printf(out, "</table></div>\n");
    EACH (scenario, sheet->certificate->scenarios)
        if (scenario->note != NULL)
            page_printf(out, "<p>In %s, %s.</p>\n", scenario->name,
                        note_text(sheet->arena, scenario));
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
        certificate_message_html(out, member_row_text(sheet->arena, member));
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
    if (rto != NULL && rto->outage)
        page_printf(sheet->out, " <small>± %.3f s</small>", rto->resolution_ms / 1000);
    if (rto != NULL && rto->limit_ms.known)
        page_printf(sheet->out, "<td class=\"number\">%.0f s", rto->limit_ms.value / 1000);
    else
        page_printf(sheet->out, "<td class=\"number\">-");
}

static void put_remark(struct buffer *out, const char *class, const char *message)
{
    page_printf(out, "<p class=\"%s\">", class);
    certificate_message_html(out, message);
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

    page_printf(out, "<tbody><tr><td><strong>%s</strong><br>%s<td>", scenario->name,
                scenario->title);
    put_badge(sheet, scenario->verdict);
    put_rto(sheet, scenario->rto);
    page_printf(out, "<td class=\"number\">%s<td class=\"number\">%s",
                rate_back_text(sheet->arena, scenario->service),
                p99_back_text(sheet->arena, scenario->service));
    page_printf(out, "<td class=\"number\">%s\n<tr class=\"details\"><td colspan=\"7\">",
                loss_text(sheet->arena, scenario->rpo));
    if (scenario->verdict != TEST_PASS)
        put_remark(out, scenario->verdict == TEST_FAIL ? "failure" : "", scenario->reason);
    if (scenario->flapping != NULL)
        page_printf(out, "<p><strong>%s</strong></p>", scenario->flapping->text);
    EACH (stress, scenario->stresses)
        page_printf(out, "<p><strong>%s</strong></p>", stress->text);
    if (scenario->rto != NULL && scenario->rto->only_new_connections)
        page_printf(out, "<p>Only new connections waited.</p>");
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
    if (restore != NULL)
        page_printf(out, "<p>Restore from the archive: %.1f s; not archived yet: %s</p>",
                    (double) restore->took_ms / 1000, loss_text(sheet->arena, restore->unarchived));
    page_printf(out, "</tbody>\n");
}

static void put_scenarios(const struct sheet *sheet)
{
    page_printf(
        sheet->out,
        "<h2>Scenarios</h2>\n<p class=\"muted\">Profile %s. RTO is the longest time without "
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
        certificate_message_html(sheet->out, *text);
        page_printf(sheet->out, "\n");
    }
    page_printf(sheet->out, "</ul>\n");
}

static struct texts warnings_of(const struct sheet *sheet, bool of_drives)
{
    struct texts texts = {0};

    EACH (warning, sheet->certificate->warnings)
        if (is_drive_warning(*warning) == of_drives)
            LIST_ADD(sheet->arena, texts, *warning);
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
    const char *name = certificate->cluster.name;
    const char *verdict = certified_words[certificate->verdict];
    const struct page page = {.title = arena_printf(arena, "Certificate of %s: %s", name, verdict),
                              .style = certificate_css};

    page_begin(out, &page);
    page_printf(out, "<p class=\"kind\">Ordeal certificate</p>\n");
    page_verdict(out, tone_of(verdict), verdict, arena_printf(arena, "Cluster %s", name),
                 certificate->reason);
    EACH (scenario, certificate->scenarios)
        if (scenario->flapping != NULL && scenario->flapping->exceeds_promise)
            page_printf(out, "<p><strong>Warning.</strong> In %s: %s.</p>\n", scenario->name,
                        scenario->flapping->text);
    put_figures(&sheet);
    put_conditions(&sheet);
    put_texts(&sheet, warnings_of(&sheet, true), "drives", "Warnings about the drives");
    if (certificate->wal_times != NULL)
        put_wal_times(&sheet);
    put_parts(&sheet);
    if (certificate->members.count > 0)
        put_member_rows(&sheet);
    certificate_gaps_html(certificate, out);
    put_scenarios(&sheet);
    put_texts(&sheet, warnings_of(&sheet, false), "warnings", "Warnings");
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
