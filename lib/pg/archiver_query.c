/* SPDX-License-Identifier: MIT */
#include "lib/pg/archiver_query.h"

#include <fnmatch.h>
#include <string.h>

/* The number of words before WAL-G in "PREFIX... PROGRAM [--config FILE] COMMAND"; else 0. */
static size_t prefix_length(const char *const *argv)
{
    for (size_t i = 1; argv[0] != NULL && argv[i] != NULL; i++)
        if (fnmatch("@(backup-list|st|wal-verify)", argv[i], FNM_EXTMATCH) == 0)
            return i >= 3 && strcmp(argv[i - 2], "--config") == 0 ? i - 3 : i - 1;
    return 0;
}

/* A prefix such as envdir may set the variable too. WAL-G 3.0.3 would reject it as an option. */
struct process_spec archiver_query(struct arena *arena, const char *const *argv)
{
    static const char *const environment[] = {WAL_G_LOG_TO_STDERR, NULL};
    size_t prefix = prefix_length(argv), count = 0;

    if (prefix == 0)
        return (struct process_spec){.argv = argv, .env = environment};
    while (argv[count] != NULL)
        count++;
    const char **words = arena_array(arena, count + 3, sizeof *words);
    memcpy(words, argv, prefix * sizeof *words);
    words[prefix] = "/usr/bin/env";
    words[prefix + 1] = WAL_G_LOG_TO_STDERR;
    memcpy(words + prefix + 2, argv + prefix, (count - prefix) * sizeof *words);
    return (struct process_spec){.argv = words};
}
