/* SPDX-License-Identifier: MIT */
/* What it means when a fact of a member differs from another member's, or from a certificate's. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/audit/member.h"

#define LOGS                                                                                       \
    "*.log_* *.logging_collector *.syslog_* *.debug_p* *.auto_explain.* *.pgaudit.* "              \
    "*.update_process_title"
#define OTHER_ARCHIVE "Give the archiver the same location and access on all members."

enum { RULES_SHOWN = 3, VALUE_BYTES = 64 << 20 };

/* The first that fits counts. "*.NAME" is a setting, also while it waits for a restart. */
static const struct member_kind kinds[] = {
    {"*.primary_conninfo *.primary_slot_name *.recovery_target* *.promote_trigger_file "
     "*.synchronous_standby_names *.synchronized_standby_slots *.transaction_*only",
     .traits = TRAIT_ROLE},

    {"*.cluster_name *.log_directory *.log_filename *.syslog_ident *.ssl_*_file "
     "*.external_pid_file "
     "*.stats_temp_directory *.config_file *.hba_file *.ident_file *.hosts_file tls.subject "
     "tls.expires archive.*log_destination archive.*log-path archive.*cert-file archive.*key-file",
     .traits = TRAIT_OWN | TRAIT_NAME | TRAIT_HARMLESS},
    {"*.listen_addresses *.port *.unix_socket_directories *.data_directory archive.pg-* "
     "archive.spool-path archive.lock-path archive.*config*path archive.config archive.*_DIR",
     .traits = TRAIT_OWN | TRAIT_NAME},
    {"*.recovery_min_apply_delay", .traits = TRAIT_OWN}, /* the rule apply-delay has it */
    {"lines.*", .traits = TRAIT_OWN},                    /* replication makes them the same */
    {"archive.*log?level*", .traits = TRAIT_OWN | TRAIT_HARMLESS},
    {LOGS, .traits = TRAIT_HARMLESS, .breaks = "the primary would log differently"},
    {"pending.*", "*", TRAIT_WRONG,
     .breaks = "the next crash applies it, and the server may then not start",
     .fix = "Restart the members one by one at a time of your choice, or take the change back."},
    {"pending.*", .traits = TRAIT_OWN},

    {"archive.program", "none *", TRAIT_WRONG | TRAIT_INTENDED, TAKEOVER_UNSAFE,
     "no WAL would be archived",
     "Give it the archive_mode and archive_command of the other members."},
    {"archive.program", "* that cannot *", TRAIT_WRONG, TAKEOVER_UNSAFE, "no WAL would be archived",
     "Install the archiver on that member."},
    {"archive.program", "unknown", .traits = TRAIT_OWN},
    {"archive.content", "unreadable", TRAIT_WRONG | TRAIT_UNSURE, TAKEOVER_UNSAFE,
     "no WAL would be archived", OTHER_ARCHIVE},
    {"archive.content", "empty", TRAIT_WRONG | TRAIT_UNSURE, TAKEOVER_UNSAFE,
     "WAL would go to another archive", OTHER_ARCHIVE},
    {"archive.content", NULL, TRAIT_PRIMARY, TAKEOVER_UNSAFE, "WAL would go to another archive",
     OTHER_ARCHIVE},
    {"archive.*prefix archive.repo-path archive.*-bucket archive.*-container archive.stanza "
     "archive.*endpoint* archive.*region archive.*host",
     .traits = TRAIT_OWN | TRAIT_NAME},
    {"archive.*access_key* archive.*token archive.*s3-key* archive.*credentials",
     .traits = TRAIT_OWN | TRAIT_NAME | TRAIT_HARMLESS},
    {"*.archive_command", .traits = TRAIT_NAME, .breaks = "WAL would be archived differently"},
    {"*.restore_command", .traits = TRAIT_NAME, .breaks = "it would fetch WAL differently"},
    {"archive.program archive.version archive.*libsodium_key archive.*pgp_key archive.*cipher* "
     "archive.*queue-max settings.archive_*",
     .breaks = "WAL would be archived differently"},
    {"archive.*", .traits = TRAIT_OWN}, /* `content` shows whether they matter */

    {"collation.*", "*(the indexes were *", TRAIT_WRONG | TRAIT_PRIMARY, TAKEOVER_UNSAFE,
     "text may sort in another order than in the indexes, which lets duplicates into unique keys",
     "Install the same C library and ICU on all members, or rebuild the indexes after the last "
     "member has been upgraded."},
    {"collation.*", NULL, TRAIT_PRIMARY, TAKEOVER_UNSAFE,
     "text may sort in another order than in the indexes, which lets duplicates into unique keys",
     "Install the same C library and ICU on all members."},
    {"locale.*", "missing *", TRAIT_WRONG, TAKEOVER_FAILS, "nobody could log in to that database",
     "Install that locale on the member."},
    {"library.*", "not loadable for tables *", TRAIT_WRONG, TAKEOVER_FAILS,
     "writes to those tables would fail", "Install the package of that library on the member."},
    {"library.* extension.*", "not *", TRAIT_WRONG, .breaks = "statements that use it would fail",
     .fix = "Install its package on the member."},
    {"library.* extension.* locale.*", .traits = TRAIT_HARMLESS,
     .breaks = "the databases would run with another version of it"},

    {"settings.max_connections settings.max_worker_processes settings.max_wal_senders "
     "settings.max_prepared_transactions settings.max_locks_per_transaction",
     NULL, TRAIT_PRIMARY, TAKEOVER_UNSAFE, "the members with a lower value would stop replaying",
     "Set it to the same value on all members, and restart them."},
    {"logins.*standby", .traits = TRAIT_OWN}, /* MEMBER_OF_STANDBY */
    {"logins.*", .breaks = "other logins would be accepted"},
    {"tls.certificate", "expired", TRAIT_WRONG, .breaks = "clients that verify it would fail",
     .fix = "Renew the certificate, and reload the configuration."},
    {"tls.*", .traits = TRAIT_NAME | TRAIT_HARMLESS,
     .breaks = "clients that verify the certificate may reject it"},
    {"memory.*", .breaks = "the primary would have another amount of memory"},
    {"unit.*", .breaks = "systemd would treat a crash of the primary differently"},
    {"*", .breaks = "the primary would behave differently"},
};

