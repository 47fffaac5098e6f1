/* SPDX-License-Identifier: MIT */
/* How an archiver is led to its store through a proxy on this node (faults/archive/store_proxy.h).
 */
#ifndef ORDEAL_FAULTS_STORE_WAY_H
#define ORDEAL_FAULTS_STORE_WAY_H

#include "faults/archive/store_proxy.h"
#include "faults/tables.h"

/*
 * `port`, `tls` and `ca` are the store's. `proxy` is a free local port, and `through` is
 * "NAME=value NAME=value" for the archiver's environment.
 */
STRUCT(store_way, REQUIRED(BITS(16), port), REQUIRED(FLAG, tls), OPTIONAL(TEXT, ca),
       REQUIRED(TEXT, through), REQUIRED(FLAG, through_tls), REQUIRED(BITS(16), proxy));

/* Reads the archiver's own file into the zeroed `way`. */
enum status store_way_find(struct arena *arena, const char *tool, const char *config,
                           struct store_way *way, struct error *err);
/* The proxy of that way, which does nothing to anybody yet; its texts stay the way's. */
struct store_proxy store_way_proxy(const struct store_way *way);

#endif
