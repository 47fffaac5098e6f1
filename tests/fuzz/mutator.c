/* SPDX-License-Identifier: MIT */
/*
 * Mutations for the targets that read text with numbers. libFuzzer's own change bytes, which mostly
 * breaks the syntax and hardly ever writes a number at the end of a range.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/schema/schema.h"
#include "tests/fuzz/harness.h"

enum { NUMBER_SIZE = 32 };

static size_t pick(unsigned *seed, size_t count)
{
    return (size_t) rand_r(seed) % count;
}

static size_t write_number(unsigned *seed, char text[NUMBER_SIZE])
{
    static const char *const reals[] = {"1e308", "1e-308", "0.000000000001"};
    static const int64_t ends[] = {0, SCHEMA_MOST_MS, SCHEMA_MOST_INT, SCHEMA_MOST_NS, INT64_MAX};
    int64_t number =
        pick(seed, 2) == 0 ? ends[pick(seed, countof(ends))] : SCHEMA_MOST(pick(seed, 64));

    if (pick(seed, 10) == 0)
        return (size_t) snprintf(text, NUMBER_SIZE, "%s", reals[pick(seed, countof(reals))]);
    return (size_t) snprintf(text, NUMBER_SIZE, "%" PRId64,
                             pick(seed, 3) == 0 ? -number - 1 : number);
}

/* A number is a value if it follows a colon, or a colon and a blank. */
static bool begins_number(const uint8_t *data, size_t at)
{
    return at >= 2 && (isdigit(data[at]) || data[at] == '-') &&
           data[at - (data[at - 1] == ' ' ? 2 : 1)] == ':';
}

/* Each of the numbers is as likely. Returns `size` if there is none. */
static size_t pick_number(unsigned *seed, const uint8_t *data, size_t size)
{
    size_t chosen = size, count = 0;

    for (size_t at = 0; at < size; at++)
        if (begins_number(data, at) && pick(seed, ++count) == 0)
            chosen = at;
    return chosen;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t room, unsigned seed)
{
    char number[NUMBER_SIZE];
    size_t length = write_number(&seed, number);
    size_t from = pick(&seed, 2) == 0 ? pick_number(&seed, data, size) : size, to = from + 1;

    if (from == size || size + length > room)
        return LLVMFuzzerMutate(data, size, room);
    while (to < size && (isdigit(data[to]) || data[to] == '.'))
        to++;
    memmove(data + from + length, data + to, size - to);
    memcpy(data + from, number, length);
    return size - (to - from) + length;
}
