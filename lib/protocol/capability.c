/* SPDX-License-Identifier: MIT */
#include "lib/protocol/capability.h"

#include <stdlib.h>

static const struct {
    long major, minor;
    const char *requirement;
} capabilities[] = {
#define CAPABILITY(name, major, minor, ...)                                                        \
    {major, minor, "an agent of " #major "." #minor " or later"},
#include "lib/protocol/capabilities.def"
#undef CAPABILITY
};

bool capability_in_version(enum agent_capability capability, const char *version)
{
    char *rest = NULL;
    long major = strtol(version, &rest, 10), minor = *rest == '.' ? strtol(rest + 1, NULL, 10) : 0;

    return major != capabilities[capability].major ? major > capabilities[capability].major
                                                   : minor >= capabilities[capability].minor;
}

const char *capability_requirement(enum agent_capability capability)
{
    return capabilities[capability].requirement;
}
