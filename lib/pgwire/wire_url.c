/* SPDX-License-Identifier: MIT */
/*
 * A client for a connection string. libpq logs in once, by all its rules, and the client repeats
 * that login: the same address, password, options, TLS version, server name and client certificate.
 * It accepts only server certificates that libpq has accepted. What a server may change without
 * a new certificate, such as the authentication method, is checked at each login (wire_rules).
 */
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/host_lookup.h"
#include "lib/pg/pg_options.h"
#include "lib/pgwire/wire_inside.h"

enum { LOGIN_MS = 10000, LOOKUP_MS = 200, REFRESH_MS = 1000 };

static bool option_is(PGconn *model, const char *keyword, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strcmp(pg_option(arena, model, keyword), value) == 0;
}

/* An option that only libpq can honor, or NULL. */
static const char *unsupported_option(PGconn *model)
{
    static const char *const allowed[][2] = {{"min_protocol_version", "3.0"},
                                             {"sslkeylogfile", ""},
                                             {"scram_client_key", ""},
                                             {"scram_server_key", ""},
                                             {"oauth_issuer", ""}};

    for (size_t i = 0; i < countof(allowed); i++)
        if (!option_is(model, allowed[i][0], "") && !option_is(model, allowed[i][0], allowed[i][1]))
            return allowed[i][0];
    return PQgssEncInUse(model) ? "gssencmode" : NULL;
}

static enum status check_model(const struct wire_client *client, PGconn *model, struct error *err)
{
    if (!client->login.pooled && pg_is_pooled(model, deadline_in_ms(LOGIN_MS)))
        return error_set(err, STATUS_UNREACHABLE, "%s now leads to a pooler", PQhost(model));
    const char *option = unsupported_option(model);
    if (option == NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the fault's clients do not support option %s of libpq %d",
              option, pg_libpq_version());
    error_hint(err, "%s",
               PQgssEncInUse(model) ? "Connect with TLS and gssencmode=disable."
                                    : "Remove the option to use this fault.");
    return STATUS_UNSUPPORTED;
}

static enum status copy_rules(struct arena *arena, PGconn *model, struct wire_rules *rules,
                              struct error *err)
{
    *rules = (struct wire_rules){.needs_binding = option_is(model, "channel_binding", "require"),
                                 .never_binds = option_is(model, "channel_binding", "disable"),
                                 .needs_certificate = option_is(model, "sslcertmode", "require"),
                                 .checks_peer = PQhostaddr(model)[0] == '\0' &&
                                                !option_is(model, "requirepeer", "")};
    if (snprintf(rules->require_auth, sizeof rules->require_auth, "%s",
                 pg_option(arena, model, "require_auth")) >= (int) sizeof rules->require_auth)
        return error_set(err, STATUS_UNSUPPORTED, "require_auth is too long");
    if (rules->checks_peer && !wire_socket_user(PQsocket(model), &rules->peer))
        return error_system(err, "could not get the server's user for requirepeer");
    return STATUS_OK;
}

/* The peer name of a Unix socket is its path as the server sees it, maybe in a container. */
static void copy_address(struct wire_client *client, const PGconn *model)
{
    struct sockaddr_un local = {.sun_family = AF_UNIX};
    socklen_t size = sizeof client->server;

    snprintf(client->address, sizeof client->address, "%s", PQhostaddr(model));
    snprintf(local.sun_path, sizeof local.sun_path, "%s/.s.PGSQL.%s", PQhost(model), PQport(model));
    if (client->address[0] == '\0')
        memcpy(&client->server, &local, sizeof local);
    else if (getpeername(PQsocket(model), (struct sockaddr *) &client->server, &size) != 0)
        client->server.ss_family = AF_UNSPEC;
    client->name = NULL;
    for (size_t i = 0; i < client->login.url->count; i++) {
        const struct pg_host *host = &client->login.url->items[i];
        if (host->address == NULL && host->host[0] != '/' && strcmp(host->host, PQhost(model)) == 0)
            client->name = host->host;
    }
}

enum status wire_client_imitate(struct wire_client *client, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *model = NULL;
    struct wire_login login = client->login;

    TRY(pg_url_connect(login.url, "ordeal-watch", deadline_in_ms(LOGIN_MS), &model, err));
    TRY(check_model(client, model, err));
    TRY(copy_rules(arena, model, &login.rules, err));
    login.encryption = WIRE_PLAIN;
    if (PQsslInUse(model)) {
        TRY(wire_tls_imitate(client->tls, PQsslStruct(model, "OpenSSL"), err));
        login.encryption =
            option_is(model, "sslnegotiation", "direct") ? WIRE_TLS_DIRECT : WIRE_TLS;
    }
    login.password = PQpass(model)[0] != '\0' ? PQpass(model) : NULL;
    if (!option_is(model, "options", ""))
        login.options = arena_printf(arena, "%s%s", PQoptions(model),
                                     login.options != NULL ? login.options : "");
    copy_address(client, model);
    return wire_client_set(client, &login, err);
}

static bool has_moved(const struct wire_client *client)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct host_lookup lookup = {.host = client->name};

    if (client->name == NULL || host_is_numeric(client->name))
        return false;
    host_lookup_all(arena, &lookup, 1, deadline_in_ms(LOOKUP_MS));
    for (size_t i = 0; i < lookup.count; i++)
        if (strcmp(lookup.addresses[i], client->address) == 0)
            return false;
    return lookup.count > 0;
}

static bool has_new_password(const struct wire_client *client)
{
    const char *file = client->login.url->password_file;
    char password[PG_PASSWORD_SIZE] = "";
    bool changed = file != NULL && client->password != NULL &&
                   pg_password(file, password, sizeof password, NULL) == STATUS_OK &&
                   strcmp(password, client->password) != 0;

    explicit_bzero(password, sizeof password);
    return changed;
}

void wire_client_suspect(struct wire_client *client)
{
    client->suspect = true;
}

/* If the password has expired, libpq's login fails too, and that has it renewed. */
void wire_client_refresh(struct wire_client *client)
{
    if (client->login.url == NULL || !deadline_passed(client->refresh_ns))
        return;
    if (client->suspect || has_new_password(client) || has_moved(client))
        client->suspect = wire_client_imitate(client, NULL) != STATUS_OK;
    client->refresh_ns = deadline_in_ms(REFRESH_MS);
}

enum status wire_client_try(struct wire_client *client, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(LOGIN_MS);
    struct wire *wire = wire_open(client, NULL, NULL);
    enum status status = STATUS_OK;

    signal(SIGPIPE, SIG_IGN);
    while (wire_advance(wire) == WIRE_OPENING)
        if (!wait_more(deadline_ns, 1))
            wire_fail(wire, 0, "timed out");
    if (wire->state == WIRE_FAILED) {
        status = error_set(err, STATUS_UNSUPPORTED, "the fault's clients could not log in: %s",
                           wire->failure.text);
        error_hint(err, "They support passwords, tokens, client certificates, peer and trust.");
    }
    OWNED_FD int fd = wire_part(wire);
    if (status == STATUS_OK) /* until the server has freed the slot */
        poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, REFRESH_MS);
    return status;
}
