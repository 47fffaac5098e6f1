/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_keys.h"

#include <ctype.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>
#include <strings.h>

#include "faults/common/setting_list.h"
#include "faults/patroni/patroni_change.h"
#include "faults/patroni/patroni_edit.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/data/param.h"

enum kind { INTEGER, BOOLEAN, BOOLEAN_OR_QUORUM, CROSS_SITE };

struct key {
    const char *name;
    enum kind kind;
    int64_t minimum; /* Patroni overrides less */
    int64_t maximum;
};

/* The lock of a leader that has died keeps its ttl after the undo. */
enum { TTL_MAX = 3600 };
static constexpr int64_t BYTES_MAX = INT64_C(1) << 53; /* JSON parsers keep it exactly */

/* Those that patroni.yml cannot override, and whose effect ends with their value. */
static const struct key keys[] = {
    {"ttl", INTEGER, 20, TTL_MAX},
    {"loop_wait", INTEGER, 1, PATRONI_LOOP_WAIT_MAX},
    {"retry_timeout", INTEGER, 3, TTL_MAX},
    {"primary_start_timeout", INTEGER, 0, INT32_MAX},
    {"primary_stop_timeout", INTEGER, 0, INT32_MAX},
    {"primary_race_backoff", INTEGER, 0, TTL_MAX},
    {"maximum_lag_on_failover", INTEGER, 0, BYTES_MAX},
    {"maximum_lag_on_syncnode", INTEGER, -1, BYTES_MAX},
    {"failsafe_mode", BOOLEAN, 0, 0},
    {"check_timeline", BOOLEAN, 0, 0},
    {"synchronous_mode", BOOLEAN_OR_QUORUM, 0, 0},
    {"synchronous_mode_strict", BOOLEAN, 0, 0},
    {"synchronous_node_count", INTEGER, 1, INT32_MAX},
    {"synchronous_cross_site", CROSS_SITE, 0, 0},
    {"manage_synchronized_standby_slots", BOOLEAN, 0, 0},
};

/* Patroni's CMDLINE_OPTIONS, less those that setting_list.c refuses or that stay in the file. */
static const struct key controlled[] = {
    {"max_connections", INTEGER, 25, INT32_MAX},
    {"max_wal_senders", INTEGER, 3, INT32_MAX},
    {"max_prepared_transactions", INTEGER, 0, INT32_MAX},
    {"max_locks_per_transaction", INTEGER, 32, INT32_MAX},
    {"max_replication_slots", INTEGER, 4, INT32_MAX},
    {"max_worker_processes", INTEGER, 2, INT32_MAX},
    {"track_commit_timestamp", BOOLEAN, 0, 0},
    {"wal_log_hints", BOOLEAN, 0, 0},
};

static const struct {
    const char *pattern, *why;
} refused[] = {
    {"pause", "a paused Patroni does not recover the cluster"},
    {"*pg_hba*",
     "Ordeal must be able to reach the servers, and Patroni does not restore the previous file"},
    {"*pg_ident*",
     "Ordeal must be able to reach the servers, and Patroni does not restore the previous file"},
    {"*pg_hosts*",
     "Ordeal must be able to reach the servers, and Patroni does not restore the previous file"},
    {"standby_cluster*", "it would demote the whole cluster"},
    {"*slots", "an undo cannot restore a slot that Patroni has dropped"},
    {"slots.*", "an undo cannot restore a slot that Patroni has dropped"},
    {"member_slots_ttl", "an undo cannot restore a slot that Patroni has dropped"},
    {"max_timelines_history", "an undo cannot restore history entries that Patroni has removed"},
    {"postgresql.*",
     "patroni.yml can override it undetected; under postgresql only parameters can be set"},
};

static const struct key *find(const struct key *table, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcasecmp(table[i].name, name) == 0)
            return &table[i];
    return NULL;
}

/* --- values ---------------------------------------------------------------------------------- */

/* As Patroni's parse_bool(); NULL for another word. */
static json_t *boolean_of(const char *text)
{
    static const char *const words[] = {"off", "on", "false", "true", "no", "yes", "0", "1"};

    for (size_t i = 0; i < countof(words); i++)
        if (strcasecmp(words[i], text) == 0)
            return json_boolean(i % 2);
    return NULL;
}

static enum status integer_of(const struct key *key, const char *text, json_t **ret_value,
                              struct error *err)
{
    char *end;
    int64_t number = strtoll(text, &end, 10);

    if (end == text || *end != '\0')
        return error_set(err, STATUS_INVALID, "%s: '%.64s' is not an integer", key->name, text);
    if (number < key->minimum)
        return error_set(err, STATUS_INVALID, "%s: Patroni does not use a value below %" PRId64,
                         key->name, key->minimum);
    if (number > key->maximum)
        return error_set(err, STATUS_INVALID,
                         "%s: %.64s is too large; at most %" PRId64 " is supported", key->name,
                         text, key->maximum);
    *ret_value = json_integer(number);
    return STATUS_OK;
}

