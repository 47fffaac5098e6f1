/* SPDX-License-Identifier: MIT */
/*
 * What archive_command does, from a trial of it. WAL-G and pgBackRest are then asked which settings
 * they have and which archive they see, with the arguments and the environment of that call.
 */
#include <ctype.h>
#include <fnmatch.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/describe/archive_trial.h"
#include "agents/postgres/describe/describe.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/pg/archive_command.h"
#include "lib/pg/archiver_query.h"

#define WAL_G_HIDDEN "--HIDDEN--"

enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127 }; /* exit codes of the shell */

static const char command_query[] =
    "SELECT current_setting('archive_mode'), current_setting('archive_command'),"
    " coalesce(current_setting('archive_library', true), '')";

struct asking {
    struct arena *arena;
    const struct session *session;
    struct command_trial trial;
};

static bool is_archiver(const struct asking *self, const char *pattern)
{
    return self->trial.argv.count > 0 &&
           fnmatch(pattern, path_base(self->trial.argv.items[0]), 0) == 0;
}

/* Runs the archiver with those of the call's options that match, and then with `words`. */
static bool ask(const struct asking *self, const char *options, const char *words,
                const char **ret_text)
{
    struct texts arguments = {0};
    bool kept = false; /* an option's value may be the next argument */

    for (const char *const *word = self->trial.argv.items + 1; *word != NULL; word++) {
        if (fnmatch("@(wal-push|archive-push|*" TRIAL_SEGMENT ")", *word, FNM_EXTMATCH) == 0)
            continue;
        kept = (*word)[0] == '-' ? fnmatch(options, *word, FNM_EXTMATCH) == 0 : kept;
        if (kept)
            LIST_ADD(self->arena, arguments, *word);
    }
    for (char *rest = arena_strdup(self->arena, words), *word; (word = strsep(&rest, " ")) != NULL;)
        LIST_ADD(self->arena, arguments, word);
    return command_trial_ask(self->arena, self->session, &self->trial, arguments, ret_text);
}

/* The first group of each match is a key, and the last one its value. */
static json_t *matches_in(struct arena *arena, const char *text, const char *pattern)
{
    json_t *found = json_own(arena, json_object());
    regoff_t length = (regoff_t) strlen(text);
    regmatch_t at[4] = {{0, length}};
    regex_t compiled;

    if (regcomp(&compiled, pattern, REG_EXTENDED) != 0)
        return found;
    const regmatch_t *value = &at[compiled.re_nsub];
    for (; regexec(&compiled, text, 4, at, REG_STARTEND) == 0;
         at[0] = (regmatch_t){at[0].rm_eo, length})
        json_object_set_new(
            found, arena_strndup(arena, text + at[1].rm_so, (size_t) (at[1].rm_eo - at[1].rm_so)),
            json_lossy_string(
                arena_strndup(arena, text + value->rm_so, (size_t) (value->rm_eo - value->rm_so))));
    regfree(&compiled);
    return found;
}

/* An archive is known by its base backups. Without any, its oldest WAL stays. */
static const char *content_of(struct arena *arena, const char *text)
{
    const struct values backups = {
        matches_in(arena, text, "(base_[0-9A-F]{24}|[0-9]{8}-[0-9]{6}F)()")};
    const struct values files = {matches_in(arena, text, "([0-9A-F]{24})()")};
    bool has_backups = values_count(backups) > 0;
    const char *first = NULL, *last = "";

    EACH_KEY (name, has_backups ? backups : files) {
        first = first == NULL || strcmp(name, first) < 0 ? name : first;
        last = strcmp(name, last) > 0 ? name : last;
    }
    if (first == NULL)
        return "empty";
    return has_backups ? arena_printf(arena, "the base backups %s to %s", first, last)
                       : arena_printf(arena, "WAL from %s, and no base backup", first);
}

/* ---- the archivers ---- */

static const char *ask_wal_g(const struct asking *self, json_t **ret_settings)
{
    static const char options[] = "!(--walg-log-*)"; /* those would override Ordeal's variables */
    const char *text = NULL;
    bool listed = ask(self, options, "backup-list", &text);

    *ret_settings = matches_in(self->arena, text, "\n\t([A-Z0-9_]+)=([^\n]*)");
    json_object_del(*ret_settings, WAL_G_LOG_DESTINATION); /* the value is Ordeal's */
    if (listed && strstr(text, "base_") == NULL && !ask(self, options, "st ls wal_005/", &text))
        return NULL;
    return listed ? content_of(self->arena, text) : "unreadable";
}

/* The options that are not at their default; NULL if pgBackRest rejects its configuration. */
static json_t *pgbackrest_options(const struct asking *self, const char *options, const char *words)
{
    const char *text = NULL;

    return ask(self, options, words, &text)
               ? matches_in(self->arena, text,
                            "\n  --([a-z0-9-]+) ([^[\n]|\n   )*\\[current=([^], \n]*)")
               : NULL;
}

static const char *ask_pgbackrest(const struct asking *self, json_t **ret_settings)
{
    static const char of_info[] = "--?(no-|reset-)@(stanza|config|repo[0-9-])*";
    const json_t *seen = pgbackrest_options(self, of_info, "help info");
    const char *text = NULL;

    *ret_settings = pgbackrest_options(self, "*", "help archive-push");
    if (*ret_settings == NULL || !ask(self, of_info, "info", &text))
        return "unreadable";
    /* A section of the configuration may hold for only one of the two commands. */
    EACH_KEY (name, (struct values){*ret_settings})
        if (fnmatch("repo-@(path|type|host|*-bucket|*-container|*-endpoint)", name, FNM_EXTMATCH) ==
                0 &&
            !json_equal(json_object_get(seen, name), json_object_get(*ret_settings, name)))
            return NULL;
    return content_of(self->arena, text);
}