static bool matches_any(const char *patterns, const char *name)
{
    char pattern[64];

    for (const char *at = patterns; *at != '\0'; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");

        snprintf(pattern, sizeof pattern, "%.*s", (int) length, at);
        if (fnmatch(pattern, name, FNM_CASEFOLD) == 0)
            return true;
        at += length;
    }
    return false;
}

const struct member_kind *member_kind_of(const char *name, const char *value)
{
    const struct member_kind *kind = kinds;

    while (!matches_any(kind->names, name) ||
           (kind->value != NULL && (value == NULL || fnmatch(kind->value, value, 0) != 0)))
        kind++;
    return kind;
}

static bool is_of(const char *name, const char *kind)
{
    return strncmp(name, kind, strlen(kind)) == 0 && name[strlen(kind)] == '.';
}

/* Certificates of earlier releases also have the second text. */
bool member_archiver_is_unknown(struct values description)
{
    const char *program = values_text(description, "archive.program");

    return text_equals(program, "unknown") ||
           text_equals(program, "a command that fails before it calls an archiver");
}

bool member_knows(struct values description, const char *name)
{
    if (is_of(name, "archive") && member_archiver_is_unknown(description))
        return false;
    if (values_has(description, name))
        return values_text(description, name) != NULL;
    return !is_of(name, "archive") || !values_has(description, "archive.settings");
}

/* ---- for people ---- */

const char *member_label(struct arena *arena, const char *name)
{
    const char *rest = name + strcspn(name, ".");

    rest += *rest == '.';
    if (is_of(name, "settings") || is_of(name, "logins"))
        return rest;
    if (is_of(name, "pending"))
        return arena_printf(arena, "%s after a restart", rest);
    if (strcmp(name, "archive.content") == 0)
        return "what the archiver sees";
    if (is_of(name, "archive"))
        return arena_printf(arena, "the archiver's %s", rest);
    if (is_of(name, "tls"))
        return arena_printf(arena, "the TLS %s", rest);
    return arena_printf(arena, "%.*s %s", (int) strcspn(name, "."), name, rest);
}

