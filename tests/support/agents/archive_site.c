/* SPDX-License-Identifier: MIT */
#include "tests/support/agents/archive_site.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/suite.h"

struct test_site site;
static const char *tool, *program;

const char *site_sql(const char *statement)
{
    OWNED_PG PGconn *connection = throwaway_connect(&site.server);
    PGresult *result = PQexec(connection, statement);

    ck_assert_msg(PQresultErrorMessage(result)[0] == '\0', "%s", PQresultErrorMessage(result));
    const char *value =
        arena_strdup(site.arena, PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");
    PQclear(result);
    return value;
}

enum status site_ask(void *, struct arena *into, json_t *argv, const char **ret_text,
                     struct error *err)
{
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        postgres_run(&site.session, json_argv(site.arena, json_own(site.arena, argv)), NULL,
                     deadline_in_ms(180000), &result, err);

    if (status == STATUS_OK)
        *ret_text = arena_strdup(into, buffer_text(&result.output));
    return status;
}

static const char *output_of(const char *const *argv)
{
    const char *text = NULL;

    SUCCEEDS(site_ask(NULL, site.arena, archiver_argv(argv, &site.use), &text, &site.problem));
    return text;
}

enum status site_call(const char *method, json_t *params, json_t **ret_result)
{
    const struct method_call asked = {.session = &site.session,
                                      .params = json_own(site.arena, params),
                                      .deadline_ns = deadline_in_ms(180000)};
    json_t *result = NULL;

    error_clear(&site.problem);
    json_object_set_new(params, "run", json_string("r"));
    enum status status = direct_call(method_find(method), asked, &result, &site.problem);
    if (result != NULL)
        json_own(site.arena, result);
    if (ret_result != NULL)
        *ret_result = result;
    return status;
}

bool site_is(const char *name)
{
    return strcmp(tool, name) == 0;
}

void site_configure(const char *lines)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);

    site.use.archiver->write_config(&(struct archive_site){.files = HOME "/archive",
                                                           .data = site.server.data,
                                                           .socket = site.server.folder,
                                                           .user = "postgres",
                                                           .stanza = "main",
                                                           .port = THROWAWAY_PORT},
                                    &text);
    buffer_puts(&text, lines);
    SUCCEEDS(postgres_write_file(&site.session, site.use.config, buffer_text(&text), text.length,
                                 &site.problem));
}

static void setup(void)
{
    site.arena = arena_new();
    throwaway_start(&site.server);
    must_shell("rm -rf " HOME "; install -d -o postgres " HOME " " HOME "/archive; mkdir " HOME
               "/volume " HOME "/spool; install -m 755 %s " HOME "/archiver",
               program);
    const struct archiver *archiver = archiver_find(site_is("stand-in") ? "wal-g" : tool);
    site.use = (struct archive_use){.archiver = archiver,
                                    .program = HOME "/archiver",
                                    .config = TEXT(HOME "/%s", archiver->config_name),
                                    .stanza = "main",
                                    .data = site.server.data};
    json_t *archive =
        json_pack("{s:s, s:b, s:b}", "config", site.use.config, "ignores_pgoptions",
                  archiver->ignores_pgoptions, "stages_tablespaces", archiver->stages_tablespaces);
    site.session = (struct session){.run = "r",
                                    .node = "n1",
                                    .spool = HOME "/spool",
                                    .address = site.server.folder,
                                    .archive = json_own(site.arena, archive),
                                    .database = {.version = test_postgres_version(),
                                                 .port = THROWAWAY_PORT,
                                                 .data = site.server.data,
                                                 .bin = test_postgres_bin(),
                                                 .owner = "postgres",
                                                 .superuser = "postgres"}};
    site_configure("");
    if (archiver->open != NULL)
        output_of(archiver->open);
    /* pgBackRest looks for its name there */
    site_sql(TEXT("ALTER SYSTEM SET archive_command = $$%s # %s$$",
                  archiver_command(site.arena, archiver->archive_command, &site.use), tool));
    site_sql("SELECT pg_reload_conf()");
}

/* A server that is killed leaves its archive_command behind, which writes to pg_wal. */
static void stop_server(void)
{
    pid_t postmaster = pg_postmaster(site.server.data);

    if (postmaster > 0)
        kill(postmaster, SIGINT);
    while (pg_postmaster(site.server.data) != 0)
        usleep(5000);
}

static void teardown(void)
{
    stop_server();
    throwaway_stop(&site.server);
    arena_free(site.arena);
}

