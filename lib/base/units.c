/* SPDX-License-Identifier: MIT */
#include "lib/base/units.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/error.h"

#define BLANKS " \t\r\n"
#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

struct unit {
    const char *name; /* as it is written out */
    int64_t factor;
    const char *exact, *any_case; /* what is read: words separated by blanks */
};

/*
 * Largest first, so that the writers take the first that divides. Case tells m from M, so that a
 * duration is never taken for a size, nor a size for a duration.
 */
static const struct unit durations[] = {
    {"d", 86400000, "", "d day days"},
    {"h", 3600000, "", "h hr hrs hour hours"},
    {"m", 60000, "m", "min mins minute minutes"},
    {"s", 1000, "", "s sec secs second seconds"},
    {"ms", 1, "", "ms msec millisecond milliseconds"},
    {0},
};

static const struct unit microseconds[] = {{"us", 1, "", "us usec microsecond microseconds"}, {0}};

static const struct unit sizes[] = {
    {"TiB", INT64_C(1) << 40, "T Ti", "TiB TB"},
    {"GiB", INT64_C(1) << 30, "G Gi", "GiB GB"},
    {"MiB", INT64_C(1) << 20, "M Mi", "MiB MB"},
    {"KiB", INT64_C(1) << 10, "k K Ki", "KiB kB"},
    {"B", 1, "", "B byte bytes"},
    {0},
};

/* Mb/s could be bits or bytes, so it is in neither table. */
static const struct unit throughputs[] = {
    {"GiB/s", INT64_C(1) << 30, "GiB/s GB/s", ""},
    {"MiB/s", INT64_C(1) << 20, "MiB/s MB/s", ""},
    {"KiB/s", INT64_C(1) << 10, "KiB/s kiB/s kB/s KB/s", ""},
    {"B/s", 1, "B/s", ""},
    {0},
};

static const struct unit bit_rates[] = {
    {"Gbit/s", 125000000, "Gbps", "Gbit/s Gbit"},
    {"Mbit/s", 125000, "Mbps", "Mbit/s Mbit"},
    {"kbit/s", 125, "Kbps", "kbit/s kbit"},
    {0},
};

/* A decimal number, taken apart so that it can be scaled without rounding. */
struct number {
    int64_t digits;  /* all digits as one integer */
    int64_t divisor; /* 10 to the number of digits after the point */
    const char *rest;
};

static const char *after_blanks(const char *text)
{
    return text + strspn(text, BLANKS);
}

static bool is_digit(char character)
{
    return isdigit((unsigned char) character) != 0;
}

static bool push_digit(struct number *number, char digit, bool fraction)
{
    return !ckd_mul(&number->digits, number->digits, 10) &&
           !ckd_add(&number->digits, number->digits, digit - '0') &&
           !(fraction && ckd_mul(&number->divisor, number->divisor, 10));
}

/* False for no digits, a point without digits after it, or more than 63 bits. */
static bool read_number(const char *text, struct number *ret_number)
{
    struct number number = {.divisor = 1};
    const char *at = text;

    if (!is_digit(*at) && *at != '.')
        return false;
    for (; is_digit(*at); at += at[1] == '_' && is_digit(at[2]) ? 2 : 1)
        if (!push_digit(&number, *at, false))
            return false;
    if (*at == '.') {
        at++;
        if (!is_digit(*at))
            return false;
        for (; is_digit(*at); at++)
            if (!push_digit(&number, *at, true))
                return false;
    }
    number.rest = at;
    *ret_number = number;
    return true;
}

typedef int comparison(const char *left, const char *right, size_t length);

static bool has_word(const char *words, const char *word, size_t length, comparison *compare)
{
    for (size_t own; *words != '\0'; words = after_blanks(words + own)) {
        own = strcspn(words, " ");
        if (own == length && compare(words, word, length) == 0)
            return true;
    }
    return false;
}

/* The unit at `*at`, which moves on to the next word. NULL if it is none of `units`. */
static const struct unit *take_unit(const struct unit *units, const char **at)
{
    const char *name = after_blanks(*at);
    size_t length = strspn(name, LETTERS "/");

    for (; units->name != NULL; units++) {
        if (has_word(units->exact, name, length, strncmp) ||
            has_word(units->any_case, name, length, strncasecmp)) {
            *at = after_blanks(name + length);
            return units;
        }
    }
    return NULL;
}

