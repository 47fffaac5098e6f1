/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * Backups and restores of a server with tablespaces, through WAL-G, its stand-in and pgBackRest.
 * The server runs on the restoring host, so a restore that strays meets its files.
 */
#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agents/postgres/copy/data_layout.h"
#include "agents/postgres/copy/replace.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

#define TEXT(...) arena_printf(arena, __VA_ARGS__)
#define HOME "/tmp/site"
#define EXTRA HOME "/volume/extra" /* the volume is root's */
#define COPY HOME "/ordeal-restored"
#define LISTING "find " HOME "/volume %s/pg_tblspc -printf '%%p %%C@\\n' 2>&1 | sort"
#define SUCCEEDS(call) ck_assert_msg((call) == STATUS_OK, "%s\n%s", problem.message, problem.detail)

static const char *tool, *program;
static struct arena *arena;
static struct throwaway server;
static struct archive_use use;
static struct session session;
static struct error problem;

static const char *sql(const char *statement)
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    PGresult *result = PQexec(connection, statement);

    ck_assert_msg(PQresultErrorMessage(result)[0] == '\0', "%s", PQresultErrorMessage(result));
    const char *value = arena_strdup(arena, PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");
    PQclear(result);
    return value;
}

static enum status ask(void *argument, struct arena *into, json_t *argv, const char **ret_text,
                       struct error *err)
{
    OWNED_RESULT struct process_result result = {0};
    enum status status = postgres_run(&session, json_argv(arena, json_own(arena, argv)), NULL,
                                      deadline_in_ms(60000), &result, err);

    (void) argument;
    if (status == STATUS_OK)
        *ret_text = arena_strdup(into, buffer_text(&result.output));
    return status;
}

static const char *output_of(const char *const *argv)
{
    const char *text = NULL;

    SUCCEEDS(ask(NULL, arena, archiver_argv(argv, &use), &text, &problem));
    return text;
}

static enum status call(const char *method, json_t *params, json_t **ret_result)
{
    const struct method_call asked = {.session = &session,
                                      .params = json_own(arena, params),
                                      .deadline_ns = deadline_in_ms(180000)};
    json_t *result = NULL;

    error_clear(&problem);
    json_object_set_new(params, "run", json_string("r"));
    enum status status = direct_call(method_find(method), asked, &result, &problem);
    if (result != NULL)
        json_own(arena, result);
    if (ret_result != NULL)
        *ret_result = result;
    return status;
}

static bool is(const char *name)
{
    return strcmp(tool, name) == 0;
}

static void configure(const char *lines)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);

    use.archiver->write_config(&(struct archive_site){.files = HOME "/archive",
                                                      .data = server.data,
                                                      .socket = server.folder,
                                                      .user = "postgres",
                                                      .stanza = "main",
                                                      .port = THROWAWAY_PORT},
                               &text);
    buffer_puts(&text, lines);
    SUCCEEDS(postgres_write_file(&session, use.config, buffer_text(&text), text.length, &problem));
}

static void setup(void)
{
    arena = arena_new();
    throwaway_start(&server);
    must_shell("rm -rf " HOME "; install -d -o postgres " HOME " " HOME "/archive; mkdir " HOME
               "/volume " HOME "/spool; install -m 755 %s " HOME "/archiver",
               program);
    const struct archiver *archiver = archiver_find(is("stand-in") ? "wal-g" : tool);
    use = (struct archive_use){.archiver = archiver,
                               .program = HOME "/archiver",
                               .config = TEXT(HOME "/%s", archiver->config_name),
                               .stanza = "main",
                               .data = server.data};
    json_t *archive =
        json_pack("{s:s, s:b, s:b}", "config", use.config, "ignores_pgoptions",
                  archiver->ignores_pgoptions, "stages_tablespaces", archiver->stages_tablespaces);
    session = (struct session){.run = "r",
                               .node = "n1",
                               .spool = HOME "/spool",
                               .address = server.folder,
                               .archive = json_own(arena, archive),
                               .database = {.version = test_postgres_version(),
                                            .port = THROWAWAY_PORT,
                                            .data = server.data,
                                            .bin = test_postgres_bin(),
                                            .owner = "postgres",
                                            .superuser = "postgres"}};
    configure("");
    if (archiver->open != NULL)
        output_of(archiver->open);
    /* pgBackRest looks for its name there */
    sql(TEXT("ALTER SYSTEM SET archive_command = $$%s # %s$$",
             archiver_command(arena, archiver->archive_command, &use), tool));
    sql("SELECT pg_reload_conf()");
}

