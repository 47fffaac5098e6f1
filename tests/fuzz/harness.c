/* SPDX-License-Identifier: MIT */
#include "tests/fuzz/harness.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/report.h"

bool fuzz_next_part(struct fuzz_bytes *input, struct fuzz_bytes *ret_part)
{
    if (input->size == 0)
        return false;
    const uint8_t *end = memmem(input->data, input->size, "\xFF\xFE", 2);
    size_t size = end == NULL ? input->size : (size_t) (end - input->data);
    size_t taken = end == NULL ? size : size + 2;

    *ret_part = (struct fuzz_bytes){input->data, size};
    *input = (struct fuzz_bytes){input->data + taken, input->size - taken};
    return true;
}

const char *fuzz_path(struct arena *arena, const char *name)
{
    return arena_printf(arena, "build-fuzz-data/%s/files/%s",
                        program_invocation_short_name + strlen("fuzz_"), name);
}

/* Without O_TRUNC, after which ext4 flushes the file when it is closed. */
const char *fuzz_write(struct arena *arena, const char *name, const void *data, size_t size)
{
    const char *path = fuzz_path(arena, name);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool written = write(fd, data, size) == (ssize_t) size && ftruncate(fd, (off_t) size) == 0;

    assert(written);
    return path;
}

void fuzz_evaluate_run(struct arena *arena)
{
    struct result *result = NULL;
    struct error err = {0};

    if (result_evaluate(arena, fuzz_path(arena, "."), &result, &err) != STATUS_OK)
        return;
    assert(result->verdict != RUN_PASS || result->defects.count == 0);
    for (const struct report_format *const *format = report_formats(); *format != NULL; format++) {
        OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

        (*format)->render(result, false, &text);
        assert(text.length > 0 && !text.overflow);
    }
}
