/* SPDX-License-Identifier: MIT */
#include "lib/pg/driver_url.h"

#include <string.h>

#include "lib/pg/pg_options.h"

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_+-."

/* These lists have NAME or NAME=VALUE. The first two affect neither the route nor the security. */
static const char prisma_only[] =
    " schema connection_limit pool_timeout socket_timeout pgbouncer statement_cache_size"
    " max_connection_lifetime max_idle_connection_lifetime sslaccept=accept_invalid_certs ";
static const char driver_only[] =
    " ApplicationName currentSchema connectTimeout loginTimeout socketTimeout cancelSignalTimeout"
    " tcpKeepAlive tcpNoDelay prepareThreshold preparedStatementCacheQueries preferQueryMode"
    " preparedStatementCacheSizeMiB defaultRowFetchSize reWriteBatchedInserts stringtype autosave"
    " binaryTransfer assumeMinServerVersion loadBalanceHosts hostRecheckSeconds loggerLevel"
    " logServerErrorDetail readOnly=false ssl=false prepared_statement_cache_size async_fallback ";
static const char server_types[] = " targetServerType=primary targetServerType=master"
                                   " targetServerType=preferPrimary targetServerType=any ";
static const char uncertain[] = " sslaccept sslidentity sslfactory sslfactoryarg socketFactory"
                                " sslhostnameverifier targetServerType readOnly ";

struct translation {
    struct arena *arena;
    bool jdbc, sqlalchemy, prisma;
    bool seeks_primary; /* by targetServerType */
    bool in_password;   /* the parameter may be the rest of a password that was not escaped */
    const char *query, *hosts, *ports; /* with a separator before each item */
};

static bool is_listed(struct arena *arena, const char *list, const char *name, const char *value)
{
    return strstr(list, arena_printf(arena, " %s ", name)) != NULL ||
           strstr(list, arena_printf(arena, " %s=%s ", name, value)) != NULL;
}

static enum status refuse(const char *what, const char *name, struct error *err)
{
    error_set(err, STATUS_INVALID, "invalid connection string: %s %s has no equivalent in libpq",
              what, name);
    error_hint(err, "Write postgres://USER@HOST:PORT/DATABASE with libpq's parameters, such as "
                    "sslmode and sslrootcert. Percent-encode @ : / ? & %% in a password.");
    return STATUS_INVALID;
}

/* Both drivers decode a query as an HTML form does, where + is a space. */
static void keep(struct translation *url, const char *name, const char *value)
{
    const char *special = url->jdbc || url->sqlalchemy ? "+= @" : "";

    url->query = arena_printf(url->arena, "%s&%s=", url->query, name);
    for (size_t length; value[length = strcspn(value, special)] != '\0'; value += length + 1)
        url->query = arena_printf(url->arena, "%s%.*s%%%02X", url->query, (int) length, value,
                                  (unsigned) (value[length] == '+' ? ' ' : value[length]));
    url->query = arena_printf(url->arena, "%s%s", url->query, value);
}

/* SQLAlchemy repeats host=HOST[:PORT], of which libpq would take only the last. */
static bool take_host(struct translation *url, const char *value)
{
    int length = (int) strcspn(value, ":");
    const char *port = value + length + (value[length] == ':');

    if (port[strspn(port, "0123456789")] != '\0' ||
        (port[0] == '\0' && !url->sqlalchemy && url->hosts[0] == '\0'))
        return false;
    url->hosts = arena_printf(url->arena, "%s,%.*s", url->hosts, length, value);
    url->ports = arena_printf(url->arena, "%s,%s", url->ports, port);
    return true;
}

static const char *libpq_name(const char *name, const char *value)
{
    if (strcmp(name, "ssl") == 0 && strcmp(value, "true") != 0) /* asyncpg */
        return "sslmode";
    if (strcmp(name, "channelBinding") == 0)
        return "channel_binding";
    return strcmp(name, "gssEncMode") == 0 ? "gssencmode" : name;
}

