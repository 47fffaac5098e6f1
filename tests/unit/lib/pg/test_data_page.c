/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* test_postgres_pages compares the checksum with that of a real server. */
#include <check.h>
#include <stdcountof.h>

#include "lib/pg/data_page.h"
#include "tests/support/suite.h"

enum { LSN = 2, CHECKSUM = 4, FLAGS, LOWER, UPPER, SPECIAL, LAST = 4095 }; /* 16-bit words */

static const struct data_page_rules rules = {.bytes = 8192, .checksums = true, .wal_end = 100};

/* Of a valid block 7 in which one word was then changed. */
static const char *problem_with(size_t word, uint16_t value, bool checksums, uint32_t block)
{
    uint16_t page[LAST + 1] = {[LSN] = 100, [LOWER] = 28, [UPPER] = 8000, [SPECIAL] = 8192};

    page[CHECKSUM] = data_page_checksum((const unsigned char *) page, sizeof page, 7);
    page[word] = value;
    return data_page_problem((const unsigned char *) page, block,
                             &(struct data_page_rules){rules.bytes, checksums, rules.wal_end});
}

START_TEST(the_checksum_covers_the_page_and_its_position)
{
    ck_assert_pstr_eq(problem_with(LAST, 0, true, 7), NULL);
    ck_assert_pstr_eq(problem_with(LAST, 1, true, 7), "has a wrong checksum");
    ck_assert_pstr_eq(problem_with(LAST, 0, true, 8), "has a wrong checksum");
    ck_assert_pstr_eq(problem_with(LAST, 1, false, 8), NULL);
}
END_TEST

START_TEST(the_header_is_verified_without_checksums)
{
    static const uint16_t changes[][2] = {
        {FLAGS, 8}, {LOWER, 8001}, {UPPER, 8193}, {SPECIAL, 8200}, {SPECIAL, 8190}};

    for (size_t i = 0; i < countof(changes); i++)
        ck_assert_pstr_eq(problem_with(changes[i][0], changes[i][1], false, 7),
                          "has an invalid header");
    ck_assert_pstr_eq(problem_with(LSN, 101, false, 7), "has an LSN beyond the end of the WAL");
}
END_TEST

START_TEST(a_new_page_has_only_zeros)
{
    unsigned char page[8192] = {0};

    ck_assert_pstr_eq(data_page_problem(page, 7, &rules), NULL);
    page[sizeof page - 1] = 1;
    ck_assert_pstr_eq(data_page_problem(page, 7, &rules), "is marked as new, but is not empty");
}
END_TEST

TEST_MAIN("data page", 20, NULL, NULL, the_checksum_covers_the_page_and_its_position,
          the_header_is_verified_without_checksums, a_new_page_has_only_zeros)
