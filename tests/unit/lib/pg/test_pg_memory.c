/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Memory of processes, held against what they were seen to allocate. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/pg/pg_memory.h"
#include "tests/support/suite.h"

enum { MIB = 1024 * 1024, KIB_ERROR = 100 };

/* A child that fills so much memory, of its own and shared with us, and waits; ready when it
 * returns. */
static pid_t child_with(size_t own, char *shared, size_t shared_size)
{
    int ready[2];
    char byte;

    ck_assert_int_eq(pipe(ready), 0);
    pid_t pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0) {
        char *memory =
            mmap(NULL, own + 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (memory == MAP_FAILED)
            _exit(1);
        memset(memory, 1, own);
        memset(shared, 1, shared_size);
        if (write(ready[1], "", 1) == 1)
            pause();
        _exit(1);
    }
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    close(ready[1]);
    return pid;
}

static void end_child(pid_t pid)
{
    kill(pid, SIGKILL);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}

static struct pg_memory memory_of(pid_t pid)
{
    struct pg_memory memory;

    ck_assert(pg_memory_read(pid, &memory));
    return memory;
}

/* What a process has more than another one like it, to a tenth of a MiB. */
START_TEST(more_memory_is_found)
{
    static char nothing[1];
    pid_t small = child_with(0, nothing, 0), large = child_with((size_t) 20 * MIB, nothing, 0);
    struct pg_memory least = memory_of(small), most = memory_of(large);

    ck_assert_int_ge(most.own_kib - least.own_kib, 20 * 1024 - KIB_ERROR);
    ck_assert_int_le(most.own_kib - least.own_kib, 20 * 1024 + KIB_ERROR);
    ck_assert_int_ge(most.page_tables_kib - least.page_tables_kib, 20 * 1024 / 512);
    ck_assert_int_ge(pg_memory_held_kib(&most) - pg_memory_held_kib(&least), 20 * 1024 + 40 - 100);
    end_child(small);
    end_child(large);
}
END_TEST

/* Shared memory counts once in the sum of those who use it, and not as anybody's own. */
START_TEST(shared_memory_counts_once)
{
    size_t size = (size_t) 8 * MIB;
    char *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert_ptr_ne(shared, MAP_FAILED);
    pid_t children[3] = {child_with(0, shared, size), child_with(0, shared, size),
                         child_with(0, shared, 0)};
    struct pg_memory first = memory_of(children[0]), second = memory_of(children[1]);
    struct pg_memory without = memory_of(children[2]);

    ck_assert_int_lt(pg_memory_held_kib(&first) - pg_memory_held_kib(&without), 1024);
    ck_assert_int_ge(first.shared_kib, 4 * 1024 - KIB_ERROR);
    ck_assert_int_le(first.shared_kib, 4 * 1024 + KIB_ERROR);
    pg_memory_add(&first, &second);
    ck_assert_int_ge(first.shared_kib, 8 * 1024 - KIB_ERROR);
    ck_assert_int_le(first.shared_kib, 8 * 1024 + KIB_ERROR);
    for (size_t i = 0; i < 3; i++)
        end_child(children[i]);
    munmap(shared, size);
}
END_TEST

START_TEST(who_has_ended_is_told_apart)
{
    static char nothing[1];
    pid_t child = child_with(0, nothing, 0);
    struct pg_memory memory = memory_of(child);

    kill(child, SIGKILL);
    siginfo_t info;
    ck_assert_int_eq(waitid(P_PID, (id_t) child, &info, WEXITED | WNOWAIT), 0); /* a zombie */
    ck_assert(!pg_memory_read(child, &memory));
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    ck_assert(!pg_memory_read(child, &memory));
}
END_TEST

START_TEST(a_server_that_is_not_there)
{
    struct pg_memory_sum sums[PG_CLASSES];
    struct error err = {0};

    ck_assert_int_eq(pg_memory_survey("/nonexistent/data", sums, &err), STATUS_OK);
    for (int i = 0; i < PG_CLASSES; i++)
        ck_assert_int_eq(sums[i].processes, 0);
}
END_TEST

TEST_MAIN("memory of processes", 20, NULL, NULL, more_memory_is_found, shared_memory_counts_once,
          who_has_ended_is_told_apart, a_server_that_is_not_there)
