/* SPDX-License-Identifier: MIT */
/*
 * Input: what a peer sends after the TLS handshake, in parts. A part that begins with "{" gets the
 * right length in front of it; any other is sent as it is.
 */
/* Reaches: rpc_result json_to_error say_goodbye */
#include <arpa/inet.h>
#include <sys/socket.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "lib/rpc/tls.h"
#include "tests/fuzz/harness.h"

/* A real handshake would take most of the time of each input, so these pass plain text through. */

int SSL_do_handshake(SSL *ssl)
{
    return ssl != NULL;
}

int SSL_read(SSL *ssl, void *buf, int num)
{
    return BIO_read(SSL_get_rbio(ssl), buf, num);
}

int SSL_write(SSL *ssl, const void *buf, int num)
{
    return BIO_write(SSL_get_wbio(ssl), buf, num);
}

int SSL_get_error(const SSL *, int ret_code)
{
    return ret_code > 0 ? SSL_ERROR_NONE : SSL_ERROR_WANT_READ;
}

/* In place of tls_check_peer(); see fuzz.mk. */
typeof(tls_check_peer) accept_any_peer __asm__("__wrap_tls_check_peer");

enum status accept_any_peer(SSL *, enum tls_role, const char *, struct error *)
{
    return STATUS_OK;
}

/* Echoes the parameters or the error. */
static void on_message(void *, struct rpc *rpc, json_t *message)
{
    const json_t *id = json_object_get(message, "id"), *error = json_object_get(message, "error");
    json_t *params = json_object_get(message, "params");
    struct error err = {0};

    if (error != NULL)
        json_to_error(json_object_get(error, "data"), &err);
    json_t *answer =
        error != NULL ? rpc_error(id, RPC_CODE_FAILED, &err) : rpc_result(id, json_incref(params));
    assert(answer != NULL);
    if (rpc_send(rpc, answer, &err) != STATUS_OK)
        assert(err.code == STATUS_UNREACHABLE);
}

static void on_closed(void *closed, struct rpc *, const struct error *reason)
{
    assert(!*(bool *) closed && reason->message[0] != '\0');
    *(bool *) closed = true;
}

static void turn(struct loop *loop)
{
    enum status status = loop_turn(loop, 0, NULL);

    assert(status == STATUS_OK);
}

static void send_parts(struct loop *loop, int peer, struct fuzz_bytes input)
{
    for (struct fuzz_bytes part; fuzz_next_part(&input, &part); turn(loop)) {
        uint32_t header = htonl((uint32_t) part.size);

        if (part.size > 0 && part.data[0] == '{')
            send(peer, &header, sizeof header, MSG_NOSIGNAL);
        send(peer, part.data, part.size, MSG_NOSIGNAL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct rpc_events events = {.message = on_message, .closed = on_closed};
    static SSL_CTX *context;
    struct loop *loop = NULL;
    struct rpc *rpc = NULL;
    bool closed = false;
    int ends[2];

    if (context == NULL)
        context = SSL_CTX_new(TLS_method());
    bool made = loop_new(&loop, NULL) == STATUS_OK &&
                socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0 &&
                rpc_new(loop, context, ends[0], true, NULL, 60000, &events, &closed, &rpc, NULL) ==
                    STATUS_OK;
    assert(made);
    send_parts(loop, ends[1], (struct fuzz_bytes){data, size});
    close(ends[1]);
    while (!closed)
        turn(loop);
    rpc_free(rpc);
    loop_free(loop);
    return 0;
}
