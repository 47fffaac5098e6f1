/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_attributes.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <sys/xattr.h>

#include "lib/data/json.h"

enum { VALUE_MAX = 8192 }; /* an ACL of a thousand entries */

static const char *const names[] = {"security.selinux", "security.SMACK64",
                                    "system.posix_acl_access", "system.posix_acl_default", NULL};

enum status disk_attributes_read(struct arena *arena, int fd, const char *path,
                                 struct values *ret_attributes, struct error *err)
{
    json_t *attributes = json_own(arena, json_object());
    unsigned char value[VALUE_MAX];
    char text[2 * VALUE_MAX + 1];

    for (const char *const *name = names; *name != NULL; name++) {
        ssize_t size = fgetxattr(fd, *name, value, sizeof value);
        if (size < 0 && errno != ENODATA && errno != ENOTSUP)
            return error_system(err, "could not read the attribute %s of %s", *name, path);
        if (size > 0 &&
            OPENSSL_buf2hexstr_ex(text, sizeof text, NULL, value, (size_t) size, '\0') == 1)
            json_object_set_new(attributes, *name, json_string(text));
    }
    ret_attributes->json = attributes;
    return STATUS_OK;
}

/* With the mount option context= the label is the mount's, and setting it is not supported. */
enum status disk_attributes_restore(int fd, const char *path, struct values attributes,
                                    struct error *err)
{
    unsigned char value[VALUE_MAX];
    size_t size = 0;

    for (const char *const *name = names; *name != NULL; name++) {
        const char *text = values_text(attributes, *name);
        if (!values_has(attributes, *name))
            continue;
        if (text == NULL || OPENSSL_hexstr2buf_ex(value, sizeof value, &size, text, '\0') != 1)
            return error_set(err, STATUS_INVALID, "record: invalid attribute %s", *name);
        if (fsetxattr(fd, *name, value, size, 0) != 0 && errno != ENOTSUP)
            return error_system(err, "could not restore the attribute %s of %s", *name, path);
    }
    return STATUS_OK;
}
