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
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/pg/archive_command.h"
#include "lib/pg/archiver_query.h"

#define WAL_G_HIDDEN "--HIDDEN--"

enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127 }; /* exit codes of the shell */

static const char command_query[] =
    "SELECT current_setting('archive_mode'), current_setting('archive_command'),"
    " coalesce(current_setting('archive_library', true), ''),"
    " coalesce(last_archived_time > greatest(last_failed_time, pg_conf_load_time()), false)"
    " AND (NOT pg_is_in_recovery() OR current_setting('archive_mode') = 'always')"
    " FROM pg_stat_archiver";

struct asking {
    struct arena *arena;
    const struct session *session;
    struct command_trial trial;
    bool archives; /* the server's last attempt has succeeded, with the present configuration */
    bool doubted;  /* the sandbox may have spoiled an answer of the archiver */
};

static bool is_archiver(const struct asking *self, const char *pattern)
{
    return self->trial.argv.count > 0 &&
           fnmatch(pattern, path_base(self->trial.argv.items[0]), 0) == 0;
}

/* Runs the archiver with those of the call's options that match, and then with `words`. */
static bool ask(struct asking *self, const char *options, const char *words, const char **ret_text)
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
    return command_trial_ask(self->arena, self->session, &self->trial, arguments, ret_text,
                             &self->doubted);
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

static const char *ask_wal_g(struct asking *self, json_t **ret_settings)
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
static json_t *pgbackrest_options(struct asking *self, const char *options, const char *words)
{
    const char *text = NULL;

    return ask(self, options, words, &text)
               ? matches_in(self->arena, text,
                            "\n  --([a-z0-9-]+) ([^[\n]|\n   )*\\[current=([^], \n]*)")
               : NULL;
}

static const char *ask_pgbackrest(struct asking *self, json_t **ret_settings)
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
    struct asking self = {arena, session,
                          .trial = command_trial_run(arena, session, command, STAND_IN_ENDS_TRIAL)};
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

static void describe_called(const struct describing *self, struct asking *asking)
{
    bool wal_g = is_archiver(asking, "wal-g*");
    json_t *settings = NULL;
    const char *text = NULL;

    if (!wal_g && !is_archiver(asking, "pgbackrest")) {
        describe_set(self, "archive", "content", NULL);
        return;
    }
    const char *content = (wal_g ? ask_wal_g : ask_pgbackrest)(asking, &settings);
    bool doubted = asking->doubted || asking->archives;
    bool sees_nothing = text_equals(content, "unreadable") || text_equals(content, "empty");
    describe_set(self, "archive", "content", sees_nothing && doubted ? NULL : content);
    /* WAL-G also prints its defaults. An absent key would read as "not set". */
    if (json_object_size(settings) == 0 && (wal_g || doubted))
        describe_set(self, "archive", "settings", NULL);
    EACH_KEY (name, (struct values){settings})
        describe_set(self, "archive", name,
                     setting_fact(self, &asking->trial, name, json_text(settings, name, "")));
    bool told = ask(asking, "", wal_g ? "--version" : "version", &text);
    text += strcspn(text, "0123456789");
    describe_set(self, "archive", "version",
                 told ? arena_strndup(self->arena, text, strspn(text, "0123456789.")) : NULL);
}

/* ---- the outcome ---- */

static const char *doubt_or(const struct command_trial *trial, const char *otherwise)
{
    return trial->doubt != NULL ? trial->doubt : otherwise;
}

static bool hides_failure(const struct command_trial *trial, int failing_call)
{
    return trial->calls >= failing_call && trial->exit_code == 0;
}

/*
 * Unsound: the stand-in has failed, and the command has succeeded. Sound: the command has one way
 * to call the archiver, and has ended as the stand-in did, both in failure and in success.
 */
static struct archive_command_trial outcome_of(const struct asking *self, const char *command)
{
    static const char several[] = "it calls archivers in more than one way";
    const struct command_trial *failing = &self->trial;

    if (hides_failure(failing, STAND_IN_FAILS))
        return (struct archive_command_trial){.hides_failure = true};
    if (failing->calls == 0 || failing->exit_code < 0)
        return (struct archive_command_trial){
            .untried =
                doubt_or(failing, "in the sandbox, it did not call WAL-G, pgBackRest or Barman")};
    const struct command_trial working =
        command_trial_run(self->arena, self->session, command, STAND_IN_SUCCEEDS);
    if (working.exit_code != 0 || working.calls == 0)
        return (struct archive_command_trial){
            .untried =
                doubt_or(&working, "in the sandbox, it fails even if the archiver succeeds")};
    if (working.calls == 1)
        return (struct archive_command_trial){.untried = failing->calls_differ ? several : NULL};
    const struct command_trial last =
        command_trial_run(self->arena, self->session, command, working.calls);
    return hides_failure(&last, working.calls)
               ? (struct archive_command_trial){.hides_failure = true}
               : (struct archive_command_trial){.untried = several};
}

/* Returns the fact `program`. */
static const char *try_command(const struct describing *self, const char *command, bool archives,
                               struct archive_command_trial *outcome)
{
    struct asking asking = {self->arena, self->session,
                            command_trial_run(self->arena, self->session, command, STAND_IN_FAILS),
                            .archives = archives};
    const struct command_trial *trial = &asking.trial;

    if (trial->argv.count == 0 && trial->doubt == NULL && !archives &&
        (trial->exit_code == NOT_EXECUTABLE || trial->exit_code == NOT_FOUND))
        return "a program that cannot be run";
    *outcome = outcome_of(&asking, command);
    if (trial->argv.count == 0)
        return "unknown";
    describe_called(self, &asking);
    return path_base(trial->argv.items[0]);
}

enum status describe_archiver(const struct describing *self, struct archive_command_trial *outcome,
                              struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(self->connection, command_query, self->deadline_ns, &rows, err));
    const char *command = roles_value(&self->roles, "archive_command", PQgetvalue(rows, 0, 1));
    const char *program = roles_value(&self->roles, "archive_library", PQgetvalue(rows, 0, 2));
    bool archives = strcmp(PQgetvalue(rows, 0, 3), "t") == 0;
    if (strcmp(PQgetvalue(rows, 0, 0), "off") == 0) {
        program = "none (archive_mode is off)";
    } else if (program[0] != '\0') {
        outcome->untried = "the server uses an archive_library";
        if (!archives && describe_lacks_library(self, program))
            program = arena_printf(self->arena, "%s, a library that cannot be loaded", program);
    } else if (command[0] == '\0') {
        program = "none (archive_command is empty)";
    } else if (archive_command_discards(command)) {
        program = arena_printf(self->arena, "none (archive_command is '%s')", command);
    } else {
        program = try_command(self, command, archives, outcome);
    }
    describe_set(self, "archive", "program", program);
    return STATUS_OK;
}
