/* SPDX-License-Identifier: MIT */
/*
 * Where the member archives, and with which program. The settings of WAL-G and pgBackRest come from
 * their files, the server's environment and archive_command, in ascending precedence. The server
 * reads the files, so they are those that its archiver would see. What a script of the user's does
 * shows only when the member is the primary.
 */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "agents/postgres/describe/describe.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/pg/archive_command.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

enum { VERSION_MS = 10000 };

static const char command_query[] =
    "SELECT current_setting('archive_mode'), current_setting('archive_command'),"
    " coalesce(current_setting('archive_library', true), '')";

static const char file_query[] = "SELECT '', pg_read_file($1, 0, 65536)";

static const char directory_query[] =
    "SELECT name, pg_read_file($1 || '/' || name, 0, 65536) FROM pg_ls_dir($1) AS name"
    " WHERE name LIKE $2 AND NOT (pg_stat_file($1 || '/' || name)).isdir ORDER BY 1";

struct archiver_reading {
    const struct describing *describing;
    struct arena *arena;
    bool wal_g;                     /* otherwise pgBackRest */
    const char *const *environment; /* of the postmaster */
    json_t *settings;
};

static bool matches(const char *const *patterns, const char *text)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, text, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

/* ---- one setting ---- */

/* As the archiver's manual spells it; NULL if it is none of its settings. */
static const char *spelling(const struct archiver_reading *self, const char *given, bool variable)
{
    static const char *const of_wal_g[] = {"WAL[GE]_*",  "AWS_*", "AZURE_*",    "G[CS]*_*",
                                           "S3_*",       "OS_*",  "SSH_[HPU]*", "GOOGLE_*",
                                           "TOTAL_BG_*", NULL};
    static const char prefix[] = "PGBACKREST_";
    bool prefixed = strncmp(given, prefix, strlen(prefix)) == 0;
    char *name = arena_strdup(self->arena, prefixed ? given + strlen(prefix) : given);

    for (char *at = name; *at != '\0'; at++)
        if (*at == '-' || *at == '_')
            *at = self->wal_g ? '_' : '-';
        else
            *at =
                (char) (self->wal_g ? toupper((unsigned char) *at) : tolower((unsigned char) *at));
    if (name[0] == '\0' || name[strspn(name, NAME_CHARACTERS)] != '\0')
        return NULL;
    return (self->wal_g ? !prefixed && matches(of_wal_g, name) : prefixed || !variable) ? name
                                                                                        : NULL;
}

static void set(const struct archiver_reading *self, const char *name, const char *value)
{
    if (name != NULL)
        json_object_set_new(self->settings, name, json_lossy_string(value));
}

/* Without blanks, quotes and a comment. */
static const char *bare(struct arena *arena, const char *value)
{
    char *text = arena_strdup(arena, value + strspn(value, " \t"));
    char *quote = text[0] == '"' || text[0] == '\'' ? strchr(text + 1, text[0]) : NULL;
    char *end = quote != NULL ? quote : strstr(text, " #");

    end = end != NULL ? end : text + strlen(text);
    while (quote == NULL && end > text && isspace((unsigned char) end[-1]))
        end--;
    *end = '\0';
    return quote != NULL ? text + 1 : text;
}

/* ---- files ---- */

/* YAML, TOML, a shell's variables and INI. Any other line continues the value before it. */
static void read_lines(const struct archiver_reading *self, char *text, const char *section)
{
    const char *name = NULL;
    bool applies = section == NULL;

    for (char *line; (line = strsep(&text, "\n")) != NULL;) {
        line += strspn(line, " \t\r");
        line += strncmp(line, "export ", strlen("export ")) == 0 ? strlen("export ") : 0;
        size_t length = strspn(line, NAME_CHARACTERS);
        const char *sign = line + length + strspn(line + length, " \t");
        const char *next = *sign == '=' || *sign == ':'
                               ? spelling(self, arena_strndup(self->arena, line, length), false)
                               : NULL;

        if (line[0] == '[' && section != NULL) {
            applies = strcmp(bare(self->arena, line), section) == 0;
        } else if (applies && next != NULL) {
            name = next;
            set(self, name, bare(self->arena, sign + 1));
        } else if (length > 0 &&
                   (*sign == ':' || (*sign == '=' && sign[strspn(sign, "=")] != '\0'))) {
            name = NULL; /* a setting that archiving does not use, and not the end of Base64 */
        } else if (self->wal_g && name != NULL && line[0] != '\0' && line[0] != '#') {
            set(self, name,
                arena_printf(self->arena, "%s\n%s", json_text(self->settings, name, ""), line));
        }
    }
}

