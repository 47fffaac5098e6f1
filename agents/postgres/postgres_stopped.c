/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_stopped.h"

#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/buffer.h"
#include "lib/base/owned.h"

enum { LINE_SIZE = 4096 };

const char *postgres_stopped_config(struct arena *arena, const struct session *session)
{
    static const char option[] = "config_file=";
    const char *data = session->database.data;
    char line[LINE_SIZE] = "";

    if (access(arena_printf(arena, "%s/postgresql.conf", data), F_OK) == 0)
        return NULL;
    if (!postgres_file_line(arena_printf(arena, "%s/postmaster.opts", data), 1, line, sizeof line))
        return NULL;
    const char *at = strstr(line, option);
    if (at == NULL)
        return NULL;
    at += strlen(option);
    return arena_strndup(arena, at, strcspn(at, "\" \n"));
}

const char *postgres_stopped_setting(struct arena *arena, const struct session *session,
                                     const char *name, int64_t deadline_ns)
{
    const char *config = postgres_stopped_config(arena, session);
    const char *argv[8] = {postgres_program(arena, session, "postgres"), "-D",
                           postgres_inner_data(session), "-C", name};
    OWNED_RESULT struct process_result result = {0};

    if (config != NULL) {
        argv[5] = "-c";
        argv[6] = arena_printf(arena, "config_file=%s", config);
    }
    if (postgres_run(session, argv, NULL, deadline_ns, &result, NULL) != STATUS_OK)
        return "";
    const char *text = buffer_text(&result.output);
    return arena_strndup(arena, text, strcspn(text, "\n"));
}

const char *postgres_stopped_config_option(struct arena *arena, const struct session *session)
{
    const char *config = postgres_stopped_config(arena, session);

    return config != NULL
               ? arena_printf(arena, "--config-file=%s", config)
               : arena_printf(arena, "--config-file=%s/postgresql.conf", session->database.data);
}
