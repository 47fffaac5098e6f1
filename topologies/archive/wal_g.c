/* SPDX-License-Identifier: MIT */
/* WAL-G 2 and 3, https://github.com/wal-g/wal-g. */
#include "topologies/archive/archiver.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/timestamp.h"
#include "lib/data/json.h"
#include "lib/pg/backup_mark.h"
#include "topologies/archive/backup_list.h"
#include "topologies/archive/wal_g_settings.h"

#define CALL "{program} --config {config} "

static const char *const version[] = {"{program}", "--version", NULL};
static const char *const backup[] = {"{program}",   "--config", "{config}",
                                     "backup-push", "{data}",   NULL};
static const char *const retain[] = {"{program}", "--config", "{config}",  "delete", "retain",
                                     "FULL",      "{keep}",   "--confirm", NULL};
static const char *const fetch[] = {"{program}", "--config", "{config}", "backup-fetch",
                                    "{data}",    "{backup}", NULL};

static const char *const show[] = {"{program}", "--config", "{config}", "st", "cat", NULL};

enum { DELTAS_MAX = 1000, SENTINEL_MAX = 1000000 };

static const char sentinel_name[] = "basebackups_005/{backup}_backup_stop_sentinel.json";
static const char *const in_first[] = {"{program}", "--config",    "{config}", "st",
                                       "cat",       sentinel_name, NULL};
static const char *const in_any[] = {"{program}", "--config",    "{config}",     "st",
                                     "cat",       sentinel_name, "--target=all", NULL};
static const char *const *const describe[] = {in_first, in_any, NULL};

/* `st` reads only the first storage, unless it is given an option that WAL-G 2 lacks. */
static enum status print_sentinel(struct arena *arena, const struct archive_use *use,
                                  const struct archiver_asker *asker, const char **ret_text,
                                  struct error *err)
{
    struct error second = {0};
    enum status status =
        asker->ask(asker->argument, arena, archiver_argv(in_first, use), ret_text, err);

    if (status != STATUS_FAILED || asker->ask(asker->argument, arena, archiver_argv(in_any, use),
                                              ret_text, &second) != STATUS_OK)
        return status;
    error_clear(err);
    return STATUS_OK;
}

/* Several storages may each print it, and a system identifier can exceed a JSON integer. */
static enum status read_sentinel(struct arena *arena, const struct archive_use *use,
                                 const struct archiver_asker *asker, const char **ret_text,
                                 json_t **ret_sentinel, struct error *err)
{
    if (print_sentinel(arena, use, asker, ret_text, err) != STATUS_OK)
        return error_context(err, "could not read the description of backup %s", use->backup);
    *ret_sentinel = json_loads(*ret_text, JSON_DISABLE_EOF_CHECK | JSON_DECODE_INT_AS_REAL, NULL);
    if (*ret_sentinel != NULL)
        return STATUS_OK;
    if (strlen(*ret_text) >= SENTINEL_MAX) /* the agent has cut it off */
        return error_set(err, STATUS_UNSUPPORTED, "the description of backup %s is too large",
                         use->backup);
    return error_set(err, STATUS_FAILED, "the description of backup %s is not JSON", use->backup);
}

static void add_places(json_t *spec, json_t *places)
{
    const char *key;
    json_t *tablespace;

    json_object_foreach(spec, key, tablespace)
    {
        if (strcmp(key, "base_prefix") == 0)
            json_array_append_new(places, json_sprintf("%s/pg_tblspc", json_text(spec, key, "")));
        else if (json_text(tablespace, "loc", NULL) != NULL)
            json_array_append(places, json_object_get(tablespace, "loc"));
    }
}

/* `st cat` does not know LATEST. Without any backup, backup-fetch will say so. */
static enum status name_latest(struct arena *arena, struct archive_use *use,
                               const struct archiver_asker *asker, struct error *err)
{
    json_t *backups = json_own(arena, json_array());
    const char *text = NULL;

    TRY(asker->ask(asker->argument, arena, archiver_argv(use->archiver->list, use), &text, err));
    TRY(backup_list_read(use->archiver, text, backups, err));
    use->backup = json_text(archiver_newest(backups, 1), "name", NULL);
    return STATUS_OK;
}

