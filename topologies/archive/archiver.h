/* SPDX-License-Identifier: MIT */
/*
 * Programs that archive WAL and make base backups: what Ordeal must know to call one, and where it
 * puts the files. One file a program, one line in archivers.def; nothing else asks which is in use.
 *
 * Texts have places for the members of struct archive_use: {program}, {config}, {stanza}, {data},
 * {backup}, {keep}, {host}, {port}, {repository}, {directory}. {includes} is the option that
 * archiver.includes() returns.
 */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_ARCHIVER_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_ARCHIVER_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "lib/base/error.h"

/* As the nodes have it; NULL: no text has that place. */
struct archive_use {
    const struct archiver *archiver;
    const char *program, *config; /* absolute paths; without `config`, its option is left out */
    const char *const *prefix;    /* argv before {program}, or NULL */
    const char *includes;         /* directory of further configuration files; NULL: the usual */
    const char *stanza;           /* a name for one cluster's part of a repository */
    const char *data;             /* data folder */
    const char *backup;           /* by its name; NULL: the last one */
    const char *keep;             /* how many backups */
    const char *host, *port;      /* of its store, "host:port"; of a proxy on the loopback */
    const char *repository, *directory; /* as in struct archive_repository */
};

struct topology;

/* Of a server that speaks S3. */
struct archive_bucket {
    const char *endpoint;      /* "host:port", by TLS */
    const char *bucket, *path; /* the repository is below that path in it */
    const char *region, *key, *secret;
    const char *ca; /* file with the certificate of who signed the server's */
};

/* A server, and where its archive lies. */
struct archive_site {
    const char *files; /* a folder that its node sees, or NULL: */
    const struct archive_bucket *bucket;
    const char *data;          /* data folder */
    const char *socket, *user; /* of PostgreSQL: folder of its socket, superuser */
    const char *stanza;
    int port;
};

/* Names of the settings that say where in S3 a repository lies, in the archiver's own file. */
struct archiver_s3 {
    const char *bucket;     /* "s3://bucket/path", or the bucket alone */
    const char *path;       /* below it; NULL: `bucket` has it */
    const char *usual_path; /* where the file does not name one */
    const char *endpoint;   /* "https://host:port", or a host */
    const char *port;       /* where that has none; NULL: no such setting */
    const char *path_style; /* "true" or "path": the bucket is in the path of an address */
    const char *region, *key, *secret, *ca;
    const char *detour;       /* it is reached at another address than `endpoint`; NULL: never */
    const char *subfolder;    /* appended to the path; NULL: no such setting */
    const char *customer_key; /* the store encrypts with it (SSE-C), and requires TLS then */
    const char *role, *token; /* with either, the key alone gives no access */
};

/* Runs the archiver on a node. Takes `argv`; what it printed is kept in the arena. */
struct archiver_asker {
    enum status (*ask)(void *argument, struct arena *arena, json_t *argv, const char **ret_text,
                       struct error *err);
    void *argument;
};

/* One of the repositories that an archiver writes to, and the cluster that it now belongs to. */
struct archive_repository {
    const char *key;       /* its number */
    const char *directory; /* of that cluster's WAL, below `wal_folder` */
    uint64_t identifier;
    int64_t version; /* major */
    bool is_all;     /* `list_wal` shows this cluster's WAL in it, and nothing else */
};

struct archive_repositories {
    size_t count;
    const struct archive_repository *items;
};

