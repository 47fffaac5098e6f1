/* SPDX-License-Identifier: MIT */
/*
 * fake_bmc FOLDER
 *
 * The management controller of one machine, as far as ordeal-redfish asks it: HTTPS on 127.0.0.1,
 * one request a connection, user admin with the password "secret". In FOLDER: ca.crt, port (written
 * when it listens), resets (what was asked of it, one a line). After a reset the first look finds
 * the machine on its way, the next one where it was sent. Where it is reset, only the system says.
 *
 * A test may write there: script (how the next requests are answered, a word each: an HTTP status,
 * "ok", "null" for an unknown power state, or "drop" to carry it out without an answer), types
 * (the reset types that it takes, as items of a JSON list) and listed (those that it announces).
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/rpc/tls.h"

enum { REQUEST_MAX = 8192 };

static const char basic[] = "Authorization: Basic YWRtaW46c2VjcmV0"; /* admin:secret */
#define SYSTEM "/redfish/v1/Systems/1"
#define RESET SYSTEM "/Actions/Oem/Reset/"

static struct machine {
    const char *folder;
    const char *state, *next; /* next NULL: it stays there */
} machine = {.state = "On"};

static void write_line(const char *name, const char *mode, const char *text)
{
    char path[512];

    snprintf(path, sizeof path, "%s/%s", machine.folder, name);
    OWNED_FILE FILE *file = fopen(path, mode);
    if (file != NULL)
        fprintf(file, "%s\n", text);
}

static void read_line(const char *name, char *text, int size)
{
    char path[512];

    snprintf(path, sizeof path, "%s/%s", machine.folder, name);
    OWNED_FILE FILE *file = fopen(path, "r");
    if (file == NULL || fgets(text, size, file) == NULL)
        text[0] = '\0';
    text[strcspn(text, "\n")] = '\0';
}

/* Takes the first word out of the script. */
static void next_word(char *word, int size)
{
    read_line("script", word, size);
    char *rest = word + strcspn(word, " ");
    write_line("script", "w", rest + (*rest == ' '));
    *rest = '\0';
}

static void answer(SSL *ssl, const char *status, const char *body)
{
    char text[1024];
    int length = snprintf(text, sizeof text,
                          "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
                          "Connection: close\r\n\r\n%s",
                          status, strlen(body), body);

    if (ssl != NULL)
        SSL_write(ssl, text, length);
}

static void look(SSL *ssl)
{
    char body[512], listed[128];

    read_line("listed", listed, sizeof listed);
    snprintf(body, sizeof body,
             "{\"PowerState\": \"%s\", \"Actions\": {\"#ComputerSystem.Reset\": {\"target\": "
             "\"" RESET "\", \"ResetType@Redfish.AllowableValues\": [%s]}}}",
             machine.state, listed);
    answer(ssl, "200 OK", body);
    if (machine.next != NULL)
        machine.state = machine.next;
    machine.next = NULL;
}

static void reset(SSL *ssl, const char *request)
{
    static const struct {
        const char *type, *during, *after;
    } resets[] = {{"ForceOff", "PoweringOff", "Off"},
                  {"On", "PoweringOn", "On"},
                  {"ForceOn", "PoweringOn", "On"}};
    char types[128];

    read_line("types", types, sizeof types);
    for (size_t i = 0; i < countof(resets); i++) {
        char wanted[64];
        snprintf(wanted, sizeof wanted, "\"ResetType\": \"%s\"", resets[i].type);
        if (strstr(request, wanted) == NULL ||
            (*types != '\0' && strstr(types, strchr(wanted, ' ') + 1) == NULL))
            continue;
        write_line("resets", "a", resets[i].type);
        machine.state = resets[i].during;
        machine.next = resets[i].after;
        answer(ssl, "204 No Content", "");
        return;
    }
    answer(ssl, "400 Bad Request",
           "{\"error\": {\"message\": \"See ExtendedInfo\", "
           "\"@Message.ExtendedInfo\": [{\"Message\": \"unknown ResetType\"}]}}");
}

/* Header and body; a small request comes in at most two pieces. */
static void read_request(SSL *ssl, char request[REQUEST_MAX])
{
    size_t length = 0;

    do {
        int count = SSL_read(ssl, request + length, (int) (REQUEST_MAX - 1 - length));
        if (count <= 0)
            break;
        length += (size_t) count;
        request[length] = '\0';
    } while (strstr(request, "\r\n\r\n") == NULL ||
             (strncmp(request, "POST", 4) == 0 && request[length - 1] != '}'));
}

static void serve(SSL *ssl)
{
    char request[REQUEST_MAX] = "", word[128];

    read_request(ssl, request);
    if (request[0] == '\0') /* the client refused the certificate */
        return;
    next_word(word, sizeof word);
    if (strcmp(word, "drop") == 0)
        ssl = NULL;
    if (word[0] >= '1' && word[0] <= '5')
        answer(ssl, word, "{}");
    else if (strcmp(word, "null") == 0)
        answer(ssl, "200 OK", "{\"PowerState\": null}");
    else if (strstr(request, basic) == NULL)
        answer(ssl, "401 Unauthorized", "{\"error\": {\"message\": \"who are you\"}}");
    else if (strncmp(request, "GET", 3) == 0 && strstr(request, " " SYSTEM " ") != NULL)
        look(ssl);
    else if (strncmp(request, "POST", 4) == 0 && strstr(request, " " RESET " ") != NULL)
        reset(ssl, request);
    else
        answer(ssl, "404 Not Found", "<html>no such page</html>");
}

static SSL_CTX *make_context(const char *folder)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    struct error err = {0};
    char path[512];

    if (pki_init(folder, 1, &err) != STATUS_OK ||
        pki_issue_server(folder, "bmc", "127.0.0.1", 1, &err) != STATUS_OK) {
        fprintf(stderr, "%s\n", err.message);
        return NULL;
    }
    snprintf(path, sizeof path, "%s/bmc.crt", folder);
    SSL_CTX_use_certificate_chain_file(context, path);
    snprintf(path, sizeof path, "%s/bmc.key", folder);
    return SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1 ? context : NULL;
}

static int listen_somewhere(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    char port[16];
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || bind(fd, (struct sockaddr *) &address, size) != 0 || listen(fd, 4) != 0 ||
        getsockname(fd, (struct sockaddr *) &address, &size) != 0)
        return -1;
    snprintf(port, sizeof port, "%d", ntohs(address.sin_port));
    write_line("port", "w", port);
    return fd;
}

int main(int argc, char **argv)
{
    if (argc != 2)
        return 64;
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* a test that fails ends its children so */
    signal(SIGPIPE, SIG_IGN);
    machine.folder = argv[1];
    SSL_CTX *context = make_context(argv[1]);
    int listener = context == NULL ? -1 : listen_somewhere();
    while (listener >= 0) {
        OWNED_FD int fd = accept(listener, NULL, NULL);
        SSL *ssl = SSL_new(context);
        SSL_set_fd(ssl, fd);
        if (SSL_accept(ssl) == 1)
            serve(ssl);
        SSL_shutdown(ssl);
        SSL_free(ssl);
    }
    return 1;
}
