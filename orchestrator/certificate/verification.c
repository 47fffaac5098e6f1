/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/verification.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/certificate.h"
#include "orchestrator/certificate/files.h"
#include "orchestrator/certificate/manifest.h"

enum { FILE_BYTES = 64 << 20, DIFFERENCES_SHOWN = 8 };

static enum status read_regular(struct arena *arena, const char *directory, const char *name,
                                struct buffer *content, struct error *err)
{
    const char *path = arena_printf(arena, "%s/%s", directory, name);
    struct stat about;
    char block[1 << 14];
    ssize_t length = 0;

    if (lstat(path, &about) == 0 && !S_ISREG(about.st_mode))
        return error_set(err, STATUS_REFUSED, "%s is not a regular file", path);
    OWNED_FD int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    while (fd >= 0 && !content->overflow && (length = read(fd, block, sizeof block)) > 0)
        buffer_append(content, block, (size_t) length);
    if (fd < 0 || length < 0)
        return error_system(err, "could not read %s", path);
    return content->overflow ? error_set(err, STATUS_REFUSED, "%s is too large", path) : STATUS_OK;
}

static enum status read_signed(struct arena *arena, const char *directory, const char *ca_file,
                               struct buffer *text, struct signer *ret_signer, struct error *err)
{
    OWNED_BUFFER struct buffer pem = BUFFER(FILE_BYTES);
    OWNED_BUFFER struct buffer signature = BUFFER(FILE_BYTES);
    enum status status = read_regular(arena, directory, CERTIFICATE_JSON, text, err);

    if (status == STATUS_OK)
        status = read_regular(arena, directory, CERTIFICATE_SIGNATURE, &signature, err);
    if (status == STATUS_OK)
        status = read_regular(arena, directory, CERTIFICATE_SIGNER, &pem, err);
    if (status == STATUS_OK)
        status =
            signer_read(arena, arena_strdup(arena, buffer_text(&pem)), ca_file, ret_signer, err);
    if (status == STATUS_OK && !signer_has_signed(ret_signer, text, &signature))
        return error_set(err, STATUS_REFUSED,
                         "the signature does not match: " CERTIFICATE_JSON
                         ", " CERTIFICATE_SIGNATURE " or " CERTIFICATE_SIGNER " was changed");
    return status;
}

static enum status parse(struct arena *arena, const struct buffer *text, json_t **ret_certificate,
                         struct error *err)
{
    enum status status = json_parse_text(buffer_text(text), text->length, ret_certificate, err);

    if (status != STATUS_OK)
        return status;
    const char *schema = json_text(json_own(arena, *ret_certificate), "schema", "none");
    if (strcmp(schema, CERTIFICATE_SCHEMA) != 0)
        return error_set(err, STATUS_UNSUPPORTED, "its schema is %s, not " CERTIFICATE_SCHEMA,
                         schema);
    return STATUS_OK;
}

static enum status refuse_differences(const json_t *differences, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    size_t count = json_array_size(differences);

    for (size_t i = 0; i < count && i < DIFFERENCES_SHOWN; i++)
        buffer_printf(&text, "%s%s", i > 0 ? "; " : "",
                      json_string_value(json_array_get(differences, i)));
    error_set(err, STATUS_REFUSED, "%s", buffer_text(&text));
    if (count > DIFFERENCES_SHOWN)
        error_detail(err, "%zu files differ in all", count);
    return STATUS_REFUSED;
}

static enum status check_files(struct arena *arena, const char *directory,
                               const json_t *certificate, struct error *err)
{
    json_t *found = NULL;
    enum status status = manifest_read(arena, directory, &found, err);

    if (status != STATUS_OK)
        return status;
    json_object_del(found, CERTIFICATE_JSON);
    json_object_del(found, CERTIFICATE_SIGNATURE);
    OWNED_JSON json_t *differences =
        manifest_differences(json_object_get(certificate, "files"), found);
    return json_array_size(differences) == 0 ? STATUS_OK : refuse_differences(differences, err);
}

enum status verification_run(struct arena *arena, const char *directory, const char *ca_file,
                             time_t now, json_t **ret_certificate, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(FILE_BYTES);
    struct signer signer = {0};
    json_t *certificate = NULL;
    enum status status = read_signed(arena, directory, ca_file, &text, &signer, err);

    if (status == STATUS_OK)
        status = parse(arena, &text, &certificate, err);
    if (status == STATUS_OK)
        status = check_files(arena, directory, certificate, err);
    if (status == STATUS_OK && now >= signer.expires)
        status = error_set(err, STATUS_REFUSED, "it expired on %s",
                           certificate_time(arena, signer.expires));
    if (status != STATUS_OK)
        return error_context(err, "the certificate in %s is not valid", directory);
    *ret_certificate = certificate;
    return STATUS_OK;
}