static void read_text(const struct archiver_reading *self, const char *text, const char *section)
{
    OWNED_JSON json_t *object = json_loads(text, 0, NULL);
    const char *key;
    json_t *value;

    if (!json_is_object(object))
        read_lines(self, arena_strdup(self->arena, text), section);
    json_object_foreach(object, key, value)
    {
        OWNED_MEMORY char *dumped = json_dumps(value, JSON_ENCODE_ANY | JSON_SORT_KEYS);

        set(self, spelling(self, key, false),
            json_is_string(value) ? json_string_value(value)
            : dumped != NULL      ? dumped
                                  : "");
    }
}

/* The rows are name and content: of one file, or of those in a directory. NULL on failure. */
static PGresult *ask_files(const struct archiver_reading *self, const char *path, const char *like)
{
    const char *const values[] = {path, like};
    PGresult *rows = NULL;

    return pg_query_params(self->describing->connection,
                           like != NULL ? directory_query : file_query, like != NULL ? 2 : 1,
                           values, self->describing->deadline_ns, &rows, NULL) == STATUS_OK
               ? rows
               : NULL;
}

static bool read_files(const struct archiver_reading *self, const char *path, const char *like,
                       const char *section)
{
    OWNED_PG_RESULT PGresult *rows = ask_files(self, path, like);

    for (int i = 0; rows != NULL && i < PQntuples(rows); i++)
        read_text(self, PQgetvalue(rows, i, 1), section);
    return rows != NULL;
}

static const char *variable_of(const struct archiver_reading *self, const char *name)
{
    for (const char *const *at = self->environment; at != NULL && *at != NULL; at++)
        if (strncmp(*at, name, strlen(name)) == 0 && (*at)[strlen(name)] == '=')
            return *at + strlen(name) + 1;
    return "";
}

/* These two are false if the file that `given` names cannot be read. */
static bool read_wal_g(const struct archiver_reading *self, const json_t *given)
{
    const char *config = json_text(given, "WALG_CONFIG_PATH", NULL);

    if (config != NULL)
        return read_files(self, config, NULL, NULL);
    read_files(self, variable_of(self, "HOME"), ".walg.%", NULL);
    return true;
}

static bool read_pgbackrest(const struct archiver_reading *self, const json_t *given)
{
    const char *config = json_text(given, "config", NULL), *stanza = json_text(given, "stanza", "");
    const char *base = json_text(given, "config-path", "/etc/pgbackrest");
    const char *const sections[] = {"[global]", "[global:archive-push]",
                                    arena_printf(self->arena, "[%s]", stanza),
                                    arena_printf(self->arena, "[%s:archive-push]", stanza)};
    const char *includes = json_text(given, "config-include-path",
                                     config == NULL || json_object_get(given, "config-path") != NULL
                                         ? arena_printf(self->arena, "%s/conf.d", base)
                                         : NULL);

    for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++) {
        if (config != NULL && !read_files(self, config, NULL, sections[i]))
            return false;
        if (config == NULL && !read_files(self, base, "pgbackrest.conf", sections[i]))
            read_files(self, "/etc/pgbackrest.conf", NULL, sections[i]);
        if (includes != NULL)
            read_files(self, includes, "%.conf", sections[i]);
    }
    return true;
}

/* ---- the environment and the command ---- */

static void read_assignment(const struct archiver_reading *self, const char *word)
{
    const char *sign = strchr(word, '=');

    if (sign != NULL)
        set(self, spelling(self, arena_strndup(self->arena, word, (size_t) (sign - word)), true),
            sign + 1);
}

static void read_envdir(const struct archiver_reading *self, const char *path)
{
    OWNED_PG_RESULT PGresult *rows = ask_files(self, path, "%");

    for (int i = 0; rows != NULL && i < PQntuples(rows); i++)
        set(self, spelling(self, PQgetvalue(rows, i, 0), true),
            bare(self->arena, PQgetvalue(rows, i, 1)));
}

static void read_option(const struct archiver_reading *self, const char *option, const char *next)
{
    const char *sign = strchr(option, '=');
    const char *name =
        sign != NULL ? arena_strndup(self->arena, option, (size_t) (sign - option)) : option;
    bool is_config = strcmp(name, "config") == 0;
    bool has_next = next != NULL && (self->wal_g || is_config || strcmp(name, "stanza") == 0);

    set(self, self->wal_g && is_config ? "WALG_CONFIG_PATH" : spelling(self, name, false),
        sign != NULL ? sign + 1
        : has_next   ? next
                     : "y");
}