static enum status cross_site_of(const char *text, json_t **ret_value, struct error *err)
{
    if (!text_is_one_of(text, (const char *[]){"any", "balanced", "prefer_local", "prefer_remote",
                                               "local_only", "remote_only", NULL}))
        return error_set(err, STATUS_INVALID,
                         "synchronous_cross_site: '%.64s' is not any, balanced, prefer_local, "
                         "prefer_remote, local_only or remote_only",
                         text);
    *ret_value = json_string(text);
    return STATUS_OK;
}

static enum status value_of(const struct key *key, const char *text, json_t **ret_value,
                            struct error *err)
{
    if (key->kind == INTEGER)
        return integer_of(key, text, ret_value, err);
    if (key->kind == CROSS_SITE)
        return cross_site_of(text, ret_value, err);
    bool quorum = key->kind == BOOLEAN_OR_QUORUM && strcasecmp(text, "quorum") == 0;
    json_t *value = quorum ? json_string("quorum") : boolean_of(text);
    if (value == NULL)
        return error_set(err, STATUS_INVALID, "%s: '%.64s' is not true%s", key->name, text,
                         key->kind == BOOLEAN ? " or false" : ", false or quorum");
    *ret_value = value;
    return STATUS_OK;
}

/* --- settings of PostgreSQL ------------------------------------------------------------------ */

bool patroni_controls(const char *name)
{
    return find(controlled, countof(controlled), name) != NULL;
}

enum status patroni_controlled_change(const char *name, const char *value, json_t **ret_change,
                                      struct error *err)
{
    const struct key *key = find(controlled, countof(controlled), name);
    struct error why = {0};
    json_t *typed = NULL;

    if (key == NULL)
        return error_set(err, STATUS_INTERNAL, "Patroni does not control %s", name);
    if (value_of(key, value, &typed, &why) != STATUS_OK) {
        error_set(err, STATUS_UNSUPPORTED, "%s", why.message);
        error_hint(err, "Patroni would start PostgreSQL with its default instead.");
        return STATUS_UNSUPPORTED;
    }
    *ret_change = json_pack("{s:s+, s:o}", "key", PATRONI_PARAMETERS, key->name, "value", typed);
    return STATUS_OK;
}

static bool is_synchronous(const json_t *config)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *mode = patroni_value_text(arena, patroni_value(config, "synchronous_mode"));

    return strcasecmp(mode, "quorum") == 0 || json_is_true(boolean_of(mode));
}

enum status patroni_check_not_rewritten(const json_t *config, const char *name, struct error *err)
{
    static const char *const always[] = {"recovery_min_apply_delay", "promote_trigger_file",
                                         "cluster_name"};

    for (size_t i = 0; i < countof(always); i++)
        if (strcasecmp(always[i], name) == 0) {
            error_set(err, STATUS_UNSUPPORTED, "Patroni sets %s itself", name);
            error_hint(err, "It would remove or override the fault's value.");
            return STATUS_UNSUPPORTED;
        }
    if (strcasecmp(name, "synchronous_standby_names") != 0 || !is_synchronous(config))
        return STATUS_OK;
    error_set(
        err, STATUS_UNSUPPORTED,
        "with synchronous_mode Patroni manages synchronous_standby_names, and promotes by the "
        "copy that it keeps in the DCS");
    error_hint(err,
               "Change synchronous_mode or synchronous_node_count with the fault patroni.config.");
    return STATUS_UNSUPPORTED;
}

/* --- the list -------------------------------------------------------------------------------- */

static enum status check_parameter(const char *name, struct error *err)
{
    if (patroni_controls(name))
        return error_set(err, STATUS_INVALID,
                         "settings: %s needs a restart; use postgres.settings with restart=yes",
                         name);
    return setting_list_check_name(name, err);
}

static enum status check_key(const char *key, struct error *err)
{
    const char *names[countof(keys) + 1] = {0};

    if (text_starts_with(key, PATRONI_PARAMETERS))
        return check_parameter(key + strlen(PATRONI_PARAMETERS), err);
    if (find(keys, countof(keys), key) != NULL)
        return STATUS_OK;
    for (size_t i = 0; i < countof(refused); i++)
        if (fnmatch(refused[i].pattern, key, FNM_CASEFOLD) == 0)
            return error_set(err, STATUS_INVALID, "settings: %.64s cannot be changed: %s", key,
                             refused[i].why);
    for (size_t i = 0; i < countof(keys); i++)
        names[i] = keys[i].name;
    const char *near = nearest_word(key, names);
    error_set(err, STATUS_INVALID, "settings: '%.64s' is not a key that patroni.config can set",
              key);
    if (near != NULL)
        error_hint(err, "Did you mean %s?", near);
    else
        error_hint(err, "Write a setting of PostgreSQL as " PATRONI_PARAMETERS "%.64s.", key);
    return STATUS_INVALID;
}

