/* SPDX-License-Identifier: MIT */
/* The method itself, with the settings, the rules for logins and the TLS certificate. */
#include "agents/postgres/describe/describe.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "agents/postgres/postgres_methods.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/pg/setting_secrets.h"
#include "lib/pg/setting_value.h"
#include "lib/rpc/keyed_hash.h"

enum { PG_15 = 150000, RULES_BYTES = 4 << 20, NAME_BYTES = 256 };

/*
 * The rows are kind, name, value and whether that is free text, which is null for an unknown name.
 * The files have the settings that a control connection overrides, those of no loaded module, and
 * those that wait for a restart.
 */
static const char settings_query[] =
    "WITH file AS (SELECT DISTINCT ON (lower(name)) lower(name) AS name, setting, error"
    " FROM pg_file_settings ORDER BY lower(name), seqno DESC),"
    " server AS (SELECT lower(name) AS key, * FROM pg_settings)"
    " SELECT 'settings', key, CASE WHEN setting = reset_val THEN current_setting(name)"
    " ELSE reset_val || coalesce(' ' || unit, '') END, vartype = 'string' FROM server"
    " WHERE source NOT IN ('default', 'override', 'client', 'session')"
    " AND reset_val IS DISTINCT FROM boot_val OR name IN ('server_version', 'data_checksums')"
    " UNION ALL SELECT 'settings', file.name, file.setting, vartype = 'string'"
    " FROM file LEFT JOIN server ON key = file.name WHERE error IS NULL"
    " AND (key IS NULL OR source IN ('client', 'session') AND file.setting <> boot_val)"
    " UNION ALL SELECT 'pending', coalesce(file.name, key, 'file'), coalesce(file.setting, error,"
    " 'its default'), coalesce(vartype = 'string', nullif(file.name IS NOT NULL, true))"
    " FROM file FULL JOIN server ON key = file.name WHERE error IS NOT NULL"
    " OR server.name IN (SELECT name FROM " PG_PENDING_SETTINGS " AS pending)";

/* The same columns, with the database and the role in place of the kind. */
static const char overrides_query[] =
    "SELECT concat_ws(', ', 'database ' || datname, 'role ' || rolname), lower(key),"
    " substr(line, length(key) + 2), vartype = 'string' FROM pg_db_role_setting"
    " LEFT JOIN pg_database AS d ON d.oid = setdatabase LEFT JOIN pg_roles AS r ON r.oid = setrole"
    " CROSS JOIN unnest(setconfig) AS line CROSS JOIN split_part(line, '=', 1) AS key"
    " LEFT JOIN pg_settings ON lower(name) = lower(key) ORDER BY 1, 2";

/* The rows are a rule and its options. An error may quote a part of a password. */
static const char hba_query[] =
    "SELECT CASE WHEN error IS NOT NULL THEN 'a line with an error' ELSE concat_ws(' ', type,"
    " array_to_string(database, ','), array_to_string(user_name, ','),"
    " address || coalesce('/' || netmask, ''), auth_method, (SELECT string_agg(o, ' ')"
    " FROM unnest(options) AS o WHERE o ~ '^(map|clientcert|clientname)=')) END,"
    " (SELECT string_agg(o, ' ') FROM unnest(options) AS o"
    " WHERE o !~ '^(map|clientcert|clientname)=') FROM pg_hba_file_rules";

static const char ident_query[] =
    "SELECT CASE WHEN error IS NOT NULL THEN 'a line with an error'"
    " ELSE concat_ws(' ', map_name, sys_name, pg_username) END, NULL FROM pg_ident_file_mappings";

/* ---- values ---- */

void describe_set(const struct describing *self, const char *kind, const char *name,
                  const char *value)
{
    OWNED_JSON json_t *key = json_lossy_string(arena_printf(self->arena, "%s.%s", kind, name));

    json_object_set_new(self->facts, json_string_value(key),
                        value != NULL ? json_lossy_string(value) : json_null());
}

/* A command may name the data directory, which each member has in a place of its own. */
const char *describe_hidden(const struct describing *self, const char *value)
{
    const char *data = postgres_inner_data(self->session), *rest = value, *general = "";

    if (strcmp(value, self->session->node) == 0 || strcmp(value, self->session->address) == 0)
        return value;
    for (const char *at; (at = strstr(rest, data)) != NULL; rest = at + strlen(data))
        general = arena_printf(self->arena, "%s%.*sPGDATA", general, (int) (at - rest), rest);
    return arena_printf(self->arena, MEMBER_HIDDEN " %.16s]",
                        keyed_hash(self->arena, self->request->secret,
                                   arena_printf(self->arena, "%s%s", general, rest)));
}

const char *describe_shown(const struct describing *self, const char *value)
{
    return strcmp(redact_text(self->arena, value, NULL), value) == 0 ? value
                                                                     : describe_hidden(self, value);
}

/* ---- settings and the rules for logins ---- */

static const char *shown_setting(const struct describing *self, const char *name, const char *value,
                                 bool is_known, bool is_text)
{
    bool secret = (!is_known || is_text || setting_is_custom(name)) &&
                  setting_is_secret(name, is_known, value);

    return secret ? describe_hidden(self, value) : describe_shown(self, value);
}

static const char *setting_value(const struct describing *self, const PGresult *rows, int row)
{
    return shown_setting(self, PQgetvalue(rows, row, 1), PQgetvalue(rows, row, 2),
                         !PQgetisnull(rows, row, 3), PQgetvalue(rows, row, 3)[0] == 't');
}

static enum status describe_settings(const struct describing *self, struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(self->connection, settings_query, self->deadline_ns, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++)
        describe_set(self, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1),
                     setting_value(self, rows, i));
    return STATUS_OK;
}

