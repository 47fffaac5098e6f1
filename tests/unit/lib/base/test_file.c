/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "tests/support/suite.h"

START_TEST(written_text_is_read_back_up_to_the_size)
{
    OWNED_FD int fd = memfd_create("text", MFD_CLOEXEC);
    char path[32], text[8];

    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    ck_assert(file_write_all(fd, "0123456789", 5));
    ck_assert_int_eq(file_read_text(path, text, sizeof text), 5);
    ck_assert_str_eq(text, "01234");
    ck_assert(file_write_all(fd, "56789", 5));
    ck_assert_int_eq(file_read_text(path, text, sizeof text), 7);
    ck_assert_str_eq(text, "0123456");
}
END_TEST

START_TEST(a_failed_read_leaves_empty_text_and_errno)
{
    char text[8] = "old";
    ssize_t length = file_read_text("/proc/self/missing", text, sizeof text);
    int errnum = errno;

    ck_assert_int_eq(length, -1);
    ck_assert_int_eq(errnum, ENOENT);
    ck_assert_str_eq(text, "");
}
END_TEST

START_TEST(a_failed_write_leaves_errno)
{
    OWNED_FD int fd = open("/dev/full", O_WRONLY | O_CLOEXEC);
    bool written = file_write_all(fd, "x", 1);
    int errnum = errno;

    ck_assert(!written);
    ck_assert_int_eq(errnum, ENOSPC);
}
END_TEST

TEST_MAIN("file", 4, NULL, NULL, written_text_is_read_back_up_to_the_size,
          a_failed_read_leaves_empty_text_and_errno, a_failed_write_leaves_errno)
