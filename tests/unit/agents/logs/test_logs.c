/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Logs of a run, from a real agent beside a real PostgreSQL and journald. */
#include <poll.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agents/core/log_quote.h"
#include "agents/logs/excerpt.h"
#include "agents/logs/kernel.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define JOURNALD "/lib/systemd/systemd-journald"
#define LOG "/tmp/node/log/postgresql.log"
#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define AWAIT(condition)                                                                           \
    for (int64_t until_ns = deadline_in_ms(10000); !(condition); poll(NULL, 0, 20))                \
    ck_assert_msg(!deadline_passed(until_ns), "never: %s", #condition)

static struct arena *arena;
static struct agent_peer *peer;
static json_t *session;

static void shell(const char *script)
{
    struct error err = {0};

    ck_assert_msg(
        process_run(&(struct process_spec){.argv = ARGV("sh", "-ec", script), .timeout_ms = 20000},
                    NULL, &err) == STATUS_OK,
        "%s: %s", script, err.message);
}

static void setup(void)
{
    arena = arena_new();
    shell("rm -rf /tmp/node; install -d -o postgres /tmp/node /tmp/node/data /tmp/node/log");
    agent_fixture_start();
    peer = agent_peer_new("control");
    session = agent_session("run-1", 30000, "/tmp/node/data");
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    json_decref(session);
    arena_free(arena);
}

static json_t *params(const char *source)
{
    return json_pack("{s:s, s:s}", "run", "run-1", "source", source);
}

/* `configured`: what the topology says, or NULL. */
static void begin(const char *source, const char *configured)
{
    if (configured != NULL)
        json_object_set_new(session, "logs", json_pack("{s:s}", source, configured));
    json_decref(agent_call(peer, "session.open", json_deep_copy(session)));
    json_decref(agent_call(peer, "logs.mark", params(source)));
}

static void allow_everything(void)
{
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\nlogs: everything\n");
}

static const char *collect(const char *source)
{
    OWNED_JSON json_t *result = agent_call(peer, "logs.collect", params(source));
    const char *name = json_text(result, "file", "");
    char *text = arena_alloc(arena, EXCERPT_MAX_BYTES);

    ck_assert_str_eq(name, arena_printf(arena, "n1-%s.log", source));
    OWNED_FILE FILE *file =
        fopen(arena_printf(arena, "%s/runs/run-1/%s", agent_fixture_state(), name), "re");
    ck_assert_ptr_nonnull(file);
    text[fread(text, 1, EXCERPT_MAX_BYTES - 1, file)] = '\0';
    ck_assert(!ferror(file));
    return text;
}

static void expect(const char *text, const char *there, const char *absent)
{
    ck_assert_msg(strstr(text, there) != NULL, "no \"%s\" in: %.1500s", there, text);
    ck_assert_msg(strstr(text, absent) == NULL, "\"%s\" in: %.1500s", absent, text);
}

START_TEST(secrets_are_removed)
{
    static const char *const cases[][2] = {
        {"host=a password=hunter2 port=5", "host=a password=[redacted] port=5"},
        {"password=a\\ b port=5", "password=[redacted] port=5"},
        {"to \"user=r password='a b' port=5\"", "to \"user=r password=[redacted] port=5\""},
        {"'user=r password=''a b'' port=5'", "'user=r password=[redacted]"},
        {"ALTER ROLE a PassWord\n\t'it''s\n\tlong';\nnext",
         "ALTER ROLE a PassWord\n\t[redacted];\nnext"},
        {"PASSWORD E'a\\'b';", "PASSWORD [redacted]"},
        {"PASSWORD $x$ab$x$;", "PASSWORD [redacted];"},
        {"{'password': 'x y'}", "{'password': [redacted]}"},
        {"postgres://u:p@ss@db:5432/x", "postgres://u:[redacted]@db:5432/x"},
        {"is SCRAM-SHA-256$4096:c2E=$YQ==:Yg== now", "is SCRAM-SHA-256$[redacted] now"},
        {"md50123456789abcdef0123456789abcdef", "md5[redacted]"},
        {"AKIAIOSFODNN7EXAMPLE AWS_SECRET_ACCESS_KEY=a/b+c x",
         "AKIA[redacted] AWS_SECRET_ACCESS_KEY=[redacted] x"},
        {"Authorization: Basic dTpw\nnext", "Authorization: [redacted]\nnext"},
        {"said open sesame!", "said [redacted]!"},
        {"parameter \"app.dsn\" changed to \"a\n\tb\"\nnext",
         "parameter \"app.dsn\" [redacted]\nnext"},
        {"\"parameter \"\"app.dsn\"\" changed to \"\"a\"\"\",,",
         "\"parameter \"\"app.dsn\"\" [redacted]"},
        {"parameter \\\"archive_command\\\" changed to \\\"a\\\"",
         "parameter \\\"archive_command\\\" [redacted]"},
        {"Parameter »app.dsn« auf »a« gesetzt", "Parameter »app.dsn[redacted]"},
        {"ALTER ROLE a SET \"app\".\"dsn\" TO 'a'", "ALTER ROLE a SET \"app\".\"dsn\" [redacted]"},
        {"SET LOCAL request.jwt = 'a'", "SET LOCAL request.jwt [redacted]"},
        {"set_config('app.dsn', 'a', false)", "set_config('app.dsn'[redacted]"},
        {"INFO: Changed app.dsn from a to b", "INFO: Changed app.dsn [redacted]"},
        {"The failed archive command was: curl -u a:b",
         "The failed archive command was: [redacted]"},
        {"Der fehlgeschlagene Archivbefehl war: curl -u a:b",
         "Der fehlgeschlagene Archivbefehl war: [redacted]"},
        {"Команда архивации с ошибкой: curl -u a:b", "Команда архивации с ошибкой: [redacted]"},
        {"el parámetro «app.dsn» fue cambiado a «a»", "el parámetro «app.dsn[redacted]"},
        {"参数 \"app.dsn\"被改为\"a\"", "参数 \"app.dsn\"[redacted]"},
        {"recovery_end_command « a »: b", "recovery_end_command «[redacted]"},
        {"parameter \"work_mem\" changed to \"5MB\"; SET jit = off, offset 1.5", NULL},
        {"archive command failed with exit code 1", NULL},
        {"password authentication failed for user \"a\"", NULL},
        {"http://10.0.0.1:8008/patroni SET SESSION AUTHORIZATION a Asia/Tokyo", NULL},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        OWNED_MEMORY char *text = NULL;
        size_t length = 0;
        FILE *output = open_memstream(&text, &length);
        redact_write(cases[i][0], strlen(cases[i][0]), ARGV("open sesame"), output);
        fclose(output);
        ck_assert_str_eq(text, cases[i][cases[i][1] != NULL ? 1 : 0]);
    }
}
END_TEST

static void execute(const struct throwaway *server, const char *sql)
{
    OWNED_PG PGconn *connection = throwaway_connect(server);

    PQclear(PQexec(connection, sql));
}

static void use_server(const struct throwaway *server)
{
    json_object_set_new(json_object_get(session, "database"), "data", json_string(server->data));
}

START_TEST(the_stderr_of_a_server_that_is_dead_at_the_end)
{
    struct throwaway server;

    throwaway_start(&server);
    use_server(&server);
    allow_everything();
    shell("umask 077; echo from_the_file >/tmp/node/secret");
    json_object_set_new(json_object_get(json_object_get(session, "database"), "superuser"),
                        "password_file", json_string("/tmp/node/secret"));
    execute(&server, "SELECT before_the_run");
    begin("postgresql", NULL);
    execute(&server, "SELECT during_the_run, from_the_file");
    shell(arena_printf(arena, "runuser -u postgres -- %s/pg_ctl stop -m immediate -D %s",
                       test_postgres_bin(), server.data));
    expect(collect("postgresql"), "SELECT during_the_run, [redacted]", "before_the_run");
    OWNED_JSON json_t *marked = agent_call(peer, "logs.mark", params("patroni"));
    OWNED_JSON json_t *none = agent_call(peer, "logs.collect", params("patroni"));
    ck_assert_uint_eq(json_object_size(none), 0);
    throwaway_stop(&server);
}
END_TEST

START_TEST(the_logging_collector_is_followed_to_its_next_file)
{
    struct throwaway server;

    throwaway_start(&server);
    use_server(&server);
    allow_everything();
    execute(&server, "ALTER SYSTEM SET logging_collector = on");
    shell(arena_printf(arena, "runuser -u postgres -- %s/pg_ctl stop -D %s", test_postgres_bin(),
                       server.data));
    throwaway_restart(&server);
    begin("postgresql", NULL);
    execute(&server, "SELECT in_the_first_file");
    AWAIT(strstr(collect("postgresql"), "in_the_first_file") != NULL);
    execute(&server, "ALTER SYSTEM SET log_filename = 'other.log'");
    execute(&server, "SELECT pg_reload_conf()");
    AWAIT(access(arena_printf(arena, "%s/log/other.log", server.data), F_OK) == 0);
    execute(&server, "SELECT in_the_second_file");
    AWAIT(strstr(collect("postgresql"), "in_the_second_file") != NULL);
    expect(collect("postgresql"), "in_the_first_file", "[redacted]");
    throwaway_stop(&server);
}
END_TEST

/* Each server begins its lines with the name of its directory. */
static void as_postgres(const char *script)
{
    setenv("SCRIPT", script, 1);
    shell(
        arena_printf(arena,
                     "cd /tmp/node; PATH=%s:$PATH PGHOST=/tmp/node runuser -u postgres -- sh -ec '"
                     "start() { pg_ctl start -s -D $1 -l $1.out -o \"-k /tmp/node -p $2 "
                     "--log-line-prefix=of-$1:\"; }; eval \"$SCRIPT\"'",
                     test_postgres_bin()));
}

static void start_pair(const char *log_filename)
{
    as_postgres(arena_printf(arena,
                             "initdb -N -k --locale=C data; printf '%%s\\n' logging_collector=on "
                             "fsync=off wal_keep_size=1GB "
                             "\"log_filename='%s'\" >>data/postgresql.conf; start data 5432; "
                             "pg_basebackup -N -R -c fast -D other; start other 5433",
                             log_filename));
    begin("postgresql", NULL);
}

static size_t count_of(const char *text, const char *word)
{
    size_t count = 0;

    for (; (text = strstr(text, word)) != NULL; text++)
        count++;
    return count;
}

#define PROMOTE "pg_ctl promote -D other; psql -p 5433 -c CHECKPOINT; "
#define REWIND "pg_rewind -N -R -D data --source-server=port=5433"

static const char *log_after(const char *replacement)
{
    as_postgres(replacement);
    shell("grep -rq of-other: /tmp/node/data/log");
    ck_assert_ptr_null(strstr(collect("postgresql"), "of-other:"));
    as_postgres("touch data/standby.signal; start data 5432");
    AWAIT(strstr(collect("postgresql"), "ready to accept read") != NULL);
    as_postgres("pg_ctl stop -m immediate -D data; pg_ctl stop -m immediate -D other");
    const char *text = collect("postgresql");
    expect(text, "was rewound, rebuilt or damaged", "of-other:");
    ck_assert_uint_eq(count_of(text, "of-data:LOG:  starting PostgreSQL"), 1);
    return text;
}

static void diverge_and_stop(void)
{
    as_postgres(PROMOTE "psql -c 'CREATE TABLE lost ()'; pg_ctl stop -D data");
    /* until the copy has all */
    shell(arena_printf(
        arena, "until grep -qs 'is shut down' %s/runs/run-1/.postgresql.copy; do sleep 0.02; done",
        agent_fixture_state()));
}

START_TEST(a_rewind_does_not_replace_the_lines_of_the_node)
{
    start_pair("postgresql-%a.log");
    diverge_and_stop();
    ck_assert_uint_eq(count_of(log_after(REWIND), "received fast shutdown"), 1);
}
END_TEST

START_TEST(nor_does_a_rebuild_after_a_restart_of_the_agent)
{
    start_pair("postgresql-%Y-%m-%d_%H%M%S.log");
    agent_peer_free(peer);
    agent_fixture_restart();
    peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", json_deep_copy(session)));
    diverge_and_stop();
    const char *text = log_after("rm -r data; pg_basebackup -N -c fast -p 5433 -D data");
    ck_assert_uint_eq(count_of(text, "received fast shutdown"), 1);
}
END_TEST

/* The other server's file begins with all of this one's. */
START_TEST(nor_does_a_rewind_of_a_server_that_died_silently)
{
    start_pair("postgresql-%a.log");
    log_after(PROMOTE
              "psql -c 'CREATE TABLE lost ()'; p=$(head -1 data/postmaster.pid); kill -STOP $p; "
              "all=\"$(pgrep -P $p) $p\"; kill -KILL $all; for p in $all; do while [ -e /proc/$p "
              "]; do sleep 0.02; done; done; " REWIND);
}
END_TEST

START_TEST(a_followed_volume_can_be_unmounted)
{
    const char *spool = arena_printf(arena, "%s/runs/run-1", agent_fixture_state());

    shell("cd /tmp/node; mount -t tmpfs data data; echo old >data/postgresql.log");
    begin("postgresql", "/tmp/node/data/postgresql.log");
    shell(arena_printf(arena,
                       "echo 'PANIC:  no disk' >>/tmp/node/data/postgresql.log; "
                       "until grep -q copied %s/postgresql.mark; do sleep 0.02; done",
                       spool));
    AWAIT(umount("/tmp/node/data") == 0);
    expect(collect("postgresql"), "PANIC:  no disk", "old");
    expect(agent_refusal(peer, "file.read",
                         json_pack("{s:s, s:s, s:i}", "run", "run-1", "name", ".postgresql.copy",
                                   "offset", 0)),
           "not the name of a file", "PANIC");
    json_decref(
        agent_call(peer, "session.close", json_pack("{s:s, s:b}", "run", "run-1", "purge", true)));
    ck_assert_int_ne(access(spool, F_OK), 0);
}
END_TEST

START_TEST(patronis_open_log_is_found_and_rotated)
{
    struct process patroni;

    shell("cd /tmp/node; echo old >patroni.log; printf 'import time\\nf = open(\"patroni.log\", "
          "\"a\")\\n"
          "open(\"ready\", \"w\").close()\\ntime.sleep(60)\\n' >patroni");
    ck_assert_int_eq(
        process_start(&(struct process_spec){.argv = ARGV("/usr/bin/python3", "patroni"),
                                             .directory = "/tmp/node"},
                      &patroni, NULL),
        STATUS_OK);
    AWAIT(access("/tmp/node/ready", F_OK) == 0);
    allow_everything();
    begin("patroni", NULL);
    process_kill(&patroni);
    shell("cd /tmp/node; echo one >>patroni.log; mv patroni.log patroni.log.1; echo two "
          ">patroni.log");
    ck_assert_str_eq(collect("patroni"), "[ordeal] /tmp/node/patroni.log.1 from byte 4\none\n"
                                         "[ordeal] /tmp/node/patroni.log from byte 0\ntwo\n");
}
END_TEST

START_TEST(positions_survive_a_restart_and_copytruncate)
{
    allow_everything();
    shell("echo old >" LOG);
    begin("postgresql", LOG);
    agent_peer_free(peer);
    agent_fixture_restart();
    peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", json_deep_copy(session)));
    shell("echo one >>" LOG "; cp " LOG " " LOG ".1; echo a longer second line >" LOG);
    ck_assert_str_eq(collect("postgresql"), "[ordeal] " LOG ".1 from byte 4\none\n"
                                            "[ordeal] " LOG " from byte 0\na longer second line\n");
    shell("rm " LOG ".1");
    expect(collect("postgresql"), "was truncated or removed", "one");
}
END_TEST

START_TEST(a_large_log_keeps_its_start_and_end)
{
    allow_everything();
    shell(": >" LOG);
    begin("postgresql", "/tmp/node/log/*.log");
    shell("seq -f 'line %.0f of the run' 1000000 >" LOG);
    const char *text = collect("postgresql");
    const char *note = strstr(text, " of the run\n[ordeal] ");
    ck_assert_ptr_nonnull(note);
    expect(text, "\nline 1 of the run\n", "line 500000 ");
    expect(note, "size limit\nline 9", "line 500000 ");
    ck_assert_ptr_nonnull(strstr(note, "\nline 1000000 of the run\n"));
    ck_assert_uint_lt(strlen(text), 2 * EXCERPT_PART_BYTES + 200);
    /* what is there and what is said to be omitted add up to the file */
    struct stat info;
    ck_assert_int_eq(stat(LOG, &info), 0);
    note = strchr(note, '[');
    size_t notes = strcspn(text, "\n") + 1 + strcspn(note, "\n") + 1;
    ck_assert_int_eq((long long) (strlen(text) - notes) + strtoll(note + 9, NULL, 10),
                     info.st_size);
}
END_TEST

START_TEST(rejected_probes_do_not_crowd_out_other_lines)
{
    shell(": >" LOG);
    begin("postgresql", "/tmp/node/log/*.log");
    shell("e='ERROR:  cannot execute INSERT in a read-only transaction'; probes() { "
          "seq -f \"$e\nSTATEMENT:  /*ordeal %.0f*/BEGIN\" 50000; }; "
          "{ probes; echo \"$e\"; echo 'STATEMENT:  INSERT INTO orders'; probes; } >" LOG);
    const char *text = collect("postgresql");
    expect(text, "read-only transaction\nSTATEMENT:  [omitted]\n", "/*ordeal ");
    expect(text, "[ordeal] 100000 errors omitted", "size limit");
}
END_TEST

START_TEST(a_run_begins_within_a_csv_record)
{
    shell("echo '2027-01-01 10:00:00 UTC,,,7,,6b.7,1,,,,0,LOG,00000,\"statement: ' >" LOG);
    begin("postgresql", LOG);
    shell("echo 'name: alice\",,' >>" LOG);
    expect(collect("postgresql"), "from byte", "alice");
}
END_TEST

START_TEST(an_error_quotes_what_the_policy_allows)
{
    static const char *const cases[][3] = {{"filtered", "no room", "alice"},
                                           {"everything", "alice", "omitted"},
                                           {"nothing", "withholds", "no room"}};

    for (size_t i = 0; i < countof(cases); i++) {
        struct error err = {.code = STATUS_FAILED};

        agent_fixture_put("policy.yaml",
                          arena_printf(arena, "schema: ordeal/policy-1\nlogs: %s\n", cases[i][0]));
        log_quote(
            &(struct session){.spool = arena_printf(arena, "%s/runs/r", agent_fixture_state())},
            "PANIC:  no room\nalice\nSTATEMENT:  alice\n", false, &err);
        expect(err.detail, cases[i][1], cases[i][2]);
    }
}
END_TEST

START_TEST(only_logs_can_be_read)
{
    const char *in_state = arena_printf(arena, "%s/postgresql.log", agent_fixture_state());
    const char *const cases[][2] = {
        {"/tmp/node/private", "neither named"},
        {"/tmp/node/log/postgresql-link.log", "neither named"},
        {"/tmp/node/log/postgresql-hard.log", "single link"},
        {"/tmp/node/log/postgresql-fifo.log", "regular file"},
        {"/tmp/node/log/auth.log", "neither owned"},
        {"/tmp/node/kept/postgresql.log", "protected"},
        {in_state, "protected"},
        {"/tmp/node/log/none*", "no file matches"},
        {"journal:sshd", "skipped"},
        {"journal:postgres*", "one systemd unit"},
    };

    shell("cd /tmp/node; mkdir kept; touch private other log/auth.log kept/postgresql.log; cd log; "
          "ln -s ../private postgresql-link.log; ln ../other postgresql-hard.log; mkfifo "
          "postgresql-fifo.log");
    agent_fixture_put("postgresql.log", "x\n");
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\nprotected: [/tmp/node/kept]\n");
    for (size_t i = 0; i < countof(cases); i++) {
        begin("postgresql", cases[i][0]);
        const char *refusal = agent_refusal(peer, "logs.collect", params("postgresql"));
        ck_assert_msg(strstr(refusal, cases[i][1]) != NULL, "%s: %s", cases[i][0], refusal);
        json_decref(agent_call(peer, "session.close",
                               json_pack("{s:s, s:b}", "run", "run-1", "purge", true)));
    }
}
END_TEST

/* The kernel reports each new port of a bridge. */
static const char *cause_kernel_message(const char *prefix)
{
    const char *name =
        arena_printf(arena, "%s%lld", prefix, (long long) (clock_boot_ns() % NS_PER_SECOND));

    shell(arena_printf(arena, "ip link add b%s type bridge; ip link add %s master b%s type veth",
                       name, name, name));
    return name;
}

START_TEST(kernel_messages_of_the_run)
{
    const char *before = cause_kernel_message("old");

    begin("kernel", NULL);
    const char *during = cause_kernel_message("new");
    expect(collect("kernel"), during, before);

    /* the mark of another boot: the same sequence number at another time */
    OWNED_EXCERPT struct excerpt excerpt = EXCERPT;
    OWNED_JSON json_t *mark = kernel_log_mark();
    json_object_set_new(mark, "us", json_integer(1));
    ck_assert_int_eq(kernel_log_read(mark, 0, deadline_in_ms(5000), &excerpt, NULL), STATUS_OK);
    ck_assert_ptr_nonnull(strstr(buffer_text(&excerpt.head), "the node rebooted"));
    ck_assert(strstr(buffer_text(&excerpt.head), before) != NULL ||
              strstr(buffer_text(&excerpt.tail), before) != NULL);
}
END_TEST

static void log_to_journald(const char *unit, const char *message)
{
    shell(
        arena_printf(arena,
                     "printf 'MESSAGE=%s\\nOBJECT_SYSTEMD_UNIT=%s.service\\n' | logger --journald; "
                     "until journalctl -q | grep -q '%s'; do sleep 0.02; done",
                     message, unit, message));
}

START_TEST(a_unit_is_read_from_journald)
{
    struct process journald;

    shell("mkdir -p /run/systemd/journald.conf.d; printf "
          "'[Journal]\\nStorage=volatile\\nReadKMsg=no\\nAudit=\\n"
          "ForwardToWall=no\\n' >/run/systemd/journald.conf.d/test.conf");
    ck_assert_int_eq(process_start(&(struct process_spec){.argv = ARGV(JOURNALD)}, &journald, NULL),
                     STATUS_OK);
    AWAIT(access("/run/systemd/journal/socket", F_OK) == 0);
    log_to_journald("patroni", "INFO: before the run");
    begin("patroni", "journal:patroni");
    log_to_journald("patroni", "INFO: promoted with password=abc");
    log_to_journald("patroni", "STATEMENT:  SELECT alice");
    log_to_journald("other", "INFO: of another unit");
    const char *text = collect("patroni");
    expect(text, "promoted with password=[redacted]", "before the run");
    expect(text, "STATEMENT:  [omitted]", "alice");
    ck_assert_ptr_null(strstr(text, "another unit"));
    process_kill(&journald);
    ck_assert_int_eq(unlink("/run/systemd/journal/socket"), 0);
    ck_assert_ptr_nonnull(
        strstr(agent_refusal(peer, "logs.collect", params("patroni")), "journald is not running"));
}
END_TEST

START_TEST(each_failover_in_a_large_log_is_kept)
{
    allow_everything();
    shell(": >" LOG);
    begin("postgresql", LOG);
    shell("for ago in 3 2 1; do t=$(date -u -d \"-$ago hours\" '+%F %T UTC'); "
          "seq -f \"$t LOG:  statement: ALTER ROLE r%.0f PASSWORD\n\t'hunter2'\" 50000; "
          "seq -f \"$t LOG:  selected new timeline ID: $ago.%.0f\" 20; done >" LOG);
    json_decref(agent_call(peer, "sample.keep",
                           json_pack("{s:s, s:[{s:i}, {s:i}]}", "run", "run-1", "times", "ago_ms",
                                     3 * 3600000, "ago_ms", 2 * 3600000)));
    const char *text = collect("postgresql");
    expect(text, "timeline ID: 3.1\n", "timeline ID: 3.11\n");
    expect(text, "timeline ID: 2.1\n", "timeline ID: 2.11\n");
    expect(text, "[ordeal] thinned", "hunter2");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {secrets_are_removed,
                                  the_stderr_of_a_server_that_is_dead_at_the_end,
                                  the_logging_collector_is_followed_to_its_next_file,
                                  a_rewind_does_not_replace_the_lines_of_the_node,
                                  nor_does_a_rebuild_after_a_restart_of_the_agent,
                                  nor_does_a_rewind_of_a_server_that_died_silently,
                                  a_followed_volume_can_be_unmounted,
                                  patronis_open_log_is_found_and_rotated,
                                  positions_survive_a_restart_and_copytruncate,
                                  a_large_log_keeps_its_start_and_end,
                                  rejected_probes_do_not_crowd_out_other_lines,
                                  each_failover_in_a_large_log_is_kept,
                                  a_run_begins_within_a_csv_record,
                                  an_error_quotes_what_the_policy_allows,
                                  only_logs_can_be_read,
                                  kernel_messages_of_the_run,
                                  a_unit_is_read_from_journald};
    const char *why = throwaway_isolate();
    size_t count = countof(tests);

    /* the sanitizer's strstr() measures the whole log at each of the agent's calls */
    setenv("ASAN_OPTIONS", "intercept_strstr=0", 0);
    /* hides the host's journald */
    if (why == NULL && (mount("run", "/run", "tmpfs", 0, NULL) != 0 ||
                        mount("log", "/var/log", "tmpfs", 0, NULL) != 0))
        why = "no tmpfs can be mounted";
    if (why == NULL && access(JOURNALD, X_OK) != 0) {
        printf("not run: journald is not installed\n");
        count--;
    }
    return run_suite_unless(why, "logs", 60, setup, teardown, tests, count);
}
