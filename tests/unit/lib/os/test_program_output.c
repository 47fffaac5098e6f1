/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The error of a program that failed reaches the message, and its output the keeper. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/os/program_error.h"
#include "lib/os/program_output.h"
#include "tests/support/suite.h"

static struct buffer kept;
static struct error err;

static void keep(void *argument, const char *text)
{
    buffer_puts(argument, text);
}

static const char *const *secrets(void *, struct arena *)
{
    static const char *const known[] = {"open sesame", NULL};

    return known;
}

static void setup(void)
{
    kept = BUFFER(1024 * 1024);
    program_output_keeper((struct program_keeper){keep, secrets, &kept});
}

static void teardown(void)
{
    buffer_done(&kept);
}

static enum status run(const char *script, struct error *error)
{
    const char *const argv[] = {"sh", "-c", script, NULL};

    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = 50000}, NULL, error);
}

START_TEST(the_error_is_found_wherever_it_is)
{
    static const char *const cases[][2] = {
        {"pg_basebackup: error: directory \"/ts\" exists but is not empty\n"
         "pg_basebackup: removing contents of data directory \"/data\"",
         "pg_basebackup: error: directory \"/ts\" exists but is not empty"},
        {"pg_rewind: connected\npg_rewind: error: connection refused\n\tIs the server "
         "running?\nend",
         "pg_rewind: error: connection refused; Is the server running?"},
        {"LOG:  starting\nLOG:  unrecognized configuration parameter \"x\"\n"
         "FATAL:  the database system is starting up\nFATAL:  file contains errors\n"
         "HINT:  Fix it.\nLOG:  database system is shut down",
         "LOG:  unrecognized configuration parameter \"x\"; FATAL:  file contains errors; "
         "HINT:  Fix it."},
        {"10/20 kB\r20/20 kB\rERROR: no space\nINFO: done", "ERROR: no space"},
        {"pg_basebackup: Fehler: kein Platz\npg_basebackup: entferne Datenverzeichnis",
         "pg_basebackup: Fehler: kein Platz; pg_basebackup: entferne Datenverzeichnis"},
        {"", ""},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_str_eq(program_error(arena, cases[i][0]), cases[i][1]);
}

START_TEST(an_error_on_stdout_counts)
{
    ck_assert_int_eq(run("echo 'P00  ERROR: [055]: no stanza'; echo aborted >&2; exit 55", &err),
                     STATUS_FAILED);
    ck_assert_str_eq(err.message, "sh exited with code 55: P00  ERROR: [055]: no stanza");
    ck_assert_str_eq(buffer_text(&kept),
                     "[ordeal] sh exited with code 55: P00  ERROR: [055]: no stanza\n"
                     "P00  ERROR: [055]: no stanza\naborted\n");
}

START_TEST(an_error_after_much_progress_is_not_lost)
{
    ck_assert_int_eq(
        run("exec >&2; echo begun; yes 'INFO: one more file has been copied to the storage' |"
            " head -n 50000; echo 'ERROR: disk full'; echo bye; exit 1",
            &err),
        STATUS_FAILED);
    ck_assert_str_eq(err.message, "sh exited with code 1: ERROR: disk full");
    ck_assert_ptr_nonnull(strstr(buffer_text(&kept), "\nbegun\n"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&kept), "bytes left out\n"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&kept), "ERROR: disk full\nbye\n"));
    ck_assert_uint_lt(kept.length, 40000);
}

START_TEST(of_many_errors_the_first_and_the_last_are_named)
{
    ck_assert_int_eq(run("seq -f 'error: number %g.' 500 >&2; kill -KILL $$", &err), STATUS_FAILED);
    ck_assert_ptr_nonnull(strstr(err.message, "signal 9: error: number 1.; "));
    ck_assert_ptr_nonnull(strstr(err.message, "number 500."));
}

START_TEST(secrets_reach_nothing)
{
    ck_assert_int_eq(
        run("echo 'error: open sesame; password=hunter2 WALG_LIBSODIUM_KEY=hunter2 end' >&2;"
            " echo s3://u:hunter2@host; exit 1",
            &err),
        STATUS_FAILED);
    const char *const texts[] = {err.message, err.detail, buffer_text(&kept)};

    for (size_t i = 0; i < countof(texts); i++)
        ck_assert_msg(strstr(texts[i], "hunter2") == NULL && strstr(texts[i], "sesame") == NULL &&
                          strstr(texts[i], "[redacted] end") != NULL,
                      "%s", texts[i]);
}

START_TEST(successes_and_expected_failures_are_not_kept)
{
    ck_assert_int_eq(run("echo error: none >&2", &err), STATUS_OK);
    ck_assert_int_eq(run("echo error: expected >&2; exit 1", NULL), STATUS_FAILED);
    ck_assert_uint_eq(kept.length, 0);
}

TEST_MAIN("program output", 60, setup, teardown, the_error_is_found_wherever_it_is,
          an_error_on_stdout_counts, an_error_after_much_progress_is_not_lost,
          of_many_errors_the_first_and_the_last_are_named, secrets_reach_nothing,
          successes_and_expected_failures_are_not_kept)