struct archiver {
    const char *name, *program; /* as in the topology's `archive: { tool }`; on PATH */
    const char *config_name;    /* of its configuration file: one goes by the ending */
    /* Texts, below the repository: WAL and histories, also further down; base backups. */
    const char *wal_folder, *backup_folder;
    const char *archive_command, *restore_command; /* of postgresql.conf */
    int missing; /* exit code of the latter when there is no such file; others are failures */
    int busy;    /* exit code of `backup` while somebody else's is being made; 0: never */
    /* Options after `restore_command`, where they override both the file and the environment. */
    const char *restore_aside; /* it keeps no working files outside {data} */
    const char *no_prefetch;   /* it also fetches only the file asked for; or NULL */
    const char *const *show;   /* argv, plus an object's name: prints it as stored; or NULL */
    /* The option that makes it read the configuration files besides `config`; "": none. */
    const char *(*includes)(struct arena *arena, const struct archive_use *use);
    const char *const *version; /* argv: the first word with a digit that it prints */
    const char *const *open;    /* argv: once, when the primary of a new cluster runs; or NULL */
    const char *const *backup;  /* argv: the server with that data folder is backed up */
    /* Adds a hint to the error of a failed `backup`, if it knows one; or NULL. */
    void (*advise)(struct error *err);
    const char *const *retain; /* argv: forget all backups but the newest, and WAL before them */
    const char *const *fetch;  /* argv: a backup into an empty folder */
    /* Options after `fetch` that keep all of a copy in {data} and {data}-tablespaces; or NULL. */
    const char *const *aside;
    /*
     * Appends the directories outside {data} in which `fetch` creates something nevertheless, or
     * NULL if there are never any.
     */
    enum status (*find_places)(const struct archive_use *use, const struct archiver_asker *asker,
                               json_t *places, struct error *err);
    const char *const *const *describe; /* each argv that reads metadata; or NULL */
    bool stages_tablespaces; /* `fetch` puts their files below {data}, not in their locations */
    bool ignores_pgoptions;  /* but it reads a connection service file */
    const char *latest;      /* how `fetch` calls the last one; NULL: not at all */
    const char *const *list; /* argv: which backups there are, as JSON */
    /*
     * Appends {"name", "ended_s" (since 1970, UTC), "first" (segment that it needs)} for each whole
     * one in that answer. Where a backup's metadata has them, it also gets "system" (identifier, as
     * text), "version" (major), "marked" (see lib/pg/backup_mark.h), "former" (its repository has
     * been given to a later cluster) and "damaged" (it has pages with wrong checksums).
     */
    void (*read_list)(const json_t *answer, json_t *backups);
    const char *damage_hint; /* text: what to do about a "damaged" {backup}; NULL: none ever is */
    /* An error if that answer is a report of one, and no list. NULL: its exit code says so. */
    enum status (*check_list)(const json_t *answer, struct error *err);
    const char *const *list_wal; /* argv: the files in `wal_folder`, as archive.list reads them */
    /* Completes the entry of {backup} from its metadata; NULL: `list` prints all of that. */
    enum status (*read_metadata)(const struct archive_use *use, const struct archiver_asker *asker,
                                 json_t *entry, struct error *err);
    /* From the answer to `list`; NULL: there is one repository, which names no cluster. */
    struct archive_repositories (*read_repositories)(struct arena *arena, const json_t *answer);
    const char *const *list_repository; /* argv: as `list_wal`, for one of those */
    /* argv, on the primary: its own verification; NULL if that reads the whole repository. */
    const char *const *verify;
    /*
     * Appends {"text", "first", "last"} for each complaint in what that prints; the last two are
     * the segments that it is about, where it names them.
     */
    enum status (*read_verify)(const char *text, json_t *complaints, struct error *err);
    struct archiver_s3 s3;
    /* Its configuration as texts by the names in `s3`. NULL: the file is in INI format. */
    enum status (*read_settings)(const char *path, json_t *settings, struct error *err);
    /*
     * A text of variables for its environment: requests to the store {host} go through {port}. By
     * HTTP, or by TLS to a certificate that is not looked at.
     */
    const char *through;
    bool through_tls;
    void (*write_config)(const struct archive_site *site, struct buffer *text);
};

/* NULL when there is none of that name. */
const struct archiver *archiver_find(const char *name);
/* In the order in which "auto" prefers them; NULL at the end. */
const struct archiver *const *archiver_list(void);
/* "v3.0.7" of what `version` prints; "of unknown version" when no word has a digit. */
const char *archiver_version(struct arena *arena, const char *text);
/* Of what read_list() has appended: 1 the newest, 2 the one before it; NULL: there is none. */
const json_t *archiver_newest(const json_t *backups, size_t rank);
/* A text with its places filled. */
const char *archiver_text(struct arena *arena, const char *text, const struct archive_use *use);
/* The same of `archive_command` or `restore_command`: each value is quoted as one word. */
const char *archiver_command(struct arena *arena, const char *text, const struct archive_use *use);
/* On the nodes of a cluster that has an archive, also one that is only listed. */
struct archive_use archiver_use(const struct topology *topology);
/* The file from which Ordeal may read where the store is; "": only the archiver knows that. */
const char *archiver_store_config(const struct archive_use *use);
/* `use` for fetching a backup: without a name the last one. */
struct archive_use archiver_latest(const struct archiver *archiver, struct archive_use use);
/* The same of an argv, as an array; an empty word, or one for a backup without a name, is left out.
 */
json_t *archiver_argv(const char *const *argv, const struct archive_use *use);
/* `fetch` for a copy in {data}. */
json_t *archiver_argv_aside(const struct archive_use *use);
/* The `argv` and `places` of archive.restore, set in `params`, for a copy in {data}. */
enum status archiver_fetch_aside(const struct archive_use *use, const struct archiver_asker *asker,
                                 json_t *params, struct error *err);

#endif
