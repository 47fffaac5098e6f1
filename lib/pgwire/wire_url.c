/* SPDX-License-Identifier: MIT */
/*
 * A client for a connection string. libpq logs in once, by all its rules, and the client repeats
 * that login: the same address, password, options, TLS version, server name and client certificate.
 * It accepts only server certificates that libpq has accepted.
 */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/host_lookup.h"
#include "lib/pgwire/wire_inside.h"

enum { LOGIN_MS = 10000, LOOKUP_MS = 200, REFRESH_MS = 1000 };

/* The first character of its value; 0 if it is not set, or this libpq does not know it. */
static char option_initial(PGconn *model, const char *keyword)
{
    PQconninfoOption *options = PQconninfo(model);
    char initial = 0;

    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        if (strcmp(at->keyword, keyword) == 0 && at->val != NULL)
            initial = at->val[0];
    PQconninfoFree(options);
    return initial;
}

static enum status check_model(const struct wire_client *client, PGconn *model, struct error *err)
{
    if (!client->login.pooled && pg_is_pooled(model, deadline_in_ms(LOGIN_MS)))
        return error_set(err, STATUS_UNREACHABLE, "%s now leads to a pooler", PQhost(model));
    if (!PQgssEncInUse(model) && (PQsslInUse(model) || option_initial(model, "require_auth") == 0))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "the fault's clients support neither GSSAPI encryption nor require_auth without TLS");
    error_hint(err, "Connect with TLS and gssencmode=disable.");
    return STATUS_UNSUPPORTED;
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
    login.encryption = WIRE_PLAIN;
    if (PQsslInUse(model)) {
        TRY(wire_tls_imitate(client->tls, PQsslStruct(model, "OpenSSL"), err));
        login.encryption =
            option_initial(model, "sslnegotiation") == 'd' ? WIRE_TLS_DIRECT : WIRE_TLS;
    }
    login.password = PQpass(model)[0] != '\0' ? PQpass(model) : NULL;
    if (option_initial(model, "options") != 0)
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
