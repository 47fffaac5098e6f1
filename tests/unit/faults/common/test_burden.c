/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The process that a fault puts on a node: what it keeps of its starter, and that nothing of it is
 * left, whoever dies when.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/process.h"
#include "tests/support/suite.h"

enum { LIMIT_MS = 5000, BEGAN = 5, DEATH_STEP_NS = 50000 };

static char home[64], uid[40];
static struct fault_context context;
static struct burden *burden;

/* The test stands in a group of its own, as an agent does; a burden for the node goes beside it. */
static void setup(void)
{
    char group[96];
    struct error err;

    snprintf(home, sizeof home, "ordeal-test-%d", (int) getpid());
    snprintf(group, sizeof group, "%s/agent", home);
    snprintf(uid, sizeof uid, "b%d", (int) getpid());
    context = (struct fault_context){
        .node = "n1", .uid = uid, .deadline_ns = INT64_MAX, .arena = arena_new()};
    burden = arena_alloc(context.arena, sizeof *burden);
    ck_assert_int_eq(cgroup_create(group, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_join(group, getpid(), NULL), STATUS_OK);
    ck_assert_int_eq(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    ck_assert_msg(burden_record(&context, BURDEN_NODE, burden, &err) == STATUS_OK, "%s",
                  err.message);
}

static void teardown(void)
{
    static const char *const controllers[] = {"freezer", "memory", "cpu", "blkio", "unified"};

    arena_free(context.arena);
    for (size_t i = 0; i < countof(controllers); i++)
        if (cgroup_has(controllers[i]))
            ck_assert_int_eq(cgroup_join_in(controllers[i], "", getpid(), NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_remove(home, deadline_in_ms(LIMIT_MS), NULL), STATUS_OK);
}

static int count_for_ever(void *argument, struct burden_board *board)
{
    int64_t step = *(int *) argument;

    for (;;) {
        atomic_fetch_add(&board->numbers[1], step);
        poll(NULL, 0, 1);
    }
    return 0;
}

static size_t member_count(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;

    ck_assert_int_eq(burden_members(arena, burden, &pids, &count, NULL), STATUS_OK);
    return count;
}

/* Everybody that this test has as a child, orphans included, has ended. */
static void must_be_alone(void)
{
    int64_t deadline_ns = deadline_in_ms(LIMIT_MS);
    pid_t ended = 0;

    while ((ended = waitpid(-1, NULL, WNOHANG)) >= 0 || errno != ECHILD) {
        ck_assert_msg(!deadline_passed(deadline_ns), "a process outlived its undo");
        if (ended == 0)
            poll(NULL, 0, 1);
    }
}

static void start(int *step)
{
    struct error err;

    ck_assert_msg(burden_start(burden, "test", count_for_ever, step, deadline_in_ms(LIMIT_MS),
                               &err) == STATUS_OK,
                  "%s", err.message);
}

static void end(void)
{
    struct error err;

    ck_assert_msg(burden_end(burden, deadline_in_ms(LIMIT_MS), &err) == STATUS_OK, "%s",
                  err.message);
}

START_TEST(its_numbers_are_read_from_the_record_alone)
{
    int64_t first[BURDEN_NUMBERS], later[BURDEN_NUMBERS] = {0}, deadline_ns = 0;
    int step = 7;
    struct error err;

    ck_assert_int_eq(burden_read_board(burden, first, &err), STATUS_NOT_FOUND);
    start(&step);
    ck_assert_uint_eq(member_count(), 1);
    ck_assert_int_eq(burden_read_board(burden, first, NULL), STATUS_OK);
    deadline_ns = deadline_in_ms(LIMIT_MS);
    while (later[1] <= first[1] && !deadline_passed(deadline_ns))
        ck_assert_int_eq(burden_read_board(burden, later, NULL), STATUS_OK);
    ck_assert_int_gt(later[1], first[1]);
    ck_assert_int_eq(later[1] % 7, 0);
    end();
    ck_assert_int_eq(burden_read_board(burden, first, &err), STATUS_NOT_FOUND);
    must_be_alone();
}
END_TEST

static size_t descriptors_of(pid_t pid)
{
    char path[48];
    size_t count = 0;

    snprintf(path, sizeof path, "/proc/%d/fd", (int) pid);
    OWNED_DIR DIR *folder = opendir(path);
    ck_assert_ptr_nonnull(folder);
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder))
        count += entry->d_name[0] != '.';
    return count;
}

static void read_own(pid_t pid, const char *file, char *text, size_t size)
{
    char path[48];

    snprintf(path, sizeof path, "/proc/%d/%s", (int) pid, file);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = read(fd, text, size - 1);
    ck_assert_int_ge(length, 0);
    text[length] = '\0';
}

START_TEST(it_keeps_nothing_of_its_starter)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int inherited = open("/dev/null", O_RDONLY); /* as a careless library leaves it */
    OWNED_FD int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    char text[256];
    pid_t *pids = NULL;
    size_t count = 0;
    int step = 1;

    ck_assert_int_ge(inherited, 0);
    ck_assert_int_eq(write(score, "300", 3), 3);
    start(&step);
    ck_assert_int_eq(burden_members(arena, burden, &pids, &count, NULL), STATUS_OK);
    ck_assert_uint_eq(count, 1);
    read_own(pids[0], "oom_score_adj", text, sizeof text);
    ck_assert_str_eq(text, "0\n");
    read_own(pids[0], "cmdline", text, sizeof text);
    ck_assert_msg(strncmp(text, "ordeal test", strlen(text)) == 0, "%s", text);
    ck_assert_int_ne(getsid(pids[0]), getsid(0));
    /* null three times, and its board; the pipe to its starter is closed right after its report */
    for (int64_t deadline_ns = deadline_in_ms(LIMIT_MS); descriptors_of(pids[0]) != 4;)
        ck_assert_msg(!deadline_passed(deadline_ns), "%zu descriptors", descriptors_of(pids[0]));
    end();
    must_be_alone();
}
END_TEST