/* A server that is killed leaves its archive_command behind, which writes to pg_wal. */
static void stop_server(void)
{
    pid_t postmaster = pg_postmaster(server.data);

    if (postmaster > 0)
        kill(postmaster, SIGINT);
    while (pg_postmaster(server.data) != 0)
        usleep(5000);
}

static void teardown(void)
{
    stop_server();
    throwaway_stop(&server);
    arena_free(arena);
}

static void add_tablespace(const char *name, const char *location)
{
    if (location[0] != '\0')
        must_shell("install -d -o postgres '%s'", location);
    else
        must_shell("echo allow_in_place_tablespaces=on >>%s/postgresql.conf", server.data);
    sql("SELECT pg_reload_conf()");
    while (location[0] == '\0' && strcmp(sql("SHOW allow_in_place_tablespaces"), "on") != 0)
        usleep(5000);
    sql(TEXT("CREATE TABLESPACE %s LOCATION '%s'", name, location));
    sql(TEXT("CREATE TABLE %s (i int PRIMARY KEY USING INDEX TABLESPACE %s) TABLESPACE %s", name,
             name, name));
    sql(TEXT("INSERT INTO %s SELECT generate_series(1, 1000)", name));
}

static enum status try_backup(void)
{
    return call("archive.backup",
                json_pack("{s:o}", "argv", archiver_argv(use.archiver->backup, &use)), NULL);
}

static void back_up(void)
{
    json_t *backups = json_own(arena, json_array());

    SUCCEEDS(try_backup());
    use.archiver->read_list(json_own(arena, json_loads(output_of(use.archiver->list), 0, NULL)),
                            backups);
    use.backup = json_text(archiver_newest(backups, 1), "name", NULL);
    ck_assert_ptr_nonnull(use.backup);
}

static void archive_and_stop(void)
{
    sql("SELECT txid_current()"); /* so that there is a segment to finish */
    const char *last = sql("SELECT pg_walfile_name(pg_switch_wal())");

    while (strcmp(sql("SELECT last_archived_wal FROM pg_stat_archiver"), last) < 0)
        usleep(20000);
    stop_server();
}

/* Whatever its result, it changes nothing at the original paths, and leaves nothing. */
static enum status restore(json_t **ret_result)
{
    struct archive_use aside = use;

    aside.data = COPY;
    json_t *params = json_pack("{s:i, s:s, s:b, s:s}", "within_ms", 180000, "data", COPY, "examine",
                               1, "restore_command",
                               archiver_command(arena, use.archiver->restore_command, &aside));
    SUCCEEDS(archiver_fetch_aside(&aside, &(struct archiver_asker){ask, NULL}, params, &problem));
    must_shell(LISTING " >" HOME "/before", server.data);
    enum status status = call("archive.restore", params, ret_result);
    must_shell(LISTING " | diff " HOME "/before - >&2", server.data);
    must_shell("! ls -d " COPY "* >&2");
    return status;
}

/* amcheck reads every table and index, and the new backup every file. */
static void restores(void)
{
    json_t *result = NULL;

    SUCCEEDS(restore(&result));
    for (size_t i = 0; i < 3; i++) {
        const json_t *one = json_array_get(json_object_get(result, "examined"), i);
        ck_assert_msg(json_flag(one, "ok", false), "%s", json_dumps(one, 0));
    }
}

START_TEST(beside_the_original)
{
    add_tablespace("extra", EXTRA);
    add_tablespace("spaced", HOME "/volume/a b=c");
    back_up();
    sql("INSERT INTO extra VALUES (0)");
    archive_and_stop();
    restores();
}
END_TEST

START_TEST(on_a_node_without_these_paths)
{
    add_tablespace("extra", EXTRA);
    back_up();
    archive_and_stop();
    must_shell("rm -r " HOME "/volume/* %s", server.data);
    restores();
}
END_TEST

START_TEST(inside_the_data_directory_and_in_place)
{
    must_shell("install -d -o postgres %s/more", server.data);
    add_tablespace("inside", TEXT("%s/more/inside", server.data));
    add_tablespace("in_place", "");
    if (is("pgbackrest")) {
        ck_assert_int_eq(try_backup(), STATUS_FAILED);
        ck_assert_msg(strstr(problem.message, "pg_tblspc") != NULL, "%s", problem.message);
        return;
    }
    back_up();
    add_tablespace("later", "");
    archive_and_stop();
    restores();
}
END_TEST

START_TEST(dropped_after_the_backup)
{
    add_tablespace("extra", EXTRA);
    back_up();
    sql("DROP TABLE extra");
    sql("DROP TABLESPACE extra");
    archive_and_stop();
    restores();
}
END_TEST

