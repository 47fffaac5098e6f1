/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/certificate.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/files.h"
#include "orchestrator/certificate/manifest.h"
#include "orchestrator/certificate/render.h"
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

static void add_distinct(json_t *list, const json_t *texts)
{
    for (size_t i = 0; i < json_array_size(texts); i++) {
        size_t known = 0;

        while (known < json_array_size(list) &&
               !json_equal(json_array_get(list, known), json_array_get(texts, i)))
            known++;
        if (known == json_array_size(list))
            json_array_append(list, json_array_get(texts, i));
    }
}

static void add_runs(json_t *certificate, const struct state *state, const struct entries *entries)
{
    json_t *scenarios = json_array(), *limitations = json_array();
    json_t *warnings = json_copy(state->warnings);
    const char *archiver = NULL;

    EACH (entry, *entries) {
        json_array_append_new(scenarios, entry_json(entry));
        add_distinct(limitations, entry->limitations);
        add_distinct(warnings, json_object_get(entry->measured, "warnings"));
        archiver = entry->archiver != NULL ? entry->archiver : archiver;
    }
    json_object_update_new(certificate,
                           json_pack("{s:o, s:o, s:o, s:s?, s:O}", "scenarios", scenarios,
                                     "limitations", limitations, "warnings", warnings, "archiver",
                                     archiver, "unfinished", state->unfinished));
}

json_t *certificate_json(const struct state *state, const struct profile *profile,
                         const struct entries *entries, const struct signer *signer)
{
    struct arena *arena = state->arena;
    json_t *certificate = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:{s:o, s:o, s:s}, s:s, s:O, s:O?, s:O, s:{s:o, s:s}}", "schema",
        CERTIFICATE_SCHEMA, "ordeal", ORDEAL_VERSION, "started",
        certificate_time(arena, state->started), "issued", certificate_time(arena, time(NULL)),
        "expires", certificate_time(arena, signer->expires), "profile", "name",
        json_lossy_string(profile->name), "title", json_lossy_string(profile->title), "sha256",
        state->profile_sha256, "topology_sha256", state->topology_sha256, "cluster", state->cluster,
        "promise", json_object_get(state->cluster, "promise"), "at_start", state->at_start,
        "signer", "name", json_lossy_string(signer->name), "ca_sha256", signer->ca_sha256);

    json_object_update_new(certificate, verdict_json(arena, entries));
    add_runs(certificate, state, entries);
    return certificate;
}

/* ---- its files ---- */

enum status certificate_withdraw(const char *directory, struct error *err)
{
    static const char *const names[] = {CERTIFICATE_JSON, (CERTIFICATE_JSON ".tmp"),
                                        CERTIFICATE_SIGNATURE, CERTIFICATE_HTML,
                                        CERTIFICATE_SIGNER};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (unlink(arena_printf(arena, "%s/%s", directory, names[i])) != 0 && errno != ENOENT)
            return error_system(err, "could not remove %s/%s", directory, names[i]);
    return STATUS_OK;
}

static enum status write_signature(const char *path, const struct signer *signer, const char *text,
                                   struct error *err)
{
    unsigned char signature[SIGNATURE_BYTES];
    enum status status = signer_sign(signer, text, strlen(text), signature, err);

    if (status != STATUS_OK)
        return status;
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0 || !file_write_all(fd, signature, sizeof signature) || fsync(fd) != 0)
        return error_system(err, "could not write %s", path);
    return STATUS_OK;
}

/* certificate.json comes last, so that where it exists the rest does, too. */
static enum status write_signed(struct arena *arena, const char *directory,
                                const json_t *certificate, const struct signer *signer,
                                struct error *err)
{
    OWNED_MEMORY char *text = json_document(certificate);

    if (text == NULL)
        return error_set(err, STATUS_INTERNAL, "the certificate is not a JSON document");
    enum status status = write_signature(
        arena_printf(arena, "%s/" CERTIFICATE_SIGNATURE, directory), signer, text, err);
    if (status != STATUS_OK)
        return status;
    return json_write_text(arena_printf(arena, "%s/" CERTIFICATE_JSON, directory), text, err);
}

enum status certificate_issue(const char *directory, json_t *certificate,
                              const struct signer *signer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer page = BUFFER(REPORT_BYTES);
    json_t *files = NULL;
    enum status status = certificate_withdraw(directory, err);

    certificate_html(certificate, &page);
    if (status == STATUS_OK)
        status = report_write_file(directory, CERTIFICATE_HTML, &page, err);
    if (status == STATUS_OK)
        status = json_write_text(arena_printf(arena, "%s/" CERTIFICATE_SIGNER, directory),
                                 signer->pem, err);
    if (status == STATUS_OK)
        status = manifest_create(arena, directory, &files, err);
    if (status != STATUS_OK)
        return status;
    json_object_set(certificate, "files", files);
    return write_signed(arena, directory, certificate, signer, err);
}
