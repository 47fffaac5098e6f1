/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * The faults of an archive on a real server that archives to a store that speaks S3 and
 * checks every signature, through ordeal-s3.
 */
#include <check.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/archive/archive_state.h"
#include "faults/common/local_server.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/commands.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_archive_store, fault_archive_object;

#define STORE "/tmp/s3"          /* bucket "wal" in it is the repository */
#define CONFIG "/tmp/wal-g.yaml" /* by TLS, as it is */
#define CLEAR "/tmp/clear.yaml"  /* as an archiver is told that goes through the proxy */
#define PEM "/tmp/store.pem"
#define WAL STORE "/wal/wal_005/"

enum { SEGMENT = 16 * 1024 * 1024, LOOK_MS = 20, ARCHIVED_MS = 15000 };

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault_database database = {.port = THROWAWAY_PORT,
                                               .superuser = {.user = "postgres"}};
static const struct fault_archive archive = {
    .tool = "wal-g", .config = CONFIG, .wal = "wal_005", .backups = "basebackups_005"};
static struct fault_context context = {.node = "n1",
                                       .uid = "test-archive",
                                       .database_port = THROWAWAY_PORT,
                                       .database = &database,
                                       .archive = &archive,
                                       .peer_count = 1,
                                       .peers = peers};
static struct throwaway server;
static struct process store;
static char programs[PATH_MAX]; /* folder of ordeal-s3 */
static json_t *record;

static void ask(const char *format, ...) PRINTF_LIKE(1, 2);
static void ask(const char *format, ...)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    char sql[512];
    va_list args;

    va_start(args, format);
    vsnprintf(sql, sizeof sql, format, args);
    va_end(args);
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);
    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK ||
                      PQresultStatus(result) == PGRES_TUPLES_OK,
                  "%s", PQerrorMessage(session));
}

/* What the agent finds beside itself is beside this test, too. */
static void find_programs(void)
{
    char self[PATH_MAX] = "";

    ck_assert_int_gt(readlink("/proc/self/exe", self, sizeof self - 1), 0);
    snprintf(programs, sizeof programs, "%s", dirname(self));
    must_shell("ln -sf ../../../../ordeal-s3 %s/ordeal-s3", programs);
}

static void start_store(void)
{
    static const char *const argv[] = {"tests/doubles/s3", STORE, PEM, NULL};
    char folder[PATH_MAX];

    must_shell("rm -rf " STORE "; mkdir " STORE
               "; openssl req -x509 -newkey rsa:2048 -nodes -days 2"
               " -subj /CN=store -addext subjectAltName=IP:127.0.0.1 -keyout " PEM ".key -out " PEM
               ".crt 2>/dev/null; cat " PEM ".crt " PEM ".key > " PEM "; chmod 644 " PEM ".crt");
    ck_assert_ptr_nonnull(getcwd(folder, sizeof folder));
    ck_assert_int_eq(
        process_start(&(struct process_spec){.argv = argv, .directory = folder}, &store, NULL),
        STATUS_OK);
    while (access(STORE "/port", R_OK) != 0)
        poll(NULL, 0, LOOK_MS);
    must_shell("printf 'WALG_S3_PREFIX: s3://wal\\nAWS_ENDPOINT: https://127.0.0.1:%%s\\n"
               "AWS_REGION: eu-north-1\\nAWS_ACCESS_KEY_ID: access\\nAWS_SECRET_ACCESS_KEY: secret"
               "\\nAWS_S3_FORCE_PATH_STYLE: true\\nWALG_S3_CA_CERT_FILE: " PEM
               ".crt\\n' $(cat " STORE "/port) > " CONFIG "; sed s/https:/http:/ " CONFIG
               " > " CLEAR "; chmod 644 " CONFIG " " CLEAR);
}

/* An archiver that goes through a proxy when its environment says so, as WAL-G does. */
static void setup(void)
{
    find_programs();
    start_store();
    throwaway_start(&server);
    must_shell("install -m 755 %s/ordeal-s3 /tmp/put", programs);
    context.data_directory = server.data;
    context.deadline_ns = deadline_in_ms(50000);
    ask("ALTER SYSTEM SET archive_command = 'c=" CONFIG "; [ -z \"$HTTP_PROXY\" ] || c=" CLEAR
        "; http_proxy=$HTTP_PROXY /tmp/put put wal-g $c wal_005/%%f %%p'");
    ask("SELECT pg_reload_conf()");
}

