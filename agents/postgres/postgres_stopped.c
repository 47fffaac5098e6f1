/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_stopped.h"

#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { LINE_SIZE = 4096 };

static const char *note_path(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s/.config-file", session->spool);
}

enum status postgres_stopped_note_config(const struct session *session, const char *path,
                                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return json_write_text(note_path(arena, session), path, err);
}

const char *postgres_stopped_config(struct arena *arena, const struct session *session)
{
    static const char option[] = "config_file=";
    const char *data = session->database.data;
    char line[LINE_SIZE] = "";

    if (access(arena_printf(arena, "%s/postgresql.conf", data), F_OK) == 0)
        return NULL;
    postgres_file_line(arena_printf(arena, "%s/postmaster.opts", data), 1, line, sizeof line);
    const char *at = strstr(line, option);
    if (at == NULL)
        at = strstr(line, "config-file="); /* as Patroni spells it */
    if (at == NULL)
        return postgres_file_line(note_path(arena, session), 1, line, sizeof line)
                   ? arena_strdup(arena, line)
                   : NULL;
    at += strlen(option);
    return arena_strndup(arena, at, strcspn(at, "\" \n"));
}

enum status postgres_stopped_ask(struct arena *arena, const struct session *session,
                                 const char *name, int64_t deadline_ns, const char **ret_value,
                                 struct error *err)
{
    const char *config = postgres_stopped_config(arena, session);
    const char *argv[8] = {postgres_program(arena, session, "postgres"), "-D",
                           postgres_inner_data(session), "-C", name};
    OWNED_RESULT struct process_result result = {0};

    if (config != NULL) {
        argv[5] = "-c";
        argv[6] = arena_printf(arena, "config_file=%s", config);
    }
    enum status status = postgres_run(session, argv, NULL, deadline_ns, &result, err);
    if (status != STATUS_OK) {
        error_context(err, "could not read the setting %s", name);
        return status;
    }
    const char *text = buffer_text(&result.output);
    *ret_value = arena_strndup(arena, text, strcspn(text, "\n"));
    return STATUS_OK;
}

const char *postgres_stopped_setting(struct arena *arena, const struct session *session,
                                     const char *name, int64_t deadline_ns)
{
    const char *value = "";

    return postgres_stopped_ask(arena, session, name, deadline_ns, &value, NULL) == STATUS_OK
               ? value
               : "";
}

const char *postgres_stopped_config_option(struct arena *arena, const struct session *session)
{
    const char *config = postgres_stopped_config(arena, session);

    return config != NULL
               ? arena_printf(arena, "--config-file=%s", config)
               : arena_printf(arena, "--config-file=%s/postgresql.conf", session->database.data);
}
