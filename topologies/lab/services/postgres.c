/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/postgres.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"
#include "lib/pg/slot_name.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/files.h"
#include "topologies/topology.h"

enum { TEXT_MAX = 64 * 1024, INITDB_TIMEOUT_MS = 120000, START_TIMEOUT_MS = 30000 };
/* Nobody guesses 128 random bits, whatever a guess costs; but every login of libpq pays for it. */
enum { PASSWORD_ITERATIONS = 1 };

#define OS_USER "postgres"

/* PostgreSQL counts members of multixacts with 32 bits; 32 pages of 1636 are a file. */
static constexpr double MEMBER_SPACE = 4294967296.0;
static constexpr int64_t MEMBERS_A_SEGMENT = INT64_C(32) * 1636;

static enum status draw(struct lab_password *ret_password, struct error *err)
{
    unsigned char bytes[(PASSWORD_TEXT_SIZE - 1) / 2];

    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t) sizeof(bytes))
        return error_system(err, "could not generate a password");
    for (size_t i = 0; i < sizeof(bytes); i++)
        snprintf(ret_password->text + 2 * i, 3, "%02x", bytes[i]);
    return scram_secret(ret_password->text, PASSWORD_ITERATIONS, ret_password->secret, err);
}

enum status lab_passwords_draw(struct lab_passwords *ret_passwords, struct error *err)
{
    TRY(draw(&ret_passwords->admin, err));
    TRY(draw(&ret_passwords->load, err));
    TRY(draw(&ret_passwords->replication, err));
    return draw(&ret_passwords->store, err);
}

/* ---- texts ---- */

static const char *const fixed_settings[][2] = {
    {"unix_socket_directories", "/run/postgresql"},
    {"ssl", "on"},
    {"ssl_ca_file", NODE_PKI "/ca.crt"},
    {"ssl_cert_file", NODE_POSTGRES "/server.crt"},
    {"ssl_key_file", NODE_POSTGRES "/server.key"},
    {"password_encryption", "scram-sha-256"},
    {"wal_log_hints", "on"},
    {"logging_collector", "on"},
    {"log_filename", "postgresql.log"},
};

/* Left out of a stock lab. */
static const char *const tuned_settings[][2] = {
    {"wal_level", "logical"}, /* this and the next for some of the stresses */
    {"max_prepared_transactions", "110"},
    {"hot_standby", "on"},
    {"max_wal_senders", "16"},
    {"max_replication_slots", "16"},
    {"synchronous_commit", "on"},
    {"fsync", "on"},
    {"full_page_writes", "on"},
    {"lc_messages", "C"},
    {"log_line_prefix", "%m [%p] %e %u@%d %a "},
    {"log_timezone", "UTC"},
    {"log_rotation_age", "0"},
    {"log_rotation_size", "0"},
    {"log_replication_commands", "on"},
};

/* Where two nodes share a zone, one zone could hold both copies of a commit, and lose them. */
static bool another_zone_is_there(const struct lab_spec *spec, const struct lab_node *node)
{
    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_DATABASE) != 0 &&
            strcmp(spec->nodes[i].zone, node->zone) != 0)
            return true;
    return false;
}

static void put_setting(struct buffer *text, const char *name, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(text, "%s = %s\n", name, quote_setting(arena, value));
}

static void put_sync_names(const struct lab_spec *spec, const struct lab_node *node,
                           struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool elsewhere = another_zone_is_there(spec, node);
    const char *names = "";

    for (size_t i = 0; i < spec->node_count; i++) {
        if ((spec->nodes[i].roles & ROLE_DATABASE) == 0 || &spec->nodes[i] == node ||
            (elsewhere && strcmp(spec->nodes[i].zone, node->zone) == 0))
            continue;
        names = arena_printf(arena, "%s%s%s", names, names[0] != '\0' ? ", " : "",
                             quote_identifier(arena, spec->nodes[i].name));
    }
    put_setting(text, "synchronous_standby_names", arena_printf(arena, "ANY 1 (%s)", names));
}

static void put_synchronized_slots(const struct lab_spec *spec, const struct lab_node *node,
                                   struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *names = "";

    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_DATABASE) != 0 && &spec->nodes[i] != node)
            names = arena_printf(arena, "%s%s%s", names, names[0] != '\0' ? ", " : "",
                                 slot_name_of(arena, spec->nodes[i].name));
    put_setting(text, "synchronized_standby_slots", names);
}

static json_t *command_json(const struct lab_spec *spec, const char *command)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = lab_archive_use(arena, spec);

    return json_string(archiver_command(arena, command, &use));
}