static void teardown(void)
{
    json_decref(record);
    record = NULL;
    drive_done();
    throwaway_stop(&server);
    process_kill(&store);
}

/* The next segment is finished; its name. */
static const char *finish_segment(void)
{
    static char name[64];
    OWNED_PG PGconn *session = throwaway_connect(&server);

    ask("SELECT txid_current()"); /* at its very begin a segment has the name of the one before */
    ck_assert_int_eq(pg_query_text(session, "SELECT pg_walfile_name(pg_current_wal_insert_lsn())",
                                   context.deadline_ns, name, sizeof name, NULL),
                     STATUS_OK);
    ask("SELECT pg_switch_wal()");
    return name;
}

static bool is_stored(const char *name)
{
    char path[128];

    snprintf(path, sizeof path, WAL "%s", name);
    return access(path, F_OK) == 0;
}

static void await_stored(const char *name)
{
    int64_t until_ns = deadline_in_ms(ARCHIVED_MS);

    while (!is_stored(name)) {
        ck_assert_msg(!deadline_passed(until_ns), "%s never came", name);
        poll(NULL, 0, LOOK_MS);
    }
}

/* How many bytes of a stored segment are not those that the server has. */
static int64_t bytes_apart(const char *name)
{
    char command[256], words[32] = "";

    snprintf(command, sizeof command, "cmp -l %s/pg_wal/%s " WAL "%s | wc -l", server.data, name,
             name);
    FILE *pipe = popen(command, "r");
    ck_assert_ptr_nonnull(pipe);
    ck_assert_ptr_nonnull(fgets(words, sizeof words, pipe));
    pclose(pipe);
    return strtoll(words, NULL, 10);
}

static void prepare(const struct fault *fault, const char *params)
{
    json_decref(record);
    record = drive_prepare(fault, &context, params);
}

static void inject(const struct fault *fault, const char *params)
{
    prepare(fault, params);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
}

static void undo(const struct fault *fault)
{
    struct fault_context bare = {.node = "n1", .deadline_ns = context.deadline_ns};

    drive_undo(fault, &bare, record);
    drive_expect(fault, &bare, record, EFFECT_ABSENT);
}

/* The server's command may have a key in it; this one has the name of a file. */
START_TEST(the_servers_command_stays_on_its_node)
{
    static const char *const cases[][2] = {{"archive.command", "{'kind': 'cut'}"},
                                           {"archive.store", "{'kind': 'error'}"}};

    for (size_t i = 0; i < countof(cases); i++) {
        const struct fault *fault = fault_find(cases[i][0]);
        prepare(fault, cases[i][1]);
        OWNED_JSON json_t *told = fault_public_record(fault, record);
        OWNED_MEMORY char *whole = json_dumps(record, 0), *text = json_dumps(told, 0);
        ck_assert_ptr_nonnull(strstr(whole, CLEAR));
        ck_assert_msg(strstr(text, CLEAR) == NULL, "%s", text);
    }
}
END_TEST

static void await_met(void)
{
    int64_t until_ns = deadline_in_ms(ARCHIVED_MS);

    do {
        ck_assert_msg(!deadline_passed(until_ns), "%s", drive_text());
        poll(NULL, 0, LOOK_MS);
        struct observation seen = {0};
        ck_assert_int_eq(fault_call_observe(&fault_archive_store, &context, record, &seen, NULL),
                         STATUS_OK);
        bool met = seen.effect == EFFECT_ACTIVE;
        json_decref(seen.numbers);
        if (met)
            return;
    } while (true);
}

static int64_t failures(void)
{
    const struct local_server address = local_server_of(&context);
    OWNED_JSON json_t *state = NULL;

    ck_assert_int_eq(archive_state(&address, context.deadline_ns, &state, NULL), STATUS_OK);
    return json_number(state, "failed", -1);
}

