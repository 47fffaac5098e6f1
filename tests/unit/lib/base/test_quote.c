/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Random values, quoted and read back by the real sh, libpq and PostgreSQL. SEED=N for others. */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <yaml.h>

#include "agents/postgres/postgres_local.h"
#include "faults/archive/archive_state.h"
#include "faults/settings/auto_conf.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/archive/archiver.h"

enum { VALUES = 300, PIECES_MAX = 8, RUN_MS = 60000, TEXT_MAX = 1024 * 1024 };

static struct throwaway server;
static struct arena *arena;
static const char *values[VALUES + 1];

static const char *random_value(unsigned *seed)
{
    static const char *const pieces[] = {
        "'",  "\"", "\\", " ", "\t", "\n", "\r", "%",   "%p", "%f", "$", "$(echo x)", "`echo x`",
        "#",  ";",  "&",  "|", "*",  "?",  "[",  "{",   "~",  "!",  "=", ":",         ",",
        "--", "/*", "$$", "a", "E",  "n",  "1",  "\\n", ".",  "_",  "-", "/",         "\xc3\xa9"};
    const char *value = "";

    for (int left = 1 + rand_r(seed) % PIECES_MAX; left > 0 && strlen(value) < 48; left--)
        value = arena_printf(arena, "%s%s", value, pieces[(size_t) rand_r(seed) % countof(pieces)]);
    return value;
}

static void make_values(void)
{
    static const char *const usual[] = {"",      "PG_01.Example.org", "/etc/wal g/prod.yaml",
                                        "a=b",   "current_user",      "select",
                                        "1st_a", "plain_1",           "$user"};
    unsigned seed = getenv("SEED") != NULL ? (unsigned) strtoul(getenv("SEED"), NULL, 10) : 1;

    arena = arena_new();
    for (size_t i = 0; i < VALUES; i++)
        values[i] = i < countof(usual) ? usual[i] : random_value(&seed);
}

static void free_values(void)
{
    arena_free(arena);
}

/* --- the shell -------------------------------------------------------------------------------- */

static void expect_words(const char *shell, const char *script, const char *const *words)
{
    OWNED_RESULT struct process_result result = {0};
    const char *const argv[] = {shell, "-c", script, NULL};
    struct error err = {0};
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = RUN_MS}, &result, &err);
    const char *at = buffer_text(&result.output), *end = at + result.output.length;

    ck_assert_msg(status == STATUS_OK, "%s", err.message);
    for (; *words != NULL; words++, at += strlen(at) + 1) {
        ck_assert(at < end);
        ck_assert_str_eq(at, *words);
    }
    ck_assert_ptr_eq(at, end);
}

START_TEST(shells_read_the_same_words)
{
    const char *script =
        arena_printf(arena, "printf '%%s\\0' %s", quote_shell_words(arena, values));

    expect_words("sh", script, values);
    expect_words("bash", script, values);
    ck_assert_str_eq(quote_shell(arena, "--config=/etc/a.conf"), "--config=/etc/a.conf");
    ck_assert_str_eq(quote_shell(arena, "a=b"), "'a=b'"); /* as a first word, no assignment */
}

START_TEST(an_archivers_command_has_the_words_of_its_argument_list)
{
    const char **words = arena_array(arena, 3 * VALUES + 1, sizeof *words);
    OWNED_BUFFER struct buffer script = BUFFER(TEXT_MAX);

    for (size_t i = 0; i < VALUES; i++) {
        const struct archive_use use = {.config = values[i], .data = values[VALUES - 1 - i]};
        const char *command =
            archiver_command(arena, "printf '%%s\\0' --config={config} {data} \"%f\" # why", &use);
        buffer_printf(&script, "%s; ",
                      postgres_command(arena, archive_subshell(arena, command), "path", "name"));
        words[3 * i] = archiver_text(arena, "--config={config}", &use);
        words[3 * i + 1] = use.data;
        words[3 * i + 2] = "name";
    }
    expect_words("sh", buffer_text(&script), words);
}

START_TEST(libyaml_reads_the_same_string)
{
    for (size_t i = 0; i < VALUES; i++) {
        const char *text = quote_yaml(arena, values[i]);
        yaml_parser_t parser;
        yaml_document_t document;
        ck_assert(yaml_parser_initialize(&parser));
        yaml_parser_set_input_string(&parser, (const unsigned char *) text, strlen(text));
        ck_assert(yaml_parser_load(&parser, &document));
        ck_assert_str_eq((const char *) yaml_document_get_root_node(&document)->data.scalar.value,
                         values[i]);
        yaml_document_delete(&document);
        yaml_parser_delete(&parser);
    }
}

/* --- libpq ------------------------------------------------------------------------------------ */

START_TEST(libpq_reads_the_same_value)
{
    for (size_t i = 0; i < VALUES; i++) {
        PQconninfoOption *options = PQconninfoParse(
            arena_printf(arena, "application_name=%s port=1", quote_conninfo(arena, values[i])),
            NULL);
        const PQconninfoOption *option = options;
        ck_assert_ptr_nonnull(options);
        while (strcmp(option->keyword, "application_name") != 0)
            option++;
        ck_assert_pstr_eq(option->val, values[i]);
        PQconninfoFree(options);
    }
}

static void write_text(const char *path, const char *text)
{
    OWNED_FILE FILE *file = fopen(path, "we");

    ck_assert(file != NULL && fputs(text, file) >= 0 && fchmod(fileno(file), 0600) == 0);
}

