/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Ordeal's calls of the real pgBackRest, for a real server, in the layouts that people use. */
#include <stdcountof.h>
#include <string.h>

#include "agents/postgres/copy/pending_wal.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

#define ETC "/tmp/it's 100%p $(etc)" /* as hard on a shell as a path can be */
#define REPOSITORY "/tmp/repository"

static struct throwaway server;
static struct arena *arena;
static struct archive_use use;
static struct error err;
static const char *etc; /* quoted */

static enum status call(const char *const *words, json_t **ret_answer)
{
    OWNED_JSON json_t *argv = archiver_argv(words, &use);
    OWNED_RESULT struct process_result result = {0};
    const struct process_spec spec = {
        .argv = json_argv(arena, argv), .user = "postgres", .timeout_ms = 60000};
    enum status status = process_run(&spec, &result, &err);

    if (ret_answer != NULL)
        *ret_answer = json_loads(buffer_text(&result.output), 0, NULL);
    return status;
}

static void must_call(const char *const *words, json_t **ret_answer)
{
    ck_assert_msg(call(words, ret_answer) == STATUS_OK, "%s", err.message);
}

static void say(const char *sql)
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);

    ck_assert_msg(pg_query(connection, sql, INT64_MAX, NULL, &err) == STATUS_OK, "%s", err.message);
}

/* The stanza and the repository are in conf.d only. */
static void setup(void)
{
    arena = arena_new();
    etc = quote_shell(arena, ETC);
    throwaway_start(&server);
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    use = (struct archive_use){.archiver = archiver_find("pgbackrest"),
                               .program = "pgbackrest",
                               .config = ETC "/pgbackrest.conf",
                               .stanza = "Shop_1",
                               .data = server.data};
    must_shell(
        "rm -rf %s " REPOSITORY "; install -d -o postgres " REPOSITORY "; mkdir -p %s/conf.d;"
        " cd %s; printf '[global]\\nlog-level-file=off\\nstart-fast=y\\ncompress-type=lz4\\n'"
        " >pgbackrest.conf; printf '[Shop_1]\\nrepo1-path=" REPOSITORY
        "\\npg1-path=%s\\npg1-socket-path=%s\\n' >conf.d/shop.conf; chmod -R a+rX .",
        etc, etc, etc, server.data, PQhost(connection));
    must_call(use.archiver->open, NULL);
}

static void teardown(void)
{
    throwaway_stop(&server);
    arena_free(arena);
}

static enum status list(size_t *ret_count)
{
    OWNED_JSON json_t *answer = NULL, *backups = json_array();

    must_call(use.archiver->list, &answer);
    use.archiver->read_list(answer, backups);
    *ret_count = json_array_size(backups);
    return use.archiver->check_list(answer, &err);
}

static void expect_backups(size_t expected)
{
    size_t count = 0;

    ck_assert_msg(list(&count) == STATUS_OK, "%s", err.message);
    ck_assert_uint_eq(count, expected);
}

static void expect_no_list(const char *words)
{
    size_t count = 0;

    ck_assert_int_eq(list(&count), STATUS_UNREACHABLE);
    ck_assert_msg(strstr(err.message, words) != NULL, "%s", err.message);
}

static const char *push_command(void)
{
    return archiver_command(arena, use.archiver->archive_command, &use);
}

/* The backup ends only when the server's archive_command has worked. */
START_TEST(included_files_are_read)
{
    say(arena_printf(arena, "ALTER SYSTEM SET archive_command = %s",
                     quote_literal(arena, push_command())));
    say("SELECT pg_reload_conf()");
    expect_backups(0);
    must_call(use.archiver->backup, NULL);
    expect_backups(1);
    must_shell("cd %s; mv conf.d stanzas; mv pgbackrest.conf other.conf", etc);
    use.config = ETC "/other.conf";
    expect_no_list("missing stanza path");
    use.includes = ETC "/stanzas";
    expect_backups(1);
}

START_TEST(an_unreadable_repository_is_not_an_empty_one)
{
    must_shell("chmod 0 " REPOSITORY "/backup");
    expect_no_list("Permission denied");
    must_shell("cd " REPOSITORY "; chmod 750 backup; for f in backup/*/backup.info*; do"
               " echo junk >$f; done");
    expect_no_list("unable to load info file");
}

/* The ssh command is `false`: from 2.55 on, that is what fails. */
START_TEST(a_repository_host_is_explained)
{
    must_shell("printf 'repo1-host=localhost\\ncmd-ssh=/bin/false\\n' >>%s/pgbackrest.conf", etc);
    ck_assert_int_eq(call(use.archiver->backup, NULL), STATUS_FAILED);
    use.archiver->advise(&err);
    bool refused = strstr(err.message, "must be run on the repository host") != NULL;
    ck_assert_msg(refused || strstr(err.message, "remote-0") != NULL, "%s", err.message);
    ck_assert_int_eq(strstr(err.hint, "2.55") != NULL, refused);
    expect_no_list("terminated unexpectedly");
}

/* The library fails, as it has no directory; the command, which it overrides, would store nothing.
 */
START_TEST(what_a_library_left_is_pushed_by_the_archiver)
{
    OWNED_JSON json_t *archive = json_pack("{s:s}", "push", push_command());
    char bin[256] = "";
    struct session session = {.run = "r",
                              .node = "n1",
                              .database = {.data = server.data, .bin = bin, .owner = "postgres"}};
    OWNED_PG PGconn *connection = throwaway_connect(&server);

    ck_assert_int_eq(pg_query_text(connection,
                                   "SELECT setting FROM pg_config WHERE name = 'BINDIR'", INT64_MAX,
                                   bin, sizeof bin, NULL),
                     STATUS_OK);
    say("ALTER SYSTEM SET archive_command = 'true'");
    say("ALTER SYSTEM SET archive_library = 'basic_archive'");
    must_shell("runuser -u postgres -- %s/pg_ctl -s -w -D %s stop", bin, server.data);
    throwaway_restart(&server);
    say("CREATE TABLE t(); SELECT pg_switch_wal()");
    must_shell("runuser -u postgres -- %s/pg_ctl -s -w -D %s -m immediate stop", bin, server.data);

    OWNED_ARENA struct arena *paths = arena_new();
    struct pending_wal left;
    ck_assert_int_eq(
        pending_wal_save(paths, &session, (struct wal_push){0}, INT64_MAX, &left, NULL), STATUS_OK);
    ck_assert_int_eq(left.archived, 0);
    ck_assert_int_ge(left.left, 1);
    must_shell("cd %s && for f in *; do cmp $f %s/pg_wal/$f || exit; done", left.kept_in,
               server.data);
    session.archive = archive;
    ck_assert_int_eq(
        pending_wal_save(paths, &session, (struct wal_push){0}, INT64_MAX, &left, NULL), STATUS_OK);
    ck_assert_int_ge(left.archived, 1);
    ck_assert_int_eq(left.left, 0);
    must_shell("[ $(find " REPOSITORY "/archive -name '*.lz4' | wc -l) = %d ]", left.archived);
}

int main(void)
{
    const TTest *const tests[] = {
        included_files_are_read, an_unreadable_repository_is_not_an_empty_one,
        a_repository_host_is_explained, what_a_library_left_is_pushed_by_the_archiver};

    return run_suite_unless(throwaway_isolate(), "pgbackrest", 120, setup, teardown, tests,
                            countof(tests));
}
