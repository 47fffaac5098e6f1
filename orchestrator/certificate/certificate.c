/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/certificate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/failures.h"
#include "orchestrator/certificate/manifest.h"
#include "orchestrator/certificate/member_rows.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/warnings.h"
#include "orchestrator/reports/report.h"

const char *certificate_time(struct arena *arena, time_t time)
{
    char text[32] = "";
    struct tm parts;

    if (gmtime_r(&time, &parts) != NULL)
        strftime(text, sizeof text, "%FT%TZ", &parts);
    return arena_strdup(arena, text);
}

/* ---- the document ---- */

static void add_distinct(json_t *list, struct values texts)
{
    for (size_t i = 0; i < values_count(texts); i++) {
        const struct values known = {list}, text = values_at(texts, i);
        size_t at = 0;

        while (at < values_count(known) && !json_equal(values_at(known, at).json, text.json))
            at++;
        if (at == values_count(known))
            json_array_append_new(list, values_json(text));
    }
}

static json_t *runs_json(const struct state *state, const struct entries *entries)
{
    json_t *scenarios = json_array(), *limitations = json_array();
    const char *archiver = NULL;

    EACH (entry, *entries) {
        json_array_append_new(scenarios, entry_json(entry));
        add_distinct(limitations, (struct values){entry->limitations});
        archiver = entry->archiver != NULL ? entry->archiver : archiver;
    }
    return json_pack("{s:o, s:o, s:s?, s:O, s:{}}", "scenarios", scenarios, "limitations",
                     limitations, "archiver", archiver, "unfinished", state->unfinished, "files");
}

/* What the archive lacks, or may lack, comes before the other urgent warnings. */
static void add_archive(struct arena *arena, const struct archive_report *report, json_t *json)
{
    const struct values known = {json};
    const struct texts texts = archive_report_warnings(arena, report);
    const char *failure = archive_report_failure(arena, report);
    const char *complete = archive_report_complete(arena, report);
    json_t *warnings = json_array(), *notes = json_array();

    if (failure != NULL && strcmp(failure, values_text(known, "reason")) != 0)
        json_array_append_new(warnings, json_lossy_string(failure));
    EACH (text, texts)
        json_array_append_new(warnings, json_lossy_string(*text));
    if (complete != NULL)
        json_array_append_new(notes, json_lossy_string(complete));
    json_int_t urgent =
        values_int(known, "urgent_warnings").value + (json_int_t) json_array_size(warnings);
    add_distinct(warnings, values_in(known, "warnings"));
    add_distinct(notes, values_in(known, "notes"));
    json_object_update_new(json, json_pack("{s:o, s:I, s:o}", "warnings", warnings,
                                           "urgent_warnings", urgent, "notes", notes));
}

/* A stress that caused no outage says nothing about the RTO under load. */
static bool was_nearly_idle(const struct certificate *certificate)
{
    const struct certified_scenario *longest = certificate_longest(certificate);

    EACH (scenario, certificate->scenarios)
        if (scenario->rto != NULL && scenario->rto->outage &&
            certified_load(scenario) > LEVEL_NEARLY_IDLE)
            return false;
    return longest != NULL && certified_load(longest) == LEVEL_NEARLY_IDLE;
}

/* Gives the same rows as JSON. */
static json_t *add_failures(struct arena *arena, struct certificate *certificate)
{
    json_t *rows = json_array();

    for (enum failure_kind kind = KIND_CRASH; kind <= KIND_ALL_NODES; kind++) {
        const struct certified_failure row = failure_row(arena, certificate, kind);

        *LIST_ADD(arena, certificate->failures) = row;
        json_array_append_new(rows, JSON_FROM(certified_failure, &row));
    }
    return rows;
}

