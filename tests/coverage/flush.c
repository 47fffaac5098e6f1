/* SPDX-License-Identifier: MIT */
/* Child processes end with _exit(), which would drop their counts; the Makefile wraps it. */

void __gcov_dump(void);
[[noreturn]] void __real__exit(int status);
[[noreturn]] void __wrap__exit(int status);

void __wrap__exit(int status)
{
    __gcov_dump();
    __real__exit(status);
}
