/* SPDX-License-Identifier: MIT */
#include "lib/pgwire/wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/pgwire/wire_inside.h"

/* Its length, and what stands in place of a version. */
static const uint8_t ssl_request[] = {0, 0, 0, 8, 1234 >> 8, 1234 & 0xff, 5679 >> 8, 5679 & 0xff};

const char *wire_phase_name(enum wire_phase phase)
{
    static const char *const names[] = {"connect", "encrypt", "authenticate", "start", "session"};

    return names[phase];
}

/* --- failing --------------------------------------------------------------------------------- */

void wire_fail(struct wire *wire, int errnum, const char *text)
{
    if (wire->state == WIRE_FAILED)
        return;
    wire->state = WIRE_FAILED;
    wire->failure.phase = wire->phase;
    wire->failure.errnum = errnum;
    snprintf(wire->failure.text, sizeof wire->failure.text, "%.*s",
             (int) sizeof wire->failure.text - 1, text);
}

static void fail_errno(struct wire *wire, int errnum)
{
    char text[128];

    wire_fail(wire, errnum, strerror_r(errnum, text, sizeof text));
}

/* --- bytes ----------------------------------------------------------------------------------- */

/* After a call on TLS that did not succeed: false when it only has to wait. */
static bool tls_failed(struct wire *wire, int result)
{
    char text[160];
    int errnum = errno;

    /* the first flight is on its way; the answer may have come already */
    if (wire->phase == WIRE_CONNECT && BIO_number_written(SSL_get_wbio(wire->ssl)) > 0)
        wire->phase = WIRE_ENCRYPT;
    switch (SSL_get_error(wire->ssl, result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        return false;
    case SSL_ERROR_ZERO_RETURN:
        wire_fail(wire, 0, "the server closed the connection");
        return true;
    case SSL_ERROR_SYSCALL:
        ERR_clear_error();
        if (errnum != 0)
            fail_errno(wire, errnum);
        else
            wire_fail(wire, 0, "the server closed the connection");
        return true;
    default:
        wire_tls_reason(wire->ssl, text, sizeof text);
        wire_fail(wire, 0, text);
        return true;
    }
}

/* What earlier calls left behind would count as the reason of the next failure. */
static SSL *fresh(struct wire *wire)
{
    errno = 0;
    ERR_clear_error();
    return wire->ssl;
}

static bool must_wait(int errnum)
{
    return errnum == EAGAIN || errnum == EINTR || errnum == EINPROGRESS || errnum == EALREADY;
}

/* How many came; 0: none now, or it failed. */
static size_t receive(struct wire *wire, void *data, size_t size)
{
    if (wire->ssl != NULL) {
        int count = SSL_read(fresh(wire), data, (int) size);
        if (count > 0)
            return (size_t) count;
        tls_failed(wire, count);
        return 0;
    }
    ssize_t count = recv(wire->fd, data, size, 0);
    if (count > 0)
        return (size_t) count;
    if (count == 0)
        wire_fail(wire, 0, "the server closed the connection");
    else if (!must_wait(errno))
        fail_errno(wire, errno);
    return 0;
}

/* All of it has gone? */
static bool flush(struct wire *wire)
{
    while (wire->out.length > 0) {
        ssize_t count = wire->ssl != NULL
                            ? SSL_write(fresh(wire), wire->out.data, (int) wire->out.length)
                            : send(wire->fd, wire->out.data, wire->out.length, MSG_NOSIGNAL);
        if (count <= 0) {
            if (wire->ssl != NULL)
                tls_failed(wire, (int) count);
            else if (!must_wait(errno))
                fail_errno(wire, errno);
            return false;
        }
        buffer_consume(&wire->out, (size_t) count);
    }
    return true;
}

/* --- steps: each says whether there is more to do at once --------------------------------------
 */

static bool read_some(struct wire *wire)
{
    uint8_t *chunk = wire->client->chunk;
    size_t count = receive(wire, chunk, CHUNK_SIZE);

    if (count == 0)
        return false;
    if (wire->in.length == 0) {
        size_t used = wire_take(wire, chunk, count);
        buffer_append(&wire->in, chunk + used, count - used);
    } else {
        buffer_append(&wire->in, chunk, count);
        buffer_consume(&wire->in,
                       wire_take(wire, (const uint8_t *) wire->in.data, wire->in.length));
    }
    if (wire->in.length == 0)
        buffer_done(&wire->in); /* thousands of them wait for nothing */
    return true;
}

static bool talk(struct wire *wire)
{
    return flush(wire) && read_some(wire);
}

static void begin_talk(struct wire *wire)
{
    wire->step = STEP_TALK;
    wire->phase = WIRE_AUTHENTICATE;
    buffer_append(&wire->out, wire->client->startup.data, wire->client->startup.length);
}

static bool begin_tls(struct wire *wire)
{
    wire->step = STEP_SHAKE;
    wire->ssl = wire_tls_start(wire->client->tls, wire->fd, &wire->auth->peer);
    if (wire->ssl == NULL)
        wire_fail(wire, ENOMEM, "could not allocate memory for TLS");
    return wire->ssl != NULL;
}

/* A socket that is not connected yet takes nothing; so the first message asks for that, too. */
static bool begin(struct wire *wire)
{
    if (wire->client->encryption == WIRE_TLS_DIRECT)
        return begin_tls(wire);
    if (!flush(wire))
        return false;
    wire->phase = wire->client->encryption == WIRE_TLS ? WIRE_ENCRYPT : WIRE_AUTHENTICATE;
    wire->step = wire->client->encryption == WIRE_TLS ? STEP_ASKED : STEP_TALK;
    return true;
}

/* One byte and no more: what somebody in between adds to it must not count as the server's. */
static bool hear_answer(struct wire *wire)
{
    char word = 0;

    if (receive(wire, &word, 1) == 0)
        return false;
    if (word == 'S')
        return begin_tls(wire);
    if (word == 'E')
        wire_take_old_error(wire, wire->client->chunk,
                            receive(wire, wire->client->chunk, CHUNK_SIZE));
    wire_fail(wire, 0,
              word == 'N' ? "the server does not support TLS"
                          : "the server rejected the connection before the TLS handshake");
    return false;
}

static bool shake(struct wire *wire)
{
    const unsigned char *protocol = NULL;
    unsigned int length = 0;
    int signature = 0;

    int result = SSL_connect(fresh(wire));
    if (result != 1) {
        tls_failed(wire, result);
        return false;
    }
    SSL_get0_alpn_selected(wire->ssl, &protocol, &length);
    if (wire->client->encryption == WIRE_TLS_DIRECT && length == 0) {
        wire_fail(wire, 0, "the server accepts TLS, but is not PostgreSQL 17 or later");
        return false;
    }
    wire->auth->encrypted = true;
    /* a client signs the handshake only if it has sent a certificate */
    wire->auth->sent_certificate = SSL_get_signature_type_nid(wire->ssl, &signature) == 1;
    begin_talk(wire);
    return true;
}

enum wire_state wire_advance(struct wire *wire)
{
    static bool (*const steps[])(struct wire *wire) = {
        [STEP_BEGIN] = begin, [STEP_ASKED] = hear_answer, [STEP_SHAKE] = shake, [STEP_TALK] = talk};

    while (wire->state != WIRE_FAILED && steps[wire->step](wire))
        continue;
    return wire->state;
}

/* --- the life of a connection ---------------------------------------------------------------- */

static struct wire *new_wire(struct wire_client *client, int fd)
{
    struct wire *wire = calloc(1, sizeof *wire);

    if (wire == NULL || (wire->auth = calloc(1, sizeof *wire->auth)) == NULL)
        abort();
    wire->client = client;
    wire->fd = fd;
    wire->in = BUFFER(IN_MAX);
    wire->out = BUFFER(OUT_MAX);
    if (client->encryption == WIRE_TLS)
        buffer_append(&wire->out, ssl_request, sizeof ssl_request);
    else if (client->encryption == WIRE_PLAIN)
        buffer_append(&wire->out, client->startup.data, client->startup.length);
    return wire;
}

static socklen_t address_size(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_UNIX)
        return sizeof(struct sockaddr_un);
    return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

/* The port is chosen when the other end is known: one can serve several of those. */
static bool bind_source(int fd, const struct sockaddr_storage *source)
{
    int yes = 1;

    return source == NULL ||
           (setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof yes) == 0 &&
            bind(fd, (const struct sockaddr *) source, address_size(source)) == 0);
}

