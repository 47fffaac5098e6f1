/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/units.h"

struct row {
    const char *text;
    int64_t value; /* -1: must be refused */
};

static const struct row durations[] = {
    {"0", 0},
    {"0s", 0},
    {"500ms", 500},
    {"30s", 30000},
    {"5m", 300000},
    {"2h", 7200000},
    {"1.5s", 1500},
    {"0.001s", 1},
    {"1.50s", 1500},
    {"30", -1},
    {"", -1},
    {"s", -1},
    {"-1s", -1},
    {"1 s", 1000},
    {"1s ", 1000},
    {"1.5ms", -1},
    {"1.s", -1},
    {".5s", 500},
    {"1sec", 1000},
    {"9223372036854775807h", -1},
    {"99999999999999999999s", -1},
    {"1e3s", -1},
    {"+1s", -1},
    {"0.0005s", -1},
    {"1d", 86400000},
    {"5min", 300000},
    {"2 Hours", 7200000},
    {"1h30m", 5400000},
    {"1 min 30 s", 90000},
    {"1s500ms", 1500},
    {"2000us", 2},
    {"1500us", -1},
    {"1h30", -1},
    {"1h0", -1},
    {"30m1h", -1},
    {"1m1min", -1},
    {"5M", -1},
    {"1,5s", -1},
    {"1:30", -1},
    {"1 0s", -1},
    {"106751991167d24h", -1},
    {"0x10s", -1},
    {"00010s", 10000},
};

START_TEST(duration)
{
    const struct row *row = &durations[_i];
    struct error err = {0};
    int64_t value = -7;
    enum status status = units_duration(row->text, &value, &err);

    if (row->value < 0) {
        ck_assert_int_eq(status, STATUS_INVALID);
        ck_assert_int_eq(value, -7);
        ck_assert_ptr_nonnull(strstr(err.message, row->text));
    } else {
        ck_assert_msg(status == STATUS_OK, "%s: %s", row->text, err.message);
        ck_assert_int_eq(value, row->value);
    }
}
END_TEST

static const struct row sizes[] = {
    {"0", 0},
    {"4096B", 4096},
    {"512KiB", 524288},
    {"64MiB", 67108864},
    {"1GiB", 1073741824},
    {"0.5KiB", 512},
    {"1.5GiB", 1610612736},
    {"64MB", 67108864},
    {"64 mb", 67108864},
    {"64M", 67108864},
    {"2Gi", INT64_C(2) << 30},
    {"8kB", 8192},
    {"0.1GB", 107374182},
    {"0.0001kB", -1},
    {"5m", -1},
    {"1GB512MB", -1},
    {"64MB/s", -1},
    {"64", -1},
    {"1TiB", INT64_C(1) << 40},
    {"9999999999TiB", -1},
    {"0.3B", -1},
};

START_TEST(size)
{
    const struct row *row = &sizes[_i];
    struct error err = {0};
    int64_t value = -7;
    enum status status = units_size(row->text, &value, &err);

    ck_assert_int_eq(status, row->value < 0 ? STATUS_INVALID : STATUS_OK);
    ck_assert_int_eq(value, row->value < 0 ? -7 : row->value);
}
END_TEST

START_TEST(throughput)
{
    static const char *const wrong[] = {"20MiB", "20Mb/s", "20/s", "20MiB/m", "-1B/s"};
    struct error err = {0};
    int64_t value = 0;
    char text[32];

    ck_assert_int_eq(units_throughput("20MiB/s", &value, &err), STATUS_OK);
    ck_assert_int_eq(value, 20 * 1024 * 1024);
    ck_assert_str_eq(units_throughput_text(value, text, sizeof text), "20MiB/s");
    ck_assert_int_eq(units_throughput("2 MB/s", &value, &err), STATUS_OK);
    ck_assert_int_eq(value, 2 * 1024 * 1024);
    ck_assert_int_eq(units_throughput("100Mbit/s", &value, &err), STATUS_OK);
    ck_assert_int_eq(value, 12500000);
    for (size_t i = 0; i < countof(wrong); i++)
        ck_assert_int_eq(units_throughput(wrong[i], &value, &err), STATUS_INVALID);
}
END_TEST

