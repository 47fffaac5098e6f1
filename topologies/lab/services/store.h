/* SPDX-License-Identifier: MIT */
/*
 * A server for S3 on the lab's archive node, where the lab file asks for one: versitygw, which
 * keeps each object as a file. The node's init keeps it running, as a service manager would.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_STORE_H
#define ORDEAL_TOPOLOGIES_LAB_STORE_H

#include "topologies/archive/archiver.h"
#include "topologies/lab/services/postgres.h"

#define STORE_PROGRAM "versitygw"
#define STORE_ENVIRONMENT NODE_STORE "/environment" /* its keys, as lines NAME=value */

enum { STORE_PORT = 9000 };

bool lab_has_store(const struct lab_spec *spec, const struct lab_node *node);
/* Its one bucket, as an archiver of the lab is told of it. */
struct archive_bucket lab_store_bucket(struct arena *arena, const struct lab_spec *spec,
                                       const struct lab_passwords *passwords);
void lab_store_environment(const struct lab_passwords *passwords, struct buffer *text);
/* How it is started on the node; NULL-terminated. */
const char *const *lab_store_argv(struct arena *arena, const struct lab_spec *spec);

#endif
