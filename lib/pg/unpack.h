/* SPDX-License-Identifier: MIT */
/* What archivers have packed, by the libraries of the formats. */
#ifndef ORDEAL_LIB_UNPACK_H
#define ORDEAL_LIB_UNPACK_H

#include <stddef.h>

#include "lib/base/error.h"

/* Length of the end of `name` that says how it is packed (".lz4", ".gz" ...); 0: it is not. */
size_t unpack_suffix(const char *name);
/*
 * The content of a file of that name, in the caller's memory. STATUS_FAILED: it is damaged, cut
 * off, or longer than `room`. STATUS_PROTOCOL: it may be encrypted, or is packed otherwise.
 */
enum status unpack(const char *name, const void *data, size_t length, void *content, size_t room,
                   size_t *ret_length, struct error *err);

#endif