START_TEST(created_after_the_backup)
{
    back_up();
    add_tablespace("extra", EXTRA);
    archive_and_stop();
    ck_assert_int_eq(restore(NULL), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(problem.message, EXTRA) != NULL, "%s", problem.message);
    ck_assert_ptr_nonnull(strstr(problem.hint, "later base backup"));
}
END_TEST

START_TEST(a_delta_of_a_backup_with_other_tablespaces)
{
    if (!is("wal-g"))
        return;
    configure("WALG_DELTA_MAX_STEPS: 3\n");
    add_tablespace("extra", EXTRA);
    add_tablespace("old", HOME "/volume/old");
    back_up();
    sql("DROP TABLE old");
    sql("DROP TABLESPACE old");
    must_shell("rmdir " HOME "/volume/old");
    add_tablespace("young", HOME "/volume/young");
    sql("INSERT INTO extra VALUES (0)");
    back_up();
    ck_assert_ptr_nonnull(strstr(use.backup, "_D_"));
    archive_and_stop();
    restores();
    configure("WALG_USE_REVERSE_UNPACK: true\n");
    restores();
}
END_TEST

START_TEST(a_backup_in_a_failover_storage)
{
    if (!is("wal-g"))
        return;
    add_tablespace("extra", EXTRA);
    back_up();
    archive_and_stop();
    must_shell("cd " HOME "; install -d -o postgres second; mv archive/basebackups_005 second");
    configure("WALG_FAILOVER_STORAGES: { second: { WALG_FILE_PREFIX: " HOME "/second } }\n");
    restores();
}
END_TEST

START_TEST(the_latest_backup_without_its_name)
{
    add_tablespace("extra", EXTRA);
    back_up();
    archive_and_stop();
    use.backup = use.archiver->latest;
    restores();
}
END_TEST

START_TEST(a_damaged_description_of_a_backup_is_a_failure)
{
    if (use.archiver->find_places == NULL)
        return;
    back_up();
    must_shell("truncate -s 5 " HOME "/archive/basebackups_005/*.json");
    ck_assert_int_eq(archiver_fetch_aside(&use, &(struct archiver_asker){ask, NULL},
                                          json_own(arena, json_object()), &problem),
                     STATUS_FAILED);
    ck_assert_msg(strstr(problem.message, "is not JSON") != NULL, "%s", problem.message);
}
END_TEST

START_TEST(mappings_in_the_configuration_are_not_followed)
{
    if (!is("pgbackrest"))
        return;
    add_tablespace("extra", EXTRA);
    must_shell("cd " HOME "/volume; install -d -o postgres etc; mv %s/postgresql.conf etc; ln -s "
               "$PWD/etc/postgresql.conf %s",
               server.data, server.data);
    back_up();
    archive_and_stop();
    configure("tablespace-map=extra=" EXTRA "\nlink-all=y\ndelta=y\n");
    restores();
}
END_TEST

START_TEST(a_link_to_the_original_is_refused)
{
    json_t *params =
        json_pack("{s:i, s:s, s:s, s:[s, s, s, s]}", "within_ms", 180000, "restore_command",
                  "false", "data", COPY, "argv", "cp", "-aT", server.data, COPY);

    add_tablespace("extra", EXTRA);
    archive_and_stop();
    ck_assert_int_eq(call("archive.restore", params, NULL), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(problem.message, EXTRA ", outside") != NULL, "%s", problem.message);
}
END_TEST

/* ---- in place, as after a disaster and for `rebuild: archive` ---- */

static void record_layout(struct data_layout *layout)
{
    SUCCEEDS(data_layout_read(arena, &session, layout, &problem));
    SUCCEEDS(data_layout_record(layout, &problem));
}

static void comes_back(const char *location, const char *data)
{
    struct data_layout layout;

    setenv("WALG_DOWNLOAD_CONCURRENCY", "1", 1); /* a prefetch would outlive the server */
    add_tablespace("extra", location);
    back_up();
    sql("INSERT INTO extra VALUES (0)");
    archive_and_stop();
    must_shell("[ %s = %s ] || mv %s %s", server.data, data, server.data, data);
    snprintf(server.data, sizeof server.data, "%s", data);
    record_layout(&layout);
    must_shell("rm -r %s", server.data);
    SUCCEEDS(call("postgres.restore",
                  json_pack("{s:o, s:s}", "argv", archiver_argv(use.archiver->fetch, &use),
                            "restore_command",
                            archiver_command(arena, use.archiver->restore_command, &use)),
                  NULL));
    throwaway_restart(&server);
    while (strcmp(sql("SELECT pg_is_in_recovery()"), "t") == 0)
        usleep(20000);
    ck_assert_str_eq(sql("SELECT count(*) FROM extra"), "1001");
    ck_assert_str_eq(sql("SELECT max(pg_tablespace_location(oid)) FROM pg_tablespace"), location);
}

