/* SPDX-License-Identifier: MIT */
/*
 * For each shape, prints its name, and redacts first 200 kB and then ten times as much of it.
 * tests/bench/run counts the instructions of each call. CPU time would also measure the caches,
 * which hold only the smaller text.
 *
 * usage: bench_redact
 */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"

enum { SMALL = 200 * 1000, FACTOR = 10 };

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

int main(void)
{
    OWNED_FILE FILE *output = fopen("/dev/null", "we");

    if (output == NULL)
        return 1;
    redact_learn("a1a1a1a1a1a1a1a1");
    for (size_t i = 0; i < countof(shapes); i++) {
        OWNED_BUFFER struct buffer text = BUFFER((size_t) FACTOR * SMALL);

        buffer_puts(&text, shapes[i].start);
        while (!text.overflow)
            buffer_puts(&text, shapes[i].repeated);
        puts(shapes[i].name);
        redact_write(text.data, SMALL, NULL, output);
        redact_write(text.data, text.length, NULL, output);
    }
    return 0;
}
