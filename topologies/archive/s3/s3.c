/* SPDX-License-Identifier: MIT */
#include "topologies/archive/s3/s3.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/rpc/ca_bundle.h"
#include "lib/rpc/curl.h"
#include "topologies/archive/s3/s3_sign.h"
#include "topologies/archive/s3/s3_xml.h"

/* https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectsV2.html: 1000 keys an answer */
enum { ANSWER_MAX = 4 * 1024 * 1024, REQUEST_S = 60, CONNECT_S = 10, SLOWEST = 1024 };

static void close_text(char **text)
{
    curl_free(*text);
}

#define OWNED_TEXT __attribute__((cleanup(close_text)))

/* ---- one request ---- */

static size_t write_part(char *data, size_t size, size_t count, void *argument)
{
    return fwrite(data, size, count, argument) * size;
}

/* S3 says what is wrong in an element <Message>. */
static enum status refused(const char *url, long code, const struct buffer *answer,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *message =
        answer != NULL ? xml_child_text(xml_parse(arena, buffer_text(answer)), "Message") : NULL;

    return error_set(err,
                     code == 403   ? STATUS_REFUSED
                     : code == 404 ? STATUS_NOT_FOUND
                                   : STATUS_FAILED,
                     "%s returned HTTP status %ld%s%s", url, code, message != NULL ? ": " : "",
                     message != NULL ? message : "");
}

struct request {
    const char *method, *url; /* method NULL: GET */
    FILE *to;                 /* where an object goes, or else: */
    struct buffer *answer;    /* with what the server says when it refuses, too */
    FILE *from;               /* makes it a PUT of that file, which is at its begin */
    const char *copy_source;  /* "/BUCKET/KEY" of the object to copy, or NULL */
};

static curl_off_t size_of(FILE *file)
{
    struct stat info;

    return fstat(fileno(file), &info) == 0 ? (curl_off_t) info.st_size : 0;
}

static void set_method(CURL *curl, const struct request *request)
{
    if (request->from != NULL) {
        curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(curl, CURLOPT_READDATA, request->from);
        curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, size_of(request->from));
    } else if (request->method != NULL) {
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
        curl_easy_setopt(curl, CURLOPT_NOBODY, strcmp(request->method, "HEAD") == 0 ? 1L : 0L);
    }
}

/* Who is killed takes along what he had sent and nobody has got: it must not arrive later. */
static int take_socket(void *, curl_socket_t fd, curlsocktype)
{
    const struct linger at_once = {.l_onoff = 1};

    return setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) == 0
               ? CURL_SOCKOPT_OK
               : CURL_SOCKOPT_ERROR;
}

/* In order, when all has been said. */
static int close_socket(void *, curl_socket_t fd)
{
    const struct linger as_usual = {0};

    return setsockopt(fd, SOL_SOCKET, SO_LINGER, &as_usual, sizeof as_usual) | close(fd);
}

/* NULL on failure. */
static struct curl_slist *signed_headers(const struct s3_place *place,
                                         const struct request *request)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *method = request->from != NULL ? "PUT" : request->method;
    const struct s3_message message = {.method = method != NULL ? method : "GET",
                                       .url = request->url,
                                       .copy_source = request->copy_source,
                                       .has_body = request->from != NULL,
                                       .time = time(NULL)};
    const char *const *lines = s3_sign(arena, place, &message);
    struct curl_slist *headers = lines != NULL ? curl_slist_append(NULL, lines[0]) : NULL;

    for (size_t i = 1; headers != NULL && lines[i] != NULL; i++)
        if (curl_slist_append(headers, lines[i]) == NULL) {
            curl_slist_free_all(headers);
            return NULL;
        }
    return headers;
}

static enum status ask(const struct s3_place *place, const struct request *request,
                       struct error *err)
{
    OWNED_CURL CURL *curl = curl_easy_init();
    OWNED_LIST struct curl_slist *headers = signed_headers(place, request);
    const char *url = request->url;
    FILE *file = request->to;
    char problem[CURL_ERROR_SIZE] = "";
    long code = 0;

    if (curl == NULL || headers == NULL)
        return error_set(err, STATUS_INTERNAL, "could not prepare and sign an S3 request");
    set_method(curl, request);
    curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, take_socket);
    curl_easy_setopt(curl, CURLOPT_CLOSESOCKETFUNCTION, close_socket);
    http_allow_only(curl, place->tls);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* as it was signed */
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long) CONNECT_S);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, (long) SLOWEST);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long) REQUEST_S);
    curl_easy_setopt(curl, CURLOPT_FAILONERROR, file != NULL ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, file != NULL ? write_part : http_take_part);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, file != NULL ? (void *) file : request->answer);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_CAINFO, place->ca != NULL ? place->ca : ca_bundle());
    CURLcode result = curl_easy_perform(curl);
    if (result != CURLE_OK)
        return error_set(err, STATUS_UNREACHABLE, "%s: %s", url,
                         *problem != '\0' ? problem : curl_easy_strerror(result));
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    return code >= 200 && code < 300 ? STATUS_OK : refused(url, code, request->answer, err);
}

/* ---- objects ---- */

struct listing {
    struct arena *arena;
    const struct s3_place *place;
    struct s3_object *items;
    size_t count;
};

static void add(struct listing *listing, const struct xml_element *contents)
{
    const char *key = xml_child_text(contents, "Key");
    const char *size = xml_child_text(contents, "Size");
    const char *modified = xml_child_text(contents, "LastModified");
    size_t prefix = strlen(listing->place->prefix);

    if (key == NULL || strncmp(key, listing->place->prefix, prefix) != 0)
        return;
    LIST_ADD(listing->arena, *listing, .name = arena_strdup(listing->arena, key + prefix),
             .bytes = size != NULL ? strtoll(size, NULL, 10) : 0,
             .modified = arena_strdup(listing->arena, modified != NULL ? modified : "?"));
}

