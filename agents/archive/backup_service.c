/* SPDX-License-Identifier: MIT */
#include "agents/archive/backup_service.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_session.h"

enum { CONFIG_MAX = 65536 };

static const char *service_file(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s/ordeal-%s.pg_service.conf", postgres_parent(arena, session),
                        session->node);
}

/* The owner's service file counts, since a wrapper may name one of its services. */
static bool may_have_own(struct arena *arena, const struct session *session)
{
    const struct passwd *owner = getpwnam(session->database.owner);
    char *config = arena_alloc(arena, CONFIG_MAX);

    file_read_text(json_text(session->archive, "config", ""), config, CONFIG_MAX);
    return getenv("PGSERVICE") != NULL || getenv("PGSERVICEFILE") != NULL ||
           strcasestr(config, "PGSERVICE") != NULL ||
           (owner != NULL &&
            access(arena_printf(arena, "%s/.pg_service.conf", owner->pw_dir), F_OK) == 0);
}

enum status backup_service_begin(const struct session *session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(PG_SESSION_TEXT_MAX);
    const char *path = service_file(arena, session);

    if (!json_flag(session->archive, "ignores_pgoptions", false) || may_have_own(arena, session))
        return STATUS_OK;
    buffer_puts(&text, "[ordeal]\noptions=");
    pg_session_options(&text, PG_SESSION_PROGRAM, session->database.version);
    buffer_puts(&text, "\n");
    enum status status = postgres_write_file(session, path, buffer_text(&text), text.length, err);
    if (status == STATUS_OK &&
        (setenv("PGSERVICEFILE", path, 1) != 0 || setenv("PGSERVICE", "ordeal", 1) != 0))
        return error_system(err, "could not set environment variable PGSERVICE");
    return status;
}

void backup_service_end(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = service_file(arena, session), *used = getenv("PGSERVICEFILE");

    if (used == NULL || strcmp(used, path) != 0)
        return;
    unsetenv("PGSERVICE");
    unsetenv("PGSERVICEFILE");
    unlink(path);
}
