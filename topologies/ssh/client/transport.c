/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/transport.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ssh/backend.h"

enum { SILENCE_MS = SSH_KEEPALIVE_SECONDS * SSH_KEEPALIVE_COUNT * 1000 };

/* The defaults of libssh2 include SHA-1, CBC and RC4. */
#define CIPHERS "aes128-ctr,aes256-ctr,aes256-gcm@openssh.com,aes128-gcm@openssh.com"
#define MACS "hmac-sha2-256,hmac-sha2-512,hmac-sha2-256-etm@openssh.com"
static const struct {
    int method;
    const char *names;
} preferences[] = {
    {LIBSSH2_METHOD_KEX, "curve25519-sha256,curve25519-sha256@libssh.org,ecdh-sha2-nistp256,"
                         "ecdh-sha2-nistp384,diffie-hellman-group16-sha512,"
                         "diffie-hellman-group14-sha256,ext-info-c,kex-strict-c-v00@openssh.com"},
    {LIBSSH2_METHOD_CRYPT_CS, CIPHERS},
    {LIBSSH2_METHOD_CRYPT_SC, CIPHERS},
    {LIBSSH2_METHOD_MAC_CS, MACS},
    {LIBSSH2_METHOD_MAC_SC, MACS},
};

/*
 * Sends all of a packet. While one is partly sent, libssh2 1.10 fails on any other, such as the
 * window adjustment of a read. sshd reads whatever its window allows, so this cannot deadlock.
 */
static ssize_t send_whole(libssh2_socket_t fd, const void *data, size_t length, int flags, void **)
{
    struct pollfd writable = {.fd = fd, .events = POLLOUT};

    for (size_t done = 0; done < length;) {
        ssize_t sent = send(fd, (const char *) data + done, length - done, flags | MSG_NOSIGNAL);

        if (sent < 0 && errno != EAGAIN && errno != EINTR)
            return -errno;
        if (sent < 0 && poll(&writable, 1, SILENCE_MS) == 0)
            return -ETIMEDOUT;
        done += sent > 0 ? (size_t) sent : 0;
    }
    return (ssize_t) length;
}

static ssize_t receive(libssh2_socket_t fd, void *data, size_t size, int flags, void **abstract)
{
    struct transport *transport = *abstract;
    ssize_t length = recv(fd, data, size, flags);

    if (length < 0)
        return errno == EINTR ? -EAGAIN : -errno;
    if (length > 0)
        transport->received_ns = clock_boot_ns();
    return length;
}

static void set_callback(LIBSSH2_SESSION *session, int which, void (*function)(void))
{
#if LIBSSH2_VERSION_NUM >= 0x010b01
    libssh2_session_callback_set2(session, which, function);
#else
    libssh2_session_callback_set(session, which, (void *) function);
#endif
}

/* Without a connection, libssh2 does not wait for the host to confirm that channels are closed. */
static void release(void *object)
{
    struct transport *transport = object;
    struct pollfd writable = {.fd = transport->fd, .events = POLLOUT};

    libssh2_session_set_blocking(transport->session, 1);
    if (transport->received_ns != 0 && poll(&writable, 1, 0) == 1)
        libssh2_session_disconnect(transport->session, "disconnected by user");
    if (transport->fd >= 0)
        shutdown(transport->fd, SHUT_RDWR);
    libssh2_session_free(transport->session);
    owned_close_fd(&transport->fd);
    libssh2_exit();
}

struct transport *transport_new(struct arena *arena)
{
    struct transport *transport = arena_alloc(arena, sizeof *transport);

    transport->fd = -1;
    if (libssh2_init(0) == 0)
        transport->session = libssh2_session_init_ex(NULL, NULL, NULL, transport);
    if (transport->session == NULL)
        return NULL;
    arena_adopt(arena, transport, release);
    set_callback(transport->session, LIBSSH2_CALLBACK_SEND, (void (*)(void)) send_whole);
    set_callback(transport->session, LIBSSH2_CALLBACK_RECV, (void (*)(void)) receive);
    return transport;
}

/* Returns errno, or 0. */
static int connect_to(struct transport *transport, const struct addrinfo *address)
{
    OWNED_FD int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct timeval limit = {.tv_sec = SSH_CONNECT_SECONDS};
    const int on = 1;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        connect(fd, address->ai_addr, address->ai_addrlen) != 0)
        return errno == EINPROGRESS ? ETIMEDOUT : errno;
    transport->fd = take_fd(&fd);
    return 0;
}

bool transport_connect(struct transport *transport, const char *host, const char *port)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *addresses = NULL;
    int problem = getaddrinfo(host, port, &wanted, &addresses);

    if (problem != 0) {
        fprintf(stderr, SSH_LOG_UNRESOLVED "%s: %s\n", host, gai_strerror(problem));
        return false;
    }
    for (const struct addrinfo *at = addresses; at != NULL && transport->fd < 0; at = at->ai_next)
        problem = connect_to(transport, at);
    freeaddrinfo(addresses);
    if (transport->fd < 0)
        fprintf(stderr, SSH_LOG_UNCONNECTED "%s port %s: %s\n", host, port, strerror(problem));
    return transport->fd >= 0;
}

/* Omits the names that libssh2 does not know: 1.10 would do so with an overlapping memcpy(). */
static int prefer(LIBSSH2_SESSION *session, int method, const char *names)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char **supported = NULL, *kept = "", *name;
    char *rest = arena_strdup(arena, names);
    int count = libssh2_session_supported_algs(session, method, &supported);

    if (count < 0)
        return count;
    while ((name = strsep(&rest, ",")) != NULL)
        for (int i = 0; i < count; i++)
            if (strcmp(name, supported[i]) == 0)
                kept = arena_printf(arena, "%s%s%s", kept, kept[0] != '\0' ? "," : "", name);
    libssh2_free(session, supported);
    return libssh2_session_method_pref(session, method, kept);
}

int transport_handshake(struct transport *transport, const char *host_key_algorithms)
{
    LIBSSH2_SESSION *session = transport->session;
    int result = prefer(session, LIBSSH2_METHOD_HOSTKEY, host_key_algorithms);

    for (size_t i = 0; i < countof(preferences) && result == 0; i++)
        result = prefer(session, preferences[i].method, preferences[i].names);
    libssh2_session_set_timeout(session, SSH_CONNECT_SECONDS * 1000L);
    if (result == 0)
        result = libssh2_session_handshake(session, transport->fd);
    libssh2_session_set_timeout(session, SILENCE_MS);
    return result;
}

void transport_log_error(const struct transport *transport, const char *what)
{
    char *message = NULL;

    libssh2_session_last_error(transport->session, &message, NULL, 0);
    fprintf(stderr, "%s: %s\n", what, message);
}
