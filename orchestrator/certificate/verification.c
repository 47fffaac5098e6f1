/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/verification.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/certificate.h"
#include "orchestrator/certificate/manifest.h"

enum { FILE_BYTES = 64 << 20 };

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

    TRY(read_regular(arena, directory, CERTIFICATE_JSON, text, err));
    TRY(read_regular(arena, directory, CERTIFICATE_SIGNATURE, &signature, err));
    TRY(read_regular(arena, directory, CERTIFICATE_SIGNER, &pem, err));
    TRY(signer_read(arena, arena_strdup(arena, buffer_text(&pem)), ca_file, ret_signer, err));
    if (!signer_has_signed(ret_signer, text, &signature))
        return error_set(err, STATUS_REFUSED,
                         "the signature does not match: " CERTIFICATE_JSON
                         ", " CERTIFICATE_SIGNATURE " or " CERTIFICATE_SIGNER " was changed");
    return STATUS_OK;
}

/* A run's page contains its logs. No verdict is computed from these files. */
static bool is_log(const char *name)
{
    return fnmatch("*.log", name, 0) == 0 || fnmatch("*/report.html", name, 0) == 0;
}

static void accept_withheld(struct values signed_files, json_t *found, json_t *withheld)
{
    EACH_KEY (name, signed_files)
        if (is_log(name) && !values_has((struct values){found}, name)) {
            json_object_set_new(found, name, values_member_json(signed_files, name));
            json_object_set_new(withheld, name, json_true());
        }
}

static enum status verify(struct arena *arena, const char *directory, const char *ca_file,
                          time_t now, json_t *withheld, struct certificate *ret_certificate,
                          struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(FILE_BYTES);
    struct signer signer = {0};
    json_t *json = NULL, *found = NULL;

    TRY(read_signed(arena, directory, ca_file, &text, &signer, err));
    TRY(json_parse_text(buffer_text(&text), text.length, &json, err));
    TRY(certificate_load(arena, json_own(arena, json), ret_certificate, err));
    TRY(manifest_read(arena, directory, &found, err));
    json_object_del(found, CERTIFICATE_JSON);
    json_object_del(found, CERTIFICATE_SIGNATURE);
    if (withheld != NULL)
        accept_withheld(ret_certificate->files, found, withheld);
    TRY(manifest_compare(ret_certificate->files, (struct values){found}, err));
    if (now >= signer.expires)
        return error_set(err, STATUS_REFUSED, "it expired on %s",
                         certificate_time(arena, signer.expires));
    return STATUS_OK;
}

enum status verification_run(struct arena *arena, const char *directory, const char *ca_file,
                             time_t now, json_t *withheld, struct certificate *ret_certificate,
                             struct error *err)
{
    if (verify(arena, directory, ca_file, now, withheld, ret_certificate, err) != STATUS_OK)
        return error_context(err, "the certificate in %s is not valid", directory);
    return STATUS_OK;
}
