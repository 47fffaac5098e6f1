/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Streams that a real server cannot be made to send. */
#include <stdcountof.h>
#include <string.h>

#include "agents/consumers/pgoutput.h"
#include "lib/data/ledger.h"
#include "tests/support/suite.h"

static struct pgoutput decoder;
static char message[512];
static size_t length;

static void put(uint64_t value, size_t bytes)
{
    while (bytes-- > 0)
        message[length++] = (char) (value >> 8 * bytes);
}

static void start(char kind)
{
    message[0] = 'w';
    length = 25;
    put((uint64_t) kind, 1);
}

static enum pgoutput_result take(void)
{
    return pgoutput_take(&decoder, message, length);
}

static enum pgoutput_result begin(void)
{
    start('B');
    return take();
}

/* Of client 3, with two rows. */
static enum pgoutput_result insert(unsigned seq, unsigned row, int payload)
{
    const int64_t columns[] = {3, seq, row, 2, ledger_digest(3, seq, row, "1", 1), payload};

    start('I');
    put('N', 5);
    put(6, 2);
    for (size_t i = 0; i < 6; i++) {
        size_t size = (size_t) snprintf(message + length + 5, 32, "%lld", (long long) columns[i]);

        put('t', 1);
        put(size, 4);
        length += size;
    }
    return take();
}

static enum pgoutput_result commit(void)
{
    start('C');
    put(0, 1);
    put(900, 8);
    put(1000, 8);
    return take();
}

static enum pgoutput_result keepalive(void)
{
    length = 0;
    put('k', 1);
    put(2000, 8);
    return take();
}

START_TEST(only_exactly_the_written_rows_are_whole)
{
    static const struct {
        unsigned seq, row;
        int payload;
    } second[] = {{7, 2, 1}, {8, 2, 1}, {7, 1, 1}, {7, 2, 2}, {0, 0, 0}};

    for (size_t i = 0; i < countof(second); i++) {
        begin();
        ck_assert_int_eq(insert(7, 1, 1), PGOUTPUT_MORE);
        if (second[i].seq != 0)
            insert(second[i].seq, second[i].row, second[i].payload);
        ck_assert_int_eq(commit(), PGOUTPUT_CHANGE);
        ck_assert(decoder.change.client == 3 && decoder.change.seq == 7 &&
                  decoder.change.lsn == 1000);
        ck_assert_int_eq(decoder.change.torn, i > 0);
    }
}
END_TEST

START_TEST(a_keepalive_confirms_nothing_within_a_transaction)
{
    ck_assert_int_eq(keepalive(), PGOUTPUT_CHANGE);
    ck_assert(decoder.change.client == 0 && decoder.change.lsn == 2000);
    begin();
    ck_assert_int_eq(keepalive(), PGOUTPUT_MORE);
}
END_TEST

START_TEST(misplaced_and_short_messages_are_invalid)
{
    ck_assert_int_eq(commit(), PGOUTPUT_INVALID);
    ck_assert_int_eq(insert(7, 1, 1), PGOUTPUT_INVALID);
    begin();
    ck_assert_int_eq(begin(), PGOUTPUT_INVALID);
    insert(7, 1, 1);
    while (length-- > 0)
        ck_assert_int_eq(take(), PGOUTPUT_INVALID);
}
END_TEST

TEST_MAIN("pgoutput", 10, NULL, NULL, only_exactly_the_written_rows_are_whole,
          a_keepalive_confirms_nothing_within_a_transaction,
          misplaced_and_short_messages_are_invalid)
