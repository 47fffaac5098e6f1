/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_url.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/units.h"
#include "lib/os/host_lookup.h"
#include "lib/pg/driver_url.h"
#include "lib/pg/pg_options.h"
#include "lib/pg/pg_secrets.h"
#include "lib/rpc/ca_bundle.h"

enum { DEFAULT_PORT = 5432, HOSTS_MAX = 10, HOST_MS = 5000, LABEL_MAX = 63 };

/* ---- parsing ---- */

static bool set_host(struct arena *arena, const char *name, const char *port, int64_t number,
                     struct pg_host *host)
{
    if (name[0] == '\0' || (name[0] != '/' && strpbrk(name, "@ ,=/") != NULL) ||
        (port[0] != '\0' && units_integer(port, &number, NULL) != STATUS_OK) || number < 1 ||
        number > UINT16_MAX)
        return false;
    host->host = name;
    host->port = (int) number;
    host->name =
        arena_printf(arena, strchr(name, ':') != NULL ? "[%s]:%d" : "%s:%d", name, host->port);
    return true;
}

bool pg_host_parse(struct arena *arena, const char *text, int default_port,
                   struct pg_host *ret_host)
{
    bool bracketed = text[0] == '[' && strchr(text, ']') != NULL;
    size_t length = host_is_numeric(text) ? strlen(text) : strcspn(text, bracketed ? "]" : ":");
    const char *rest = text + length + bracketed;

    *ret_host = (struct pg_host){0};
    return set_host(arena, arena_strndup(arena, text + bracketed, length - bracketed),
                    rest + (*rest == ':'), default_port, ret_host);
}

static const char *next_item(char **list, const char *otherwise)
{
    const char *item = strsep(list, ",");

    return item != NULL ? item : otherwise;
}

static bool read_hosts(struct arena *arena, PGconn *connection, struct pg_url *url)
{
    char *names = pg_option(arena, connection, "host");
    char *addresses = pg_option(arena, connection, "hostaddr");
    char *ports = pg_option(arena, connection, "port");
    const char *port = "";

    url->items = arena_array(arena, HOSTS_MAX, sizeof *url->items);
    while ((names != NULL || addresses != NULL) && url->count < HOSTS_MAX) {
        struct pg_host *host = &url->items[url->count++];
        const char *name = next_item(&names, ""), *address = next_item(&addresses, "");

        port = next_item(&ports, port);
        host->address = address[0] != '\0' ? address : NULL;
        if (name[0] == '\0')
            name = address[0] != '\0' ? address : arena_strdup(arena, PQhost(connection));
        if (!set_host(arena, name, port, DEFAULT_PORT, host))
            return false;
    }
    return names == NULL && addresses == NULL;
}

/*
 * Before version 16, libpq takes sslrootcert=system for a missing file and verifies nothing. Later
 * ones look only where their OpenSSL was built to look. So each gets the host's bundle as a file.
 */
static enum status use_system_cas(struct arena *arena, PGconn *connection, struct pg_url *url,
                                  struct error *err)
{
    const char *mode = pg_option(arena, connection, "sslmode"), *bundle = ca_bundle();
    bool has_crl = pg_option(arena, connection, "sslcrl")[0] != '\0' ||
                   pg_option(arena, connection, "sslcrldir")[0] != '\0';

    /* "prefer" is the default of an older libpq */
    if (strcmp(mode, "verify-full") != 0 && strcmp(mode, "prefer") != 0)
        return pg_options_error("weak sslmode may not be used with sslrootcert=system", url->secret,
                                err);
    /* libpq's own "system" can search a directory, but reads no CRL */
    if (pg_libpq_version() >= 16 && !has_crl && (bundle == NULL || getenv("SSL_CERT_DIR") != NULL))
        return STATUS_OK;
    if (bundle == NULL || access(bundle, R_OK) != 0) {
        error_set(err, STATUS_INVALID, "sslrootcert=system found no CA bundle (libpq %d)",
                  pg_libpq_version());
        error_hint(err,
                   "Install the package ca-certificates, or set SSL_CERT_FILE to a readable file.");
        return STATUS_INVALID;
    }
    url->ca_bundle = arena_strdup(arena, bundle);
    return STATUS_OK;
}

static bool is_uri(const char *text)
{
    return strncmp(text, "postgres://", 11) == 0 || strncmp(text, "postgresql://", 13) == 0;
}

bool pg_is_url(const char *text)
{
    return strpbrk(text, ":=@") != NULL;
}