enum status certificate_create(const struct state *state, const struct profile *profile,
                               const struct entries *entries, const struct signer *signer,
                               struct certificate *ret_certificate, struct error *err)
{
    struct arena *arena = state->arena;
    const struct saved_state *saved = &state->saved;
    OWNED_JSON json_t *json = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:{s:o, s:o, s:s}, s:s, s:o, s:o, s:o, s:{s:o, s:s}}", "schema",
        CERTIFICATE_SCHEMA, "ordeal", ordeal_version, "started",
        certificate_time(arena, state->started), "issued", certificate_time(arena, time(NULL)),
        "expires", certificate_time(arena, signer->expires), "profile", "name",
        json_lossy_string(profile->name), "title", json_lossy_string(profile->title), "sha256",
        state->profile_sha256, "topology_sha256", state->topology_sha256, "cluster",
        values_json(saved->description), "promise",
        values_member_json(saved->description, "promise"), "at_start",
        values_json(saved->at_start_values), "signer", "name", json_lossy_string(signer->name),
        "ca_sha256", signer->ca_sha256);

    json_object_update_new(json, verdict_json(arena, entries));
    json_object_update_new(json, runs_json(state, entries));
    json_object_update_new(json, warnings_json(arena, entries, saved->warnings));
    add_archive(arena, &entries->archive, json);
    json_object_set_new(json, "members", member_rows_json(arena, entries, saved->cluster.nodes));
    if (entries->wal_times != NULL)
        json_object_set_new(json, "wal_times", JSON_FROM(wal_times, entries->wal_times));
    TRY(certificate_load(arena, json, ret_certificate, err));
    ret_certificate->nearly_idle = was_nearly_idle(ret_certificate);
    json_object_set_new(json, "nearly_idle", json_boolean(ret_certificate->nearly_idle));
    json_object_set_new(json, "failures", add_failures(arena, ret_certificate));
    return STATUS_OK;
}

/* ---- its files ---- */

enum status certificate_withdraw(const char *directory, struct error *err)
{
    static const char *const names[] = {CERTIFICATE_JSON,      (CERTIFICATE_JSON ".tmp"),
                                        CERTIFICATE_SIGNATURE, CERTIFICATE_HTML,
                                        CERTIFICATE_MARKDOWN,  CERTIFICATE_SIGNER};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(names); i++)
        if (unlink(arena_printf(arena, "%s/%s", directory, names[i])) != 0 && errno != ENOENT)
            return error_system(err, "could not remove %s/%s", directory, names[i]);
    return STATUS_OK;
}

/* certificate.json comes last, so that where it exists the rest does, too. */
static enum status write_signed(struct arena *arena, const char *directory,
                                const json_t *certificate, const struct signer *signer,
                                struct error *err)
{
    const char *path = arena_printf(arena, "%s/" CERTIFICATE_SIGNATURE, directory);
    OWNED_MEMORY char *text = json_document(certificate);
    unsigned char signature[SIGNATURE_BYTES];

    if (text == NULL)
        return error_set(err, STATUS_INTERNAL, "the certificate is not a JSON document");
    TRY(signer_sign(signer, text, strlen(text), signature, err));
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || !file_write_all(fd, signature, sizeof signature) || fsync(fd) != 0)
        return error_system(err, "could not write %s", path);
    return json_write_text(arena_printf(arena, "%s/" CERTIFICATE_JSON, directory), text, err);
}

enum status certificate_issue(const char *directory, struct certificate *certificate,
                              const struct signer *signer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer page = BUFFER(REPORT_BYTES);
    OWNED_BUFFER struct buffer markdown = BUFFER(REPORT_BYTES);
    json_t *files = NULL;

    TRY(certificate_withdraw(directory, err));
    certificate_html(certificate, &page);
    TRY(report_write_file(directory, CERTIFICATE_HTML, &page, err));
    certificate_markdown(certificate, &markdown);
    TRY(report_write_file(directory, CERTIFICATE_MARKDOWN, &markdown, err));
    TRY(json_write_text(arena_printf(arena, "%s/" CERTIFICATE_SIGNER, directory), signer->pem,
                        err));
    TRY(manifest_create(arena, directory, &files, err));
    json_object_set(certificate->source, "files", files);
    certificate->files = (struct values){files};
    return write_signed(arena, directory, certificate->source, signer, err);
}
