/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "lib/pg/conninfo.h"
#include "tests/support/suite.h"

START_TEST(texts_are_read_as_libpq_reads_them)
{
    static const char *const cases[][2] = {
        {"", ""},
        {" host = a\tport=5 host=b ", "host=b port=5"},
        {"passfile='/a b/it\\'s' user=a\\ b", "passfile='/a b/it\\'s' user='a b'"},
        {"host=a sslnegotiation=direct", "host=a sslnegotiation=direct"},
        {"postgresql://me@a:5/db?sslmode=require",
         "user=me dbname=db host=a port=5 sslmode=require"},
        {"postgres://a?require_auth=md%35&future=1&ssl=true",
         "host=a require_auth=md5 future=1 sslmode=require"},
        {"postgres://m?e@a?user=me", "user=me host=a"},
        {"postgres://a?future", ""},
        {"host=a port", ""},
        {"host='a", ""},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_str_eq(conninfo_text(arena, conninfo_parse(arena, cases[i][0])), cases[i][1]);
}
END_TEST

TEST_MAIN("conninfo", 10, NULL, NULL, texts_are_read_as_libpq_reads_them)