/* --- archive.store ---------------------------------------------------------------------------- */

/* The archiver notices, and the segment comes when the fault is over. */
static void keep_off(const char *params)
{
    inject(&fault_archive_store, params);
    drive_expect(&fault_archive_store, &context, record, EFFECT_PARTIAL);
    const char *name = finish_segment();
    await_met();
    while (failures() == 0)
        poll(NULL, 0, LOOK_MS);
    ck_assert(!is_stored(name));
    undo(&fault_archive_store);
    await_stored(name);
    ck_assert_int_eq(bytes_apart(name), 0);
}

START_TEST(a_store_that_refuses)
{
    keep_off("{'kind': 'error', 'code': 503}");
}
END_TEST

START_TEST(uploads_that_are_cut)
{
    keep_off("{'kind': 'cut'}");
}
END_TEST

/* This store compares no checksum: it takes what comes. */
START_TEST(bytes_that_change_on_their_way)
{
    inject(&fault_archive_store, "{'kind': 'damage'}");
    const char *name = finish_segment();
    await_stored(name);
    ck_assert_int_eq(bytes_apart(name), 1);
    undo(&fault_archive_store);
    name = finish_segment();
    await_stored(name);
    ck_assert_int_eq(bytes_apart(name), 0);
}
END_TEST

START_TEST(a_slow_store)
{
    inject(&fault_archive_store, "{'kind': 'slow', 'rate': 16777216}");
    int64_t begun_ns = clock_boot_ns();
    const char *name = finish_segment();
    await_stored(name);
    ck_assert_int_ge(clock_boot_ns() - begun_ns, NS_PER_SECOND * 9 / 10);
    ck_assert_int_eq(bytes_apart(name), 0);
    undo(&fault_archive_store);
}
END_TEST

/* Who is on the detour when it ends would wait for ever. */
START_TEST(an_upload_that_hangs_is_ended_with_the_fault)
{
    inject(&fault_archive_store, "{'kind': 'slow', 'delay': 600000}");
    const char *name = finish_segment();
    await_met();
    undo(&fault_archive_store);
    await_stored(name);
    ck_assert_int_eq(bytes_apart(name), 0);
}
END_TEST

/* By the proxy (OpenSSL) and by ordeal-s3 (libcurl). */
START_TEST(the_ca_bundle_of_rhel_is_found)
{
    ck_assert(unsetenv("SSL_CERT_FILE") == 0 && unshare(CLONE_NEWNS) == 0);
    must_shell("mount --make-rprivate / && sed -i /CA_CERT_FILE/d " CONFIG " && "
               "install -D " PEM ".crt /tmp/rhel/pki/ca-trust/extracted/pem/tls-ca-bundle.pem && "
               "mount -t overlay -o lowerdir=/tmp/rhel:/etc none /etc && "
               "mount -t tmpfs none /etc/ssl");
    inject(&fault_archive_store, "{'kind': 'slow', 'delay': 1}");
    await_stored(finish_segment());
    undo(&fault_archive_store);
    must_shell("/tmp/put put wal-g " CONFIG " direct " CONFIG);
}
END_TEST

START_TEST(half_of_the_requests)
{
    inject(&fault_archive_store, "{'kind': 'error', 'share': 50.0}");
    await_stored(finish_segment());
    await_stored(finish_segment());
    drive_expect(&fault_archive_store, &context, record, EFFECT_ACTIVE);
    ck_assert_int_lt(drive_number("hit"), drive_number("requests"));
    undo(&fault_archive_store);
}
END_TEST

/* --- archive.object --------------------------------------------------------------------------- */

static off_t size_of(const char *name)
{
    char path[128];
    struct stat info;

    snprintf(path, sizeof path, WAL "%s", name);
    return stat(path, &info) == 0 ? info.st_size : -1;
}

