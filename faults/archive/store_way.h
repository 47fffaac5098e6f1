/* SPDX-License-Identifier: MIT */
/* How an archiver is led to its store through a proxy on this node (faults/archive/store_proxy.h).
 */
#ifndef ORDEAL_FAULTS_STORE_WAY_H
#define ORDEAL_FAULTS_STORE_WAY_H

#include "faults/archive/store_proxy.h"

/*
 * From the archiver's own file: {port, tls, ca} of the store; {proxy}, a port on which nobody
 * listens now; {through, through_tls}: "NAME=value NAME=value" for the archiver's environment.
 */
MUST_CHECK enum status store_way_find(const char *tool, const char *config, json_t **ret_way,
                                      struct error *err);
/* The proxy of that way, which does nothing to anybody yet; its texts stay the way's. */
struct store_proxy store_way_proxy(const json_t *way);

#endif
