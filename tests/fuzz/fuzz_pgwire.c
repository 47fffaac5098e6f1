/* SPDX-License-Identifier: MIT */
/*
 * Input: what a PostgreSQL server sends, in parts; the client answers between them. Runs of "N"
 * after "r=" and of "V" after "v=" become the client's SCRAM nonce and the right signature.
 */
/* Reaches: scram_verify md5_answer take_row */
#include <openssl/evp.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pgwire/wire_inside.h"
#include "tests/fuzz/harness.h"

static void fill_in(char *text, size_t size, const char *marker, const char *value)
{
    char *at = memmem(text, size, marker, strlen(marker));

    if (at == NULL)
        return;
    for (at += strlen("r="); at < text + size && *value != '\0'; at++, value++)
        *at = *value;
}

static void complete_scram(const struct scram *exchange, char *text, size_t size)
{
    const char *nonce = strstr(exchange->first, ",r=");
    unsigned char signature[2 * SCRAM_HASH_SIZE];

    if (nonce != NULL)
        fill_in(text, size, "r=NNNN", nonce + strlen(",r="));
    EVP_EncodeBlock(signature, exchange->server_signature, SCRAM_HASH_SIZE);
    fill_in(text, size, "v=VVVV", (const char *) signature);
}

static void serve(struct wire *wire, int server, struct fuzz_bytes input)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (struct fuzz_bytes part; fuzz_next_part(&input, &part);) {
        char *text = arena_strndup(arena, (const char *) part.data, part.size);

        if (wire->auth != NULL)
            complete_scram(&wire->auth->exchange, text, part.size);
        send(server, text, part.size, MSG_NOSIGNAL);
        if (wire_advance(wire) == WIRE_READY) {
            assert(wire->auth == NULL);
            wire_query(wire, "SELECT 1");
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct wire_login login = {.user = "u", .password = "p", .database = "d"};
    struct wire_client *client = NULL;
    int ends[2];
    bool made = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0 &&
                wire_client_new(&login, &client, NULL) == STATUS_OK;

    assert(made);
    struct wire *wire = wire_adopt(client, ends[0]);
    serve(wire, ends[1], (struct fuzz_bytes){data, size});
    close(ends[1]);
    enum wire_state state = wire_advance(wire);
    assert(state == WIRE_FAILED && wire_failure(wire)->text[0] != '\0');
    wire_free(wire);
    wire_client_free(client);
    return 0;
}
