/* SPDX-License-Identifier: MIT */
/*
 * Ten thousand open connections with TLS in one client process: its memory and its processor time
 * while nothing happens. No PostgreSQL has so many backends here, so they are to a stand-in that
 * speaks as a pooler would, and keeps only the sockets.
 *
 * usage: bench_crowd [CONNECTIONS]
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "faults/connections/storm.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { IDLE_MS = 5000, AT_ONCE = 50, PATIENCE_MS = 120000, OTHER_FILES = 64 };

/* Everybody may come in; one row with a 1. */
static const char welcome[] = "R\0\0\0\x08\0\0\0\0"
                              "Z\0\0\0\x05I";
static const char answer[] = "D\0\0\0\x0b\0\x01\0\0\0\x01"
                             "1"
                             "C\0\0\0\x0dSELECT 1\0"
                             "Z\0\0\0\x05I";

[[noreturn]] static void die(const char *what)
{
    perror(what);
    exit(1);
}

/* --- the stand-in ---------------------------------------------------------------------------- */

/* A key, and a certificate that it signed itself. */
static SSL_CTX *server_context(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();

    ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 86400);
    X509_set_pubkey(certificate, key);
    if (X509_sign(certificate, key, EVP_sha256()) == 0 ||
        SSL_CTX_use_certificate(context, certificate) != 1 ||
        SSL_CTX_use_PrivateKey(context, key) != 1)
        die("making a certificate");
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

/* The socket stays open; what TLS has to remember of it does not. */
static void receive_client(SSL_CTX *context, int fd)
{
    char request[1024];
    int on = 1;

    /* else its second small answer waits 40 ms for the client's delayed acknowledgement */
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (recv(fd, request, 8, MSG_WAITALL) != 8 || send(fd, "S", 1, MSG_NOSIGNAL) != 1)
        return;
    SSL *ssl = SSL_new(context);
    SSL_set_fd(ssl, fd);
    if (SSL_accept(ssl) == 1 && SSL_read(ssl, request, sizeof request) > 0 &&
        SSL_write(ssl, welcome, sizeof welcome - 1) > 0 &&
        SSL_read(ssl, request, sizeof request) > 0)
        SSL_write(ssl, answer, sizeof answer - 1);
    SSL_free(ssl);
}

[[noreturn]] static void serve(int listener)
{
    SSL_CTX *context = server_context();

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    signal(SIGPIPE, SIG_IGN);
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        if (fd < 0)
            die("accepting");
        receive_client(context, fd);
    }
}

static struct sockaddr_storage start_server(void)
{
    struct sockaddr_storage address = {0};
    struct sockaddr_in *in = (struct sockaddr_in *) (void *) &address;
    socklen_t size = sizeof *in;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    *in = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    if (bind(listener, (struct sockaddr *) in, size) != 0 || listen(listener, 1000) != 0 ||
        getsockname(listener, (struct sockaddr *) in, &size) != 0)
        die("listening");
    pid_t pid = fork();
    if (pid == 0)
        serve(listener);
    if (pid < 0)
        die("forking");
    close(listener);
    return address;
}

/* --- the client ------------------------------------------------------------------------------ */

static double resident_kib(void)
{
    OWNED_FILE FILE *file = fopen("/proc/self/statm", "re");
    long pages = 0;

    if (file == NULL || fscanf(file, "%*d %ld", &pages) != 1)
        die("/proc/self/statm");
    return (double) pages * (double) sysconf(_SC_PAGESIZE) / 1024;
}

static double cpu_ms(void)
{
    struct timespec used;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return (double) used.tv_sec * 1e3 + (double) used.tv_nsec / 1e6;
}

/* A few at a time: the stand-in takes one after the other. */
static void gather(struct storm *storm, size_t most)
{
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);

    while (storm_counts(storm)->open < most) {
        storm_resize(storm, storm_counts(storm)->open + AT_ONCE);
        storm_turn(storm, deadline_in_ms(1));
        if (deadline_passed(deadline_ns)) {
            printf("only %zu of %zu came\n", storm_counts(storm)->open, most);
            exit(1);
        }
    }
}

int main(int argc, char **argv)
{
    size_t connections = argc > 1 ? (size_t) atoi(argv[1]) : 10000;
    struct rlimit files;
    struct storm *storm = NULL;
    struct error err = {0};

    getrlimit(RLIMIT_NOFILE, &files);
    if (files.rlim_max < connections + OTHER_FILES)
        connections = files.rlim_max - OTHER_FILES;
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_storage address = start_server();
    struct storm_plan plan = {.kind = STORM_HOLD,
                              .clients = connections,
                              .empty = true,
                              .timeout_ms = PATIENCE_MS,
                              .retry_ms = 100,
                              .sql = "SELECT 1",
                              .host_count = 1,
                              .hosts = &address,
                              .login = {.user = "load", .database = "x", .encryption = WIRE_TLS}};
    if (storm_new(&plan, &storm, &err) != STATUS_OK) {
        printf("%s\n", err.message);
        return 1;
    }
    double before_kib = resident_kib();
    gather(storm, connections);
    double each_kib = (resident_kib() - before_kib) / (double) connections, begun_ms = cpu_ms();
    storm_turn(storm, deadline_in_ms(IDLE_MS));
    printf("crowd    %zu open connections with TLS in one process: %.1f KiB each, %.2f %% of a "
           "processor while idle, %lld lost\n",
           connections, each_kib, 100 * (cpu_ms() - begun_ms) / IDLE_MS,
           (long long) storm_counts(storm)->lost);
    storm_free(storm);
    return 0;
}