START_TEST(what_never_began_ends_and_what_ended_ends_again)
{
    int step = 1;

    end();
    start(&step);
    end();
    ck_assert_uint_eq(member_count(), 0);
    end();
    must_be_alone();
}
END_TEST

static int multiply(void *argument, struct burden_board *board)
{
    while (fork() >= 0 && atomic_fetch_add(&board->numbers[0], 1) < 20)
        continue;
    return count_for_ever(argument, board);
}

START_TEST(its_children_end_with_it)
{
    int64_t numbers[BURDEN_NUMBERS] = {0}, deadline_ns = deadline_in_ms(LIMIT_MS);
    int step = 1;

    ck_assert_int_eq(burden_start(burden, "test", multiply, &step, deadline_ns, NULL), STATUS_OK);
    while (numbers[0] < 20 && !deadline_passed(deadline_ns))
        ck_assert_int_eq(burden_read_board(burden, numbers, NULL), STATUS_OK);
    ck_assert_uint_gt(member_count(), 4);
    end();
    must_be_alone();
}
END_TEST

static int start_as_job(void *argument)
{
    return burden_start(burden, "test", count_for_ever, argument, INT64_MAX, NULL) == STATUS_OK ? 0
                                                                                                : 1;
}

/* What the guardian does to a job: kill it, see its death, undo. True: it had come to its end. */
static bool die_after(int64_t pause_ns)
{
    struct timespec pause = {.tv_nsec = (long) pause_ns};
    struct process job = {.pidfd = -1};
    int step = 1;

    ck_assert_int_eq(process_fork(start_as_job, &step, &job, NULL), STATUS_OK);
    nanosleep(&pause, NULL); /* the moment of death is what is tested */
    kill(job.pid, SIGKILL);
    struct pollfd gone = {.fd = job.pidfd, .events = POLLIN};
    ck_assert_int_eq(poll(&gone, 1, LIMIT_MS), 1);
    bool began = member_count() > 0;
    end();
    must_be_alone();
    close(job.pidfd);
    return began;
}

/*
 * Each death comes a little later than the one before, from before the birth of the burden until
 * some were in their group.
 */
START_TEST(a_job_that_dies_at_any_moment_leaves_nobody)
{
    int64_t deadline_ns = deadline_in_ms(10 * LIMIT_MS);
    int began = 0, deaths = 0;

    for (; began < BEGAN; deaths++) {
        ck_assert_msg(!deadline_passed(deadline_ns), "%d of %d began", began, deaths);
        began += die_after((int64_t) deaths * DEATH_STEP_NS);
    }
    ck_assert_int_gt(deaths, BEGAN);
}
END_TEST

TEST_MAIN("burden", 60, setup, teardown, its_numbers_are_read_from_the_record_alone,
          it_keeps_nothing_of_its_starter, what_never_began_ends_and_what_ended_ends_again,
          its_children_end_with_it, a_job_that_dies_at_any_moment_leaves_nobody)