static void read_command(const struct archiver_reading *self, const char *const *words,
                         const char *const *program)
{
    for (const char *const *at = self->environment; at != NULL && *at != NULL; at++)
        read_assignment(self, *at);
    for (; *words != NULL; words++)
        if (words > program && strncmp(*words, "--", strlen("--")) == 0)
            read_option(self, *words + strlen("--"), words[1]);
        else if (strcmp(path_base(*words), "envdir") == 0 && words[1] != NULL)
            read_envdir(self, words[1]);
        else
            read_assignment(self, *words);
}

/* ---- the facts ---- */

/* Any value may be a secret, unless it is a number, a Boolean, or has one of these names. */
static const char *shown(const struct archiver_reading *self, const char *name, const char *value)
{
    static const char *const open[] = {"*prefix", "*path",  "*bucket", "*container", "*endpoint",
                                       "*region", "*host",  "*type",   "*method",    "*level*",
                                       "config",  "stanza", "*async",  NULL};
    bool secret = redact_is_secret(
        matches(open, name) ? name : arena_printf(self->arena, "archive._%s", name), value);

    if (secret || strchr(value, '\n') != NULL)
        return describe_hidden(self->describing, value);
    return describe_shown(self->describing, value);
}

/* It runs as PostgreSQL would run it. NULL if that fails. */
static const char *version_of(const struct archiver_reading *self, const char *program)
{
    const char *path = variable_of(self, "PATH");
    const char *const argv[] = {
        "env",
        arena_printf(self->arena, "PATH=%s", path[0] != '\0' ? path : "/usr/local/bin:/usr/bin"),
        program, self->wal_g ? "--version" : "version", NULL};
    OWNED_RESULT struct process_result result = {0};

    if (postgres_run(self->describing->session, argv, NULL,
                     postgres_deadline(self->describing->deadline_ns, VERSION_MS), &result,
                     NULL) != STATUS_OK)
        return NULL;
    const char *number = buffer_text(&result.output);
    number += strcspn(number, "0123456789");
    return arena_strndup(self->arena, number, strspn(number, "0123456789."));
}

/* Returns what the fact `program` says. */
static const char *describe_known(const struct describing *describing, const char *const *words,
                                  const char *const *program)
{
    struct arena *arena = describing->arena;
    const char *name = path_base(*program);
    struct archiver_reading self = {
        describing, arena, strncmp(name, "wal-g", strlen("wal-g")) == 0,
        process_environment(arena, pg_postmaster(describing->session->database.data)),
        json_own(arena, json_object())};
    const char *version = version_of(&self, *program);

    read_command(&self, words, program);
    json_t *given = self.settings;
    self.settings = json_own(arena, json_object());
    bool readable = self.wal_g ? read_wal_g(&self, given) : read_pgbackrest(&self, given);
    json_object_update(self.settings, given);
    EACH_KEY (key, (struct values){self.settings})
        describe_set(describing, "archive", key,
                     shown(&self, key, json_text(self.settings, key, "")));
    describe_set(describing, "archive", "version", version);
    if (version == NULL || !readable)
        return arena_printf(arena, "%s, which cannot %s", name,
                            version == NULL ? "be run" : "read its configuration file");
    return name;
}

static const char *describe_command(const struct describing *self, const char *command)
{
    static const char *const known[] = {"wal-g", "wal-g-pg*", "pgbackrest", NULL};
    static const char *const readers[] = {"envdir", ".", "source", NULL};
    const char *const *words = archive_command_words(self->arena, command);
    const char *first = NULL;

    for (const char *const *word = words; *word != NULL; word++) {
        /* After these, it is a file or directory with the archiver's variables. */
        if (matches(known, path_base(*word)) && strchr(*word, '=') == NULL &&
            (word == words || !matches(readers, path_base(word[-1]))))
            return describe_known(self, words, word);
        if (first == NULL && strchr(*word, '=') == NULL)
            first = path_base(*word);
    }
    return first != NULL ? first : "unknown";
}

enum status describe_archiver(const struct describing *self, struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(self->connection, command_query, self->deadline_ns, &rows, err));
    const char *command = PQgetvalue(rows, 0, 1), *program = PQgetvalue(rows, 0, 2);
    if (strcmp(PQgetvalue(rows, 0, 0), "off") == 0)
        program = "none (archive_mode is off)";
    else if (program[0] == '\0' && command[0] == '\0')
        program = "none (archive_command is empty)";
    else if (program[0] == '\0' && archive_command_discards(command))
        program = arena_printf(self->arena, "none (archive_command is '%s')", command);
    else if (program[0] == '\0')
        program = describe_command(self, command);
    describe_set(self, "archive", "program", program);
    return STATUS_OK;
}
