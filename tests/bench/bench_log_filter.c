/* SPDX-License-Identifier: MIT */
/* The log filter's CPU time for 2 MB and 20 MB. Fails if it grows more than 12 times. */
#include <stdcountof.h>
#include <stdlib.h>
#include <time.h>

#include "lib/base/owned.h"
#include "lib/pg/log_filter.h"

enum { SMALL = 2000000, LARGE = 10 * SMALL, CHUNK = 50000, ROUNDS = 7, MOST_GROWTH = 12 };

static double seconds_for(const char *text, size_t length)
{
    OWNED_BUFFER struct buffer output = BUFFER(LARGE);
    struct log_filter filter = {0};
    clock_t start = clock();

    for (size_t at = 0; at < length; at += CHUNK) {
        log_filter_add(&filter, text + at, CHUNK, &output);
        buffer_reset(&output);
    }
    log_filter_end(&filter, &output);
    return (double) (clock() - start) / CLOCKS_PER_SEC;
}

static int ascending(const void *left, const void *right)
{
    double a = *(const double *) left, b = *(const double *) right;

    return (a > b) - (a < b);
}

int main(void)
{
    static const char *const cases[][3] = {
        {"stderr", "", "2027-01-01 10:00:00.123 UTC [7] app@shop ERROR:  no customer Alice\n"},
        {"csvlog", "", "2027-01-01 10:00:00 UTC,,,7,,6b.7,1,,,,0,LOG,00000,\"statement: x\",,\n"},
        {"jsonlog", "", "{\"pid\":7,\"error_severity\":\"LOG\",\"message\":\"statement: x\"}\n"},
        {"one statement, one line", "STATEMENT:  INSERT ", "('{\"token\": \"A:  b\"}'),"},
        {"one statement, many lines", "STATEMENT:  INSERT ", "('{\"token\": \"A:  b\"}'),\n\t"},
    };
    int status = 0;

    for (size_t i = 0; i < countof(cases); i++) {
        OWNED_BUFFER struct buffer text = BUFFER(LARGE + CHUNK);
        double ratios[ROUNDS], total = 0;

        for (buffer_puts(&text, cases[i][1]); text.length < LARGE;)
            buffer_puts(&text, cases[i][2]);
        for (int round = 0; round < ROUNDS; round++) {
            double small = 0, large = seconds_for(text.data, LARGE);

            for (int part = 0; part < 10; part++) /* both sides last equally long */
                small += seconds_for(text.data, SMALL) / 10;
            ratios[round] = large / small;
            total += large;
        }
        qsort(ratios, ROUNDS, sizeof ratios[0], ascending);
        printf("%-26s %5.0f MB/s, ten times the text takes %.1f times as long\n", cases[i][0],
               ROUNDS * (LARGE / 1e6) / total, ratios[ROUNDS / 2]);
        status |= ratios[ROUNDS / 2] > MOST_GROWTH;
    }
    return status;
}
