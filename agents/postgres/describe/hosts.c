/* SPDX-License-Identifier: MIT */
/*
 * With ssl_sni, PostgreSQL 19 takes a certificate for each host name from pg_hosts.conf. No view
 * shows that file, so it is parsed here. The server reads all files, with its own permissions and
 * paths. Each member may have its own paths, so a line is described by what its files hold.
 */
#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/describe/describe.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"

enum { NAME_BYTES = 256, TEXT_BYTES = 4 << 20 };
enum { HOSTS, CERTIFICATE, KEY, CLIENT_CA, PASSPHRASE_COMMAND, RELOAD }; /* the fields of a line */

static const char path_query[] = "SELECT current_setting('hosts_file', true)"
                                 " WHERE current_setting('ssl_sni', true) = 'on'"
                                 " AND current_setting('ssl') = 'on'";

/* These two give null for a file that is missing. A key is never read. */
static const char content_query[] = "SELECT pg_read_file($1, 0, 1048576, true)";
static const char size_query[] = "SELECT size FROM pg_stat_file($1, true)";

struct hosts {
    const struct describing *member;
    struct texts lines, issuers;
    bool unknown; /* a file could not be read, or there are further ones */
};

static const char *ask_about(struct hosts *self, const char *sql, const char *path)
{
    const struct describing *member = self->member;
    OWNED_PG_RESULT PGresult *rows = NULL;
    bool answered = pg_query_params(member->connection, sql, 1, &path, member->deadline_ns, &rows,
                                    NULL) == STATUS_OK;

    self->unknown |= !answered;
    return answered && !PQgetisnull(rows, 0, 0)
               ? arena_strdup(member->arena, PQgetvalue(rows, 0, 0))
               : NULL;
}

/* The first one in the file, which the caller frees; or NULL. */
static X509 *read_certificate(struct hosts *self, const char *path)
{
    const char *text = ask_about(self, content_query, path);
    BIO *input = text != NULL ? BIO_new_mem_buf(text, -1) : NULL;
    X509 *certificate = input != NULL ? PEM_read_bio_X509(input, NULL, NULL, (char[]){""}) : NULL;

    BIO_free(input);
    ERR_clear_error();
    return certificate;
}

static const char *issuer_of(struct arena *arena, const X509 *certificate)
{
    const X509_NAME *issuer = X509_get_issuer_name(certificate);

    return X509_NAME_cmp(X509_get_subject_name(certificate), issuer) == 0
               ? "the server itself"
               : X509_NAME_oneline(issuer, arena_alloc(arena, NAME_BYTES), NAME_BYTES);
}

/* `hosts` has commas between the names. "*" and "/no_sni/" stand for any name and for none. */
static bool is_for(struct arena *arena, X509 *certificate, const char *hosts)
{
    for (char *rest = arena_strdup(arena, hosts), *host; (host = strsep(&rest, ",")) != NULL;)
        if (strpbrk(host, "*/") == NULL && X509_check_host(certificate, host, 0, 0, NULL) != 1)
            return false;
    return true;
}

static const char *certificate_state(struct hosts *self, const char *hosts, const char *path)
{
    struct arena *arena = self->member->arena;
    X509 *certificate = read_certificate(self, path);

    if (certificate == NULL)
        return "missing";
    bool expired = X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
    bool fits = is_for(arena, certificate, hosts);
    LIST_ADD(arena, self->issuers,
             arena_printf(arena, "%s: %s", hosts, issuer_of(arena, certificate)));
    X509_free(certificate);
    if (expired)
        describe_set(self->member, "tls", "certificate", "expired");
    return expired ? "expired" : fits ? "valid" : "for another name";
}

static const char *presence(struct hosts *self, const char *path)
{
    return ask_about(self, size_query, path) != NULL ? "present" : "missing";
}

