/* SPDX-License-Identifier: MIT */
/*
 * The read-only scripts that `ordeal init` runs on a host, and the reader of their output: one
 * record a line, with fields separated by tabs.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_PROBE_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_PROBE_H

#include "orchestrator/discovery/facts.h"

/* Each has a file probe_NAME.sh, which describes its arguments. */
enum probe { PROBE_HOST, PROBE_NAMES, PROBE_STORAGE, PROBE_ARCHIVE, PROBE_DCS, PROBE_PATHS };

const char *probe_script(struct arena *arena, enum probe probe);
/* Adds the output of any probe to the host's facts. */
void probe_read(struct arena *arena, const char *output, struct found_host *host);

#endif
