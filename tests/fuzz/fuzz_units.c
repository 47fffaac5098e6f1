/* SPDX-License-Identifier: MIT */
/* Input: a number with a unit. What is accepted must be written so that it reads the same again. */
/* Reaches: units_duration_text units_size_text units_throughput_text */
#include <math.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "tests/fuzz/harness.h"

typedef enum status whole_parser(const char *text, int64_t *ret_value, struct error *err);
typedef enum status real_parser(const char *text, double *ret_value, struct error *err);
typedef char *whole_writer(int64_t value, char *text, size_t size);

static void try_whole(const char *text, whole_parser *parse, whole_writer *print)
{
    struct error err = {0};
    int64_t value = -1, again = -1;
    char written[64];

    if (parse(text, &value, &err) != STATUS_OK) {
        assert(err.message[0] != '\0' && value == -1);
        return;
    }
    if (print == NULL)
        return;
    enum status status = parse(print(value, written, sizeof written), &again, &err);
    assert(value >= 0 && status == STATUS_OK && again == value);
}

static void try_real(const char *text, real_parser *parse)
{
    struct error err = {0};
    double value = -1;

    if (parse(text, &value, &err) == STATUS_OK)
        assert(isfinite(value) && value >= 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = arena_strndup(arena, (const char *) data, size);

    try_whole(text, units_duration, units_duration_text);
    try_whole(text, units_size, units_size_text);
    try_whole(text, units_throughput, units_throughput_text);
    try_whole(text, units_integer, NULL);
    try_real(text, units_rate);
    try_real(text, units_percentage);
    return 0;
}