struct opt_int archiver_queue_max(const struct session *session, const char *command)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct asking self = {arena, session,
                                command_trial_run(arena, session, command, STAND_IN_ENDS_TRIAL)};
    const json_t *options = is_archiver(&self, "pgbackrest")
                                ? pgbackrest_options(&self, "*", "help archive-push")
                                : NULL;
    char *unit = NULL;
    int64_t number = strtoll(json_text(options, "archive-push-queue-max", "-1"), &unit, 10);

    /* To pgBackRest, GB and GiB are the same. */
    for (const char *larger = strchrnul("PTGMK", toupper((unsigned char) unit[0])); *larger != '\0';
         larger++)
        number *= 1024;
    return (struct opt_int){number, number >= 0};
}

/* ---- the facts ---- */

/* Any value may be a secret, unless it is a number, a Boolean, or has one of these names. */
static const char *shown(const struct describing *self, const char *name, const char *value)
{
    static const char open[] = "@(*prefix|*path|*bucket|*container|*endpoint|*region|*host|*type|*"
                               "method|*level*|config|stanza|*async|*-max)";
    bool is_open = fnmatch(open, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;

    return redact_is_secret(is_open ? name : arena_printf(self->arena, "archive._%s", name), value)
               ? describe_hidden(self, value)
               : describe_shown(self, value);
}

/* WAL-G does not print its secrets. An encryption key that its file has stays unknown. */
static const char *setting_fact(const struct describing *self, const struct command_trial *trial,
                                const char *name, const char *value)
{
    const char *start = arena_printf(self->arena, "%s=", name);

    if (strcmp(value, WAL_G_HIDDEN) != 0)
        return shown(self, name, value);
    EACH (variable, trial->environment)
        if (strncmp(*variable, start, strlen(start)) == 0)
            return describe_hidden(self, *variable + strlen(start));
    return fnmatch("*_@(LIBSODIUM|PGP)_KEY", name, FNM_EXTMATCH) == 0
               ? NULL
               : describe_hidden(self, value);
}

static void describe_called(const struct describing *self, const struct asking *asking)
{
    bool wal_g = is_archiver(asking, "wal-g*");
    json_t *settings = NULL;
    const char *text = NULL;

    if (!wal_g && !is_archiver(asking, "pgbackrest")) {
        describe_set(self, "archive", "content", NULL);
        return;
    }
    describe_set(self, "archive", "content",
                 (wal_g ? ask_wal_g : ask_pgbackrest)(asking, &settings));
    /* WAL-G also prints its defaults. An absent key would read as "not set". */
    if (wal_g && json_object_size(settings) == 0) {
        describe_set(self, "archive", "settings", NULL);
        describe_set(self, "archive", "WALG_LIBSODIUM_KEY", NULL);
        describe_set(self, "archive", "WALG_PGP_KEY", NULL);
    }
    EACH_KEY (name, (struct values){settings})
        describe_set(self, "archive", name,
                     setting_fact(self, &asking->trial, name, json_text(settings, name, "")));
    bool told = ask(asking, "", wal_g ? "--version" : "version", &text);
    text += strcspn(text, "0123456789");
    describe_set(self, "archive", "version",
                 told ? arena_strndup(self->arena, text, strspn(text, "0123456789.")) : NULL);
}

/* A command that fails even if the archiver succeeds, as for lack of a network, shows nothing. */
static const char *why_untried(const struct asking *self, const char *command)
{
    if (self->trial.problem != NULL)
        return self->trial.problem;
    if (self->trial.argv.count == 0)
        return "in its trial, it did not call WAL-G, pgBackRest or Barman";
    if (self->trial.calls_differ)
        return "in its trial, it called archivers in more than one way";
    if (self->trial.exit_code != 0 &&
        command_trial_run(self->arena, self->session, command, STAND_IN_SUCCEEDS).exit_code != 0)
        return "in its trial, it fails even if the archiver succeeds";
    return NULL;
}

/* Returns the fact `program`. */
static const char *try_command(const struct describing *self, const char *command,
                               struct archive_command_trial *outcome)
{
    const struct asking asking = {
        self->arena, self->session,
        command_trial_run(self->arena, self->session, command, STAND_IN_FAILS)};
    int code = asking.trial.exit_code;

    if (asking.trial.argv.count == 0 && (code == NOT_EXECUTABLE || code == NOT_FOUND))
        return "a program that cannot be run";
    outcome->untried = why_untried(&asking, command);
    if (asking.trial.argv.count == 0)
        return code > 0 ? "a command that fails before it calls an archiver" : "unknown";
    outcome->hides_failure = code == 0;
    describe_called(self, &asking);
    return path_base(asking.trial.argv.items[0]);
}

enum status describe_archiver(const struct describing *self, struct archive_command_trial *outcome,
                              struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(self->connection, command_query, self->deadline_ns, &rows, err));
    const char *command = roles_value(&self->roles, "archive_command", PQgetvalue(rows, 0, 1));
    const char *program = roles_value(&self->roles, "archive_library", PQgetvalue(rows, 0, 2));
    if (strcmp(PQgetvalue(rows, 0, 0), "off") == 0) {
        program = "none (archive_mode is off)";
    } else if (program[0] != '\0') {
        outcome->untried = "the server uses an archive_library";
        if (describe_lacks_library(self, program))
            program = arena_printf(self->arena, "%s, a library that cannot be loaded", program);
    } else if (command[0] == '\0') {
        program = "none (archive_command is empty)";
    } else if (archive_command_discards(command)) {
        program = arena_printf(self->arena, "none (archive_command is '%s')", command);
    } else {
        program = try_command(self, command, outcome);
    }
    describe_set(self, "archive", "program", program);
    return STATUS_OK;
}
