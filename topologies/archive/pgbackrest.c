/* SPDX-License-Identifier: MIT */
/* pgBackRest 2, https://pgbackrest.org; in Debian. */
#include "lib/os/program_output.h"
#include "topologies/archive/archiver.h"

#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/backup_mark.h"
#include "lib/pg/pg.h"
#include "lib/schema/schema.h"

#define CALL "{program} --config={config} {includes} --stanza={stanza} "
#define CALL_WORDS "{program}", "--config={config}", "{includes}", "--stanza={stanza}"

enum { INFO_OK = 0, INFO_NO_BACKUP = 2 }; /* status codes of `info` */

/*
 * With --config alone it reads no conf.d. --config-path adds the one in that directory if it
 * exists, while the directory of --config-include-path must exist.
 */
static const char *includes(struct arena *arena, const struct archive_use *use)
{
    if (use->includes != NULL)
        return arena_printf(arena, "--config-include-path=%s", use->includes);
    if (use->config == NULL)
        return "";
    const char *name = strrchr(use->config, '/');
    if (strcmp(use->config, "/etc/pgbackrest.conf") == 0) /* the former default */
        return "--config-path=/etc/pgbackrest";
    if (name == NULL || name == use->config || strcmp(name, "/pgbackrest.conf") != 0)
        return "";
    return arena_printf(arena, "--config-path=%.*s", (int) (name - use->config), use->config);
}

static const char *const version[] = {"{program}", "version", NULL};
static const char *const open[] = {CALL_WORDS, "stanza-create", NULL};
/* The retention is its owner's: a backup of ours must not push one of theirs out. */
static const char *const backup[] = {CALL_WORDS, "--type=full", "--no-expire-auto", "backup", NULL};
static const char *const retain[] = {CALL_WORDS, "--repo1-retention-full={keep}", "expire", NULL};
/* Other types add settings of their own, and `preserve` leaves out postgresql.auto.conf. */
static const char *const fetch[] = {CALL_WORDS,       "--pg1-path={data}", "--type=none",
                                    "--set={backup}", "restore",           NULL};
/* The configuration may map tablespaces and links, such as pg_wal, to where a server has them. */
static const char *const aside[] = {"--tablespace-map-all={data}-tablespaces",
                                    "--reset-tablespace-map", "--no-link-all", "--reset-link-map",
                                    /* a restore empties the spool, which may be that of a server */
                                    "--spool-path={data}-tablespaces",
                                    "--lock-path={data}-tablespaces", "--log-level-file=off", NULL};

/* 072 is HostInvalidError: "backup command must be run on the repository host". */
static void advise(struct error *err)
{
    if (strstr(err->message, "[072]") != NULL)
        error_hint(err, "Ordeal takes backups on the primary, which with repo1-host needs "
                        "pgBackRest 2.55 or later. Upgrade, or name as archive.program a script "
                        "that runs the backup command on the repository host.");
    if (strstr(err->message, "[082]") != NULL) /* ArchiveTimeoutError */
        error_hint(err, "If archiving works but lags, raise pgBackRest's archive-timeout.");
}

static const char *const list[] = {CALL_WORDS, "--output=json", "info", NULL};

static int64_t repository_of(const json_t *database)
{
    return json_number(database, "repo-key", 1);
}

/* Each stanza-upgrade appends an entry to "db" for each repository. `id` 0 is the last one. */
static const json_t *find_database(const json_t *stanza, int64_t repository, int64_t id)
{
    const json_t *one, *found = NULL;
    size_t i;

    json_array_foreach(json_object_get(stanza, "db"), i, one)
    {
        if (repository_of(one) == repository && (id == 0 || json_number(one, "id", 0) == id))
            found = one;
    }
    return found;
}

/*
 * "error" means page checksum errors. Such a backup exits with 0, and `restore` still selects it:
 * from 2.60 on it stops at the page, and earlier versions restore the damage.
 */