START_TEST(rates_and_percentages)
{
    struct error err = {0};
    double value = -7;

    ck_assert_int_eq(units_rate("100/s", &value, &err), STATUS_OK);
    ck_assert_double_eq_tol(value, 100, 1e-9);
    ck_assert_int_eq(units_rate("6/m", &value, &err), STATUS_OK);
    ck_assert_double_eq_tol(value, 0.1, 1e-9);
    ck_assert_int_eq(units_rate("2.5/s", &value, &err), STATUS_OK);
    ck_assert_double_eq_tol(value, 2.5, 1e-9);
    static const char *const same[] = {"2", "2 / s", "2 tps", "120/min", "7_200/h", "2e0/sec"};
    for (size_t i = 0; i < countof(same); i++) {
        value = 0;
        ck_assert_int_eq(units_rate(same[i], &value, &err), STATUS_OK);
        ck_assert_double_eq(value, 2);
    }
    ck_assert_int_eq(units_percentage("80", &value, &err), STATUS_INVALID);
    ck_assert_int_eq(units_percentage("80 %", &value, &err), STATUS_OK);
    ck_assert_double_eq_tol(value, 80, 1e-9);
    static const char *const wrong[] = {"100s",  "100/",  "/s",   "-1/s", "0x10", "inf",
                                        "1e999", "1,000", "1./s", ".",    "%",    ""};
    for (size_t i = 0; i < countof(wrong); i++) {
        ck_assert_int_eq(units_rate(wrong[i], &value, &err), STATUS_INVALID);
        ck_assert_int_eq(units_percentage(wrong[i], &value, &err), STATUS_INVALID);
    }
    ck_assert_double_eq_tol(value, 80, 1e-9);
}
END_TEST

START_TEST(integers)
{
    struct error err = {0};
    int64_t value = -7;

    ck_assert_int_eq(units_integer("9223372036854775807", &value, &err), STATUS_OK);
    ck_assert_int_eq(value, INT64_MAX);
    static const char *const wrong[] = {"9223372036854775808", "-1", "1.0", "1k", "", " 1"};
    for (size_t i = 0; i < countof(wrong); i++)
        ck_assert_int_eq(units_integer(wrong[i], &value, &err), STATUS_INVALID);
    ck_assert_int_eq(value, INT64_MAX);
}
END_TEST

START_TEST(missing_unit_has_a_hint)
{
    struct error err = {0};
    int64_t value;

    ck_assert_int_eq(units_duration("30", &value, &err), STATUS_INVALID);
    ck_assert_ptr_nonnull(strstr(err.message, "unit is missing"));
    ck_assert_ptr_nonnull(strstr(err.hint, "30s"));
}
END_TEST

/* What is written is read back as the same value. */
START_TEST(texts_round_trip)
{
    static const int64_t values[] = {0,    1,     250,   999,     1000,    1500,   1520,
                                     1523, 60000, 90000, 3600000, 5400000, 120500, 7200001};
    struct error err = {0};
    char text[32];

    for (size_t i = 0; i < countof(values); i++) {
        int64_t value = -1;

        units_duration_text(values[i], text, sizeof text);
        ck_assert_int_eq(units_duration(text, &value, &err), STATUS_OK);
        ck_assert_int_eq(value, values[i]);
        units_size_text(values[i], text, sizeof text);
        ck_assert_int_eq(units_size(text, &value, &err), STATUS_OK);
        ck_assert_int_eq(value, values[i]);
    }
    ck_assert_str_eq(units_duration_text(1500, text, sizeof text), "1.5s");
    ck_assert_str_eq(units_duration_text(120000, text, sizeof text), "2m");
    ck_assert_str_eq(units_duration_text(90000, text, sizeof text), "90s");
    ck_assert_str_eq(units_duration_text(250, text, sizeof text), "250ms");
    ck_assert_str_eq(units_size_text(67108864, text, sizeof text), "64MiB");
}
END_TEST

/* ---- properties, each over the same pseudo-random values in every run ---- */

enum { SAMPLES = 3000 };

static unsigned short seed[3] = {1, 2, 3};

static int64_t below(int64_t limit)
{
    return nrand48(seed) % limit;
}

