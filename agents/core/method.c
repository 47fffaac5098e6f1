/* SPDX-License-Identifier: MIT */
#include "agents/core/method.h"

#include <stdcountof.h>
#include <string.h>

#define METHODS(table) extern const struct method table[];
#include "agents/core/methods.def"
#undef METHODS

const struct method *method_find(const char *name)
{
    static const struct method *const tables[] = {
#define METHODS(table) table,
#include "agents/core/methods.def"
#undef METHODS
    };

    for (size_t i = 0; i < countof(tables); i++)
        for (const struct method *method = tables[i]; method->name != NULL; method++)
            if (strcmp(method->name, name) == 0)
                return method;
    return NULL;
}
