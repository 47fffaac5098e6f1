/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_stopped.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { LINE_SIZE = 4096, ARCHIVE_MS = 60000, TRIES = 3, BETWEEN_MS = 1000 };

static const char ready[] = ".ready";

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
                           session->database.data, "-C", name};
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

/* --- what is left to be archived -------------------------------------------------------------- */

static bool archive_one(const struct session *session, const char *command, const char *entry,
                        int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *data = session->database.data;
    const char *name = arena_strndup(arena, entry, strlen(entry) - strlen(ready));
    const char *path = arena_printf(arena, "pg_wal/%s", name);
    const char *const argv[] = {"sh", "-c", "cd \"$1\" && eval \"$2\"",
                                "sh", data, postgres_command(arena, command, path, name),
                                NULL};
    struct error failure = {0};

    if (postgres_run(session, argv, NULL, deadline_ns, &result, &failure) != STATUS_OK) {
        log_line(LOG_WARNING, "could not archive %s: %s", name, failure.message);
        return false;
    }
    return rename(arena_printf(arena, "%s/pg_wal/archive_status/%s", data, entry),
                  arena_printf(arena, "%s/pg_wal/archive_status/%s.done", data, name)) == 0;
}

/* As often as PostgreSQL's own archiver tries before it rests. */
static bool archive_it(const struct session *session, const char *command, const char *entry,
                       int64_t deadline_ns)
{
    for (int tries = 0; tries < TRIES && !deadline_passed(deadline_ns); tries++) {
        if (archive_one(session, command, entry, deadline_ns))
            return true;
        sleep_ms(BETWEEN_MS);
    }
    return false;
}

static int is_ready(const struct dirent *entry)
{
    size_t length = strlen(entry->d_name), end = strlen(ready);

    return length > end && strcmp(entry->d_name + length - end, ready) == 0;
}

/* An archive_library runs only inside a server, and overrides whatever archive_command is. */
static const char *command_for(struct arena *arena, const struct session *session,
                               int64_t deadline_ns)
{
    if (postgres_stopped_setting(arena, session, "archive_library", deadline_ns)[0] != '\0')
        return json_text(session->archive, "push", "");
    return postgres_stopped_setting(arena, session, "archive_command", deadline_ns);
}

struct postgres_left postgres_stopped_archive(const struct session *session, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct postgres_left result = {0};
    struct dirent **entries = NULL;
    int64_t third_ms = deadline_left_ms(deadline_ns) / 3; /* the copy needs the most */
    int64_t until_ns = deadline_in_ms(third_ms < ARCHIVE_MS ? third_ms : ARCHIVE_MS);
    int count = scandir(arena_printf(arena, "%s/pg_wal/archive_status", session->database.data),
                        &entries, is_ready, alphasort);
    const char *command = count > 0 ? command_for(arena, session, until_ns) : "";

    for (int i = 0; i < count; i++) {
        if (result.left == 0 && command[0] != '\0' &&
            archive_it(session, command, entries[i]->d_name, until_ns))
            result.archived++;
        else
            result.left++;
        free(entries[i]);
    }
    free(entries);
    return result;
}
