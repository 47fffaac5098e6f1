/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Text broken into lines. */
#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "tests/support/suite.h"

START_TEST(lines_are_filled_and_paragraphs_are_kept)
{
    OWNED_BUFFER struct buffer text = BUFFER(256);

    wrap_text(&text, "one two six seven\n\nunsplittable-word end", 0, 11);
    ck_assert_str_eq(buffer_text(&text), "one two six\nseven\n\nunsplittable-word\nend\n");
}
END_TEST

START_TEST(a_started_line_is_continued_with_a_hanging_indent)
{
    OWNED_BUFFER struct buffer text = BUFFER(256);

    buffer_puts(&text, "options\n  -v  ");
    wrap_text(&text, "print the event log", 6, 16);
    wrap_text(&text, "below", 6, 16);
    ck_assert_str_eq(buffer_text(&text),
                     "options\n  -v  print the\n      event log\n      below\n");
}
END_TEST

TEST_MAIN("wrap", 10, NULL, NULL, lines_are_filled_and_paragraphs_are_kept,
          a_started_line_is_continued_with_a_hanging_indent)