/* A service file or the environment may say so, too. The invalid sslmode prevents a connection. */
static bool seeks_primary(struct arena *arena, const char *text)
{
    OWNED_PG PGconn *connection =
        PQconnectStartParams((const char *const[]){"dbname", "sslmode", NULL},
                             (const char *const[]){text, "none", NULL}, 1);
    const char *wanted = pg_option(arena, connection, "target_session_attrs");

    return strcmp(wanted, "read-write") == 0 || strcmp(wanted, "primary") == 0;
}

/* libpq applies its defaults only to a connection; an invalid option keeps that from starting. */
enum status pg_url_parse(struct arena *arena, const char *text, struct pg_url *ret_url,
                         struct error *err)
{
    const char *const keywords[] = {"dbname", "target_session_attrs", NULL};

    TRY(driver_url_translate(arena, text, &text, err));
    struct pg_url url = {.secret = arena_strdup(arena, text)};
    if (!is_uri(text) && text[strcspn(text, "=:")] != '=')
        return pg_options_error(
            text[0] == '\0' ? "it is empty" : "it is neither a URI nor KEYWORD=VALUE", text, err);
    OWNED_PG PGconn *connection =
        PQconnectStartParams(keywords, (const char *const[]){text, "none", NULL}, 1);
    if (strstr(PQerrorMessage(connection), keywords[1]) == NULL ||
        strcmp(pg_option(arena, connection, keywords[1]), "none") != 0)
        return pg_options_error(PQerrorMessage(connection), text, err);
    TRY(pg_options_check_values(connection, err));
    TRY(pg_options_check_environment(err));
    if (strcmp(pg_option(arena, connection, "sslrootcert"), "system") == 0)
        TRY(use_system_cas(arena, connection, &url, err));
    redact_learn_from(text);
    redact_learn(pg_option(arena, connection, "password"));
    redact_learn(pg_option(arena, connection, "sslpassword"));
    pg_secrets_learn_passfile(pg_option(arena, connection, "passfile"));
    url.seeks_primary = seeks_primary(arena, text);
    url.user = pg_option(arena, connection, "user");
    url.database = pg_option(arena, connection, "dbname");
    if (!read_hosts(arena, connection, &url) || (is_uri(text) && strchr(url.database, '@') != NULL))
        return pg_options_error("a host or port is invalid, or there are more than 10 hosts", text,
                                err);
    url.text = url.user;
    for (size_t i = 0; i < url.count; i++)
        url.text = arena_printf(arena, "%s%c%s", url.text, i == 0 ? '@' : ',', url.items[i].name);
    url.text = arena_printf(arena, "%s/%s", url.text, url.database);
    *ret_url = url;
    return STATUS_OK;
}

const struct pg_url *pg_url_inherited(void)
{
    static struct arena *arena;
    static struct pg_url url;
    const char *text = getenv(PG_URL_VARIABLE);

    if (text == NULL)
        return NULL;
    if (arena == NULL) {
        arena = arena_new();
        if (pg_url_parse(arena, text, &url, NULL) != STATUS_OK)
            abort(); /* `ordeal` has parsed it */
        url.password_file = getenv(PG_URL_PASSWORD_VARIABLE);
        url.run = getenv(PG_URL_RUN_VARIABLE);
    }
    return &url;
}

const char *pg_url_schema(struct arena *arena, const char *run)
{
    return arena_printf(arena, "ordeal_run_%08" PRIx32, crc32c(run, strlen(run)));
}

const char *pg_host_label(struct arena *arena, const char *name, size_t index)
{
    return strlen(name) <= LABEL_MAX
               ? name
               : arena_printf(arena, "%.*s~%zu", (int) MIN(strcspn(name, "."), LABEL_MAX - 3), name,
                              index + 1);
}

/* ---- connecting ---- */

struct pg_target pg_url_target(const struct pg_url *url, const struct pg_host *host)
{
    return (struct pg_target){.conninfo = url->secret,
                              .host = host->host,
                              .address = host->address,
                              .port = host->port,
                              .database = url->database,
                              .user = url->user,
                              .password_file = url->password_file,
                              .sslmode = url->ca_bundle != NULL ? "verify-full" : NULL,
                              .ssl_root = url->ca_bundle,
                              .pooled = true};
}