json_t *lab_postgres_parameters(const struct lab_spec *spec)
{
    const struct archiver *archiver = spec->archive.archiver;
    json_t *all = json_object();

    for (size_t i = 0; i < countof(fixed_settings); i++)
        json_object_set_new(all, fixed_settings[i][0], json_string(fixed_settings[i][1]));
    for (size_t i = 0; !spec->stock && i < countof(tuned_settings); i++)
        json_object_set_new(all, tuned_settings[i][0], json_string(tuned_settings[i][1]));
    json_object_set_new(all, "log_directory",
                        json_sprintf(NODE_DATA "/%d/log", (int) spec->version));
    if (promises_slots(&spec->consumers, "native")) {
        json_object_set_new(all, "hot_standby_feedback", json_string("on"));
        json_object_set_new(all, "sync_replication_slots", json_string("on"));
    }
    if (archiver != NULL) {
        json_object_set_new(all, "archive_mode", json_string("on"));
        if (!spec->stock)
            json_object_set_new(all, "archive_timeout", json_string("5s"));
        json_object_set_new(all, "archive_command", command_json(spec, archiver->archive_command));
        /* Standbys read the archive, too, when the primary has no longer what they need. */
        json_object_set_new(all, "restore_command", command_json(spec, archiver->restore_command));
    }
    for (size_t i = 0; i < spec->settings.count; i++)
        json_object_set_new(all, spec->settings.names[i], json_string(spec->settings.values[i]));
    return all;
}

void lab_postgres_settings(const struct lab_spec *spec, const struct lab_node *node,
                           struct buffer *text)
{
    OWNED_JSON json_t *parameters = lab_postgres_parameters(spec);
    const char *name;
    json_t *value;

    buffer_printf(text,
                  "# Written by `ordeal lab up`, for this node alone; included from "
                  "postgresql.conf.\nlisten_addresses = '*'\nport = %d\n",
                  (int) spec->port);
    if (spec->ha.daemon != NULL) /* it writes this setting and the list of standbys itself */
        json_object_del(parameters, "restore_command");
    else
        put_sync_names(spec, node, text);
    if (promises_slots(&spec->consumers, "native") && !spec->consumers.phantoms)
        put_synchronized_slots(spec, node, text);
    json_object_foreach(parameters, name, value)
    {
        put_setting(text, name, json_string_value(value));
    }
}

void lab_postgres_hba(struct buffer *text)
{
    buffer_puts(text,
                "# Written by `ordeal lab up`: TLS and SCRAM on the network; on the node root and\n"
                "# postgres are the superuser by peer.\n"
                "local all " USER_ADMIN " peer map=ordeal\n"
                "local replication " USER_ADMIN " peer map=ordeal\n"
                "local all all scram-sha-256\n"
                "local replication all scram-sha-256\n"
                "hostssl all all 10.77.0.0/24 scram-sha-256\n"
                "hostssl all all 127.0.0.1/32 scram-sha-256\n"
                "hostssl replication all 10.77.0.0/24 scram-sha-256\n");
}

static void lab_postgres_ident(struct buffer *text)
{
    buffer_puts(text, "ordeal root " USER_ADMIN "\nordeal " OS_USER " " USER_ADMIN "\n");
}

static void put_slot(struct buffer *text, const char *node)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_puts(text, slot_name_of(arena, node));
}

void lab_postgres_follow(const struct lab_spec *spec, const struct lab_node *standby,
                         const struct lab_node *primary, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *conninfo =
        arena_printf(arena,
                     "host=%s port=%d user=" USER_REPLICATION " passfile=" NODE_POSTGRES
                     "/replication.pgpass sslmode=verify-ca "
                     "sslrootcert=" NODE_PKI "/ca.crt application_name=%s%s",
                     quote_conninfo(arena, primary->address), (int) spec->port,
                     quote_conninfo(arena, standby->name),
                     promises_slots(&spec->consumers, "native") ? " dbname=postgres" : "");

    put_setting(text, "primary_conninfo", conninfo);
    put_setting(text, "primary_slot_name", slot_name_of(arena, standby->name));
}

/* What pg_rewind reads through, when it is not a superuser's connection. */
static const char *const rewind_functions[] = {
    "pg_ls_dir(text, boolean, boolean)",
    "pg_stat_file(text, boolean)",
    "pg_read_binary_file(text)",
    "pg_read_binary_file(text, bigint, bigint, boolean)",
};