/* One answer has a part of the keys, and a word by which the next part is asked for. */
static enum status take_page(struct listing *listing, const struct buffer *answer,
                             const char **next, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct xml_element *root = xml_parse(arena, buffer_text(answer));

    *next = NULL;
    if (root == NULL || strcmp(root->name, "ListBucketResult") != 0)
        return error_set(err, STATUS_PROTOCOL, "%s did not return an S3 bucket listing",
                         listing->place->url);
    for (const struct xml_element *child = root->first_child; child != NULL; child = child->next)
        if (strcmp(child->name, "Contents") == 0)
            add(listing, child);
    const char *more = xml_child_text(root, "IsTruncated");
    const char *token = xml_child_text(root, "NextContinuationToken");
    if (more == NULL || strcmp(more, "true") != 0)
        return STATUS_OK;
    if (token == NULL)
        return error_set(err, STATUS_PROTOCOL,
                         "%s returned a truncated listing without a continuation token",
                         listing->place->url);
    *next = arena_strdup(listing->arena, token);
    return STATUS_OK;
}

enum status s3_list(struct arena *arena, const struct s3_place *place, const char *begin,
                    const char *after, struct s3_page *ret_page, struct error *err)
{
    struct listing listing = {.arena = arena, .place = place};
    OWNED_TEXT char *prefix =
        curl_easy_escape(NULL, arena_printf(arena, "%s%s", place->prefix, begin), 0);
    OWNED_TEXT char *start =
        curl_easy_escape(NULL, arena_printf(arena, "%s%s", place->prefix, after), 0);
    const char *from = after[0] != '\0' ? arena_printf(arena, "&start-after=%s", start) : "";
    const char *next = NULL;

    do { /* the signature wants the parameters in the order of their names */
        OWNED_BUFFER struct buffer answer = BUFFER(ANSWER_MAX);
        OWNED_TEXT char *token = next != NULL ? curl_easy_escape(NULL, next, 0) : NULL;
        const char *url =
            arena_printf(arena, "%s%s?%s%s%slist-type=2&prefix=%s%s", place->url,
                         place->path_style ? "" : "/", token != NULL ? "continuation-token=" : "",
                         token != NULL ? token : "", token != NULL ? "&" : "", prefix, from);
        enum status status = ask(place, &(struct request){.url = url, .answer = &answer}, err);
        if (status == STATUS_OK)
            status = take_page(&listing, &answer, &next, err);
        if (status != STATUS_OK)
            return status;
    } while (next != NULL && listing.count == 0);
    if (listing.count > 0 && strcmp(listing.items[listing.count - 1].name, after) <= 0)
        return error_set(err, STATUS_PROTOCOL, "%s ignores start-after in a listing", place->url);
    *ret_page = (struct s3_page){listing.items, listing.count, next != NULL};
    return STATUS_OK;
}

/* Each part of a path on its own: the slashes stay. */
static const char *escape(struct arena *arena, const char *path)
{
    const char *escaped = "";

    while (*path != '\0') {
        size_t length = strcspn(path, "/");
        OWNED_TEXT char *part = length > 0 ? curl_easy_escape(NULL, path, (int) length) : NULL;
        escaped = arena_printf(arena, "%s/%s", escaped, part != NULL ? part : "");
        path += length;
        path += *path == '/';
    }
    return escaped;
}

static const char *url_of(struct arena *arena, const struct s3_place *place, const char *name)
{
    const char *key = escape(arena, arena_printf(arena, "%s%s", place->prefix, name));

    return arena_printf(arena, "%s%s", place->url, key);
}

enum status s3_get(const struct s3_place *place, const char *name, FILE *file, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return ask(place, &(struct request){.url = url_of(arena, place, name), .to = file}, err);
}

/* A request that changes something: its answer is of interest when it is refused. */
static enum status change(const struct s3_place *place, struct request request, struct error *err)
{
    OWNED_BUFFER struct buffer answer = BUFFER(ANSWER_MAX);

    request.answer = &answer;
    return ask(place, &request, err);
}

enum status s3_put(const struct s3_place *place, const char *name, FILE *file, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return change(place, (struct request){.url = url_of(arena, place, name), .from = file}, err);
}

enum status s3_exists(const struct s3_place *place, const char *name, bool *ret_exists,
                      struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error why = {0};
    enum status status =
        change(place, (struct request){.method = "HEAD", .url = url_of(arena, place, name)}, &why);

    *ret_exists = status == STATUS_OK;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND)
        return STATUS_OK;
    if (err != NULL)
        *err = why;
    return status;
}

/* A copy that fails after it has begun is answered with 200, and says so in the text. */
enum status s3_duplicate(const struct s3_place *place, const char *from, const char *to,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer answer = BUFFER(ANSWER_MAX);
    const char *key = escape(arena, arena_printf(arena, "%s%s", place->prefix, from));
    const char *url = url_of(arena, place, to);
    const struct request request = {.method = "PUT",
                                    .url = url,
                                    .answer = &answer,
                                    .copy_source =
                                        arena_printf(arena, "/%s%s", place->bucket, key)};
    enum status status = ask(place, &request, err);

    if (status == STATUS_OK && strstr(buffer_text(&answer), "<Error>") != NULL)
        status = refused(url, 200, &answer, err);
    return status;
}

enum status s3_remove(const struct s3_place *place, const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return change(place, (struct request){.method = "DELETE", .url = url_of(arena, place, name)},
                  err);
}
