/* SPDX-License-Identifier: MIT */
#include "faults/archive/store_proxy.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/rpc/ca_bundle.h"

enum {
    HEAD_MAX = 64 * 1024, /* of a request */
    CHUNK = 16 * 1024,
    HOST_MAX = 256,
    IDLE_MS = 120000, /* a connection on which nothing moves */
    DRAIN_MS = 2000,  /* what a client still sends after its answer */
    NOTHING_YET = -1
};

static const char head_end[] = "\r\n\r\n";

struct end {
    int fd;
    SSL *ssl; /* NULL: in the clear */
};

struct request {
    const struct store_proxy *proxy;
    struct burden_board *board;
    struct end client, store;
    struct buffer head; /* as it came, and the begin of its content */
    size_t head_length;
    char host[HOST_MAX];
    int port;
    int64_t length, passed; /* of its content */
    bool hit;
};

/* --- ends ------------------------------------------------------------------------------------- */

static void close_end(struct end *end)
{
    SSL_free(end->ssl);
    if (end->fd >= 0)
        close(end->fd);
}

/* 0: it has ended, or is broken; NOTHING_YET: what came is TLS's own, as a ticket is. */
static ssize_t receive(const struct end *end, void *data, size_t size)
{
    ssize_t got =
        end->ssl != NULL ? SSL_read(end->ssl, data, (int) size) : recv(end->fd, data, size, 0);

    if (got > 0)
        return got;
    return end->ssl != NULL && SSL_get_error(end->ssl, (int) got) == SSL_ERROR_WANT_READ
               ? NOTHING_YET
               : 0;
}

static bool send_all(const struct end *end, const char *data, size_t length)
{
    while (length > 0) {
        ssize_t sent = end->ssl != NULL ? SSL_write(end->ssl, data, (int) length)
                                        : send(end->fd, data, length, MSG_NOSIGNAL);
        if (sent <= 0)
            return false;
        data += sent;
        length -= (size_t) sent;
    }
    return true;
}

static bool has_data(const struct end *end)
{
    return end->ssl != NULL && SSL_pending(end->ssl) > 0;
}

/* A certificate that nobody vouches for: the archiver was told not to mind. */
static SSL_CTX *make_context(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    bool done = context != NULL && key != NULL && certificate != NULL &&
                X509_gmtime_adj(X509_getm_notBefore(certificate), -3600) != NULL &&
                X509_gmtime_adj(X509_getm_notAfter(certificate), 7 * 86400) != NULL &&
                X509_set_pubkey(certificate, key) == 1 &&
                X509_sign(certificate, key, EVP_sha256()) > 0 &&
                SSL_CTX_use_certificate(context, certificate) == 1 &&
                SSL_CTX_use_PrivateKey(context, key) == 1;

    X509_free(certificate);
    EVP_PKEY_free(key);
    if (done)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

static bool accept_tls(struct end *client, SSL_CTX *context)
{
    client->ssl = SSL_new(context);
    if (client->ssl != NULL)
        SSL_clear_mode(client->ssl, SSL_MODE_AUTO_RETRY);
    return client->ssl != NULL && SSL_set_fd(client->ssl, client->fd) == 1 &&
           SSL_accept(client->ssl) == 1;
}

/* The archiver would have looked at the store's certificate: so does who speaks in its place. */
static bool connect_tls(struct end *store, const char *host, const char *ca)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct in_addr address;
    const char *file = ca != NULL ? ca : ca_bundle();
    bool known = context != NULL &&
                 (file == NULL || SSL_CTX_load_verify_file(context, file) == 1) &&
                 (ca != NULL || SSL_CTX_set_default_verify_dir(context) == 1);

    if (known) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
        store->ssl = SSL_new(context);
    }
    SSL_CTX_free(context); /* the connection has its own reference */
    if (store->ssl == NULL)
        return false;
    SSL_clear_mode(store->ssl, SSL_MODE_AUTO_RETRY); /* else a ticket holds up both directions */
    if (inet_pton(AF_INET, host, &address) == 1)
        known = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(store->ssl), host) == 1;
    else
        known =
            SSL_set1_host(store->ssl, host) == 1 && SSL_set_tlsext_host_name(store->ssl, host) == 1;
    return known && SSL_set_fd(store->ssl, store->fd) == 1 && SSL_connect(store->ssl) == 1;
}

static bool connect_store(struct request *request)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    char port[16];

    snprintf(port, sizeof port, "%d", request->port);
    if (getaddrinfo(request->host, port, &hints, &list) != 0)
        return false;
    for (const struct addrinfo *one = list; one != NULL && request->store.fd < 0;
         one = one->ai_next) {
        int fd = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && connect(fd, one->ai_addr, one->ai_addrlen) == 0)
            request->store.fd = fd;
        else if (fd >= 0)
            close(fd);
    }
    freeaddrinfo(list);
    return request->store.fd >= 0 &&
           (!request->proxy->store_tls ||
            connect_tls(&request->store, request->host, request->proxy->ca));
}