/* One statement a line: how a single-user server reads them. */
void lab_postgres_first_sql(const struct lab_spec *spec, const struct lab_node *primary,
                            const struct lab_passwords *passwords, struct buffer *text)
{
    buffer_puts(text, "SET log_min_error_statement = panic\n"); /* no secret in a log */
    buffer_printf(text,
                  "ALTER ROLE " USER_ADMIN " PASSWORD '%s'\n"
                  "CREATE ROLE " USER_LOAD " LOGIN PASSWORD '%s'\n"
                  "CREATE ROLE " USER_REPLICATION " LOGIN REPLICATION PASSWORD '%s'\n"
                  "CREATE DATABASE " DATABASE_LOAD " OWNER " USER_LOAD "\n",
                  passwords->admin.secret, passwords->load.secret, passwords->replication.secret);
    if (spec->load.application)
        buffer_printf(text,
                      "CREATE ROLE " LAB_APPLICATION " LOGIN PASSWORD '%s'\n"
                      "CREATE DATABASE " LAB_APPLICATION " OWNER " LAB_APPLICATION "\n",
                      passwords->load.secret);
    for (size_t i = 0; i < countof(rewind_functions); i++)
        buffer_printf(text, "GRANT EXECUTE ON FUNCTION pg_catalog.%s TO " USER_REPLICATION "\n",
                      rewind_functions[i]);
    for (size_t i = 0; i < spec->node_count; i++) {
        if ((spec->nodes[i].roles & ROLE_DATABASE) == 0 || &spec->nodes[i] == primary)
            continue;
        buffer_puts(text, "SELECT pg_create_physical_replication_slot('");
        put_slot(text, spec->nodes[i].name);
        buffer_puts(text, "', true)\n");
    }
}

/* ---- on the node ---- */

static enum status run_as_postgres(const char *const *argv, const char *input, const char *cgroup,
                                   int64_t timeout_ms, struct process_result *ret_result,
                                   struct error *err)
{
    const char *const env[] = {"LC_ALL=C.UTF-8", "PGCLIENTENCODING=UTF8", PG_OWN_OOM_SCORES, NULL};
    struct process_spec spec = {.argv = argv,
                                .env = env,
                                .user = OS_USER,
                                .directory = NODE_DATA,
                                .cgroup = cgroup,
                                .input = input,
                                .timeout_ms = timeout_ms};

    return process_run(&spec, ret_result, err);
}

/* Nothing is synced here: the volume is, as a whole, before the server starts for good. */
static enum status init_data(const char *bin, const char *data, bool stock, const char *cgroup,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *argv[] = {arena_printf(arena, "%s/initdb", bin),
                          "--pgdata",
                          data,
                          "--username",
                          USER_ADMIN,
                          "--no-sync",
                          "--encoding=UTF8",
                          "--locale=C.UTF-8",
                          "--auth-local=peer",
                          "--auth-host=reject",
                          stock ? NULL : "--data-checksums",
                          NULL};

    return run_as_postgres(argv, NULL, cgroup, INITDB_TIMEOUT_MS, NULL, err);
}

static enum status write_config(const char *data, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer hba = BUFFER(TEXT_MAX), ident = BUFFER(TEXT_MAX);
    struct file_owner owner;

    TRY(files_owner(OS_USER, &owner, err));
    lab_postgres_hba(&hba);
    lab_postgres_ident(&ident);
    TRY(files_append(arena_printf(arena, "%s/postgresql.conf", data),
                     "\ninclude '" NODE_POSTGRES "/ordeal.conf'\n", err));
    TRY(files_write(arena_printf(arena, "%s/pg_hba.conf", data), buffer_text(&hba), 0600, owner,
                    err));
    return files_write(arena_printf(arena, "%s/pg_ident.conf", data), buffer_text(&ident), 0600,
                       owner, err);
}

/* A single-user server goes on after an error and exits 0: its stderr says what it was. */
static enum status find_error(const struct buffer *errors, struct error *err)
{
    const char *at = strstr(buffer_text(errors), "ERROR:");

    if (at == NULL)
        at = strstr(buffer_text(errors), "FATAL:");
    if (at == NULL)
        return STATUS_OK;
    return error_set(err, STATUS_DATABASE, "the initial SQL statements failed: %.*s",
                     (int) strcspn(at, "\n"), at);
}

static enum status run_first_sql(const char *bin, const char *data, const char *cgroup,
                                 const char *sql, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *argv[] = {arena_printf(arena, "%s/postgres", bin),
                          "--single",
                          "-D",
                          data,
                          "-c",
                          "fsync=off",
                          "-c",
                          "synchronous_standby_names=",
                          "postgres",
                          NULL};

    TRY(run_as_postgres(argv, sql, cgroup, INITDB_TIMEOUT_MS, &result, err));
    return find_error(&result.errors, err);
}