static void add_line(struct hosts *self, struct texts fields)
{
    struct arena *arena = self->member->arena;
    const char *const *field = fields.items;

    if (field[HOSTS][0] == '@' ||
        fnmatch("include?(_dir|_if_exists)", field[HOSTS], FNM_EXTMATCH) == 0) {
        self->unknown = true;
        return;
    }
    if (fields.count <= KEY || fields.count > RELOAD + 1) {
        LIST_ADD(arena, self->lines, "a line with an error");
        return;
    }
    const char *line = arena_printf(arena, "%s: certificate %s, key %s", field[HOSTS],
                                    certificate_state(self, field[HOSTS], field[CERTIFICATE]),
                                    presence(self, field[KEY]));
    if (fields.count > CLIENT_CA && field[CLIENT_CA][0] != '\0')
        line = arena_printf(arena, "%s, client CA %s", line, presence(self, field[CLIENT_CA]));
    if (fields.count > PASSPHRASE_COMMAND && field[PASSPHRASE_COMMAND][0] != '\0')
        line = arena_printf(
            arena, "%s, passphrase command %s", line,
            describe_hidden(self->member,
                            arena_printf(arena, "%s %s", field[PASSPHRASE_COMMAND],
                                         fields.count > RELOAD ? field[RELOAD] : "off")));
    LIST_ADD(arena, self->lines, line);
}

/* The syntax of pg_hba.conf: quotes, comments, and lists in which blanks may follow a comma. */
static struct texts fields_of(struct arena *arena, char *line)
{
    struct texts fields = {0};
    char *to = line;
    bool quoted = false, in_field = false, after_comma = false;

    for (const char *at = line; *at != '\0' && (quoted || *at != '#'); at++) {
        if (!quoted && strchr(" \t\r", *at) != NULL) {
            if (in_field && !after_comma)
                *to++ = '\0';
            in_field &= after_comma;
            continue;
        }
        if (!in_field)
            LIST_ADD(arena, fields, (const char *) to);
        in_field = true;
        after_comma = !quoted && *at == ',';
        if (*at != '"' || (quoted && at[1] == '"'))
            *to++ = *at == '"' ? *at++ : *at;
        else
            quoted = !quoted;
    }
    *to = '\0';
    return fields;
}

static void join_continued_lines(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0'; at++)
        if (strncmp(at, "\\\n", 2) == 0 || strncmp(at, "\\\r\n", 3) == 0)
            at = strchr(at, '\n');
        else
            *to++ = *at;
    *to = '\0';
}

static int compare_lines(const void *one, const void *other)
{
    return strcmp(*(const char *const *) one, *(const char *const *) other);
}

/* The order of the lines means nothing to the server. */
static void set_sorted(const struct hosts *self, const char *kind, const char *name,
                       struct texts lines, const char *separator)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_BYTES);
    const char **sorted = arena_array(self->member->arena, lines.count + 1, sizeof *sorted);

    for (size_t i = 0; i < lines.count; i++)
        sorted[i] = lines.items[i];
    qsort(sorted, lines.count, sizeof *sorted, compare_lines);
    for (size_t i = 0; i < lines.count; i++)
        buffer_printf(&text, "%s%s", i > 0 ? separator : "", sorted[i]);
    describe_set(self->member, kind, name,
                 self->unknown || text.overflow ? NULL : buffer_text(&text));
}

void describe_hosts_file(const struct describing *self, const char *path)
{
    struct hosts hosts = {.member = self};
    const char *content = ask_about(&hosts, content_query, path);
    char *rest = arena_strdup(self->arena, content != NULL ? content : "");

    join_continued_lines(rest);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const struct texts fields = fields_of(self->arena, line);

        if (fields.count > 0)
            add_line(&hosts, fields);
    }
    set_sorted(&hosts, "logins", "pg_hosts.conf", hosts.lines, "\n");
    set_sorted(&hosts, "tls", "issuers in pg_hosts.conf", hosts.issuers, ", ");
}

enum status describe_hosts(const struct describing *self, struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(self->connection, path_query, self->deadline_ns, &rows, err));
    if (PQntuples(rows) > 0 && !PQgetisnull(rows, 0, 0))
        describe_hosts_file(self, PQgetvalue(rows, 0, 0));
    return STATUS_OK;
}
