/* SPDX-License-Identifier: MIT */
/* pgBackRest 2, https://pgbackrest.org; in Debian. */
#include "topologies/archive/archiver.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

#define CALL "{program} --config={config} --stanza={stanza} "

static const char *const version[] = {"{program}", "version", NULL};
static const char *const open[] = {"{program}", "--config={config}", "--stanza={stanza}",
                                   "stanza-create", NULL};
/* The retention is its owner's: a backup of ours must not push one of theirs out. */
static const char *const backup[] = {"{program}",   "--config={config}", "--stanza={stanza}",
                                     "--type=full", "--no-expire-auto",  "backup",
                                     NULL};
static const char *const retain[] = {"{program}",
                                     "--config={config}",
                                     "--stanza={stanza}",
                                     "--repo1-retention-full={keep}",
                                     "expire",
                                     NULL};
/* Other types add settings of their own, and `preserve` leaves out postgresql.auto.conf. */
static const char *const fetch[] = {
    "{program}",   "--config={config}", "--stanza={stanza}", "--pg1-path={data}",
    "--type=none", "--set={backup}",    "restore",           NULL};

static const char *const list[] = {
    "{program}", "--config={config}", "--stanza={stanza}", "--output=json", "info", NULL};

/* One with an error has pages whose checksums were wrong. */
static void read_list(const json_t *answer, json_t *backups)
{
    const json_t *stanza, *one;
    size_t i, j;

    json_array_foreach(answer, i, stanza)
    {
        json_array_foreach(json_object_get(stanza, "backup"), j, one)
        {
            const json_t *times = json_object_get(one, "timestamp");
            if (!json_flag(one, "error", false))
                json_array_append_new(
                    backups,
                    json_pack("{s:s, s:I, s:s}", "name", json_text(one, "label", "?"), "ended_s",
                              (json_int_t) json_number(times, "stop", 0), "first",
                              json_text(json_object_get(one, "archive"), "start", "")));
        }
    }
}

static const char *const verify[] = {
    "{program}", "--config={config}", "--stanza={stanza}", "--output=text", "verify", NULL};

/*
 * Nothing at all when it is content. Else the lines below "status: error" say of what part and how
 * many. It looks at what is there, and does not miss what is not.
 */
static enum status read_verify(const char *text, json_t *complaints, struct error *err)
{
    static const char begin[] = "status: error\n";
    OWNED_BUFFER struct buffer words = BUFFER(4096);
    const char *at = strstr(text, begin);

    (void) err;
    if (at == NULL)
        return STATUS_OK;
    for (at += strlen(begin); *at != '\0'; at += *at == '\n') {
        at += strspn(at, " ");
        size_t length = strcspn(at, "\n");
        if (length > 0 && words.length > 0)
            buffer_puts(&words, "; ");
        buffer_append(&words, at, length);
        at += length;
    }
    json_array_append_new(complaints,
                          json_pack("{s:o}", "text", json_lossy_string(buffer_text(&words))));
    return STATUS_OK;
}

static void write_bucket(const struct archive_bucket *bucket, struct buffer *text)
{
    buffer_printf(text,
                  "repo1-type=s3\nrepo1-path=/%s\nrepo1-s3-bucket=%s\nrepo1-s3-endpoint=%s\n"
                  "repo1-s3-region=%s\nrepo1-s3-key=%s\nrepo1-s3-key-secret=%s\n"
                  "repo1-s3-uri-style=path\nrepo1-storage-ca-file=%s\nrepo1-bundle=y\n",
                  bucket->path, bucket->bucket, bucket->endpoint, bucket->region, bucket->key,
                  bucket->secret, bucket->ca);
}

/* What runs at once on one node locks each other out: a lab has one server a node. */
static void write_config(const struct archive_site *site, struct buffer *text)
{
    buffer_puts(text, "[global]\n");
    if (site->files != NULL)
        buffer_printf(text, "repo1-path=%s\n", site->files);
    else
        write_bucket(site->bucket, text);
    buffer_printf(text,
                  "compress-type=lz4\nstart-fast=y\nlog-level-file=off\n"
                  "log-level-console=warn\n[%s]\npg1-path=%s\npg1-socket-path=%s\n"
                  "pg1-port=%d\npg1-user=%s\n",
                  site->stanza, site->data, site->socket, site->port, site->user);
}

extern const struct archiver archiver_pgbackrest;
const struct archiver archiver_pgbackrest = {
    .name = "pgbackrest",
    .program = "pgbackrest",
    .config_name = "pgbackrest.conf",
    .wal_folder = "archive/{stanza}",
    .backup_folder = "backup/{stanza}",
    .archive_command = CALL "archive-push \"%p\"",
    .restore_command = CALL "--pg1-path={data} archive-get \"%f\" \"%p\"",
    .version = version,
    .open = open,
    .missing = 1,
    .busy = 50,
    .backup = backup,
    .retain = retain,
    .fetch = fetch,
    .list = list,
    .read_list = read_list,
    .verify = verify,
    .read_verify = read_verify,
    .s3 = {.bucket = "repo1-s3-bucket",
           .path = "repo1-path",
           .usual_path = "/var/lib/pgbackrest",
           .endpoint = "repo1-s3-endpoint",
           .port = "repo1-storage-port",
           .path_style = "repo1-s3-uri-style",
           .region = "repo1-s3-region",
           .key = "repo1-s3-key",
           .secret = "repo1-s3-key-secret",
           .ca = "repo1-storage-ca-file",
           .detour = "repo1-storage-host"},
    .through = "PGBACKREST_REPO1_STORAGE_HOST=127.0.0.1 PGBACKREST_REPO1_STORAGE_PORT={port}"
               " PGBACKREST_REPO1_STORAGE_VERIFY_TLS=n",
    .through_tls = true,
    .write_config = write_config,
};
