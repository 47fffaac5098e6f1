/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <check.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "tests/support/faults/fake_boot.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_node_reboot;

static const struct fault *const fault = &fault_node_reboot;
static const struct fault_context context = {
    .node = "n1", .uid = "test-reboot", .data_directory = "/tmp", .database_port = 5432};

START_TEST(the_next_boot_tells)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    fake_boot_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "n1 has rebooted"));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
}
END_TEST

/* Without the right to do it the node runs on, and the injection says so. */
START_TEST(a_node_that_may_not_restart)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct rights[2];
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    ck_assert_int_eq(syscall(SYS_capget, &header, rights), 0);
    rights[0].effective &= ~(1U << CAP_SYS_BOOT); /* of this test's own process */
    ck_assert_int_eq(syscall(SYS_capset, &header, rights), 0);
    ck_assert_int_eq(fault_call_supported(fault, &context, params, &err), STATUS_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr(err.message, "CAP_SYS_BOOT"));
    ck_assert_int_ne(fault_call_inject(fault, &context, record, &err), STATUS_OK);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* ---- by sysrq: never the kernel's own trigger, which is the host's ---- */

START_TEST(the_machine_is_not_ours)
{
    drive_expect_unsupported(fault, &context, "{'method': 'sysrq'}", "whole host");
}
END_TEST

START_TEST(sysrq_is_given_its_letter)
{
    struct fault_context machine = context;
    struct error err = {0};
    char letters[8] = "";

    machine.sysrq = "/tmp/sysrq-trigger";
    drive_expect_unsupported(fault, &machine, "{'method': 'sysrq'}",
                             "this kernel does not provide it");
    OWNED_FD int trigger = open(machine.sysrq, O_RDONLY | O_CREAT | O_CLOEXEC, 0200);
    OWNED_JSON json_t *record = drive_prepare(fault, &machine, "{'method': 'sysrq'}");
    ck_assert_int_eq(read(trigger, letters, sizeof letters), 0);
    machine.deadline_ns = deadline_in_ms(50);
    ck_assert_int_eq(fault_call_inject(fault, &machine, record, &err), STATUS_TIMEOUT);
    ck_assert_int_eq(read(trigger, letters, sizeof letters - 1), 1);
    ck_assert_str_eq(letters, "b");
    drive_expect(fault, &machine, record, EFFECT_ABSENT);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {the_next_boot_tells, a_node_that_may_not_restart,
                                  the_machine_is_not_ours, sysrq_is_given_its_letter};

    if (why == NULL)
        fake_boot_begin();
    return run_suite_unless(why, "fault node.reboot", 60, NULL, drive_done, tests, 4);
}