/* --- the head of a request -------------------------------------------------------------------- */

static bool read_head(struct request *request)
{
    char data[CHUNK];

    for (;;) {
        ssize_t got = receive(&request->client, data, sizeof data);
        if (got == NOTHING_YET)
            continue;
        if (got == 0)
            return false;
        buffer_append(&request->head, data, (size_t) got);
        const char *end = strstr(buffer_text(&request->head), head_end);
        if (end != NULL) {
            request->head_length = (size_t) (end - buffer_text(&request->head)) + strlen(head_end);
            return true;
        }
        if (request->head.overflow)
            return false;
    }
}

/* "Host: a.example:9000": where the request goes, however the archiver came here. */
static void read_host(struct request *request, const char *value, size_t length)
{
    size_t name = strcspn(value, ":\r");

    if (name > length || name >= sizeof request->host)
        return;
    snprintf(request->host, sizeof request->host, "%.*s", (int) name, value);
    if (value[name] == ':')
        request->port = (int) strtol(value + name + 1, NULL, 10);
}

/* A line goes on unless it is about this connection. */
static void take_line(struct request *request, const char *line, size_t length,
                      struct buffer *ret_head)
{
    static const char host[] = "Host:", size[] = "Content-Length:", connection[] = "Connection:",
                      proxy[] = "Proxy-";

    if (strncasecmp(line, host, strlen(host)) == 0) {
        size_t at = strlen(host) + strspn(line + strlen(host), " ");
        read_host(request, line + at, length - at);
    }
    if (strncasecmp(line, size, strlen(size)) == 0)
        request->length = strtoll(line + strlen(size), NULL, 10);
    if (strncasecmp(line, connection, strlen(connection)) != 0 &&
        strncasecmp(line, proxy, strlen(proxy)) != 0)
        buffer_append(ret_head, line, length);
}

/* "PUT http://host/path HTTP/1.1", as proxies are asked, is "PUT /path HTTP/1.1" to the host. */
static void take_first_line(const char *line, size_t length, struct buffer *ret_head)
{
    const char *scheme = memmem(line, length, " http://", 8);
    const char *path = scheme != NULL ? strchr(scheme + 8, '/') : NULL;

    if (path == NULL || path >= line + length) {
        buffer_append(ret_head, line, length);
        return;
    }
    buffer_append(ret_head, line, (size_t) (scheme - line) + 1);
    buffer_append(ret_head, path, (size_t) (line + length - path));
}

static void rewrite_head(struct request *request, struct buffer *ret_head)
{
    const char *text = buffer_text(&request->head);
    const char *end = text + request->head_length - strlen("\r\n"), *line = text;

    while (line < end) {
        size_t length = (size_t) (strstr(line, "\r\n") - line) + strlen("\r\n");
        if (line == text)
            take_first_line(line, length, ret_head);
        else
            take_line(request, line, length, ret_head);
        line += length;
    }
    buffer_puts(ret_head, "Connection: close\r\n\r\n");
}

/* --- what is done to it ----------------------------------------------------------------------- */

static void count(struct request *request, int number, int64_t more)
{
    atomic_fetch_add(&request->board->numbers[number], more);
}

/* Evenly among all of them. */
static bool is_hit(struct request *request)
{
    int64_t before = atomic_fetch_add(&request->board->numbers[PROXY_REQUESTS], 1);
    double share = request->proxy->percent / 100;

    return (int64_t) ((double) (before + 1) * share) > (int64_t) ((double) before * share);
}

/* All connections stand in one line. */
static void pace(struct request *request, size_t length)
{
    _Atomic int64_t *free_ns = &request->board->numbers[PROXY_FREE_NS];
    int64_t before = atomic_load(free_ns), after;

    count(request, PROXY_BYTES, (int64_t) length);
    if (!request->hit || request->proxy->rate <= 0)
        return;
    do {
        int64_t now = clock_boot_ns();
        after = MAX(before, now) +
                (int64_t) ((double) length * NS_PER_SECOND / (double) request->proxy->rate);
    } while (!atomic_compare_exchange_weak(free_ns, &before, after));
    sleep_until(after);
}

/* The store's answer; what the client still sends is read, or it would not get to see it. */
static void refuse(struct request *request)
{
    OWNED_BUFFER struct buffer answer = BUFFER(1024);
    int code = request->proxy->code;
    const char *name = code == 503 ? "SlowDown" : code == 403 ? "AccessDenied" : "InternalError";
    char body[256], data[CHUNK];
    struct pollfd fd = {.fd = request->client.fd, .events = POLLIN};

    snprintf(body, sizeof body,
             "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error><Code>%s</Code>"
             "<Message>injected by ordeal</Message></Error>",
             name);
    buffer_printf(&answer,
                  "HTTP/1.1 %d %s\r\nContent-Type: application/xml\r\nContent-Length: %zu\r\n"
                  "Connection: close\r\n\r\n%s",
                  code, name, strlen(body), body);
    if (!send_all(&request->client, buffer_text(&answer), answer.length))
        return;
    if (request->client.ssl != NULL)
        SSL_shutdown(request->client.ssl);
    shutdown(request->client.fd, SHUT_WR);
    while (poll(&fd, 1, DRAIN_MS) > 0 && recv(request->client.fd, data, sizeof data, 0) > 0)
        continue;
}