/* ---- durations, sizes and throughputs ---- */

struct quantity {
    const char *name, *examples;
    const struct unit *units, *more_units;
    int64_t more_divisor; /* of the factors of more_units */
    bool compound;        /* "1h30m" */
    bool rounded;         /* to a whole number of the smallest unit, as PostgreSQL does */
};

static enum status refuse(const struct quantity *quantity, const char *text, const char *why,
                          const char *word, struct error *err)
{
    error_set(err, STATUS_INVALID, "\"%s\" is not a %s%s%s", text, quantity->name, why, word);
    error_hint(err, "Write a number and a unit: %s.", quantity->examples);
    return STATUS_INVALID;
}

/* The sum so far of the parts of a text. */
struct total {
    const char *text, *rest;
    int64_t value;
    int64_t factor; /* of the last part; the next must have a smaller one */
};

static enum status add_scaled(struct total *total, int64_t digits, int64_t factor,
                              __int128_t divisor, bool rounded, struct error *err)
{
    __int128_t product = (__int128_t) digits * factor;
    __int128_t value = (product + divisor / 2) / divisor;

    if (value > INT64_MAX - total->value)
        return error_set(err, STATUS_INVALID, "%s is too large", total->text);
    if (product % divisor != 0 && (!rounded || factor == 1 || value == 0))
        return error_set(err, STATUS_INVALID, "%s is more precise than this value allows",
                         total->text);
    total->value += (int64_t) value;
    return STATUS_OK;
}

static enum status add_part(const struct quantity *quantity, struct total *total, struct error *err)
{
    struct number number;
    int64_t divisor = 1;

    if (!read_number(total->rest, &number))
        return refuse(quantity, total->text, "", "", err);
    total->rest = after_blanks(number.rest);
    if (*total->rest == '\0' && number.digits == 0 && total->factor == INT64_MAX)
        return STATUS_OK;
    const struct unit *unit = take_unit(quantity->units, &total->rest);
    if (unit == NULL && quantity->more_units != NULL) {
        unit = take_unit(quantity->more_units, &total->rest);
        divisor = quantity->more_divisor;
    }
    if (unit == NULL)
        return refuse(quantity, total->text,
                      *total->rest == '\0' ? ": the unit is missing" : ": unknown unit ",
                      total->rest, err);
    if (unit->factor / divisor >= total->factor)
        return refuse(quantity, total->text, ": larger units come first, each once", "", err);
    total->factor = unit->factor / divisor;
    return add_scaled(total, number.digits, unit->factor, (__int128_t) number.divisor * divisor,
                      quantity->rounded, err);
}

static enum status read_quantity(const struct quantity *quantity, const char *text,
                                 int64_t *ret_value, struct error *err)
{
    struct total total = {.text = text, .rest = after_blanks(text), .factor = INT64_MAX};

    TRY(add_part(quantity, &total, err));
    while (*total.rest != '\0')
        TRY(quantity->compound ? add_part(quantity, &total, err)
                               : refuse(quantity, text, "", "", err));
    *ret_value = total.value;
    return STATUS_OK;
}

enum status units_duration(const char *text, int64_t *ret_ms, struct error *err)
{
    static const struct quantity duration = {.name = "duration",
                                             .examples = "500ms, 30s, 5min, 1h30m",
                                             .units = durations,
                                             .more_units = microseconds,
                                             .more_divisor = 1000,
                                             .compound = true};

    return read_quantity(&duration, text, ret_ms, err);
}

enum status units_size(const char *text, int64_t *ret_bytes, struct error *err)
{
    static const struct quantity size = {
        .name = "size", .examples = "4096B, 512kB, 64MB, 1GiB", .units = sizes, .rounded = true};

    return read_quantity(&size, text, ret_bytes, err);
}

enum status units_throughput(const char *text, int64_t *ret_bytes_per_second, struct error *err)
{
    static const struct quantity throughput = {.name = "throughput",
                                               .examples = "512kB/s, 20MiB/s, 100Mbit/s",
                                               .units = throughputs,
                                               .more_units = bit_rates,
                                               .more_divisor = 1,
                                               .rounded = true};

