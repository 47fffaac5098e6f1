/* SPDX-License-Identifier: MIT */
/*
 * Ten times the text may take at most 12 times the CPU time to redact, whatever its shape.
 *
 * usage: bench_redact
 */
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"

enum { SMALL = 200 * 1000, FACTOR = 10, LIMIT = 12, ROUNDS = 7 };

static const struct shape {
    const char *name, *start, *repeated;
} shapes[] = {
    {"ordinary lines", "", "2026-01-01 10:00:00 UTC [7] LOG:  checkpoint starting: time\n"},
    {"one statement", "INSERT INTO t VALUES ", "(1, '{\"push_token\": \"abcdef\"}'), "},
    {"one statement in lines", "INSERT INTO t VALUES ", "(1, '{\"push_token\": \"abc\"}'),\n\t"},
    {"mixed quotes", "", "password 'a token=\"b secret=$c "},
    {"one word of names", "", "token="},
    {"one word of URLs", "", "a://b:"},
    {"one word of keywords", "", "paramAKIAmd5scram-sha-256$"},
    {"translated keywords", "", "参数"},
    {"headers and settings", "", "Authorization: set a.b "},
    {"logins", "", "-u="},
    {"PEM keys", "", "-----BEGIN PRIVATE KEY-----a-----END "},
    {"a known value", "", "a1"},
};

static double cpu_seconds(const struct buffer *text, size_t length, int times, FILE *output)
{
    clock_t start = clock();

    for (int i = 0; i < times; i++)
        redact_write(text->data, length, NULL, output);
    return (double) (clock() - start) / CLOCKS_PER_SEC / times;
}

static int ascending(const void *left, const void *right)
{
    double a = *(const double *) left, b = *(const double *) right;

    return (a > b) - (a < b);
}

static bool is_linear(const struct shape *shape, FILE *output)
{
    OWNED_BUFFER struct buffer text = BUFFER((size_t) FACTOR * SMALL);
    double ratios[ROUNDS], total = 0;

    buffer_puts(&text, shape->start);
    while (!text.overflow)
        buffer_puts(&text, shape->repeated);
    for (int i = 0; i < ROUNDS; i++) {
        double large = cpu_seconds(&text, text.length, 1, output);

        ratios[i] = large / cpu_seconds(&text, SMALL, FACTOR, output);
        total += large;
    }
    qsort(ratios, ROUNDS, sizeof ratios[0], ascending);
    printf("%-24s %5.1f times as long, %5.1f MB/s\n", shape->name, ratios[ROUNDS / 2],
           (double) text.length * ROUNDS / total / 1e6);
    return ratios[ROUNDS / 2] <= LIMIT;
}

int main(void)
{
    OWNED_FILE FILE *output = fopen("/dev/null", "we");
    int failed = 0;

    if (output == NULL)
        return 1;
    mallopt(M_MMAP_THRESHOLD, SMALL / 2); /* both sizes pay for fresh pages */
    redact_learn("a1a1a1a1a1a1a1a1");
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++)
        failed += !is_linear(&shapes[i], output);
    return failed > 0;
}
