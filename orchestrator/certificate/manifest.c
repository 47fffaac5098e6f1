/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/manifest.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"

enum { DIFFERENCES_SHOWN = 8 };

/* ---- hashes ---- */

const char *sha256_of_bytes(struct arena *arena, const void *bytes, size_t length)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];

    SHA256(bytes, length, hash);
    return arena_hex(arena, hash, SHA256_DIGEST_LENGTH);
}

static bool hash_stream(int fd, unsigned char hash[SHA256_DIGEST_LENGTH])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool fine = context != NULL && EVP_DigestInit_ex(context, EVP_sha256(), NULL) == 1;
    char block[1 << 16];

    for (ssize_t length; fine && (length = read(fd, block, sizeof block)) != 0;)
        fine = length > 0 && EVP_DigestUpdate(context, block, (size_t) length) == 1;
    fine = fine && EVP_DigestFinal_ex(context, hash, NULL) == 1;
    EVP_MD_CTX_free(context);
    return fine;
}

enum status sha256_of_file(struct arena *arena, const char *path, const char **ret_sha256,
                           struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    unsigned char hash[SHA256_DIGEST_LENGTH];

    if (fd < 0 || !hash_stream(fd, hash))
        return error_system(err, "could not read %s", path);
    *ret_sha256 = arena_hex(arena, hash, SHA256_DIGEST_LENGTH);
    return STATUS_OK;
}

/* ---- a directory ---- */

/* A name that JSON cannot hold, or that a terminal would act on, matches no signed name. */
static bool make_printable(struct arena *arena, char *name)
{
    const char *before = arena_strdup(arena, name);

    for (char *at = utf8_repair(name); *at != '\0'; at++)
        if ((unsigned char) *at < ' ' || *at == 0x7F)
            *at = '?';
    return strcmp(before, name) == 0;
}

static enum status add_file(struct arena *arena, const FTSENT *file, size_t prefix,
                            json_t *manifest, struct error *err)
{
    const char *sha256 = NULL;

    if (file->fts_errno != 0) {
        errno = file->fts_errno;
        return error_system(err, "could not read %s", file->fts_path);
    }
    if (file->fts_info == FTS_D || file->fts_info == FTS_DP)
        return STATUS_OK;
    char *name = arena_strdup(arena, file->fts_path + prefix);
    if (make_printable(arena, name) && file->fts_info == FTS_F &&
        sha256_of_file(arena, file->fts_path, &sha256, err) != STATUS_OK)
        return STATUS_SYSTEM;
    if (sha256 == NULL || !values_has((struct values){manifest}, name))
        json_object_set_new(manifest, name, sha256 != NULL ? json_string(sha256) : json_null());
    return STATUS_OK;
}

enum status manifest_read(struct arena *arena, const char *directory, json_t **ret_manifest,
                          struct error *err)
{
    char *const roots[] = {arena_printf(arena, "%s/.", directory), NULL};
    json_t *manifest = json_own(arena, json_object());
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    enum status status = STATUS_OK;

    if (walk == NULL)
        return error_system(err, "could not read %s", directory);
    for (const FTSENT *file; status == STATUS_OK && (file = fts_read(walk)) != NULL;)
        status = add_file(arena, file, strlen(roots[0]) + 1, manifest, err);
    if (status == STATUS_OK && errno != 0)
        status = error_system(err, "could not read %s", directory);
    fts_close(walk);
    if (status == STATUS_OK)
        *ret_manifest = manifest;
    return status;
}

enum status manifest_create(struct arena *arena, const char *directory, json_t **ret_manifest,
                            struct error *err)
{
    TRY(manifest_read(arena, directory, ret_manifest, err));
    const struct values files = {*ret_manifest};
    EACH_KEY (name, files)
        if (values_text(files, name) == NULL)
            return error_set(err, STATUS_REFUSED,
                             "%s/%s is not a regular file with a printable name", directory, name);
    return STATUS_OK;
}

static const char **sorted_names(struct arena *arena, json_t *manifest)
{
    const char **names = arena_array(arena, json_object_size(manifest) + 1, sizeof *names);
    size_t count = 0;

    EACH_KEY (name, (struct values){manifest})
        names[count++] = name;
    qsort(names, count, sizeof *names, text_compare);
    return names;
}

enum status manifest_sha256(struct arena *arena, const char *directory, const char **ret_sha256,
                            struct error *err)
{
    OWNED_BUFFER struct buffer lines = BUFFER(SIZE_MAX / 4);
    json_t *manifest = NULL;

    TRY(manifest_create(arena, directory, &manifest, err));
    for (const char **name = sorted_names(arena, manifest); *name != NULL; name++)
        buffer_printf(&lines, "%s  %s\n", values_text((struct values){manifest}, *name), *name);
    *ret_sha256 = sha256_of_bytes(arena, buffer_text(&lines), lines.length);
    return STATUS_OK;
}

/* ---- differences ---- */

static const char *difference(struct values signed_files, struct values found, const char *name)
{
    const char *before = values_text(signed_files, name), *now = values_text(found, name);

    if (before == NULL)
        return values_has(signed_files, name) ? "has no hash in \"files\"" : "was added";
    if (now == NULL)
        return values_has(found, name) ? "was replaced by a link or a special file" : "is missing";
    return strcmp(before, now) == 0 ? NULL : "was changed";
}

enum status manifest_compare(struct values signed_files, struct values found, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    json_t *all = json_own(arena, values_json(found));
    size_t count = 0;

    json_object_update(all, json_own(arena, values_json(signed_files)));
    for (const char **name = sorted_names(arena, all); *name != NULL; name++) {
        const char *what = difference(signed_files, found, *name);

        if (what != NULL && ++count <= DIFFERENCES_SHOWN)
            buffer_printf(&text, "%s%s %s", count > 1 ? "; " : "", *name, what);
    }
    if (count == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s", buffer_text(&text));
    if (count > DIFFERENCES_SHOWN)
        error_detail(err, "%zu files differ in all", count);
    return STATUS_REFUSED;
}
