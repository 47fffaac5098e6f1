/* SPDX-License-Identifier: MIT */
/* The SHA-256 of every file below a directory: a JSON object with relative paths as its keys. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_MANIFEST_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_MANIFEST_H

#include "orchestrator/certificate/documents.h"

/* In hexadecimal. */
const char *sha256_of_bytes(struct arena *arena, const void *bytes, size_t length);
enum status sha256_of_file(struct arena *arena, const char *path, const char **ret_sha256,
                           struct error *err);

/* The arena owns it. Links and special files are not opened, and have null in place of a hash. */
enum status manifest_read(struct arena *arena, const char *directory, json_t **ret_manifest,
                          struct error *err);
/* The same for files that are to be signed: STATUS_REFUSED if one is no regular file. */
enum status manifest_create(struct arena *arena, const char *directory, json_t **ret_manifest,
                            struct error *err);
/* One hash for a directory: that of the output of sha256sum for its files, sorted by path. */
enum status manifest_sha256(struct arena *arena, const char *directory, const char **ret_sha256,
                            struct error *err);
/* STATUS_REFUSED names the files that differ. */
enum status manifest_compare(struct values signed_files, struct values found, struct error *err);

#endif
