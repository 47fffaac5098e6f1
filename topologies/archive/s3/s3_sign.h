/* SPDX-License-Identifier: MIT */
/*
 * AWS Signature Version 4 for S3. What libcurl signs depends on its version, and S3 rejects the
 * signatures of the versions in Ubuntu 22.04 and RHEL 9.
 */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_S3_S3_SIGN_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_S3_S3_SIGN_H

#include <time.h>

#include "topologies/archive/s3/s3.h"

struct s3_message {
    const char *method;
    const char *url;         /* with a path; percent-encoded; parameters sorted by name */
    const char *copy_source; /* "/BUCKET/KEY", percent-encoded; or NULL */
    bool has_body;           /* the body itself is not signed */
    time_t time;
};

/* The header lines to send, Authorization last, NULL-terminated. NULL if OpenSSL fails. */
const char *const *s3_sign(struct arena *arena, const struct s3_place *place,
                           const struct s3_message *message);

#endif
