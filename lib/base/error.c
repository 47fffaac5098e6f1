/* SPDX-License-Identifier: MIT */
#include "lib/base/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/utf8.h"

static const char *const names[] = {
    [STATUS_OK] = "ok",
    [STATUS_USAGE] = "usage",
    [STATUS_INVALID] = "invalid",
    [STATUS_NOT_FOUND] = "not-found",
    [STATUS_EXISTS] = "exists",
    [STATUS_UNSUPPORTED] = "unsupported",
    [STATUS_REFUSED] = "refused",
    [STATUS_UNREACHABLE] = "unreachable",
    [STATUS_TIMEOUT] = "timeout",
    [STATUS_SYSTEM] = "system",
    [STATUS_PROTOCOL] = "protocol",
    [STATUS_DATABASE] = "database",
    [STATUS_CONFLICT] = "conflict",
    [STATUS_FAILED] = "failed",
    [STATUS_ABORTED] = "aborted",
    [STATUS_INTERNAL] = "internal",
};

stored_status error_set(struct error *err, enum status code, const char *format, ...)
{
    va_list args;

    if (err == NULL)
        return code;
    error_clear(err);
    err->code = code;
    va_start(args, format);
    utf8_format(err->message, sizeof err->message, format, args);
    va_end(args);
    return code;
}

stored_status error_system(struct error *err, const char *format, ...)
{
    int errnum = errno;
    char message[sizeof err->message];
    va_list args;

    if (err == NULL)
        return STATUS_SYSTEM;
    va_start(args, format);
    utf8_format(message, sizeof message, format, args);
    va_end(args);
    error_set(err, STATUS_SYSTEM, "%s: %s", message, strerror(errnum));
    err->errnum = errnum;
    return STATUS_SYSTEM;
}

stored_status error_context(struct error *err, const char *format, ...)
{
    char context[sizeof err->message];
    char previous[sizeof err->message];
    va_list args;

    if (err == NULL)
        return STATUS_INTERNAL;
    va_start(args, format);
    utf8_format(context, sizeof context, format, args);
    va_end(args);
    memcpy(previous, err->message, sizeof previous);
    utf8_print(err->message, sizeof err->message, "%s: %s", context, previous);
    return err->code;
}

void error_detail(struct error *err, const char *format, ...)
{
    va_list args;

    if (err == NULL)
        return;
    va_start(args, format);
    utf8_format(err->detail, sizeof err->detail, format, args);
    va_end(args);
}

void error_hint(struct error *err, const char *format, ...)
{
    va_list args;

    if (err == NULL)
        return;
    va_start(args, format);
    utf8_format(err->hint, sizeof err->hint, format, args);
    va_end(args);
}

void error_clear(struct error *err)
{
    if (err != NULL)
        *err = (struct error){0};
}

const char *status_name(enum status code)
{
    return (size_t) code < countof(names) ? names[code] : "internal";
}

enum status status_from_name(const char *name)
{
    for (size_t i = 0; i < countof(names); i++)
        if (strcmp(names[i], name) == 0)
            return (enum status) i;
    return STATUS_INTERNAL;
}