static enum status describe_overrides(const struct describing *self, struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;
    OWNED_BUFFER struct buffer text = BUFFER(RULES_BYTES);

    TRY(pg_query(self->connection, overrides_query, self->deadline_ns, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++)
        buffer_printf(&text, "%s%s: %s = %s", i > 0 ? "\n" : "",
                      PQgetvalue(rows, i, 0)[0] != '\0' ? PQgetvalue(rows, i, 0) : "all roles",
                      PQgetvalue(rows, i, 1), setting_value(self, rows, i));
    describe_set(self, "lines", "pg_db_role_setting", text.overflow ? NULL : buffer_text(&text));
    return STATUS_OK;
}

static enum status describe_rules(const struct describing *self, const char *file, const char *sql,
                                  struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;
    OWNED_BUFFER struct buffer text = BUFFER(RULES_BYTES);

    TRY(pg_query(self->connection, sql, self->deadline_ns, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++) {
        buffer_printf(&text, "%s%s", i > 0 ? "\n" : "", PQgetvalue(rows, i, 0));
        if (!PQgetisnull(rows, i, 1))
            buffer_printf(&text, " %s", describe_hidden(self, PQgetvalue(rows, i, 1)));
    }
    describe_set(self, "logins", file, text.overflow ? NULL : buffer_text(&text));
    return STATUS_OK;
}

/* ---- what depends on the role, in place of what the server has now ---- */

static void describe_role_rules(const struct describing *self, const char *name, struct values rows)
{
    OWNED_BUFFER struct buffer text = BUFFER(RULES_BYTES);

    for (size_t i = 0; i < values_count(rows); i++) {
        const char *const *parts = json_argv(self->arena, values_at(rows, i).json);

        buffer_printf(&text, "%s%s", i > 0 ? "\n" : "", parts[0]);
        if (parts[1][0] != '\0')
            buffer_printf(&text, " %s", describe_hidden(self, parts[1]));
    }
    describe_set(self, "logins", name, text.overflow ? NULL : buffer_text(&text));
}

static void describe_roles(const struct describing *self)
{
    EACH (setting, self->roles.settings)
        if (setting->is_default)
            json_object_del(self->facts, arena_printf(self->arena, "settings.%s", setting->name));
        else
            describe_set(self, "settings", setting->name,
                         shown_setting(self, setting->name,
                                       setting_as_shown(self->arena, setting->unit, setting->value),
                                       setting->type[0] != '\0',
                                       strcmp(setting->type, "string") == 0));
    EACH_KEY (file, self->roles.files) {
        const struct values lists = values_in(self->roles.files, file);

        describe_role_rules(self, file, values_in(lists, "primary"));
        describe_role_rules(self, arena_printf(self->arena, "%s" MEMBER_OF_STANDBY, file),
                            values_in(lists, "standby"));
    }
}

/* ---- TLS ---- */

static const char *name_text(const struct describing *self, const X509_NAME *name)
{
    char *text = arena_alloc(self->arena, NAME_BYTES);

    return X509_NAME_oneline(name, text, NAME_BYTES);
}

/* The certificate that the server presents, which may be older than its file.
 */
static void describe_certificate(const struct describing *self)
{
    const SSL *ssl = PQsslStruct(self->connection, "OpenSSL");
    X509 *certificate = ssl != NULL ? SSL_get0_peer_certificate(ssl) : NULL;
    const char *endpoint = self->session->endpoint_address;
    struct tm end = {0};
    char day[sizeof "2000-01-01"];

    if (certificate == NULL)
        return;
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const X509_NAME *issuer = X509_get_issuer_name(certificate);
    describe_set(self, "tls", "subject", name_text(self, subject));
    describe_set(self, "tls", "issuer",
                 X509_NAME_cmp(subject, issuer) == 0 ? "the server itself"
                                                     : name_text(self, issuer));
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 &&
        strftime(day, sizeof day, "%F", &end) > 0)
        describe_set(self, "tls", "expires", day);
    bool expired = X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
    bool has_endpoint =
        endpoint != NULL && (X509_check_ip_asc(certificate, endpoint, 0) == 1 ||
                             X509_check_host(certificate, endpoint, 0, 0, NULL) == 1);
    describe_set(self, "tls", "certificate",
                 expired        ? "expired"
                 : has_endpoint ? "valid, also for the endpoint"
                                : "valid");
}

/* ---- the method ---- */

enum status postgres_describe_member(const struct method_call *call, json_t **ret_result,
                                     struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    json_t *logins = json_own(arena, json_array());
    struct archive_command_trial trial = {0};
    struct roles roles;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(roles_read(arena, call->session, connection, call->deadline_ns, &roles, err));
    const struct describing self = {arena,         call->session,
                                    call->request, call->deadline_ns,
                                    connection,    json_own(arena, json_object()),
                                    roles};
    TRY(describe_settings(&self, err));
    TRY(describe_overrides(&self, err));
    TRY(describe_rules(&self, "pg_hba.conf", hba_query, err));
    if (PQserverVersion(connection) >= PG_15)
        TRY(describe_rules(&self, "pg_ident.conf", ident_query, err));
    describe_certificate(&self);
    TRY(describe_hosts(&self, err));
    describe_roles(&self);
    TRY(describe_archiver(&self, &trial, err));
    describe_needs(&self);
    TRY(describe_replication(&self, logins, err));
    *ret_result = json_pack("{s:O, s:O, s:o}", "facts", self.facts, "logins", logins,
                            "archive_command", JSON_FROM(archive_command_trial, &trial));
    return STATUS_OK;
}
