/* SPDX-License-Identifier: MIT */
#include "lib/pg/fork_failure.h"

#include <stdcountof.h>
#include <string.h>

/* glibc says "Cannot allocate memory", and musl "Out of memory". */
const char *fork_failure_code(const char *text)
{
    return strstr(text, " memory") != NULL ? FORK_OUT_OF_MEMORY : FORK_FAILED;
}

const char *fork_failure_in_libpq(const char *message)
{
    const char *text = strstr(message, "could not fork new process for connection");

    if (text != NULL)
        return fork_failure_code(text);
    return strstr(message, "server sent an error response during ") != NULL ? FORK_SUSPECTED : "";
}

const char *fork_failure_text(const char *code)
{
    static const char *const texts[][2] = {
        {FORK_FAILED, "could not fork"},
        {FORK_OUT_OF_MEMORY, "could not fork: out of memory"},
        {FORK_SUSPECTED, "sent an error before TLS, probably because it could not fork"}};

    for (size_t i = 0; code != NULL && i < countof(texts); i++)
        if (strcmp(code, texts[i][0]) == 0)
            return texts[i][1];
    return NULL;
}