static bool set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

/* No delay: two small messages in a row are usual here. A DNS failover may close no connection. */
static bool tune(const struct wire_client *client, int fd)
{
    enum { PROBE_SECONDS = 3, SILENCE_MS = 11000 };

    return set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1) &&
           (!client->keepalives || (set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1) &&
                                    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, PROBE_SECONDS) &&
                                    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, PROBE_SECONDS) &&
                                    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, SILENCE_MS)));
}

bool wire_socket_user(int fd, uid_t *ret_user)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
        return false;
    *ret_user = peer.uid;
    return true;
}

struct wire *wire_open(struct wire_client *client, const struct sockaddr_storage *server,
                       const struct sockaddr_storage *source)
{
    if (server == NULL)
        server = &client->server;
    int fd = socket(server->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct wire *wire = new_wire(client, fd);
    const struct wire_rules *rules = &client->secret.rules;
    uid_t peer = 0;

    if (fd < 0 || (server->ss_family != AF_UNIX && !tune(client, fd)) || !bind_source(fd, source) ||
        (connect(fd, (const struct sockaddr *) server, address_size(server)) != 0 &&
         errno != EINPROGRESS))
        fail_errno(wire, errno);
    else if (rules->checks_peer && (!wire_socket_user(fd, &peer) || peer != rules->peer))
        wire_fail(wire, 0, "the server does not run as the user that requirepeer names");
    return wire;
}

struct wire *wire_adopt(struct wire_client *client, int fd)
{
    return new_wire(client, fd);
}

int wire_fd(const struct wire *wire)
{
    return wire->fd;
}

enum wire_phase wire_reached(const struct wire *wire)
{
    return wire->phase;
}

void wire_query(struct wire *wire, const char *sql)
{
    if (wire->state != WIRE_READY)
        return;
    wire->answer = (struct wire_answer){0};
    wire->state = WIRE_BUSY;
    wire_put(&wire->out, 'Q', sql, strlen(sql) + 1);
}

const struct wire_failure *wire_failure(const struct wire *wire)
{
    return &wire->failure;
}

const struct wire_answer *wire_answer(const struct wire *wire)
{
    return &wire->answer;
}

bool wire_on_standby(const struct wire *wire)
{
    return wire->on_standby;
}

int wire_backend(const struct wire *wire)
{
    return wire->backend;
}

int wire_part(struct wire *wire)
{
    if (wire->state != WIRE_FAILED && wire->step == STEP_TALK) {
        wire_put(&wire->out, 'X', "", 0);
        flush(wire);
    }
    int fd = wire->fd;
    wire->fd = -1;
    wire_free(wire);
    return fd;
}

void wire_free(struct wire *wire)
{
    if (wire == NULL)
        return;
    SSL_free(wire->ssl);
    if (wire->fd >= 0)
        close(wire->fd);
    if (wire->auth != NULL)
        explicit_bzero(wire->auth, sizeof *wire->auth);
    free(wire->auth);
    buffer_done(&wire->in);
    buffer_done(&wire->out);
    free(wire);
}
