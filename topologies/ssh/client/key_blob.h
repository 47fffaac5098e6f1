/* SPDX-License-Identifier: MIT */
/* Public keys in the encoding of RFC 4253, section 6.6. */
#ifndef ORDEAL_TOPOLOGIES_SSH_KEY_BLOB_H
#define ORDEAL_TOPOLOGIES_SSH_KEY_BLOB_H

#include "lib/base/arena.h"

struct blob {
    const unsigned char *data;
    size_t length;
};

/* Empty if the text is not base64. Line breaks are allowed. */
struct blob blob_decode(struct arena *arena, const char *text, size_t length);
const char *blob_encode(struct arena *arena, struct blob blob);
bool blob_equal(struct blob a, struct blob b);
/* Removes a string with a 32-bit length from the front. Empty if it is cut short. */
struct blob blob_take(struct blob *from);
/* Its first string, such as "ssh-ed25519", if that is printable. */
const char *blob_type(struct arena *arena, struct blob blob);
/* "TYPE SHA256:...", as OpenSSH shows it. */
const char *blob_fingerprint(struct arena *arena, struct blob key);
/* Before 1.11, libssh2 signs and verifies RSA only with SHA-1, which sshd no longer accepts. */
bool key_type_is_supported(const char *type);

#endif
