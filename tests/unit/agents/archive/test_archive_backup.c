/* SPDX-License-Identifier: MIT */
/* tier: full */
/* archive.backup with WAL-G's own settings, on a server with an unusual socket. */
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define CONFIG "/tmp/wal-g.yaml"
#define BACKUPS(pattern) "$(ls /tmp/store/basebackups_005 | grep -c '" pattern "_sentinel')"

static struct throwaway server;

static void setup(void)
{
    throwaway_start(&server);
}

static void teardown(void)
{
    throwaway_stop(&server);
}

static void back_up(const char *const *argv, bool full)
{
    OWNED_JSON json_t *archive = json_pack("{s:s}", "config", CONFIG), *result = NULL;
    OWNED_JSON json_t *params =
        JSON_OF(archive_backup_request, .run = "r", .argv = texts_of_argv(argv), .full = full);
    struct session session = {.run = "r",
                              .node = "n1",
                              .address = server.folder,
                              .archive = archive,
                              .database = {.version = test_postgres_version(),
                                           .port = THROWAWAY_PORT,
                                           .data = server.data,
                                           .owner = "postgres",
                                           .superuser = "postgres"}};
    const struct method_call call = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(120000)};
    struct error error = {0};

    ck_assert(full == (json_object_get(params, "full") != NULL));
    ck_assert_msg(direct_call(method_find("archive.backup"), call, &result, &error) == STATUS_OK,
                  "%s\n%s", error.message, error.detail);
}

START_TEST(full_overrides_the_file_and_the_prefix)
{
    const char *const argv[] = {
        "env", "WALG_DELTA_MAX_STEPS=6", "wal-g", "--config", CONFIG, "backup-push", server.data,
        NULL};

    must_shell("install -d -o postgres /tmp/store; printf 'WALG_FILE_PREFIX: "
               "/tmp/store\nWALG_DELTA_MAX_STEPS: 6\n' >" CONFIG);
    back_up(argv, false);
    back_up(argv, false);
    must_shell("[ " BACKUPS("_D_.*") " = 1 ]");
    back_up(argv, true);
    must_shell("[ " BACKUPS("_D_.*") " = 1 ] && [ " BACKUPS("") " = 3 ]");
}
END_TEST

START_TEST(a_configured_address_is_kept)
{
    static const char *const cases[][2] = {
        {"", "[ $PGHOST:$PGPORT = $0:5432 ]"},
        {"# PGHOST: a, PGPORT: 1", "[ $PGHOST:$PGPORT = $0:5432 ]"},
        {"pghost: a", "[ $PGHOST:$PGPORT = :5432 ]"},
        {"export PGPORT=1", "[ $PGHOST:$PGPORT = $0: ]"},
        {"{\"PGHOST\": \"a#\", \"PGPORT\": 1}", "[ $PGHOST:$PGPORT = : ]"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        must_shell("echo '%s' >" CONFIG, cases[i][0]);
        back_up((const char *const[]){"sh", "-c", cases[i][1], server.folder, NULL}, false);
    }
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_configured_address_is_kept,
                                  full_overrides_the_file_and_the_prefix};
    const char *why = throwaway_isolate(), *argv[] = {"which", "wal-g", NULL};
    OWNED_RESULT struct process_result found = {0};
    bool has_wal_g = process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, &found,
                                 NULL) == STATUS_OK;

    if (!has_wal_g)
        puts("not run: wal-g is not installed");
    return run_suite_unless(why, "archive_backup", 200, setup, teardown, tests, has_wal_g ? 2 : 1);
}
