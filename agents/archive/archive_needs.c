/* SPDX-License-Identifier: MIT */
/* archive.needs: what this node lacks to run a restored server. It writes nothing. */
#include <glob.h>
#include <libgen.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"

/* Running it also shows a missing user or shared library. */
static const char *program_problem(struct arena *arena, const struct method_call *call,
                                   const char *name)
{
    const char *argv[] = {postgres_program(arena, call->session, name), "--version", NULL};
    OWNED_RESULT struct process_result result = {0};
    struct error error = {0};

    if (access(argv[0], X_OK) != 0)
        return arena_printf(arena, "it lacks %s", argv[0]);
    if (postgres_run(call->session, argv, NULL, call->deadline_ns, &result, &error) != STATUS_OK)
        return arena_strdup(arena, error.message);
    const char *text = buffer_text(&result.output); /* "postgres (PostgreSQL) 17.2" */
    long version = strtol(text + strcspn(text, "0123456789"), NULL, 10);

    return version == call->session->database.version
               ? NULL
               : arena_printf(arena, "%s has version %ld", argv[0], version);
}

/* Only such a build has this message. pg_config would tell, too, but may be in another package. */
static bool lacks_icu(struct arena *arena, const struct method_call *call)
{
    const char *argv[] = {"grep", "-qF", "ICU is not supported in this build",
                          postgres_program(arena, call->session, "postgres"), NULL};
    OWNED_RESULT struct process_result result = {0};

    return postgres_run(call->session, argv, NULL, call->deadline_ns, &result,
                        &(struct error){0}) == STATUS_OK;
}

/* Every installation has PL/pgSQL in $libdir. NULL if it is in none of the usual places. */
static const char *library_directory(struct arena *arena, const struct session *session)
{
    const char *pattern =
        postgres_program(arena, session, "../{lib,lib64}/{.,postgresql,pgsql}/plpgsql.so");
    glob_t found = {0};
    const char *directory = glob(pattern, GLOB_BRACE, NULL, &found) == 0
                                ? dirname(arena_strdup(arena, found.gl_pathv[0]))
                                : NULL;

    globfree(&found);
    return directory;
}

/* As PostgreSQL resolves the name. */
static bool has_library(struct arena *arena, const char *directory, const char *name)
{
    static const char macro[] = "$libdir/";

    if (strncmp(name, macro, strlen(macro)) == 0)
        name += strlen(macro);
    const char *path = name[0] == '/' ? name : arena_printf(arena, "%s/%s", directory, name);
    return access(path, F_OK) == 0 || access(arena_printf(arena, "%s.so", path), F_OK) == 0;
}

/* The name comes from a database, so root must not take it as a path. */
static bool has_locale(const char *name)
{
    locale_t locale =
        strchr(name, '/') == NULL ? newlocale(LC_COLLATE_MASK | LC_CTYPE_MASK, name, NULL) : NULL;

    if (locale == NULL)
        return false;
    freelocale(locale);
    return true;
}

enum status archive_needs(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_needs_request *request = call->request;

    if (!call->session->has_database)
        return error_set(err, STATUS_INVALID, "archive.needs: the session has no database");
    const char *directory = library_directory(arena, call->session);
    struct archive_needs_reply reply = {
        .server_problem = program_problem(arena, call, "postgres"),
        .missing_locales.items = schema_no_items,
        .missing_libraries.items = directory != NULL ? schema_no_items : NULL,
        .lacks_icu = lacks_icu(arena, call),
        .locale_sources = access("/usr/share/i18n/locales/en_US", F_OK) == 0,
        .apt = access("/etc/debian_version", F_OK) == 0};

    if (reply.server_problem == NULL)
        reply.server_problem = program_problem(arena, call, "pg_controldata");
    EACH (name, request->locales)
        if (!has_locale(*name))
            LIST_ADD(arena, reply.missing_locales, *name);
    EACH (name, request->libraries)
        if (directory != NULL && !has_library(arena, directory, *name))
            LIST_ADD(arena, reply.missing_libraries, *name);
    *ret_result = JSON_FROM(archive_needs_reply, &reply);
    return STATUS_OK;
}
