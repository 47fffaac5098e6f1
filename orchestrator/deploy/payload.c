/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/payload.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/list.h"

const char *payload_sha256(struct arena *arena, const char *data, size_t size)
{
    unsigned char sum[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *) data, size, sum);
    return arena_hex(arena, sum, sizeof sum);
}

void payloads_add(struct arena *arena, struct payloads *list, const char *path, const char *mode,
                  const char *data, size_t size)
{
    LIST_ADD(arena, *list, .path = path, .mode = mode, .data = data, .size = size,
             .sha256 = payload_sha256(arena, data, size));
}

enum status payloads_add_file(struct arena *arena, struct payloads *list, const char *path,
                              const char *mode, const char *source, struct error *err)
{
    OWNED_FILE FILE *file = fopen(source, "re");
    struct stat about;

    if (file == NULL || fstat(fileno(file), &about) != 0)
        return error_system(err, "could not read %s", source);
    size_t size = (size_t) about.st_size;
    char *data = arena_alloc(arena, size + 1);
    if (fread(data, 1, size, file) != size)
        return error_system(err, "could not read %s", source);
    payloads_add(arena, list, path, mode, data, size);
    return STATUS_OK;
}

const struct payload *payloads_find(const struct payloads *list, const char *path)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].path, path) == 0)
            return &list->items[i];
    return NULL;
}
