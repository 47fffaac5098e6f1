/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_upstream.h"

#include <stdcountof.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/conninfo.h"

enum { LOGIN_MS = 1500, CONNINFO_SIZE = 4096 };

/* The keywords that are taken from the topology: one more group for each login that fails. */
static const char *const replaced[][7] = {
    {"host", "hostaddr", "port", "target_session_attrs", "application_name"},
    {"user", "passfile"},
    {"sslmode", "sslrootcert", "sslcert", "sslkey"},
};

static json_t *without_secrets(struct arena *arena, const char *conninfo)
{
    json_t *options = conninfo_parse(arena, conninfo);

    json_object_del(options, "password");
    json_object_del(options, "sslpassword");
    return options;
}

static const char *saved_path(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s/ordeal-%s.conninfo", postgres_parent(arena, session),
                        session->node);
}

enum status postgres_upstream_save(const struct session *session, const char *current,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = conninfo_text(arena, without_secrets(arena, current));

    if (text[0] == '\0')
        return STATUS_OK;
    return postgres_write_file(session, saved_path(arena, session), text, strlen(text), err);
}

const char *postgres_upstream_saved(struct arena *arena, const struct session *session)
{
    char *line = arena_alloc(arena, CONNINFO_SIZE);

    return postgres_file_line(saved_path(arena, session), 1, line, CONNINFO_SIZE) ? line : "";
}

void postgres_upstream_forget(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unlink(saved_path(arena, session));
}

static void replace(json_t *options, const json_t *from, const char *const *keywords)
{
    for (; *keywords != NULL; keywords++) {
        json_t *value = json_object_get(from, *keywords);

        if (value != NULL)
            json_object_set(options, *keywords, value);
        else
            json_object_del(options, *keywords);
    }
}

/* As the walreceiver would: as the owner of the data directory, with that user's files. */
static enum status try_login(struct arena *arena, const struct method_call *call,
                             const char *conninfo)
{
    const char *argv[] = {postgres_program(arena, call->session, "psql"), "-Xwc", "IDENTIFY_SYSTEM",
                          arena_printf(arena,
                                       "%s dbname=replication replication=true "
                                       "application_name=ordeal-control",
                                       conninfo),
                          NULL};
    OWNED_RESULT struct process_result result = {0};

    TRY(postgres_passfile_update(call->session, conninfo, NULL));
    return postgres_run(call->session, argv, NULL, postgres_deadline(call->deadline_ns, LOGIN_MS),
                        &result, NULL);
}

/* A source that is down or slow says nothing against the owner's login. */
static const char *first_that_works(struct arena *arena, const struct method_call *call,
                                    json_t *options, const json_t *standard)
{
    const char *owners = NULL;
    enum status status = STATUS_FAILED;

    for (size_t i = 0; i < countof(replaced) && status != STATUS_TIMEOUT; i++) {
        replace(options, standard, replaced[i]);
        const char *conninfo = conninfo_text(arena, options);
        status = try_login(arena, call, conninfo);
        if (i == 0)
            owners = conninfo;
        else if (status != STATUS_TIMEOUT && status != STATUS_OK)
            continue;
        else
            log_line(LOG_WARNING, "the login in primary_conninfo does not work on the new upstream "
                                  "server: using the topology's replication user");
        if (status == STATUS_OK || status == STATUS_TIMEOUT)
            return conninfo;
    }
    return owners;
}

const char *postgres_upstream(struct arena *arena, const struct method_call *call,
                              const struct fault_peer *source, const char *current)
{
    const struct session *session = call->session;
    const char *own = current[0] != '\0' ? current : postgres_upstream_saved(arena, session);
    json_t *standard =
        conninfo_parse(arena, postgres_conninfo(arena, session, source, SESSION_REPLICATION, NULL,
                                                postgres_passfile(arena, session)));
    json_t *options = without_secrets(arena, own);

    if (json_object_size(options) == 0)
        options = standard;
    else if (json_object_get(conninfo_parse(arena, own), "password") != NULL)
        replace(options, standard, replaced[1]);
    /* the synchronization of failover slots (PostgreSQL 17) needs one */
    if (json_text(options, "dbname", "")[0] == '\0')
        json_object_set_new(options, "dbname", json_string("postgres"));
    return options == standard ? conninfo_text(arena, options)
                               : first_that_works(arena, call, options, standard);
}