const char *member_value_text(struct arena *arena, const char *value)
{
    OWNED_BUFFER struct buffer text = BUFFER(VALUE_BYTES);

    if (value == NULL || value[0] == '\0')
        return value == NULL ? "not set" : "empty";
    for (const char *at; (at = strstr(value, MEMBER_HIDDEN)) != NULL; value = at + strcspn(at, "]"))
        buffer_append(&text, value, (size_t) (at - value) + strlen(MEMBER_HIDDEN));
    return arena_printf(arena, "%s%s", buffer_text(&text), value);
}

/* ---- rules for logins ---- */

/* As the keys of an object, in their order. */
static json_t *lines_of(struct arena *arena, const char *text)
{
    json_t *lines = json_object();

    for (char *rest = arena_strdup(arena, text), *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            json_object_set_new_nocheck(lines, line, json_true());
    return lines;
}

static const char *lines_only_in(struct arena *arena, const char *these, const char *others)
{
    OWNED_JSON json_t *own = lines_of(arena, these);
    OWNED_JSON json_t *known = lines_of(arena, others);
    const char *list = NULL;
    size_t count = 0;

    EACH_KEY (line, (struct values){own})
        if (!values_has((struct values){known}, line) && ++count <= RULES_SHOWN)
            list = arena_printf(arena, "%s%s`%s`", list != NULL ? list : "",
                                list != NULL ? ", " : "", member_value_text(arena, line));
    return count > RULES_SHOWN ? arena_printf(arena, "%s and %zu more", list, count - RULES_SHOWN)
                               : list;
}

const char *member_rules_difference(struct arena *arena, const char *name, const char *these,
                                    const char *others)
{
    if (!(is_of(name, "logins") || is_of(name, "lines")) || these == NULL || others == NULL)
        return NULL;
    const char *more = lines_only_in(arena, these, others);
    const char *fewer = lines_only_in(arena, others, these);
    if (more != NULL && fewer != NULL)
        return arena_printf(arena, "has %s instead of %s", more, fewer);
    if (more == NULL && fewer == NULL)
        return "has its rules in another order";
    return arena_printf(arena, more != NULL ? "also has %s" : "lacks %s",
                        more != NULL ? more : fewer);
}

/* ---- what must differ ---- */

static bool is_in_word(char c)
{
    return isalnum((unsigned char) c) != 0;
}

static const char *without_word(struct arena *arena, const char *value, const char *word)
{
    OWNED_BUFFER struct buffer text = BUFFER(VALUE_BYTES);
    const char *rest = value;
    size_t length = strlen(word);

    for (const char *at = value; length > 0 && (at = strstr(at, word)) != NULL; at += length) {
        if ((at > value && is_in_word(at[-1])) || is_in_word(at[length]))
            continue;
        buffer_printf(&text, "%.*sMEMBER", (int) (at - rest), rest);
        rest = at + length;
    }
    return rest == value ? value : arena_printf(arena, "%s%s", buffer_text(&text), rest);
}

/* The fourth field of a rule that is not local. */
static const char *without_address(struct arena *arena, const char *rule)
{
    const char *address = rule;

    for (int i = 0; i < 3 && address != NULL; i++)
        address = strchr(address + 1, ' ');
    if (strncmp(rule, "host", strlen("host")) != 0 || address == NULL)
        return rule;
    return arena_printf(arena, "%.*s ADDRESS%s", (int) (address - rule), rule,
                        address + 1 + strcspn(address + 1, " "));
}

const char *member_general_value(struct arena *arena, const char *name, const char *value,
                                 struct texts words, bool addresses)
{
    OWNED_BUFFER struct buffer rules = BUFFER(VALUE_BYTES);
    OWNED_JSON json_t *seen = json_object();

    /* Members that archive under their own names have an archive each. */
    if (value == NULL || is_of(name, "archive"))
        return value;
    EACH (word, words)
        value = without_word(arena, value, *word);
    if (!is_of(name, "logins"))
        return value;
    for (char *rest = arena_strdup(arena, value), *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *rule = addresses ? without_address(arena, line) : line;

        if (rule[0] != '\0' && !values_has((struct values){seen}, rule))
            buffer_printf(&rules, "%s%s", rules.length > 0 ? "\n" : "", rule);
        json_object_set_new_nocheck(seen, rule, json_true());
    }
    return arena_strdup(arena, buffer_text(&rules));
}
