/* SPDX-License-Identifier: MIT */
/* What connections of one user have in common. */
#include <arpa/inet.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/pgwire/wire_inside.h"

enum { PROTOCOL = 3 << 16 };

static void put_int32(struct buffer *out, uint32_t value)
{
    uint32_t wire = htonl(value);

    buffer_append(out, &wire, sizeof wire);
}

static void write_startup(struct buffer *out, const struct wire_login *login)
{
    const char *const pairs[] = {"user",
                                 login->user,
                                 "database",
                                 login->database,
                                 "application_name",
                                 login->application != NULL ? login->application : "ordeal",
                                 "options",
                                 login->options};
    size_t count = countof(pairs) - (login->options == NULL ? 2 : 0);
    size_t length = 2 * sizeof(uint32_t) + 1;

    for (size_t i = 0; i < count; i++)
        length += strlen(pairs[i]) + 1;
    put_int32(out, (uint32_t) length);
    put_int32(out, PROTOCOL);
    for (size_t i = 0; i < count; i++)
        buffer_append(out, pairs[i], strlen(pairs[i]) + 1);
    buffer_append(out, "", 1);
}

static char *copy(const char *text)
{
    char *copied = strdup(text);

    if (copied == NULL)
        abort();
    return copied;
}

static void forget_password(struct wire_client *client)
{
    if (client->password != NULL)
        explicit_bzero(client->password, strlen(client->password));
    free(client->password);
    explicit_bzero(&client->keys, sizeof client->keys);
}

enum status wire_client_set(struct wire_client *client, const struct wire_login *login,
                            struct error *err)
{
    forget_password(client);
    client->encryption = login->encryption;
    client->password = login->password != NULL ? copy(login->password) : NULL;
    client->secret = (struct wire_secret){.user = client->user,
                                          .password = client->password,
                                          .keys = &client->keys,
                                          .rules = login->rules,
                                          .checked = login->ssl_root != NULL,
                                          .trusted = login->url != NULL};
    buffer_reset(&client->startup);
    write_startup(&client->startup, login);
    if (client->startup.overflow)
        return error_set(err, STATUS_INVALID, "user, database or application name is too long");
    return STATUS_OK;
}

enum status wire_client_new(const struct wire_login *login, struct wire_client **ret_client,
                            struct error *err)
{
    struct wire_client *client = calloc(1, sizeof *client);
    enum status status = STATUS_OK;

    if (client == NULL)
        abort();
    client->mute = login->mute;
    client->keepalives = login->keepalives || login->url != NULL;
    client->user = copy(login->user);
    client->startup = BUFFER(WIRE_FRAME_MAX);
    if (login->url != NULL)
        client->login = *login;
    if (login->url != NULL || login->encryption != WIRE_PLAIN)
        status = wire_tls_new(login->ssl_root, &client->tls, err);
    if (status == STATUS_OK)
        status = login->url != NULL ? wire_client_imitate(client, err)
                                    : wire_client_set(client, login, err);
    if (status != STATUS_OK) {
        wire_client_free(client);
        return status;
    }
    *ret_client = client;
    return STATUS_OK;
}

void wire_client_free(struct wire_client *client)
{
    if (client == NULL)
        return;
    wire_tls_free(client->tls);
    forget_password(client);
    free(client->user);
    buffer_done(&client->startup);
    free(client);
}