static json_t *read_backup(const json_t *stanza, const json_t *one)
{
    const json_t *named = json_object_get(one, "database");
    const json_t *database =
        find_database(stanza, repository_of(named), json_number(named, "id", 0));
    long long system = json_number(database, "system-id", 0);

    return json_pack(
        "{s:s, s:I, s:s, s:o*, s:b, s:b, s:b, s:I}", "name", json_text(one, "label", "?"),
        "ended_s", (json_int_t) json_number(json_object_get(one, "timestamp"), "stop", 0), "first",
        json_text(json_object_get(one, "archive"), "start", ""), "system",
        system != 0 ? json_sprintf("%lld", system) : NULL, "marked",
        json_object_get(json_object_get(one, "annotation"), BACKUP_MARK) != NULL, "former",
        database != find_database(stanza, repository_of(named), 0), "damaged",
        json_flag(one, "error", false), "end_lsn",
        (json_int_t) pg_lsn_parse(json_text(json_object_get(one, "lsn"), "stop", "0/0")));
}

static void read_list(const json_t *answer, json_t *backups)
{
    const json_t *stanza, *one;
    size_t i, j;

    json_array_foreach(answer, i, stanza)
    {
        json_array_foreach(json_object_get(stanza, "backup"), j, one)
        {
            json_array_append_new(backups, read_backup(stanza, one));
        }
    }
}

/* `part` is a stanza or one of its repositories. */
static enum status check_status(const json_t *part, struct error *err)
{
    const json_t *status = json_object_get(part, "status");
    int64_t code = json_number(status, "code", INFO_OK);

    if (code == INFO_OK || code == INFO_NO_BACKUP)
        return STATUS_OK;
    error_set(err, STATUS_UNREACHABLE, "pgbackrest info reports status %lld", (long long) code);
    program_explain("", json_text(status, "message", ""), err);
    return STATUS_UNREACHABLE;
}

/* It exits with 0 whatever it finds. Of several repositories, the stanza says only that they
 * differ. */
static enum status check_list(const json_t *answer, struct error *err)
{
    enum { INFO_MIXED = 4 };
    const json_t *stanza = json_array_get(answer, 0), *repository;
    size_t i;

    json_array_foreach(json_object_get(stanza, "repo"), i, repository)
    {
        if (check_status(repository, err) == STATUS_OK)
            continue;
        error_context(err, "stanza %s in repo%lld", json_text(stanza, "name", "?"),
                      (long long) json_number(repository, "key", 0));
        return STATUS_UNREACHABLE;
    }
    if (json_number(json_object_get(stanza, "status"), "code", INFO_OK) == INFO_MIXED)
        return STATUS_OK;
    return check_status(stanza, err);
}

static const char *const list_wal[] = {CALL_WORDS, "--output=json",    "--recurse",
                                       "repo-ls",  "archive/{stanza}", NULL};

static const char *const list_repository[] = {CALL_WORDS,
                                              "--repo={repository}",
                                              "--output=json",
                                              "--recurse",
                                              "repo-ls",
                                              "archive/{stanza}/{directory}",
                                              NULL};

static struct archive_repositories read_repositories(struct arena *arena, const json_t *answer)
{
    const json_t *stanza = json_array_get(answer, 0), *all = json_object_get(stanza, "db"), *one;
    struct archive_repositories repositories = {0};
    size_t i;

    json_array_foreach(all, i, one)
    {
        const char *major = json_text(one, "version", "");
        long long key = repository_of(one), id = json_number(one, "id", 0);

        if (one == find_database(stanza, key, 0))
            LIST_ADD(arena, repositories, .key = arena_printf(arena, "%lld", key),
                     .directory = arena_printf(arena, "%s-%lld", major, id),
                     .identifier = (uint64_t) json_number(one, "system-id", 0),
                     .version = strtol(major, NULL, 10),
                     .is_all = key == 1 && json_array_size(all) == 1);
    }
    return repositories;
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
                  "compress-type=lz4\nstart-fast=y\narchive-timeout=300\nlog-level-file=off\n"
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
    /* only the asynchronous archive-get uses spool-path, lock-path and log-path */
    .restore_aside = " --no-archive-async",
    .includes = includes,
    .version = version,
    .open = open,
    .missing = 1,
    .busy = 50,
    .backup = backup,
    .advise = advise,
    .retain = retain,
    .fetch = fetch,
    .aside = aside,
    .list = list,
    .read_list = read_list,
    .damage_hint = "`pgbackrest --stanza={stanza} --set={backup} info` lists the damaged files. "
                   "Repair them, or remove those of no relation, and take a new full backup.",
    .check_list = check_list,
    .list_wal = list_wal,
    .read_repositories = read_repositories,
    .list_repository = list_repository,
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