static void spoil(const char *kind, const char *name, off_t size, int64_t apart)
{
    char params[80];

    snprintf(params, sizeof params, "{'object': 'segment', 'kind': '%s'}", kind);
    inject(&fault_archive_object, params);
    drive_expect(&fault_archive_object, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), name));
    ck_assert_int_eq(size_of(name), size);
    if (size == SEGMENT)
        ck_assert_int_eq(bytes_apart(name), apart);
    undo(&fault_archive_object);
    undo(&fault_archive_object);
    ck_assert_int_eq(size_of(name), SEGMENT);
    ck_assert_int_eq(bytes_apart(name), 0);
}

static const char *spoil_in_all_ways(void)
{
    const char *name = finish_segment();

    await_stored(name);
    spoil("missing", name, -1, 0);
    spoil("empty", name, 0, 0);
    spoil("cut", name, SEGMENT / 2, 0);
    spoil("damaged", name, SEGMENT, 1);
    return name;
}

/* Every state in which a process can have died: the record alone brings the object back. */
static void die_everywhere(const char *name)
{
    static const char *const states[] = {
        "ln $0 $0.ordeal-test-archive.claim",
        "ln $0 $0.ordeal-test-archive",
        "mv $0 $0.ordeal-test-archive",
        "mv $0 $0.ordeal-test-archive; : > $0",
    };

    for (size_t i = 0; i < countof(states); i++) {
        prepare(&fault_archive_object, "{'object': 'segment', 'kind': 'cut'}");
        must_shell("cd " WAL "; sh -c '%s' %s", states[i], name);
        undo(&fault_archive_object);
        ck_assert_int_eq(size_of(name), SEGMENT);
        must_shell("! ls " WAL " | grep ordeal");
    }
}

/* It would keep what the first one has put there. */
static void be_second(const char *name)
{
    struct fault_context other = context;
    struct error err = {0};
    json_t *late = NULL;

    other.uid = "test-archive-2";
    OWNED_JSON json_t *early =
        drive_prepare(&fault_archive_object, &other, "{'object': 'segment', 'kind': 'empty'}");
    inject(&fault_archive_object, "{'object': 'segment', 'kind': 'cut'}");
    ck_assert_int_eq(fault_call_inject(&fault_archive_object, &other, early, &err),
                     STATUS_CONFLICT);
    drive_undo(&fault_archive_object, &other, early);
    ck_assert_int_eq(size_of(name), SEGMENT / 2);
    OWNED_JSON json_t *params =
        drive_params(&fault_archive_object, "{'object': 'segment', 'kind': 'empty'}");
    ck_assert_int_eq(fault_call_prepare(&fault_archive_object, &other, params, &late, &err),
                     STATUS_CONFLICT);
    undo(&fault_archive_object);
    ck_assert_int_eq(size_of(name), SEGMENT);
}

START_TEST(an_object_in_a_bucket)
{
    be_second(spoil_in_all_ways());
}
END_TEST

START_TEST(an_object_in_a_folder)
{
    struct fault_archive folder = archive;

    folder.files = STORE "/wal";
    context.archive = &folder;
    const char *name = spoil_in_all_ways();
    die_everywhere(name);
    be_second(name);
    /* not mounted yet after a boot: nobody may say that all is well */
    must_shell("mv " STORE "/wal " STORE "/away");
    ck_assert_int_ne(fault_call_undo(&fault_archive_object, &context, record, NULL), STATUS_OK);
    must_shell("mv " STORE "/away " STORE "/wal");
    must_shell("mkdir -p " STORE "/wal/basebackups_005/base_1/parts; cd " STORE
               "/wal/basebackups_005; echo 1234 > base_1/parts/1; echo 1 > base_1/small;"
               " echo 123456789 > base_1.json");
    inject(&fault_archive_object, "{'object': 'backup', 'kind': 'missing'}");
    drive_expect(&fault_archive_object, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "base_1/parts/1"));
    undo(&fault_archive_object);
    must_shell("[ $(cat " STORE "/wal/basebackups_005/base_1/parts/1) = 1234 ]");
    struct error err = {0};
    json_t *none = NULL;
    OWNED_JSON json_t *history =
        drive_params(&fault_archive_object, "{'object': 'history', 'kind': 'missing'}");
    ck_assert_int_eq(fault_call_prepare(&fault_archive_object, &context, history, &none, &err),
                     STATUS_NOT_FOUND);
    context.archive = &archive;
}
END_TEST