    return read_quantity(&throughput, text, ret_bytes_per_second, err);
}

/* ---- rates, percentages and integers ---- */

/* Also all that %.17g writes. Returns what follows the number and its blanks, or NULL. */
static const char *read_real(const char *text, double *ret_value)
{
    const char *start = after_blanks(text);
    struct number number;
    char *end;

    if (!is_digit(*start) && *start != '.')
        return NULL;
    *ret_value = strtod(start, &end);
    if (*end == '_' && read_number(start, &number)) {
        *ret_value = (double) number.digits / (double) number.divisor;
        return after_blanks(number.rest);
    }
    if (end == start || end[-1] == '.' || end > start + strspn(start, DIGITS ".eE+-") ||
        *ret_value > (double) INT64_MAX)
        return NULL;
    return after_blanks(end);
}

/* "/min" in ms; a second for nothing and for pgbench's "tps"; 0 for anything else. */
static int64_t period_ms(const char *text)
{
    static const struct unit tps[] = {{"tps", 1000, "", "tps"}, {0}};

    if (*text == '\0')
        return 1000;
    const char *rest = text + (*text == '/');
    const struct unit *unit = take_unit(*text == '/' ? durations : tps, &rest);
    return unit != NULL && *rest == '\0' ? unit->factor : 0;
}

enum status units_rate(const char *text, double *ret_per_second, struct error *err)
{
    double events = 0;
    const char *rest = read_real(text, &events);
    int64_t ms = rest != NULL ? period_ms(rest) : 0;

    if (ms == 0) {
        error_set(err, STATUS_INVALID, "\"%s\" is not a rate", text);
        error_hint(err, "Write events per second, minute or hour: 100/s, 6/min, 2/h.");
        return STATUS_INVALID;
    }
    *ret_per_second = events / ((double) ms / 1000);
    return STATUS_OK;
}

enum status units_percentage(const char *text, double *ret_percent, struct error *err)
{
    double percent = 0;
    const char *rest = read_real(text, &percent);

    if (rest == NULL || *rest != '%' || *after_blanks(rest + 1) != '\0') {
        error_set(err, STATUS_INVALID, "\"%s\" is not a percentage", text);
        error_hint(err, "Write a number and a percent sign: 80%%.");
        return STATUS_INVALID;
    }
    *ret_percent = percent;
    return STATUS_OK;
}

enum status units_integer(const char *text, int64_t *ret_value, struct error *err)
{
    struct number number;

    if (!read_number(text, &number) || number.divisor != 1 || *number.rest != '\0')
        return error_set(err, STATUS_INVALID, "\"%s\" is not a whole number", text);
    *ret_value = number.digits;
    return STATUS_OK;
}

/* ---- as text ---- */

/* Largest unit of which the value is a whole number, or a whole number of tenths above a second. */
static char *write_scaled(int64_t value, const struct unit *units, char *text, size_t size)
{
    const struct unit *unit = units;

    if (value == 0) {
        snprintf(text, size, "0");
        return text;
    }
    while (unit[1].name != NULL && value % unit->factor != 0)
        unit++;
    snprintf(text, size, "%" PRId64 "%s", value / unit->factor, unit->name);
    return text;
}

char *units_duration_text(int64_t ms, char *text, size_t size)
{
    if (ms <= 1000 || ms % 1000 == 0)
        return write_scaled(ms, durations + 1, text, size); /* 24h, not 1d */
    int digits = ms % 100 == 0 ? 1 : ms % 10 == 0 ? 2 : 3;
    int64_t part = ms % 1000 / (digits == 1 ? 100 : digits == 2 ? 10 : 1);
    snprintf(text, size, "%" PRId64 ".%0*" PRId64 "s", ms / 1000, digits, part);
    return text;
}

char *units_size_text(int64_t bytes, char *text, size_t size)
{
    return write_scaled(bytes, sizes, text, size);
}

char *units_throughput_text(int64_t bytes_per_second, char *text, size_t size)
{
    return write_scaled(bytes_per_second, throughputs, text, size);
}
