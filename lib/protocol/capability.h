/* SPDX-License-Identifier: MIT */
/* What the agent of a release can do; capabilities.def has the table. */
#ifndef ORDEAL_LIB_PROTOCOL_CAPABILITY_H
#define ORDEAL_LIB_PROTOCOL_CAPABILITY_H

#include <stdbool.h>

enum agent_capability {
#define CAPABILITY(name, ...) AGENT_##name,
#include "lib/protocol/capabilities.def"
#undef CAPABILITY
};

/* `version` is that of the agent's hello. One that does not begin with a number has nothing. */
bool capability_in_version(enum agent_capability capability, const char *version);
/* For messages: "an agent of 1.3 or later". */
const char *capability_requirement(enum agent_capability capability);

#endif
