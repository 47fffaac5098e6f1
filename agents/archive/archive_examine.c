/* SPDX-License-Identifier: MIT */
/*
 * What a restored server is good for. It is used as its owner would on the day after: written to,
 * its relations examined, backed up anew; once it has ended, the checksums of all its pages.
 */
#include "agents/archive/archive_examine.h"

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { REMOVAL_MS = 65000 };

/* {"method", "ok", "count", "problems"}, or {"method", "error"} when it could not be looked at. */
static void note(json_t *list, const char *method, enum status status, const json_t *problems,
                 int64_t count, const struct error *error)
{
    if (status != STATUS_OK)
        json_array_append_new(
            list, json_pack("{s:s, s:o}", "method", method, "error", json_from_error(error)));
    else
        json_array_append_new(
            list, json_pack("{s:s, s:b, s:I, s:o}", "method", method, "ok",
                            json_array_size(problems) == 0, "count", (json_int_t) count, "problems",
                            problems != NULL ? json_deep_copy(problems) : json_array()));
}

static void note_omitted(json_t *list, const char *method, const json_t *omitted)
{
    for (size_t i = 0; i < json_array_size(omitted); i++) {
        struct error error = {0};
        error_set(&error, STATUS_UNSUPPORTED, "%s", json_string_value(json_array_get(omitted, i)));
        note(list, method, STATUS_UNSUPPORTED, NULL, 0, &error);
    }
}

/* Unlike the others this one is no opinion: a server that takes no writes is not back. */
static enum status write_once(const struct method_call *call, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    enum status status =
        postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = pg_query(
            connection,
            "SELECT lo_unlink(lo_create(0))", /* no DDL: libraries that watch it are not loaded */
            call->deadline_ns, NULL, err);
    if (status == STATUS_OK)
        return STATUS_OK;
    error_context(err, "could not write to the restored server");
    if (err != NULL && status == STATUS_DATABASE)
        err->code = STATUS_FAILED;
    return status == STATUS_DATABASE ? STATUS_FAILED : status;
}

enum status archive_examine_running(const struct method_call *call, json_t *list, struct error *err)
{
    const char *database = call->session->database.workload_database;
    OWNED_JSON json_t *params = json_pack("{s:s, s:b}", "database",
                                          database != NULL ? database : "postgres", "restored", 1);
    OWNED_JSON json_t *relations = NULL, *backup = NULL;
    struct method_call asked = *call;
    struct error error = {0};
    enum status status = write_once(call, err);

    if (status != STATUS_OK)
        return status;
    note(list, "write", STATUS_OK, NULL, 1, NULL);
    asked.params = params;
    status = postgres_amcheck(&asked, &relations, &error);
    note(list, "amcheck", status, json_object_get(relations, "problems"),
         json_number(relations, "relations", 0), &error);
    error_clear(&error);
    /* its copy goes afterwards, however it ends */
    int64_t half_ms = deadline_left_ms(asked.deadline_ns) / 2;
    asked.deadline_ns -= (half_ms < REMOVAL_MS ? half_ms : REMOVAL_MS) * NS_PER_MS;
    status = postgres_verify(&asked, &backup, &error);
    note(list, "backup", status, json_object_get(backup, "problems"),
         json_number(backup, "files", 0), &error);
    note_omitted(list, "amcheck", json_object_get(relations, "omitted"));
    return STATUS_OK;
}

void archive_examine_ended(const struct method_call *call, json_t *list)
{
    OWNED_JSON json_t *params = json_pack("{s:s}", "scope", "all");
    OWNED_JSON json_t *result = NULL;
    struct method_call asked = *call;
    struct error error = {0};

    asked.params = params;
    enum status status = postgres_checksums(&asked, &result, &error);
    note(list, "checksums", status, json_object_get(result, "problems"),
         json_number(result, "blocks", 0), &error);
}