static enum status take_parameter(struct translation *url, char *item, int place, struct error *err)
{
    struct arena *arena = url->arena;
    const char *name = strsep(&item, "="), *value = item != NULL ? item : "";

    if (is_listed(arena, prisma_only, name, value)) {
        url->prisma = true;
    } else if (is_listed(arena, server_types, name, value)) {
        url->seeks_primary = strcmp(value, "any") != 0;
    } else if ((url->jdbc || url->sqlalchemy) && is_listed(arena, " ssl= ssl=true ", name, value)) {
        /* libpq's ssl=true verifies nothing. It comes first, so that an sslmode overrides it. */
        url->query = arena_printf(arena, "&sslmode=verify-full%s", url->query);
    } else if (!is_listed(arena, driver_only, name, value) &&
               !(strcmp(name, "host") == 0 && take_host(url, value))) {
        bool shown = is_listed(arena, uncertain, name, value) ||
                     (!url->in_password && item != NULL && name[strspn(name, WORD)] == '\0');

        name = libpq_name(name, value);
        if (item == NULL ||
            !(pg_option_exists(name) || is_listed(arena, " ssl requiressl ", name, value)))
            return refuse("parameter", shown ? name : arena_printf(arena, "number %d", place), err);
        keep(url, name, value);
    }
    url->in_password |= strstr(name, "password") != NULL || strstr(name, "secret") != NULL;
    return STATUS_OK;
}

static enum status take_query(struct translation *url, char *query, struct error *err)
{
    for (int place = 1; query != NULL && query[0] != '\0'; place++) {
        url->in_password |= strchr(query, '@') != NULL;
        TRY(take_parameter(url, strsep(&query, "&"), place, err));
    }
    if (url->prisma && strstr(url->query, "&sslcert=") != NULL)
        return refuse("parameter", "sslcert, which is the server's certificate for Prisma,", err);
    if (url->hosts[0] != '\0')
        keep(url, "host", url->hosts + 1);
    if (url->ports[strspn(url->ports, ",")] != '\0')
        keep(url, "port", url->ports + 1);
    return STATUS_OK;
}

enum status driver_url_translate(struct arena *arena, const char *text, const char **ret_text,
                                 struct error *err)
{
    struct translation url = {arena, .jdbc = strncmp(text, "jdbc:", 5) == 0, .query = "",
                              .hosts = "", .ports = ""};
    const char *start = text + (url.jdbc ? 5 : 0), *end = start + strspn(start, WORD);
    const char *scheme = arena_strndup(arena, start, strcspn(start, "+:"));
    bool has_hosts = strncmp(end, "://", 3) == 0;

    *ret_text = text;
    if (!has_hosts && !(url.jdbc && end[0] == ':'))
        return STATUS_OK;
    if (strcmp(scheme, "postgres") != 0 && strcmp(scheme, "postgresql") != 0)
        return refuse("scheme", arena_strndup(arena, text, (size_t) (end - text)), err);
    url.sqlalchemy = start[strlen(scheme)] == '+';
    char *rest = has_hosts ? arena_strdup(arena, end + 3)
                           : arena_printf(arena, "localhost/%s", end + 1 + (end[1] == '/'));
    size_t login = strcspn(rest, "@/"); /* libpq allows a ? in the password */
    char *query = rest + (rest[login] == '@' && !url.jdbc ? login : 0);

    strsep(&query, "?");
    TRY(take_query(&url, query, err));
    /* It comes last, since pgJDBC ignores libpq's parameter and its environment variable. */
    if (url.jdbc && strchr(rest, ',') != NULL)
        keep(&url, "target_session_attrs", url.seeks_primary ? "read-write" : "any");
    *ret_text = url.query[0] == '\0'
                    ? arena_printf(arena, "%s://%s", scheme, rest)
                    : arena_printf(arena, "%s://%s?%s", scheme, rest, url.query + 1);
    return STATUS_OK;
}