/*
 * The oldest multixact is at the begin of the space, and the next one will be so far behind it.
 * There have to be some, and nobody may ask for the last of them, whose members would reach until
 * there: their table is gone. A whole segment, as its first page is made when it is begun. No
 * standby can follow from the WAL that pg_resetwal makes: the server has to run once after it.
 */
static enum status use_member_space(const char *bin, const char *data, const char *cgroup,
                                    double percent, struct error *err)
{
    static const char sql[] = "CREATE TABLE locked (id int PRIMARY KEY, value int)\n"
                              "INSERT INTO locked VALUES (1, 0)\n"
                              "BEGIN\nSELECT FROM locked FOR KEY SHARE\nSAVEPOINT one\n"
                              "UPDATE locked SET value = 1\nCOMMIT\n"
                              "BEGIN\nSELECT FROM locked FOR KEY SHARE\nSAVEPOINT one\n"
                              "UPDATE locked SET value = 2\nCOMMIT\n"
                              "DROP TABLE locked\n";
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t segments = (int64_t) (percent / 100 * MEMBER_SPACE / MEMBERS_A_SEGMENT);
    const char *argv[] = {arena_printf(arena, "%s/pg_resetwal", bin),
                          "-O",
                          arena_printf(arena, "%" PRId64, segments * MEMBERS_A_SEGMENT),
                          "-D",
                          data,
                          NULL};

    TRY(run_first_sql(bin, data, cgroup, sql, err));
    return run_as_postgres(argv, NULL, cgroup, INITDB_TIMEOUT_MS, NULL, err);
}

enum status lab_postgres_create(const struct lab_spec *spec, const struct lab_node *primary,
                                const struct lab_passwords *passwords, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer sql = BUFFER(TEXT_MAX);
    const char *bin = lab_bin(arena, spec), *data = lab_data(arena, spec);
    const char *cgroup = lab_cgroup(arena, spec->name, primary->name, "postgres");

    TRY(init_data(bin, data, spec->stock, cgroup, err));
    TRY(write_config(data, err));
    lab_postgres_first_sql(spec, primary, passwords, &sql);
    if (spec->member_space > 0 && spec->version < 19) /* later versions have no such limit */
        TRY(use_member_space(bin, data, cgroup, spec->member_space, err));
    return run_first_sql(bin, data, cgroup, buffer_text(&sql), err);
}

static enum status run_archiver(const struct lab_spec *spec, const char *const *words,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = lab_archive_use(arena, spec);
    const char *argv[16] = {NULL};

    for (size_t i = 0; words[i] != NULL; i++)
        argv[i] = archiver_text(arena, words[i], &use);
    return run_as_postgres(argv, NULL, NULL, INITDB_TIMEOUT_MS, NULL, err);
}

enum status lab_postgres_open_archive(const struct lab_spec *spec, struct error *err)
{
    const struct archiver *archiver = spec->archive.archiver;

    if (archiver->open != NULL)
        TRY(run_archiver(spec, archiver->open, err));
    return run_archiver(spec, archiver->backup, err);
}

enum status lab_postgres_move_wal(const struct lab_spec *spec, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *wal = arena_printf(arena, "%s/pg_wal", lab_data(arena, spec));
    const char *argv[] = {"mv", wal, NODE_WAL "/", NULL};
    struct file_owner owner;

    TRY(files_owner(OS_USER, &owner, err));
    /* A manager may remove pg_wal when it rebuilds a member. */
    TRY(files_folder(NODE_WAL, 0755, owner, err));
    TRY(process_run(&(struct process_spec){.argv = argv, .timeout_ms = START_TIMEOUT_MS}, NULL,
                    err));
    if (symlink(NODE_WAL "/pg_wal", wal) != 0)
        return error_system(err, "could not create symbolic link %s", wal);
    return STATUS_OK;
}

enum status lab_postgres_start(const struct lab_spec *spec, const struct lab_node *node,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *argv[] = {arena_printf(arena, "%s/pg_ctl", lab_bin(arena, spec)),
                          "-D",
                          lab_data(arena, spec),
                          "-l",
                          arena_printf(arena, NODE_DATA "/%d/log/start.log", (int) spec->version),
                          "-s",
                          "-W",
                          "start",
                          NULL};

    return run_as_postgres(argv, NULL, lab_cgroup(arena, spec->name, node->name, "postgres"),
                           START_TIMEOUT_MS, NULL, err);
}
