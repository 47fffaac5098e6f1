/* SPDX-License-Identifier: MIT */
#include "lib/os/program_output.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/utf8.h"
#include "lib/os/program_error.h"

enum { DETAIL_BYTES = 900, KEPT_PART_BYTES = 16 * 1024, FILE_BYTES = 1024 * 1024 };

static struct program_keeper keeper;

void program_output_keeper(struct program_keeper new_keeper)
{
    keeper = new_keeper;
}

/* Before anything is cut: half of a secret is not recognised. */
static const char *redacted(struct arena *arena, const char *text, const char *const *secrets)
{
    char *result = redact_text(arena, text, secrets);
    size_t length = strlen(result);

    while (length > 0 && strchr("\n\r ", result[length - 1]) != NULL)
        result[--length] = '\0';
    return result;
}

/* At most that many bytes, from the start of a line if there is one. */
static const char *end_of(const char *text, size_t bytes)
{
    size_t length = strlen(text);

    if (length <= bytes)
        return text;
    const char *line = strchr(text + length - bytes, '\n');
    return line != NULL ? line + 1 : text + length - bytes;
}

static const char *section(struct arena *arena, const char *text)
{
    if (strlen(text) <= (size_t) 2 * KEPT_PART_BYTES)
        return text[0] == '\0' ? "" : arena_printf(arena, "%s\n", text);
    const char *end = end_of(text, KEPT_PART_BYTES);
    return arena_printf(arena, "%.*s\n[ordeal] %td bytes left out\n%s\n", KEPT_PART_BYTES, text,
                        end - text - KEPT_PART_BYTES, end);
}

void program_explain(const char *output, const char *errors, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (err == NULL)
        return;
    const char *const *secrets =
        keeper.secrets != NULL ? keeper.secrets(keeper.argument, arena) : NULL;
    output = redacted(arena, output, secrets);
    errors = redacted(arena, errors, secrets);
    const char *telling = program_error_stream(output, errors);
    if (telling[0] == '\0')
        return;
    struct error before = *err;
    error_set(err, before.code, "%s%s%s", before.message, before.message[0] != '\0' ? ": " : "",
              program_error(arena, telling));
    error_detail(err, "%s", end_of(telling, DETAIL_BYTES));
    error_hint(err, "%s", before.hint);
    if (keeper.keep != NULL)
        keeper.keep(keeper.argument,
                    utf8_repair(arena_printf(arena, "[ordeal] %s\n%s%s", err->message,
                                             section(arena, output), section(arena, errors))));
}

const char *program_file_end(struct arena *arena, int fd, off_t offset)
{
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0)
        return "";
    bool cut = info.st_size - offset > FILE_BYTES;
    char *text = arena_alloc(arena, FILE_BYTES + 1);
    ssize_t length = pread(fd, text, FILE_BYTES, cut ? info.st_size - FILE_BYTES : offset);
    for (ssize_t i = 0; i < length; i++) /* a crash leaves NUL bytes in a log */
        if (text[i] == '\0')
            text[i] = ' ';
    return cut ? strchrnul(text, '\n') : text;
}

void program_explain_file(int fd, off_t offset, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    program_explain("", program_file_end(arena, fd, offset), err);
}

enum status program_start_captured(const struct process_spec *spec, struct process *ret_process,
                                   int *ret_output, struct error *err)
{
    OWNED_FD int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    OWNED_FD int output = memfd_create("output", MFD_CLOEXEC);

    if (null < 0 || output < 0 || fcntl(output, F_SETFL, O_APPEND) != 0)
        return error_system(err, "could not create a file for the output of %s", spec->argv[0]);
    TRY(process_start_on(spec, (const int[]){null, output, output}, ret_process, err));
    *ret_output = take_fd(&output);
    return STATUS_OK;
}