START_TEST(a_member_gets_its_tablespace_back)
{
    comes_back(EXTRA, TEXT("%s", server.data));
}
END_TEST

START_TEST(so_does_one_with_another_data_directory)
{
    if (use.archiver->stages_tablespaces)
        comes_back(EXTRA, TEXT("%s/other", server.folder));
}
END_TEST

START_TEST(a_member_gets_back_a_tablespace_in_its_data_directory)
{
    if (!is("pgbackrest"))
        comes_back(TEXT("%s/extra", server.data), TEXT("%s", server.data));
}
END_TEST

static enum status copy_nothing(void *argument, struct error *err)
{
    (void) argument;
    return error_set(err, STATUS_FAILED, "the copy was begun");
}

START_TEST(nothing_is_deleted_if_the_tablespace_cannot_be_staged)
{
    struct data_layout layout;

    if (!use.archiver->stages_tablespaces)
        return;
    ck_assert_int_eq(mount("tmpfs", HOME "/volume", "tmpfs", 0, "size=8t,mode=755"), 0);
    add_tablespace("extra", EXTRA);
    const char *oid = sql("SELECT max(oid) FROM pg_tablespace");
    json_t *source = json_pack("{s:{s:{s:s, s:I}}}", "tablespaces", oid, "location", EXTRA, "bytes",
                               (json_int_t) 1 << 42);
    archive_and_stop();
    record_layout(&layout);
    enum status status = replace_data(&(struct replacement){.layout = &layout,
                                                            .source = json_own(arena, source),
                                                            .from_archive = true,
                                                            .copy = copy_nothing},
                                      &problem);
    ck_assert_int_eq(umount(HOME "/volume"), 0);
    ck_assert_msg(status == STATUS_REFUSED, "%s", problem.message);
    must_shell("test -f %s/PG_VERSION", server.data);
}
END_TEST

/* ---- the sessions of a backup ---- */

static void set_limits(void)
{
    sql("ALTER ROLE postgres SET default_transaction_isolation = serializable;"
        "ALTER ROLE postgres SET default_transaction_read_only = on;"
        "ALTER ROLE postgres SET lock_timeout = 1;"
        "ALTER ROLE postgres SET statement_timeout = 1");
}

START_TEST(a_backup_overrides_the_limits_of_its_role)
{
    if (test_postgres_version() >= 14)
        sql("ALTER ROLE postgres SET idle_session_timeout = 100");
    set_limits();
    back_up();
    must_shell("! ls %s/*.pg_service.conf", server.folder);
}
END_TEST

START_TEST(a_service_of_its_own_is_kept_and_the_error_quoted)
{
    if (!is("wal-g"))
        return;
    must_shell("printf '[own]\\noptions=-c statement_timeout=1\\n' >" HOME "/services");
    configure("PGSERVICE: own\nPGSERVICEFILE: " HOME "/services\n");
    ck_assert_int_eq(try_backup(), STATUS_FAILED);
    ck_assert_msg(strstr(problem.message, "due to statement timeout") != NULL, "%s",
                  problem.message);
}
END_TEST

static int run_with(const char *name, const char *path)
{
    const TTest *const tests[] = {beside_the_original,
                                  on_a_node_without_these_paths,
                                  inside_the_data_directory_and_in_place,
                                  dropped_after_the_backup,
                                  created_after_the_backup,
                                  the_latest_backup_without_its_name,
                                  a_delta_of_a_backup_with_other_tablespaces,
                                  a_backup_in_a_failover_storage,
                                  a_damaged_description_of_a_backup_is_a_failure,
                                  mappings_in_the_configuration_are_not_followed,
                                  a_link_to_the_original_is_refused,
                                  a_member_gets_its_tablespace_back,
                                  so_does_one_with_another_data_directory,
                                  a_member_gets_back_a_tablespace_in_its_data_directory,
                                  nothing_is_deleted_if_the_tablespace_cannot_be_staged,
                                  a_backup_overrides_the_limits_of_its_role,
                                  a_service_of_its_own_is_kept_and_the_error_quoted};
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
    return run_suite(name, 200, setup, teardown, tests, sizeof tests / sizeof tests[0]);
}

int main(void)
{
    const char *why = throwaway_isolate();
    OWNED_MEMORY char *stand_in = realpath("tests/doubles/wal-g", NULL);

    if (why != NULL)
        return run_suite_unless(why, "tablespaces", 1, NULL, NULL, NULL, 0);
    return run_with("stand-in", stand_in) | run_with("wal-g", "wal-g") |
           run_with("pgbackrest", "pgbackrest");
}
