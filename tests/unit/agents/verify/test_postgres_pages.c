/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 70 s */
/* postgres.pages on a running primary and its standby. */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <sys/random.h>

#include "agents/verify/page_scan.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)

enum { PAGE = 8192, SEGMENT_BLOCKS = 131072, WAIT_MS = 60000 };

static struct postgres_fixture *fixture;

static const char *query(size_t server, const char *sql)
{
    return postgres_fixture_query(fixture, server, sql);
}

static void replay_checkpoint(void)
{
    query(0, "CHECKPOINT");
    postgres_fixture_wait(fixture, 1,
                          TEXT("SELECT pg_last_wal_replay_lsn() >= '%s'",
                               query(0, "SELECT pg_current_wal_flush_lsn()")),
                          "t");
}

static void up(void)
{
    fixture = postgres_fixture_new(2);
    query(0, "CREATE TABLE public.things AS SELECT n, repeat('x', 200) FROM generate_series(1, "
             "5000) AS n");
    replay_checkpoint();
    query(1, "CHECKPOINT");
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static const char *file_of(size_t server, const char *relation)
{
    return TEXT("%s/%s", fixture->servers[server].data,
                query(0, TEXT("SELECT pg_relation_filepath('%s')", relation)));
}

static const json_t *expect(size_t server, int64_t bad, const char *first)
{
    const json_t *reply =
        json_own(fixture->arena, postgres_fixture_call(fixture, server, "postgres.pages", NULL));
    const char *problem = json_string_value(json_array_get(json_object_get(reply, "problems"), 0));

    problem = problem != NULL ? problem : "";
    ck_assert_msg(json_number(reply, "bad", -1) == bad && strstr(problem, first) != NULL,
                  "n%zu has %d bad pages: %s", server + 1, (int) json_number(reply, "bad", -1),
                  problem);
    return reply;
}

static void expect_error(const char *text)
{
    OWNED_JSON json_t *reply = NULL;
    struct error err = {0};

    ck_assert_int_ne(postgres_fixture_try(fixture, 0, "postgres.pages", NULL, &reply, &err),
                     STATUS_OK);
    ck_assert_msg(strstr(err.message, text) != NULL, "%s", err.message);
}

/* ---- damage ---- */

static void randomize(unsigned char *page)
{
    ck_assert_int_eq(getrandom(page, PAGE, 0), PAGE);
}

static void zero_first_half(unsigned char *page)
{
    memset(page, 0, PAGE / 2);
}

static void zero_second_half(unsigned char *page)
{
    memset(page + PAGE / 2, 0, PAGE / 2);
}

static void flip_bit(unsigned char *page)
{
    page[5000] ^= 1;
}

static void set_checksum(unsigned char *page, uint32_t block)
{
    uint16_t sum = data_page_checksum(page, PAGE, block);

    memcpy(page + 8, &sum, sizeof sum);
}

static void advance_lsn(unsigned char *page)
{
    page[1] = 1;
    set_checksum(page, 0);
}

static void move_to_second_segment(unsigned char *page)
{
    set_checksum(page, SEGMENT_BLOCKS);
}

static void change_pages(const char *path, int count, void (*change)(unsigned char *page))
{
    OWNED_FD int fd = open(path, O_RDWR | O_CLOEXEC);
    unsigned char page[PAGE];

    for (off_t block = 0; block < count; block++) {
        ck_assert_int_eq(pread(fd, page, PAGE, block * PAGE), PAGE);
        change(page);
        ck_assert_int_eq(pwrite(fd, page, PAGE, block * PAGE), PAGE);
    }
}

static void expect_damage_found(size_t server, bool checksums)
{
    static const struct {
        void (*change)(unsigned char *page);
        const char *text;
        int pages;
        bool needs_checksums;
    } kinds[] = {{randomize, "block 0", 100, false},
                 {zero_first_half, "block 0 is marked as new", 1, false},
                 {zero_second_half, "block 0 has a wrong checksum", 1, true},
                 {flip_bit, "block 0 has a wrong checksum", 1, true},
                 {advance_lsn, "block 0 has an LSN beyond", 1, false}};
    const char *path = file_of(server, "public.things");

    must_shell("cp %s %s.sound", path, path);
    for (size_t i = 0; i < countof(kinds); i++) {
        bool found = checksums || !kinds[i].needs_checksums;

        change_pages(path, kinds[i].pages, kinds[i].change);
        expect(server, found ? kinds[i].pages : 0, found ? kinds[i].text : "");
        must_shell("cp %s.sound %s", path, path);
    }
    ck_assert(json_flag(expect(server, 0, ""), "checksums", !checksums) == checksums);
}

START_TEST(damage_is_found_on_primary_and_standby)
{
    expect_damage_found(0, true);
    expect_damage_found(1, true);
    postgres_fixture_stop(fixture, 1, "fast");
    must_shell("%s/pg_checksums --disable --no-sync %s", fixture->bin, fixture->servers[1].data);
    postgres_fixture_start(fixture, 1);
    expect_damage_found(1, false);
}
END_TEST

START_TEST(unusual_files)
{
    const char *things = file_of(0, "public.things");
    const char *path = TEXT("%s.1", file_of(0, "pg_shseclabel"));

    query(0, "CREATE UNLOGGED TABLE public.unlogged AS SELECT 1");
    postgres_fixture_stop(fixture, 0, "fast");
    postgres_fixture_start(fixture, 0);
    change_pages(file_of(0, "public.unlogged"), 1, advance_lsn);
    must_shell("head -c 8192 /dev/zero >>%s", things);
    must_shell("head -c 8192 %s >%s; chmod 644 %s", things, path, path);
    expect(0, 1, ".1 block 0 has a wrong checksum");
    change_pages(path, 1, move_to_second_segment);
    expect(0, 0, "");

    must_shell("f=%s; chmod 600 $f; mv $f $f.root; ln -s $f.root $f", path);
    expect_error("Permission denied");
    must_shell("rm %s.root", path);
    expect_error("No such file");
    must_shell("rm %s; mkfifo -m 644 %s", path, path);
    expect_error("not a regular file");
    change_pages(things, 1, zero_first_half);
    expect(0, 1, "marked as new");
}
END_TEST

/* ---- the comparison with pg_checksums ---- */

#define OVERWRITE(file) "printf damage | dd bs=1 seek=5000 conv=notrunc of=" file
#define MISMATCH "checksum verification failed"

static const struct {
    const char *relation, *command; /* $f is the relation's first file */
    const char *theirs, *ours;
    bool unreadable;
} damages[] = {
    {"public.things", OVERWRITE("$f"), MISMATCH, "block 0 has a wrong checksum", false},
    {"public.things", OVERWRITE("${f}_fsm"), MISMATCH, "_fsm block 0 has a wrong", false},
    {"public.things", OVERWRITE("${f}_vm"), MISMATCH, "_vm block 0 has a wrong", false},
    {"public.unlogged_pkey", OVERWRITE("$f"), MISMATCH, "block 0 has a wrong", false},
    {"public.unlogged_pkey", OVERWRITE("${f}_init"), MISMATCH, "_init block 0 has a wrong", false},
    {"public.counter", OVERWRITE("$f"), MISMATCH, "block 0 has a wrong", false},
    {"public.far", OVERWRITE("$f"), MISMATCH, "pg_tblspc/", false},
    {"pg_shdescription", OVERWRITE("$f"), MISMATCH, "global/", false},
    {"pg_proc", OVERWRITE("${f}_vm"), MISMATCH, "_vm block 0 has a wrong", false},
    {"public.far", "cp -p $f $f.12", MISMATCH, ".12 block 0 has a wrong", false},
    {"public.things", "cp -p ${f}_vm ${f}_vm.1", MISMATCH, "_vm.1 block 0 has a wrong", false},
    {"public.things", "truncate -s -4096 $f", "read 4096 of 8192", "is incomplete", false},
    {"public.things", "truncate -s 262145 $f", "read 1 of 8192", "block 32 is incomplete", false},
    {"public.things", "truncate -s +100 $f", "read 100 of 8192", "is incomplete", false},
    {"public.things", "truncate -s -1 ${f}_vm", "read 8191 of", "_vm block 0 is incomplete", false},
    {"public.things", "chmod 0 $f", "could not open file", "Permission denied", true},
    {"public.things", "chmod 0 ${f}_fsm", "could not open file", "Permission denied", true},
    {"public.far", "chmod 0 ${f%/*}", "could not open directory", "Permission denied", true},
    {"public.far", "chmod 400 ${f%/*}", "could not stat file", "Permission denied", true},
    {"public.far", "rm -r ../space/*", "could not stat file", "has no directory PG_", true},
    {"public.far", "rm -r ../space", "could not stat file", "No such file", true},
    {"public.far", "rm -r pg_tblspc", "could not open directory", "pg_tblspc is missing", true},
};

/* The server is idle. pg_checksums reads its files with the control file of its last shutdown. */
static void expect_of_pg_checksums(const char *text)
{
    must_shell("cd %s; rm -rf view; mkdir -m 755 view; cp -a data/global data/PG_VERSION view; "
               "cp -p pg_control view/global; ln -s ../data/base ../data/pg_tblspc view; "
               "LC_ALL=C runuser -u postgres -- %s/pg_checksums view >said 2>&1 || true; "
               "grep -q '%s' said || { cat said >&2; exit 1; }",
               fixture->servers[0].home, fixture->bin, text);
}

static void prepare_comparison(void)
{
    const char *home = fixture->servers[0].home;

    postgres_fixture_stop(fixture, 1, "fast");
    must_shell("install -d -o postgres %s/space", home);
    query(0, TEXT("CREATE TABLESPACE space LOCATION '%s/space'", home));
    query(0, "CREATE TABLE public.far TABLESPACE space AS SELECT 1; CREATE SEQUENCE public.counter;"
             "CREATE UNLOGGED TABLE public.unlogged (n int PRIMARY KEY)");
    query(0, "VACUUM FULL pg_proc, pg_shdescription"); /* only the relation map has their files */
    query(0, "VACUUM FREEZE");
    query(0, "ALTER SYSTEM SET autovacuum = off");
    postgres_fixture_stop(fixture, 0, "fast");
    must_shell("cd %s; cp -p data/global/pg_control .", home);
    postgres_fixture_start(fixture, 0);
}

START_TEST(what_pg_checksums_finds_is_found)
{
    const char *data = fixture->servers[0].data;

    prepare_comparison();
    for (size_t i = 0; i < countof(damages); i++) {
        const char *file = file_of(0, damages[i].relation);

        expect(0, 0, "");
        must_shell("cd %s; f=%s; tar -cPf ../sound.tar $PWD/../space pg_tblspc "
                   "$(realpath $f*) && %s",
                   data, file, damages[i].command);
        expect_of_pg_checksums(damages[i].theirs);
        if (damages[i].unreadable)
            expect_error(damages[i].ours);
        else
            expect(0, 1, damages[i].ours);
        must_shell("cd %s; rm -f %s*.*; tar -xPf ../sound.tar --overwrite", data, file);
    }
    expect_of_pg_checksums("Bad checksums: *0");
}
END_TEST

/* The limit ends a write halfway, as a full disk does. */
static void fail_to_extend(int bytes, const char *sql)
{
    OWNED_PG PGconn *connection = postgres_fixture_connect(fixture, 0);

    must_shell("runuser -u postgres -- prlimit --pid %d --fsize=%d", PQbackendPID(connection),
               bytes);
    OWNED_PG_RESULT PGresult *result = PQexec(connection, sql);
    ck_assert_msg(strstr(PQerrorMessage(connection), "could not extend") != NULL, "%s",
                  PQerrorMessage(connection));
}

START_TEST(an_extension_that_failed_is_no_damage)
{
    query(0, "CREATE TABLE public.empty (n int); CREATE UNLOGGED TABLE public.one AS SELECT 1");
    prepare_comparison();
    query(0, "TRUNCATE public.one; INSERT INTO public.one VALUES (1)");
    fail_to_extend(PAGE / 2, "INSERT INTO public.empty VALUES (1)");
    fail_to_extend(PAGE / 2, "VACUUM public.one");
    expect(0, 0, "");
    expect_of_pg_checksums("read 4096 of 8192");
}
END_TEST

/* ---- concurrent changes ---- */

static json_int_t count_bad(size_t server, PGconn *connection)
{
    struct error err = {0};
    struct page_scan scan = {.session = postgres_fixture_session(fixture, server),
                             .connection = connection,
                             .rules = {PAGE, true, UINT64_MAX},
                             .segment_blocks = SEGMENT_BLOCKS,
                             .deadline_ns = deadline_in_ms(WAIT_MS),
                             .problems = json_own(fixture->arena, json_array())};

    ck_assert_msg(page_scan_run(&scan, &err) == STATUS_OK, "%s", err.message);
    return scan.bad;
}

static int release_write(void *argument)
{
    size_t server = *(const size_t *) argument;

    postgres_fixture_wait(fixture, server,
                          "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT array_agg'",
                          "1");
    return unlink(TEXT("%s/hold", fixture->servers[server].data));
}

static void scan_during_a_write(size_t server)
{
    OWNED_PG PGconn *writer = postgres_fixture_connect(fixture, server);
    OWNED_PG PGconn *connection = postgres_fixture_connect(fixture, server);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    struct process releaser;

    must_shell("ln -s %s %s/hold", file_of(server, "public.things"), fixture->servers[server].data);
    ck_assert(PQsendQuery(writer, "CHECKPOINT"));
    while (count_bad(server, NULL) == 0) /* without the server's help, it looks damaged */
        ck_assert(wait_more(deadline_ns, 10));
    ck_assert_int_eq(process_fork(release_write, &server, &releaser, NULL), STATUS_OK);
    ck_assert_int_eq(count_bad(server, connection), 0);
    ck_assert_int_eq(process_reap(&releaser, deadline_ns, NULL, NULL), STATUS_OK);
}

START_TEST(a_write_that_stops_halfway_is_awaited)
{
    const char *library = TEXT("%s/held_write.so", fixture->folder);

    must_shell("cc -shared -fPIC -o %s '%s'; chmod 755 %s", library,
               path_resolved(fixture->arena, "tests/doubles/held_write.c"), library);
    setenv("LD_PRELOAD", library, 1);
    for (size_t server = 0; server < 2; server++) {
        postgres_fixture_stop(fixture, server, "fast");
        postgres_fixture_start(fixture, server);
    }
    unsetenv("LD_PRELOAD");
    query(0, "DELETE FROM public.things WHERE n = 1");
    scan_during_a_write(0);
    replay_checkpoint();
    scan_during_a_write(1);
    /* without its file's only block, the checkpoint extends the file */
    query(0, "TRUNCATE public.things; INSERT INTO public.things VALUES (1)");
    ck_assert_int_eq(truncate(file_of(0, "public.things"), 0), 0);
    scan_during_a_write(0);
}
END_TEST

START_TEST(a_torn_page_that_recovery_has_repaired_is_no_damage)
{
    query(0, "DELETE FROM public.things WHERE n = 1");
    postgres_fixture_stop(fixture, 1, "immediate");
    change_pages(file_of(1, "public.things"), 1, zero_second_half);
    postgres_fixture_start(fixture, 1);
    replay_checkpoint();
    ck_assert_int_eq(count_bad(1, NULL), 1);
    expect(1, 0, "");
}
END_TEST

static struct process start_pgbench(void)
{
    static const char churn[] =
        "CREATE TABLE churn:client_id AS SELECT generate_series(1, 10000) AS n;\n"
        "CREATE INDEX ON churn:client_id (n); CHECKPOINT; DELETE FROM churn:client_id;\n"
        "VACUUM churn:client_id; TRUNCATE churn:client_id; DROP TABLE churn:client_id;";
    const char *script = TEXT("%s/churn.sql", fixture->folder);
    const char *pgbench =
        TEXT("PGPASSWORD=$(cat %s) PGDATABASE=ordeal exec %s/pgbench -h %s -p %d -U ordeal_admin",
             fixture->superuser_file, fixture->bin, fixture->servers[0].home, fixture->port);
    const char *argv[] = {"sh", "-c",
                          TEXT("%s -n -c 2 -T 600 -b tpcb-like@100 -f %s", pgbench, script), NULL};
    struct process process;

    must_shell("echo '%s' >%s; %s -i -s 2", churn, script, pgbench);
    ck_assert_int_eq(process_start(&(struct process_spec){.argv = argv}, &process, NULL),
                     STATUS_OK);
    return process;
}

START_TEST(twenty_checks_under_pgbench_find_nothing)
{
    struct process pgbench = start_pgbench();

    postgres_fixture_wait(fixture, 0, "SELECT count(*) > 100 FROM public.pgbench_history", "t");
    for (size_t i = 0; i < 20; i++)
        for (size_t server = 0; server < 2; server++)
            ck_assert_int_gt(json_number(expect(server, 0, ""), "blocks", 0), 3000);
    ck_assert_str_eq(query(0, "SELECT count(*) FROM pg_stat_activity WHERE application_name = "
                              "'pgbench' AND leader_pid IS NULL"),
                     "2");
    process_kill(&pgbench);
}
END_TEST

/* ---- files of no relation ---- */

/* The rewrite has written the new table, but not flushed its WAL, when the index stops it. */
START_TEST(a_crash_during_vacuum_full_leaves_no_damage)
{
    query(0, "CREATE FUNCTION public.slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS "
             "'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN n; END';"
             "CREATE TABLE public.small AS SELECT * FROM public.things LIMIT 500;"
             "CREATE INDEX ON public.small (public.slow(n)); SELECT pg_switch_wal()");
    query(0, "ALTER SYSTEM SET wal_buffers = '16MB'");
    postgres_fixture_stop(fixture, 0, "fast");
    postgres_fixture_start(fixture, 0);
    OWNED_PG PGconn *holder = postgres_fixture_connect(fixture, 0);
    OWNED_PG PGconn *vacuum = postgres_fixture_connect(fixture, 0);
    const char *writer =
        query(0, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'");

    PQclear(PQexec(holder, "SELECT pg_advisory_lock(1)"));
    must_shell("kill -STOP %s", writer);
    ck_assert(PQsendQuery(vacuum, "VACUUM FULL public.small"));
    postgres_fixture_wait(fixture, 0, "SELECT count(*) FROM pg_locks WHERE NOT granted", "1");
    must_shell("kill -KILL %d %s", PQbackendPID(vacuum), writer);
    postgres_fixture_stop(fixture, 0, "immediate");
    postgres_fixture_start(fixture, 0);
    ck_assert_uint_gt(json_array_size(json_object_get(expect(0, 0, ""), "orphans")), 0);
    postgres_fixture_stop(fixture, 0, "fast");
    must_shell("%s/pg_checksums %s", fixture->bin, fixture->servers[0].data);
}
END_TEST

START_TEST(only_files_of_relations_count)
{
    const char *closed = query(0, "SELECT oid FROM pg_database WHERE datname = 'template0'");

    for (size_t server = 0; server < 2; server++) {
        const char *data = fixture->servers[server].data,
                   *things = file_of(server, "public.things");

        must_shell("cd %s; umask 022; t=%s; mkdir base/99999; for f in global/99999 base/99999/1259"
                   " base/1/${t##*/} ${t%%/*}/99999_vm.1 $t.0; do yes | head -c 500000 >$f; done",
                   data, things);
        const json_t *reply = expect(server, 0, "");
        ck_assert_uint_eq(json_array_size(json_object_get(reply, "problems")), 0);
        ck_assert(values_lists((struct values){reply}, "orphans", "global/99999"));
        ck_assert_uint_eq(json_array_size(json_object_get(reply, "orphans")), 4);
        change_pages(TEXT("%s/base/%s/2609", data, closed), 1, flip_bit);
        expect(server, 1, "2609 block 0 has a wrong checksum (could not tell whether");
        change_pages(TEXT("%s/base/1/2609", data), 1, flip_bit);
        change_pages(things, 1, flip_bit);
        reply = expect(server, 3, "wrong checksum");
        ck_assert_uint_eq(json_array_size(json_object_get(reply, "orphans")), 4);
    }
}
END_TEST

START_TEST(damage_in_an_uncommitted_table_counts)
{
    OWNED_PG PGconn *creator = postgres_fixture_connect(fixture, 0);
    OWNED_PG_RESULT PGresult *file = PQexec(
        creator,
        "BEGIN; CREATE TABLE public.new AS SELECT 1; SELECT pg_relation_filepath('public.new')");

    replay_checkpoint();
    query(1, "CHECKPOINT");
    for (size_t server = 0; server < 2; server++) {
        change_pages(TEXT("%s/%s", fixture->servers[server].data, PQgetvalue(file, 0, 0)), 1,
                     flip_bit);
        expect(server, 1, "an open transaction");
    }
    ck_assert(PQsendQuery(creator, "SELECT pg_sleep(1); COMMIT"));
    expect(0, 1, "wrong checksum");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {damage_is_found_on_primary_and_standby,
                                  unusual_files,
                                  what_pg_checksums_finds_is_found,
                                  an_extension_that_failed_is_no_damage,
                                  a_write_that_stops_halfway_is_awaited,
                                  a_torn_page_that_recovery_has_repaired_is_no_damage,
                                  twenty_checks_under_pgbench_find_nothing,
                                  a_crash_during_vacuum_full_leaves_no_damage,
                                  only_files_of_relations_count,
                                  damage_in_an_uncommitted_table_counts};

    postgres_fixture_reap();
    return run_suite("pages", 180, up, down, tests, countof(tests));
}
