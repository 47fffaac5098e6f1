/* SPDX-License-Identifier: MIT */
/* Reads a file of an agent's spool. */
#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "topologies/cluster/cluster.h"

enum { FILE_MS = 20000, CHUNK_MAX = 1024 * 1024 };

static enum status write_chunk(int fd, const char *text, const char *path, size_t *ret_length,
                               struct error *err)
{
    size_t length = strlen(text);

    if (length % 4 != 0 || length > CHUNK_MAX * 4 / 3 + 8)
        return error_set(err, STATUS_PROTOCOL, "received invalid base64 data for %s", path);
    OWNED_ARENA struct arena *arena = arena_new();
    unsigned char *bytes = arena_alloc(arena, length / 4 * 3 + 4);
    int count = EVP_DecodeBlock(bytes, (const unsigned char *) text, (int) length);
    if (count < 0)
        return error_set(err, STATUS_PROTOCOL, "received invalid base64 data for %s", path);
    for (size_t i = length; i > 0 && text[i - 1] == '='; i--)
        count--;
    if (write(fd, bytes, (size_t) count) != count)
        return error_system(err, "could not write %s", path);
    *ret_length = (size_t) count;
    return STATUS_OK;
}

enum status cluster_read_file(struct cluster *cluster, const char *node, const char *name, int fd,
                              const char *path, struct error *err)
{
    for (int64_t offset = 0;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        const struct file_read_reply *chunk = NULL;
        size_t length = 0;

        TRY(CLUSTER_CALL(arena, cluster, node, file_read, FILE_MS, &chunk, err,
                         .run = cluster_run(cluster), .name = name, .offset = offset));
        TRY(write_chunk(fd, chunk->data, path, &length, err));
        offset += (int64_t) length;
        if (chunk->end || offset >= chunk->size)
            return STATUS_OK;
        if (length == 0)
            return error_set(err, STATUS_PROTOCOL, "file %s from %s is truncated", name, node);
    }
}