/* The password is renewed when its file is old. */
void pg_url_login_failed(const char *sqlstate)
{
    const char *file = getenv(PG_URL_PASSWORD_VARIABLE);

    /* PgBouncer reports every error as 08P01 */
    if (file != NULL && (strncmp(sqlstate, "28", 2) == 0 || strcmp(sqlstate, "08P01") == 0))
        utimensat(AT_FDCWD, file, (const struct timespec[2]){{0}, {0}}, 0);
}

/* A pooler gives its clients a process ID of its own making; a TCP proxy passes on the server's. */
bool pg_is_pooled(PGconn *connection, int64_t deadline_ns)
{
    char pid[16] = "";

    return pg_query_text(connection, "SELECT pg_catalog.pg_backend_pid()", deadline_ns, pid,
                         sizeof pid, NULL) != STATUS_OK ||
           strtol(pid, NULL, 10) != PQbackendPID(connection);
}

static enum status refuse_reader(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    char standby[2] = "";

    TRY(pg_query_text(connection, PG_READ_COMMITTED "SELECT pg_catalog.pg_is_in_recovery()",
                      deadline_ns, standby, sizeof standby, err));
    return error_set(err, STATUS_UNREACHABLE, "%s port %s leads to %s", PQhost(connection),
                     PQport(connection),
                     standby[0] == 't' ? "a standby"
                                       : "a read-only server: default_transaction_read_only is on");
}

static enum status connect_writer(const struct pg_target *target, int64_t deadline_ns,
                                  PGconn **ret_connection, struct error *err)
{
    OWNED_BUFFER struct buffer sql = BUFFER(4 * PG_SESSION_TEXT_MAX);
    OWNED_PG PGconn *connection = NULL;
    char standby[2] = "";

    TRY(pg_connect(target, deadline_ns, &connection, err));
    pg_session_unless_pooled(&sql, PG_SESSION_CONTROL, PQserverVersion(connection) / 10000,
                             PQbackendPID(connection));
    buffer_puts(&sql, "SELECT " PG_URL_READ_ONLY);
    enum status status =
        pg_query_text(connection, buffer_text(&sql), deadline_ns, standby, sizeof standby, err);
    if (status == STATUS_TIMEOUT)
        return error_set(err, status,
                         "%s port %d accepted the login, but its first query timed out, as behind "
                         "a pooler that has no free server connection",
                         target->host, target->port);
    TRY(status);
    if (standby[0] != 'f')
        return refuse_reader(connection, deadline_ns, err);
    *ret_connection = connection;
    connection = NULL;
    return STATUS_OK;
}

/* A silent host must leave time for the others. */
static int64_t share_of(int64_t deadline_ns, size_t left)
{
    return left == 1 ? deadline_ns
                     : deadline_in_ms(MIN(deadline_left_ms(deadline_ns) / (int) left, HOST_MS));
}

/* A server's refusal explains more than the silence of the next address. */
static void keep_failure(struct error *kept, const struct error *failure)
{
    pg_url_login_failed(failure->detail);
    if (kept->code != STATUS_DATABASE)
        *kept = *failure;
}

static bool try_host(struct pg_target target, int64_t deadline_ns, PGconn **ret_connection,
                     struct error *kept)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct host_lookup lookup = {.host = target.host};
    struct error failure = {0};

    if (target.address == NULL && target.host[0] != '/')
        host_lookup_all(arena, &lookup, 1, deadline_ns);
    else
        lookup = (struct host_lookup){.count = 1, .addresses = &target.address};
    if (lookup.count == 0) {
        error_set(&failure, STATUS_UNREACHABLE, "could not resolve host name %s: %s", target.host,
                  lookup.problem);
        keep_failure(kept, &failure);
    }
    for (size_t i = 0; i < lookup.count; i++) {
        target.address = lookup.addresses[i];
        if (connect_writer(&target, share_of(deadline_ns, lookup.count - i), ret_connection,
                           &failure) == STATUS_OK)
            return true;
        keep_failure(kept, &failure);
    }
    return false;
}

enum status pg_url_connect(const struct pg_url *url, const char *application, int64_t deadline_ns,
                           PGconn **ret_connection, struct error *err)
{
    struct error kept = {.code = STATUS_UNREACHABLE};

    for (size_t i = 0; i < url->count; i++) {
        struct pg_target target = pg_url_target(url, &url->items[i]);

        target.application = application;
        if (try_host(target, share_of(deadline_ns, url->count - i), ret_connection, &kept))
            return STATUS_OK;
    }
    if (err != NULL)
        *err = kept;
    return kept.code;
}