void site_add_tablespace(const char *name, const char *location)
{
    if (location[0] != '\0')
        must_shell("install -d -o postgres '%s'", location);
    else
        must_shell("echo allow_in_place_tablespaces=on >>%s/postgresql.conf", site.server.data);
    site_sql("SELECT pg_reload_conf()");
    while (location[0] == '\0' && strcmp(site_sql("SHOW allow_in_place_tablespaces"), "on") != 0)
        usleep(5000);
    site_sql(TEXT("CREATE TABLESPACE %s LOCATION '%s'", name, location));
    site_sql(TEXT("CREATE TABLE %s (i int PRIMARY KEY USING INDEX TABLESPACE %s) TABLESPACE %s",
                  name, name, name));
    site_sql(TEXT("INSERT INTO %s SELECT generate_series(1, 1000)", name));
}

enum status site_try_backup(void)
{
    return site_call(
        "archive.backup",
        json_pack("{s:o}", "argv", archiver_argv(site.use.archiver->backup, &site.use)), NULL);
}

void site_back_up(void)
{
    json_t *backups = json_own(site.arena, json_array());

    SUCCEEDS(site_try_backup());
    site.use.archiver->read_list(
        json_own(site.arena, json_loads(output_of(site.use.archiver->list), 0, NULL)), backups);
    site.use.backup = json_text(archiver_newest(backups, 1), "name", NULL);
    ck_assert_ptr_nonnull(site.use.backup);
}

void site_archive_and_stop(void)
{
    site_sql("SELECT txid_current()"); /* so that there is a segment to finish */
    const char *last = site_sql("SELECT pg_walfile_name(pg_switch_wal())");

    while (strcmp(site_sql("SELECT last_archived_wal FROM pg_stat_archiver"), last) < 0)
        usleep(20000);
    stop_server();
}

enum status site_restore(bool examine, json_t **ret_result)
{
    struct archive_use aside = site.use;

    aside.data = COPY;
    OWNED_JSON json_t *params =
        json_pack("{s:i, s:s, s:b, s:s}", "within_ms", 180000, "data", COPY, "examine", examine,
                  "restore_command",
                  archiver_command(site.arena, site.use.archiver->restore_command, &aside));
    TRY(archiver_fetch_aside(&aside, &(struct archiver_asker){site_ask, NULL}, params,
                             &site.problem));
    return site_call("archive.restore", json_incref(params), ret_result);
}

const char *site_shell(const char *command)
{
    const char *script = TEXT("export PATH=%s:$PATH PGHOST=%s; cd " HOME "; %s",
                              test_postgres_bin(), site.server.folder, command);
    const char *text = NULL;

    SUCCEEDS(site_ask(NULL, site.arena, json_pack("[s, s, s]", "bash", "-ec", script), &text,
                      &site.problem));
    return text;
}

enum status site_restore_member(const char *method, json_t **ret_result)
{
    const struct archiver *archiver = site.use.archiver;
    json_t *params = json_pack("{s:o, s:i, s:s}", "argv", archiver_argv(archiver->fetch, &site.use),
                               "missing", archiver->missing, "restore_command",
                               archiver_command(site.arena, archiver->restore_command, &site.use));

    site.session.is_database = true;
    if (strcmp(method, "archive.trial") == 0)
        json_object_update_new(params,
                               json_pack("{s:s, s:i, s:b, s:s}", "folder", COPY, "bytes", 1,
                                         "preload", 0, "last_segment", "0000000100000000000000FF"));
    return site_call(method, params, ret_result);
}

void site_expect_failure(enum status status, const char *what)
{
    const char *message = site.problem.message;

    ck_assert_msg(status == STATUS_FAILED && strstr(message, what) != NULL &&
                      strstr(message, site.use.backup) != NULL,
                  "%s, not %s: %s", status_name(status), what, message);
}

int site_run(const char *name, const char *path, double timeout_s, const TTest *const *tests,
             size_t count)
{
    OWNED_RESULT struct process_result found = {0};
    const char *argv[] = {"which", path, NULL};

    if (process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, &found, NULL) !=
        STATUS_OK) {
        printf("not run: %s is not installed\n", name);
        return 0;
    }
    found.output.data[strcspn(found.output.data, "\n")] = '\0';
    tool = name;
    program = found.output.data;
    return run_suite(name, timeout_s, setup, teardown, tests, count);
}
