/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_session.h"

#include "lib/base/owned.h"
#include "lib/base/quote.h"

enum {
    CONTROL = 1 << PG_SESSION_CONTROL,
    WORKLOAD = 1 << PG_SESSION_WORKLOAD,
    FAULT = 1 << PG_SESSION_FAULT,
    PROGRAM = 1 << PG_SESSION_PROGRAM,
    ALL = CONTROL | WORKLOAD | FAULT | PROGRAM
};

static const struct setting {
    const char *name, *value;
    unsigned kinds;
    int since;         /* major version */
    bool superuser;    /* nobody else may set it */
    bool session_only; /* without effect on a transaction that has begun */
} settings[] = {
    /* first, so that the others are not set under a limit */
    {"statement_timeout", "0", .kinds = ALL & ~WORKLOAD},
    {"transaction_timeout", "0", .kinds = ALL & ~WORKLOAD, .since = 17},
    {"lock_timeout", "0", .kinds = ALL & ~WORKLOAD},
    {"idle_in_transaction_session_timeout", "0", .kinds = ALL},
    {"idle_session_timeout", "0", .kinds = ALL, .since = 14, .session_only = true},
    {"default_transaction_isolation", "read committed", .kinds = ALL, .session_only = true},
    {"default_transaction_deferrable", "off", .kinds = ALL & ~WORKLOAD, .session_only = true},
    {"default_transaction_read_only", "off", .kinds = CONTROL | PROGRAM, .session_only = true},
    {"exit_on_error", "off", .kinds = CONTROL | PROGRAM},
    {"role", "none", .kinds = ALL & ~PROGRAM},
    /* how statements are read */
    {"search_path", "pg_catalog", .kinds = CONTROL | WORKLOAD},
    {"standard_conforming_strings", "on", .kinds = ALL & ~WORKLOAD},
    {"array_nulls", "on", .kinds = CONTROL},
    {"transform_null_equals", "off", .kinds = CONTROL},
    /* how answers are written */
    {"client_min_messages", "warning", .kinds = CONTROL | WORKLOAD},
    {"lc_messages", "C", .kinds = CONTROL, .superuser = true},
    {"DateStyle", "ISO,MDY", .kinds = CONTROL | PROGRAM},
    {"IntervalStyle", "postgres", .kinds = CONTROL},
    {"TimeZone", "UTC", .kinds = CONTROL},
    {"bytea_output", "hex", .kinds = CONTROL},
    {"extra_float_digits", "1", .kinds = CONTROL},
    {"quote_all_identifiers", "off", .kinds = CONTROL},
    /* what statements need */
    {"jit", "off", .kinds = CONTROL},
    {"temp_file_limit", "-1", .kinds = CONTROL, .superuser = true},
    {"default_tablespace", "", .kinds = CONTROL | FAULT},
    {"default_table_access_method", "heap", .kinds = CONTROL | FAULT},
    /* event triggers may forbid, change or replicate the DDL of Ordeal's own schemas */
    {"session_replication_role", "replica", .kinds = CONTROL, .superuser = true},
    {"event_triggers", "off", .kinds = CONTROL, .since = 17, .superuser = true},
    {.name = NULL},
};

static bool applies(const struct setting *setting, enum pg_session_kind kind, int version)
{
    return (setting->kinds & 1U << kind) != 0 && version >= setting->since;
}

void pg_session_options(struct buffer *text, enum pg_session_kind kind, int version)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (const struct setting *at = settings; at->name != NULL; at++)
        if (applies(at, kind, version) && !at->superuser)
            buffer_printf(text, " -c %s=%s", at->name,
                          at->value[0] == '\0' ? "" : quote_server_option(arena, at->value));
}

void pg_session_statements(struct buffer *text, enum pg_session_kind kind, int version,
                           bool superuser)
{
    for (const struct setting *at = settings; at->name != NULL; at++)
        if (applies(at, kind, version) && (superuser || !at->superuser))
            buffer_printf(text, "SET %s='%s';", at->name, at->value);
}

void pg_session_local(struct buffer *text, enum pg_session_kind kind, int version)
{
    buffer_puts(text, PG_READ_COMMITTED);
    for (const struct setting *at = settings; at->name != NULL; at++)
        if (applies(at, kind, version) && !at->superuser && !at->session_only)
            buffer_printf(text, "SET LOCAL %s='%s';", at->name, at->value);
}

void pg_session_unless_pooled(struct buffer *text, enum pg_session_kind kind, int version,
                              int backend_pid)
{
    const char *separator = PG_READ_COMMITTED "SELECT ";

    for (const struct setting *at = settings; at->name != NULL; at++) {
        if (!applies(at, kind, version) || at->superuser)
            continue;
        buffer_printf(text, "%spg_catalog.set_config('%s','%s',false)", separator, at->name,
                      at->value);
        separator = ",";
    }
    buffer_printf(text, "WHERE pg_catalog.pg_backend_pid()OPERATOR(pg_catalog.=)%d;", backend_pid);
}