/*
 * For a backup and for each one that it is a delta of, backup-fetch creates the original locations
 * of the tablespaces, and links to them in the original data directory. In 3.0.7, --restore-spec
 * does not change that.
 */
static enum status find_places(const struct archive_use *use, const struct archiver_asker *asker,
                               json_t *places, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct archive_use of = *use;

    if (use->backup != NULL && strcmp(use->backup, use->archiver->latest) == 0 &&
        name_latest(arena, &of, asker, err) != STATUS_OK)
        return error_context(err, "could not find the latest backup");
    for (int i = 0; i < DELTAS_MAX && of.backup != NULL; i++) {
        json_t *sentinel = NULL;
        const char *text = NULL;
        TRY(read_sentinel(arena, &of, asker, &text, &sentinel, err));
        add_places(json_object_get(json_own(arena, sentinel), "Spec"), places);
        of.backup = json_text(sentinel, "DeltaFrom", NULL);
    }
    return of.backup == NULL
               ? STATUS_OK
               : error_set(err, STATUS_UNSUPPORTED, "backup %s is based on more than %d others",
                           use->backup, DELTAS_MAX);
}

static const char *const list[] = {"{program}",   "--config", "{config}",
                                   "backup-list", "--json",   NULL};

static const char *const list_wal[] = {"{program}", "--config", "{config}", "st",
                                       "ls",        "wal_005/", NULL};

/* From the text, since a system identifier can exceed a JSON integer; 0 if it is absent. */
static uint64_t number_after(const char *text, const char *key)
{
    const char *at = strstr(text, key);

    return at != NULL ? strtoull(at + strlen(key), NULL, 10) : 0;
}

/* WAL-G does not encrypt the sentinel. One that an old version wrote has no FinishTime. */
static enum status read_metadata(const struct archive_use *use, const struct archiver_asker *asker,
                                 json_t *entry, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *sentinel = NULL;
    const char *text = "";
    int64_t ended_s = 0;
    enum status status = read_sentinel(arena, use, asker, &text, &sentinel, err);
    unsigned long long system = number_after(text, "\"SystemIdentifier\":");

    if (system != 0)
        json_object_set_new(entry, "system", json_sprintf("%llu", system));
    json_object_set_new(entry, "version",
                        json_integer((json_int_t) (number_after(text, "\"PgVersion\":") / 10000)));
    json_object_set_new(entry, "end_lsn",
                        json_integer((json_int_t) number_after(text, "\"FinishLSN\":")));
    if (timestamp_parse(json_text(sentinel, "FinishTime", ""), &ended_s) && ended_s > 0)
        json_object_set_new(entry, "ended_s", json_integer(ended_s));
    if (json_object_get(json_object_get(sentinel, "UserData"), BACKUP_MARK) != NULL)
        json_object_set_new(entry, "marked", json_true());
    return status;
}

/* Only a backup that ended has the file by whose time it is listed. A copy changes that time. */
static void read_list(const json_t *answer, json_t *backups)
{
    const json_t *one;
    size_t i;

    json_array_foreach(answer, i, one)
    {
        int64_t ended_s = 0;
        if (timestamp_parse(json_text(one, "time", ""), &ended_s) && ended_s > 0)
            json_array_append_new(backups, json_pack("{s:s, s:I, s:s}", "name",
                                                     json_text(one, "backup_name", "?"), "ended_s",
                                                     (json_int_t) ended_s, "first",
                                                     json_text(one, "wal_file_name", "")));
    }
}

static const char *const verify[] = {"{program}", "--config", "{config}", "wal-verify",
                                     "integrity", "timeline", "--json",   NULL};

/* Segments that are on their way, by its own estimate, are no complaint. */
static void read_integrity(const json_t *integrity, json_t *complaints)
{
    const json_t *range;
    size_t i;

    json_array_foreach(json_object_get(integrity, "details"), i, range)
    {
        const char *first = json_text(range, "start_segment", "?");
        const char *last = json_text(range, "end_segment", "?");
        if (strcmp(json_text(range, "status", ""), "MISSING_LOST") == 0)
            json_array_append_new(
                complaints,
                json_pack("{s:o, s:s, s:s}", "text",
                          json_sprintf("WAL segments %s to %s are missing", first, last), "first",
                          first, "last", last));
    }
}