/* A comma separates, as a semicolon does, when it is outside quotes and NAME= follows. */
static const char *with_semicolons(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);
    bool quoted = false;

    for (char *at = copy; *at != '\0'; at++) {
        quoted = quoted != (*at == '\'');
        if (*at == ',' && !quoted && at[1 + strcspn(at + 1, ",;='")] == '=')
            *at = ';';
    }
    return copy;
}

/* Patroni's keys are in lower case, and it would keep another spelling as a second key. */
static const char *lower_case(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *at = copy; *at != '\0'; at++)
        *at = (char) tolower((unsigned char) *at);
    return copy;
}

enum status patroni_keys_parse(const char *text, json_t **ret_changes, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *list = NULL, *changes = json_array();

    TRY(setting_list_split(with_semicolons(arena, text), check_key, &list, err));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = lower_case(arena, json_text(json_array_get(list, i), "name", ""));
        const char *given = json_text(json_array_get(list, i), "value", "");
        const struct key *key = find(keys, countof(keys), name);
        json_t *value = key == NULL ? json_string(given) : NULL;
        if (key != NULL)
            TRY(value_of(key, given, &value, err));
        json_array_append_new(changes, json_pack("{s:s, s:o}", "key", name, "value", value));
    }
    *ret_changes = json_incref(changes);
    return STATUS_OK;
}

static enum status stop_at_key(const char *name, struct error *)
{
    return text_starts_with(name, PATRONI_PARAMETERS) || find(keys, countof(keys), name) != NULL
               ? STATUS_CONFLICT
               : STATUS_OK;
}

bool patroni_keys_named(const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *list = NULL;

    return setting_list_split(with_semicolons(arena, text), stop_at_key, &list, NULL) ==
           STATUS_CONFLICT;
}

static enum status check_timing(const json_t *config, struct error *err)
{
    int64_t ttl = patroni_config_integer(config, "ttl", PATRONI_TTL);
    int64_t loop_wait = patroni_config_integer(config, "loop_wait", PATRONI_LOOP_WAIT);
    int64_t retry_timeout = patroni_config_integer(config, "retry_timeout", PATRONI_RETRY_TIMEOUT);

    if (loop_wait + 2 * retry_timeout <= ttl)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "Patroni would override loop_wait %" PRId64 " and retry_timeout %" PRId64
              " with ttl %" PRId64,
              loop_wait, retry_timeout, ttl);
    error_hint(err, "Keep loop_wait + 2 * retry_timeout <= ttl.");
    return STATUS_UNSUPPORTED;
}

enum status patroni_keys_check(const json_t *config, const json_t *changes, struct error *err)
{
    OWNED_JSON json_t *after = patroni_edit_apply(config, "", changes);

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *key = json_text(json_array_get(changes, i), "key", "");
        if (text_starts_with(key, PATRONI_PARAMETERS))
            TRY(patroni_check_not_rewritten(after, key + strlen(PATRONI_PARAMETERS), err));
        else if (strcmp(key, "ttl") == 0 || strcmp(key, "loop_wait") == 0 ||
                 strcmp(key, "retry_timeout") == 0)
            TRY(check_timing(after, err));
    }
    return patroni_change_check(config, changes, err);
}

bool patroni_is_at_least(const char *version, long major, long minor)
{
    char *rest = NULL;
    long first = strtol(version, &rest, 10);

    return first > major ||
           (first == major && (*rest == '.' ? strtol(rest + 1, NULL, 10) : 0) >= minor);
}

enum status patroni_keys_check_version(const json_t *changes, const char *node, const char *version,
                                       struct error *err)
{
    static const char *const since_5[] = {"primary_race_backoff", "synchronous_cross_site",
                                          "manage_synchronized_standby_slots", NULL};

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const char *key = json_text(change, "key", "");

        if (text_is_one_of(key, since_5) && !patroni_is_at_least(version, 5, 0))
            return error_set(err, STATUS_UNSUPPORTED, "%s runs Patroni %s, but %s needs 5.0", node,
                             version, key);
        if (strcmp(key, "synchronous_mode") != 0 ||
            strcmp(json_text(change, "value", ""), "quorum") != 0 ||
            patroni_is_at_least(version, 4, 0))
            continue;
        error_set(err, STATUS_UNSUPPORTED,
                  "%s runs Patroni %s, which reads synchronous_mode = quorum as off", node,
                  version);
        error_hint(err, "Use synchronous_mode=true, or upgrade to Patroni 4.0 or later.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}