/* A part of the content on its way to the store; false: nothing more goes there. */
static bool pass_content(struct request *request, char *data, size_t length)
{
    int64_t middle = request->length / 2 - request->passed;
    bool here = request->hit && middle >= 0 && middle < (int64_t) length;

    request->passed += (int64_t) length;
    pace(request, length);
    if (here && request->proxy->kind == PROXY_DAMAGE) {
        data[middle] ^= 1;
        count(request, PROXY_HIT, 1);
    }
    if (here && request->proxy->kind == PROXY_CUT) {
        count(request, PROXY_HIT, 1);
        return send_all(&request->store, data, (size_t) middle) && false;
    }
    return send_all(&request->store, data, length);
}

static bool pass_answer(struct request *request, const char *data, size_t length)
{
    pace(request, length);
    return send_all(&request->client, data, length);
}

/* --- one connection --------------------------------------------------------------------------- */

/* Until the store has said all, and closes. */
static void relay(struct request *request)
{
    struct pollfd fds[] = {{.fd = request->client.fd, .events = POLLIN},
                           {.fd = request->store.fd, .events = POLLIN}};
    char data[CHUNK];

    for (;;) {
        bool waiting = has_data(&request->client) || has_data(&request->store);
        if (poll(fds, 2, waiting ? 0 : IDLE_MS) <= 0 && !waiting)
            return;
        if (has_data(&request->store) || fds[1].revents != 0) {
            ssize_t got = receive(&request->store, data, sizeof data);
            if (got == 0 || (got > 0 && !pass_answer(request, data, (size_t) got)))
                return;
        }
        if (has_data(&request->client) || fds[0].revents != 0) {
            ssize_t got = receive(&request->client, data, sizeof data);
            if (got == 0 || (got > 0 && !pass_content(request, data, (size_t) got)))
                return;
        }
    }
}

/* A store waits for a request for some seconds only: it is called again then. */
static bool delay(struct request *request)
{
    if (request->proxy->delay_ms == 0)
        return true;
    close_end(&request->store);
    request->store = (struct end){.fd = -1};
    sleep_until(deadline_in_ms(request->proxy->delay_ms));
    return connect_store(request);
}

static void serve(struct request *request)
{
    OWNED_BUFFER struct buffer head = BUFFER(HEAD_MAX);

    if (!read_head(request))
        return;
    rewrite_head(request, &head);
    request->hit = is_hit(request);
    if (request->hit && request->proxy->kind == PROXY_ERROR) {
        count(request, PROXY_HIT, 1);
        refuse(request);
        return;
    }
    if (!connect_store(request))
        return;
    if (request->hit && request->proxy->kind == PROXY_SLOW) {
        count(request, PROXY_HIT, 1);
        if (!delay(request))
            return;
    }
    char *rest = request->head.data + request->head_length;
    size_t more = request->head.length - request->head_length;
    if (send_all(&request->store, buffer_text(&head), head.length) &&
        (more == 0 || pass_content(request, rest, more)))
        relay(request);
}

[[noreturn]] static void serve_client(const struct store_proxy *proxy, struct burden_board *board,
                                      SSL_CTX *context, int fd)
{
    struct request request = {.proxy = proxy,
                              .board = board,
                              .client.fd = fd,
                              .store.fd = -1,
                              .port = proxy->store_port,
                              .head = BUFFER(HEAD_MAX)};

    if (context == NULL || accept_tls(&request.client, context))
        serve(&request);
    buffer_done(&request.head);
    close_end(&request.store);
    close_end(&request.client);
    _exit(0);
}

static int listen_on(int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t) port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        bind(fd, (struct sockaddr *) &address, sizeof address) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    int problem = errno;
    if (fd >= 0)
        close(fd);
    errno = problem;
    return -1;
}

int store_proxy_run(void *argument, struct burden_board *board)
{
    const struct store_proxy *proxy = argument;
    SSL_CTX *context = proxy->sealed ? make_context() : NULL;
    int listener = proxy->sealed && context == NULL ? -1 : listen_on(proxy->port);

    if (listener < 0) {
        board->numbers[PROXY_READY] = -(errno != 0 ? errno : ENOMEM);
        return 1;
    }
    signal(SIGCHLD, SIG_IGN); /* nobody asks how they ended */
    signal(SIGPIPE, SIG_IGN); /* TLS writes without MSG_NOSIGNAL */
    board->numbers[PROXY_READY] = 1;
    for (;;) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0)
            continue;
        if (fork() == 0) {
            close(listener);
            serve_client(proxy, board, context, fd);
        }
        close(fd);
    }
}