/* Of any magnitude, and often a multiple of a unit. */
static int64_t any_value(void)
{
    static const int64_t factors[] = {1, 10, 1000, 60000, 3600000, 1024, 1 << 20, 1 << 30};
    int64_t value = nrand48(seed) << 32 | nrand48(seed);

    value >>= below(63);
    return value - value % factors[below(8)];
}

START_TEST(any_value_is_read_as_written)
{
    for (int i = 0; i < SAMPLES; i++) {
        int64_t value = any_value(), ms = -1, bytes = -1, speed = -1;
        char a[32], b[32], c[32];
        bool read =
            units_duration(units_duration_text(value, a, 32), &ms, NULL) == STATUS_OK &&
            units_size(units_size_text(value, b, 32), &bytes, NULL) == STATUS_OK &&
            units_throughput(units_throughput_text(value, c, 32), &speed, NULL) == STATUS_OK;

        ck_assert_msg(read && ms == value && bytes == value && speed == value, "%s %s %s", a, b, c);
    }
}
END_TEST

/* A replay writes recorded rates with %.17g. */
START_TEST(any_rate_is_read_as_written)
{
    for (int i = 0; i < SAMPLES; i++) {
        double rate = (double) below(1000) / (double) (1 + below(86400)), read = -1;
        char text[64];

        snprintf(text, sizeof text, "%.17g/s", rate);
        ck_assert_msg(units_rate(text, &read, NULL) == STATUS_OK && read == rate, "%s", text);
    }
}
END_TEST

START_TEST(a_compound_duration_is_the_sum_of_its_parts)
{
    static const struct row parts[] = {
        {"d", 86400000}, {"h", 3600000}, {"min", 60000}, {"s", 1000}, {"ms", 1}};

    for (int i = 0; i < SAMPLES; i++) {
        int64_t sum = 0, read = -1;
        char text[128];
        size_t length = 0;

        for (int64_t part = below(5); part < 5; part += 1 + below(3)) {
            int count = (int) below(1000);

            length += (size_t) snprintf(text + length, sizeof text - length, "%d%s%s%s", count,
                                        below(2) ? " " : "", parts[part].text, below(2) ? " " : "");
            sum += count * parts[part].value;
        }
        ck_assert_msg(units_duration(text, &read, NULL) == STATUS_OK && read == sum, "%s", text);
    }
}
END_TEST

/* Otherwise a value under the wrong key would be read, as something else. */
START_TEST(no_text_is_of_two_kinds)
{
    static const char *const pieces[] = {"1", "0", ".", " ", "m", "M", "s", "B", "b",
                                         "i", "k", "d", "h", "/", "%", "-", "G", "e"};
    int accepted = 0;

    for (int i = 0; i < SAMPLES; i++) {
        char text[8] = "7";
        int64_t whole = 0;
        double real = 0;

        for (int64_t j = 1, length = 2 + below(4); j < length; j++)
            text[j] = pieces[below(countof(pieces))][0];
        int kinds = (units_duration(text, &whole, NULL) == STATUS_OK) +
                    (units_size(text, &whole, NULL) == STATUS_OK) +
                    (units_throughput(text, &whole, NULL) == STATUS_OK) +
                    (units_rate(text, &real, NULL) == STATUS_OK) +
                    (units_percentage(text, &real, NULL) == STATUS_OK);
        if (kinds > 1 || whole < 0 || real < 0)
            ck_abort_msg("%s", text);
        accepted += kinds;
    }
    ck_assert_int_gt(accepted, SAMPLES / 10);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("units");
    TCase *units = tcase_create("units");

    tcase_set_timeout(units, 20);
    tcase_add_loop_test(units, duration, 0, countof(durations));
    tcase_add_loop_test(units, size, 0, countof(sizes));
    tcase_add_test(units, throughput);
    tcase_add_test(units, rates_and_percentages);
    tcase_add_test(units, integers);
    tcase_add_test(units, missing_unit_has_a_hint);
    tcase_add_test(units, texts_round_trip);
    tcase_add_test(units, any_value_is_read_as_written);
    tcase_add_test(units, any_rate_is_read_as_written);
    tcase_add_test(units, a_compound_duration_is_the_sum_of_its_parts);
    tcase_add_test(units, no_text_is_of_two_kinds);
    suite_add_tcase(suite, units);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
