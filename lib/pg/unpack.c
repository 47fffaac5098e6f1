/* SPDX-License-Identifier: MIT */
#define ZLIB_CONST /* its input is not written to */
#include "lib/pg/unpack.h"

#include <brotli/decode.h>
#include <lz4frame.h>
#include <stdcountof.h>
#include <stdint.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>

static enum status damaged(struct error *err, const char *what)
{
    return error_set(err, STATUS_FAILED, "could not decompress the file: %s", what);
}

static enum status unpack_lz4(const void *data, size_t length, void *content, size_t room,
                              size_t *ret_length, struct error *err)
{
    LZ4F_dctx *context = NULL;
    size_t read = 0, written = 0, wanted = 1;

    if (LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)))
        return error_set(err, STATUS_INTERNAL, "could not allocate memory for decompression");
    while (wanted != 0 && !LZ4F_isError(wanted) && read < length) {
        size_t into = room - written, from = length - read;
        wanted = LZ4F_decompress(context, (char *) content + written, &into,
                                 (const char *) data + read, &from, NULL);
        if (into == 0 && from == 0)
            break;
        written += into;
        read += from;
    }
    LZ4F_freeDecompressionContext(context);
    if (LZ4F_isError(wanted))
        return damaged(err, LZ4F_getErrorName(wanted));
    if (wanted != 0)
        return damaged(err, written == room ? "the data is too long" : "the data is truncated");
    *ret_length = written;
    return STATUS_OK;
}

static enum status unpack_zstd(const void *data, size_t length, void *content, size_t room,
                               size_t *ret_length, struct error *err)
{
    size_t written = ZSTD_decompress(content, room, data, length);

    if (ZSTD_isError(written))
        return damaged(err, ZSTD_getErrorName(written));
    *ret_length = written;
    return STATUS_OK;
}

/* Brotli has no magic number, so damage cannot be told from encryption. */
static enum status unpack_brotli(const void *data, size_t length, void *content, size_t room,
                                 size_t *ret_length, struct error *err)
{
    BrotliDecoderState *state = BrotliDecoderCreateInstance(NULL, NULL, NULL);
    const uint8_t *from = data;
    uint8_t *into = content;
    size_t unread = length;

    if (state == NULL)
        return error_set(err, STATUS_INTERNAL, "could not allocate memory for decompression");
    BrotliDecoderResult result =
        BrotliDecoderDecompressStream(state, &unread, &from, &room, &into, NULL);
    BrotliDecoderDestroyInstance(state);
    *ret_length = (size_t) (into - (uint8_t *) content);
    /* random bytes may begin with a complete stream, which can be a single byte */
    if (result == BROTLI_DECODER_RESULT_SUCCESS && unread == 0)
        return STATUS_OK;
    return length == 0 ? damaged(err, "the data is truncated")
                       : error_set(err, STATUS_PROTOCOL,
                                   "the file is not in brotli format; it may be encrypted");
}

static enum status unpack_gzip(const void *data, size_t length, void *content, size_t room,
                               size_t *ret_length, struct error *err)
{
    enum { GZIP_ONLY = 16 + MAX_WBITS }; /* zlib.h, inflateInit2() */
    z_stream stream = {.next_in = data, .avail_in = (uInt) length};

    if (inflateInit2(&stream, GZIP_ONLY) != Z_OK)
        return error_set(err, STATUS_INTERNAL, "could not allocate memory for decompression");
    stream.next_out = content;
    stream.avail_out = (uInt) room;
    int result = inflate(&stream, Z_FINISH);
    *ret_length = stream.total_out;
    inflateEnd(&stream);
    return result == Z_STREAM_END ? STATUS_OK
                                  : damaged(err, "the data is damaged, truncated or too long");
}

static enum status take_as_it_is(const void *data, size_t length, void *content, size_t room,
                                 size_t *ret_length, struct error *err)
{
    if (length > room) /* encryption adds a header */
        return error_set(err, STATUS_PROTOCOL, "the file is too long; it may be encrypted");
    memcpy(content, data, length);
    *ret_length = length;
    return STATUS_OK;
}

static const struct format {
    const char *suffix, *magic; /* how each file of it begins; NULL: they have nothing in common */
    enum status (*unpack)(const void *data, size_t length, void *content, size_t room,
                          size_t *ret_length, struct error *err);
} formats[] = {{".lz4", "\x04\x22\x4d\x18", unpack_lz4},
               {".zst", "\x28\xb5\x2f\xfd", unpack_zstd},
               {".gz", "\x1f\x8b", unpack_gzip},
               {".br", NULL, unpack_brotli},
               {".bz2", NULL, NULL},
               {".lzma", NULL, NULL},
               {".lzo", NULL, NULL},
               {".xz", NULL, NULL}};

/* How files begin that OpenSSL encrypted, as pgBackRest does it. */
static const char encrypted[] = "Salted__";

static bool begins_with(const void *data, size_t length, const char *magic)
{
    return length >= strlen(magic) && memcmp(data, magic, strlen(magic)) == 0;
}

static const struct format *format_of(const char *name)
{
    size_t length = strlen(name);

    for (size_t i = 0; i < countof(formats); i++) {
        size_t end = strlen(formats[i].suffix);
        if (length > end && strcmp(name + length - end, formats[i].suffix) == 0)
            return &formats[i];
    }
    return NULL;
}

size_t unpack_suffix(const char *name)
{
    const struct format *format = format_of(name);

    return format != NULL ? strlen(format->suffix) : 0;
}

enum status unpack(const char *name, const void *data, size_t length, void *content, size_t room,
                   size_t *ret_length, struct error *err)
{
    const struct format *format = format_of(name);

    if (begins_with(data, length, encrypted))
        return error_set(err, STATUS_PROTOCOL, "the file is encrypted");
    if (format != NULL && format->unpack == NULL)
        return error_set(err, STATUS_PROTOCOL,
                         "the file is compressed with %s, which is not supported",
                         format->suffix + 1);
    if (format != NULL && format->magic != NULL && length > strlen(format->magic) &&
        !begins_with(data, length, format->magic))
        return error_set(err, STATUS_PROTOCOL, "the file is not in %s format; it may be encrypted",
                         format->suffix + 1);
    return (format != NULL ? format->unpack : take_as_it_is)(data, length, content, room,
                                                             ret_length, err);
}