/* libpq reads the file before it finds that there is no such socket. */
START_TEST(libpq_finds_the_password)
{
    for (size_t i = 1; i < VALUES; i++) {
        const char *user = values[i], *password = values[VALUES - i];
        if (strpbrk(user, "\r\n") != NULL || strpbrk(password, "\r\n") != NULL)
            continue;
        write_text("/tmp/passfile",
                   arena_printf(arena, "*:*:*:%s:%s\n", quote_passfile(arena, user),
                                quote_passfile(arena, password)));
        OWNED_PG PGconn *connection = PQconnectStart(arena_printf(
            arena, "host=/tmp/none passfile=/tmp/passfile user=%s", quote_conninfo(arena, user)));
        ck_assert_pstr_eq(PQpass(connection), password);
    }
}

/* --- PostgreSQL ------------------------------------------------------------------------------- */

static PGresult *ask(PGconn *connection, const char *sql)
{
    PGresult *result = PQexec(connection, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK, "%s", PQerrorMessage(connection));
    return result;
}

static void check_sql(PGconn *connection, const char *conforming)
{
    PQclear(ask(connection, arena_printf(arena,
                                         "SET standard_conforming_strings = %s; SET backslash_quote"
                                         " = off; SET client_encoding = UTF8; SELECT",
                                         conforming)));
    for (size_t i = 1; i < VALUES; i++) {
        const char *literal = quote_literal(arena, values[i]);
        OWNED_PG_RESULT PGresult *result =
            ask(connection, arena_printf(arena, "SELECT %s FROM (SELECT %s::text AS %s) AS one",
                                         quote_identifier_if_needed(arena, values[i]), literal,
                                         quote_identifier(arena, values[i])));
        ck_assert_str_eq(PQgetvalue(result, 0, 0), values[i]);
        ck_assert_str_eq(PQfname(result, 0), values[i]);
    }
}

/* What SHOW prints of a list, set again, is the same list. */
static void check_lists(PGconn *connection)
{
    for (size_t i = 1; i < VALUES; i++) {
        OWNED_PG_RESULT PGresult *shown = ask(
            connection, arena_printf(arena, "SET search_path = %s, public, %s; SHOW search_path",
                                     quote_literal(arena, values[i]),
                                     quote_literal(arena, values[VALUES - i])));
        const char *list = quote_set_value(arena, "search_path", PQgetvalue(shown, 0, 0));
        OWNED_PG_RESULT PGresult *again =
            ask(connection, arena_printf(arena, "SET search_path = %s; SHOW search_path", list));
        ck_assert_str_eq(PQgetvalue(again, 0, 0), PQgetvalue(shown, 0, 0));
    }
    ck_assert_str_eq(quote_set_value(arena, "search_path", "App ,b"), "'app', 'b'");
    ck_assert_str_eq(quote_set_value(arena, "shared_preload_libraries", "$libdir/A, b"),
                     "'$libdir/A', 'b'");
}

static void check_file(PGconn *connection)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);

    for (size_t i = 0; i < VALUES; i++) {
        const char *name = arena_printf(arena, "quoted.v%zu", i);
        auto_conf_replace("", name, values[i], &text);
        ck_assert_pstr_eq(auto_conf_value(arena, buffer_text(&text), name), values[i]);
    }
    ck_assert_int_eq(auto_conf_write(server.data, &text, NULL), STATUS_OK);
    OWNED_PG_RESULT PGresult *result = ask(
        connection, "SELECT setting FROM pg_file_settings WHERE name ~ '^quoted' ORDER BY seqno");
    ck_assert_int_eq(PQntuples(result), VALUES);
    for (int i = 0; i < VALUES; i++)
        ck_assert_str_eq(PQgetvalue(result, i, 0), values[i]);
}

static void check_options(const PGconn *other)
{
    const char *options = "";

    for (size_t i = 0; i < VALUES; i++)
        options = arena_printf(arena, "%s -c o.v%zu=%s", options, i,
                               quote_server_option(arena, values[i]));
    OWNED_PG PGconn *connection = PQconnectdb(
        arena_printf(arena, "host=%s port=%s user=%s dbname=postgres options=%s", PQhost(other),
                     PQport(other), PQuser(other), quote_conninfo(arena, options)));
    for (size_t i = 0; i < VALUES; i++) {
        OWNED_PG_RESULT PGresult *result = ask(connection, arena_printf(arena, "SHOW o.v%zu", i));
        ck_assert_str_eq(PQgetvalue(result, 0, 0), values[i]);
    }
}

START_TEST(postgresql_reads_the_same_value)
{
    throwaway_start(&server);
    PGconn *connection = throwaway_connect(&server);
    check_options(connection);
    check_sql(connection, "off");
    check_sql(connection, "on");
    check_lists(connection);
    check_file(connection);
    PQfinish(connection);
    throwaway_stop(&server);
}

int main(void)
{
    const TTest *const tests[] = {
        shells_read_the_same_words,    an_archivers_command_has_the_words_of_its_argument_list,
        libyaml_reads_the_same_string, libpq_reads_the_same_value,
        libpq_finds_the_password,      postgresql_reads_the_same_value};

    return run_suite_unless(throwaway_isolate(), "quote", 120, make_values, free_values, tests,
                            countof(tests));
}
