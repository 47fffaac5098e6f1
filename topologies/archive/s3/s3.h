/* SPDX-License-Identifier: MIT */
/* What lies in a bucket, read without the archiver that wrote it. */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_S3_S3_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_S3_S3_H

#include <stdint.h>
#include <stdio.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "topologies/archive/archiver.h"

struct s3_place {
    const char *bucket; /* its name */
    const char *url;    /* of the bucket, without a slash at its end */
    const char *prefix; /* of all keys of the repository, with a slash at its end, or "" */
    const char *region; /* for the signature */
    const char *key;    /* access key */
    const char *ca;     /* file of certificates; NULL: the system's */
    char secret[256];   /* the caller clears it */
    bool path_style;    /* the bucket is in the path, not in the host's name */
    const char *host;   /* of the endpoint, without the bucket: "host:port" or "host" */
    const char *detour; /* where it is reached instead, "": there */
    bool tls;
    bool temporary; /* the key needs a session token or a role */
};

/*
 * What an archiver's own configuration says. STATUS_UNSUPPORTED: it names no bucket, or one that
 * only the archiver can use.
 */
enum status s3_read_config(struct arena *arena, const struct archiver *archiver, const char *path,
                           struct s3_place *ret_place, struct error *err);

/* It may leave the key out, where its machine has a role; nobody else can ask then. */
enum status s3_require_key(const struct archiver *archiver, const char *path,
                           const struct s3_place *place, struct error *err);

struct s3_object {
    const char *name; /* its key without the repository's prefix */
    int64_t bytes;
    const char *modified; /* LastModified, or "?" */
};

struct s3_page {
    struct s3_object *items; /* in the order of their keys */
    size_t count;
    bool more; /* then count is not 0 */
};

/* The first objects whose names start with `begin` and sort after `after`, which may be "". */
enum status s3_list(struct arena *arena, const struct s3_place *place, const char *begin,
                    const char *after, struct s3_page *ret_page, struct error *err);
enum status s3_get(const struct s3_place *place, const char *name, FILE *file, struct error *err);
/* The file is at its begin. */
enum status s3_put(const struct s3_place *place, const char *name, FILE *file, struct error *err);
enum status s3_exists(const struct s3_place *place, const char *name, bool *ret_exists,
                      struct error *err);
/* The store makes the copy itself. */
enum status s3_duplicate(const struct s3_place *place, const char *from, const char *to,
                         struct error *err);
enum status s3_remove(const struct s3_place *place, const char *name, struct error *err);

#endif