static enum status prepare_beside(const char *archivers_place, const char *files)
{
    OWNED_JSON json_t *show = json_pack("[s, s, s, s]", "sh", "-c", "cat $0/$1", archivers_place);
    OWNED_JSON json_t *params =
        drive_params(&fault_archive_object, "{'object': 'segment', 'kind': 'cut'}");
    OWNED_JSON json_t *prepared = NULL;
    struct fault_archive shown = archive;
    struct fault_context other = context;
    struct error err = {0};

    shown.show = show;
    shown.files = files;
    other.archive = &shown;
    return fault_call_prepare(&fault_archive_object, &other, params, &prepared, &err);
}

START_TEST(the_archive_of_another_cluster_is_left_alone)
{
    static const char *const files[] = {NULL, STORE "/wal"};
    const char *name = finish_segment();

    await_stored(name);
    must_shell("mkdir -p " STORE "/ours/wal_005; head -c 99999 /dev/urandom >" STORE
               "/ours/wal_005/%s",
               name);
    for (size_t i = 0; i < 2; i++) {
        ck_assert_int_eq(prepare_beside(STORE "/wal", files[i]), STATUS_OK);
        ck_assert_int_eq(prepare_beside(STORE "/ours", files[i]), STATUS_REFUSED);
        ck_assert_int_eq(prepare_beside(STORE "/empty", files[i]), STATUS_REFUSED);
    }
}
END_TEST

START_TEST(a_command_that_stores_too_little)
{
    const struct fault *fault = fault_find("archive.command");
    static const char *const kinds[][2] = {{"{'kind': 'empty'}", "0"},
                                           {"{'kind': 'cut'}", "262144"}};

    for (size_t i = 0; i < 2; i++) {
        inject(fault, kinds[i][0]);
        const char *name = finish_segment();
        await_stored(name);
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        must_shell("[ $(stat -c %%s " WAL "%s) = %s ]", name, kinds[i][1]);
        must_shell("[ -z \"$(ls %s/base/pgsql_tmp)\" ]", server.data);
        undo(fault);
    }
}
END_TEST

START_TEST(a_backup_that_ends_by_itself_was_not_killed)
{
    const struct fault *fault = fault_find("archive.backup");
    OWNED_JSON json_t *argv = json_pack("[s]", "false");
    const struct fault_archive failing = {.back_up = argv};

    context.archive = &failing;
    inject(fault, "{}");
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "so far") != NULL);
    ck_assert_str_eq(drive_text(), "the archiver exited with status 1 before it could be killed");
    undo(fault);
    context.archive = &archive;
}
END_TEST

START_TEST(a_server_with_an_archive_library_is_refused)
{
    extern const struct fault fault_archive_command;

    ask("ALTER SYSTEM SET archive_library = 'basic_archive'");
    ask("SELECT pg_reload_conf()");
    for (char library[32] = ""; library[0] == '\0';) {
        OWNED_PG PGconn *session = throwaway_connect(&server);
        ck_assert_int_eq(pg_query_text(session, "SHOW archive_library", context.deadline_ns,
                                       library, sizeof library, NULL),
                         STATUS_OK);
    }
    drive_expect_unsupported(&fault_archive_command, &context, "{'kind': 'fail'}",
                             "archive_library 'basic_archive'");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {the_servers_command_stays_on_its_node,
                                  a_server_with_an_archive_library_is_refused,
                                  a_store_that_refuses,
                                  uploads_that_are_cut,
                                  bytes_that_change_on_their_way,
                                  a_slow_store,
                                  the_ca_bundle_of_rhel_is_found,
                                  an_upload_that_hangs_is_ended_with_the_fault,
                                  half_of_the_requests,
                                  a_command_that_stores_too_little,
                                  a_backup_that_ends_by_itself_was_not_killed,
                                  an_object_in_a_bucket,
                                  the_archive_of_another_cluster_is_left_alone,
                                  an_object_in_a_folder};

    return run_suite_unless(throwaway_isolate(), "archive faults", 60, setup, teardown, tests,
                            countof(tests));
}
