/* SPDX-License-Identifier: MIT */
#include "agents/core/logins.h"

#include <string.h>

#include "lib/base/clock.h"

struct member_login login_outcome(struct arena *arena, const char *node, enum status status,
                                  const struct error *error, int64_t deadline_ns)
{
    const char *fatal = strstr(error->message, "FATAL:  ");
    bool passing = (status != STATUS_DATABASE && deadline_passed(deadline_ns)) ||
                   strncmp(error->detail, "53", 2) == 0 || strncmp(error->detail, "57", 2) == 0;

    if (status == STATUS_OK)
        return (struct member_login){.node = node};
    return (struct member_login){
        .node = node,
        .error = arena_strdup(arena, fatal != NULL ? fatal + strlen("FATAL:  ") : error->message),
        .refused = !passing};
}