static enum status read_verify(const char *text, json_t *complaints, struct error *err)
{
    OWNED_JSON json_t *answer = NULL;

    TRY(json_parse_text(text, strlen(text), &answer, err));
    const json_t *timeline = json_object_get(answer, "timeline");
    const json_t *found = json_object_get(timeline, "details");
    read_integrity(json_object_get(answer, "integrity"), complaints);
    if (strcmp(json_text(timeline, "status", ""), "FAILURE") == 0)
        json_array_append_new(
            complaints,
            json_pack(
                "{s:o}", "text",
                json_sprintf("the archive has timeline %lld, but the server is on timeline %lld",
                             (long long) json_number(found, "highest_storage_timeline_id", 0),
                             (long long) json_number(found, "current_timeline_id", 0))));
    return STATUS_OK;
}

static void write_bucket(const struct archive_bucket *bucket, struct buffer *text)
{
    buffer_printf(text,
                  "WALG_S3_PREFIX: \"s3://%s/%s\"\nAWS_ENDPOINT: \"https://%s\"\n"
                  "AWS_REGION: \"%s\"\nAWS_ACCESS_KEY_ID: \"%s\"\nAWS_SECRET_ACCESS_KEY: \"%s\"\n"
                  "AWS_S3_FORCE_PATH_STYLE: \"true\"\nWALG_S3_CA_CERT_FILE: \"%s\"\n",
                  bucket->bucket, bucket->path, bucket->endpoint, bucket->region, bucket->key,
                  bucket->secret, bucket->ca);
}

static void write_config(const struct archive_site *site, struct buffer *text)
{
    if (site->files != NULL)
        buffer_printf(text, "WALG_FILE_PREFIX: \"%s\"\n", site->files);
    else
        write_bucket(site->bucket, text);
    buffer_printf(text,
                  "WALG_COMPRESSION_METHOD: lz4\n"
                  "PGHOST: \"%s\"\nPGPORT: \"%d\"\nPGUSER: \"%s\"\nPGDATABASE: postgres\n",
                  site->socket, site->port, site->user);
}

extern const struct archiver archiver_wal_g;
const struct archiver archiver_wal_g = {
    .name = "wal-g",
    .program = "wal-g",
    .config_name = "wal-g.yaml",
    .wal_folder = "wal_005",
    .backup_folder = "basebackups_005",
    .archive_command = CALL "wal-push \"%p\"",
    .restore_command = CALL "wal-fetch \"%f\" \"%p\"",
    .missing = 74,
    .restore_aside = " --walg-prefetch-dir={data}/pg_wal",
    .no_prefetch = " --walg-download-concurrency=1",
    .show = show,
    .version = version,
    .backup = backup,
    .retain = retain,
    .fetch = fetch,
    .find_places = find_places,
    .describe = describe,
    .stages_tablespaces = true,
    .ignores_pgoptions = true,
    .latest = "LATEST",
    .list = list,
    .read_list = read_list,
    .list_wal = list_wal,
    .read_metadata = read_metadata,
    .verify = verify,
    .read_verify = read_verify,
    .s3 = {.bucket = "WALG_S3_PREFIX",
           .endpoint = "AWS_ENDPOINT",
           .path_style = "AWS_S3_FORCE_PATH_STYLE",
           .region = "AWS_REGION",
           .key = "AWS_ACCESS_KEY_ID",
           .secret = "AWS_SECRET_ACCESS_KEY",
           .ca = "WALG_S3_CA_CERT_FILE",
           .detour = "WALG_S3_ENDPOINT_SOURCE",
           .subfolder = "WALG_STORAGE_PREFIX",
           .customer_key = "WALG_S3_SSE_C",
           .role = "AWS_ROLE_ARN",
           .token = "AWS_SESSION_TOKEN"},
    .read_settings = wal_g_read_settings,
    /* the last two tell a machine which key its role has */
    .through = "HTTP_PROXY=http://127.0.0.1:{port} AWS_ENDPOINT=http://{host}"
               " NO_PROXY=169.254.169.254,169.254.170.2",
    .write_config = write_config,
};
