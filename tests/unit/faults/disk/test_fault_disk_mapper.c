/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * disk.delay and disk.error on real device-mapper devices, which dmsetup makes, reads and changes
 * as LVM would. Without device-mapper only two refusals are tested; `make vm` has it.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agents/fingerprint/fingerprint.h"
#include "faults/disk/disk_probe.h"
#include "faults/disk/mapper.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/residue/residue.h"
#include "tests/support/commands.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { TICK_MAX_MS = 10 };

/* Two segments, as of a volume that was extended. $LOOP has 655360 sectors. */
#define SEGMENTS "0 1024 linear $LOOP 0\\n1024 654336 linear $LOOP 1024\\n"
#define EXTENDED SEGMENTS "655360 8 linear $LOOP 0\\n"
#define LOAD(table) "printf \"" table "\" | dmsetup reload $NAME"
#define RESUME " && dmsetup resume --nolockfs $NAME"

extern const struct fault fault_disk_delay, fault_disk_error;

static const struct fault *const delay = &fault_disk_delay, *const errors = &fault_disk_error;
static struct disk_volume xfs, ext4;
static const struct fault_volume volumes[] = {{"data", "/tmp/volume-xfs"},
                                              {"wal", "/tmp/volume-ext4"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-mapper", .volume_count = 2, .volumes = volumes};
static struct arena *arena;

/* ---- the devices ---- */

static struct mapper_device device_of(const struct disk_volume *volume)
{
    struct mapper_device device;
    struct stat info;

    ck_assert_int_eq(stat(volume->device, &info), 0);
    ck_assert_int_eq(mapper_read(arena, info.st_rdev, &device, NULL), STATUS_OK);
    return device;
}

/* Sets $NAME and $LOOP for commands, and keeps the table for expect_table(). */
static void choose(const struct disk_volume *volume)
{
    struct mapper_device device = device_of(volume);
    const char *params = json_text(json_array_get(device.live, 0), "params", "");

    setenv("NAME", device.name, 1);
    setenv("LOOP", arena_strndup(arena, params, strcspn(params, " ")), 1);
    must_shell(LOAD(SEGMENTS) RESUME);
}

/* It is live, the device runs, and no other table is loaded. */
static void expect_table(const char *table)
{
    must_shell("[ \"$(dmsetup table $NAME)\" = \"$(printf \"%s\")\" ] && "
               "[ $(dmsetup info -c --noheadings -o attr $NAME) = L--w ]",
               table);
}

static void setup(void)
{
    arena = arena_new();
    setenv("DM_DISABLE_UDEV", "1", 1);
    disk_volume_up(&xfs);
    disk_volume_up(&ext4);
    context.deadline_ns = deadline_in_ms(60000);
    if (mapper_available())
        choose(&xfs);
}

static void teardown(void)
{
    drive_done();
    disk_volume_down(&xfs);
    disk_volume_down(&ext4);
    arena_free(arena);
}

static json_t *prepared(const struct fault *fault, const char *params)
{
    return json_own(arena, drive_prepare(fault, &context, params));
}

static json_t *injected(const struct fault *fault, const char *params)
{
    json_t *record = prepared(fault, params);

    drive_inject(fault, &context, record);
    return record;
}

static void undo(const struct fault *fault, const json_t *record)
{
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}

/* ---- what is refused ---- */

static void expect_status(enum status status, const struct error *err, enum status wanted,
                          const char *word)
{
    ck_assert_int_eq(status, wanted);
    ck_assert_msg(strstr(err->message, word) != NULL, "%s", err->message);
}

static void expect_refused(enum status wanted, const char *word)
{
    OWNED_JSON json_t *params = drive_params(delay, "{'delay': 10}");
    struct error err = {0};

    expect_status(fault_call_supported(delay, &context, params, &err), &err, wanted, word);
}

START_TEST(without_a_layer_the_hint_names_the_alternatives)
{
    OWNED_JSON json_t *params = drive_params(errors, "{}");
    struct error err = {0};

    disk_volume_down(&xfs);
    xfs.layered = false;
    disk_volume_up(&xfs);
    expect_status(fault_call_supported(errors, &context, params, &err), &err, STATUS_UNSUPPORTED,
                  "has no device-mapper layer");
    ck_assert(strstr(err.hint, "disk.limit") != NULL && strstr(err.hint, "dmsetup create") != NULL);
}
END_TEST

/* The default is in the superblock, so mountinfo does not show it. */
START_TEST(an_ext4_that_would_panic_is_refused)
{
    OWNED_JSON json_t *params = drive_params(errors, "{'volume': 'wal'}");
    struct error err = {0};

    disk_volume_down(&ext4);
    must_shell("tune2fs -e panic %s", ext4.image);
    disk_volume_up(&ext4);
    enum status status = fault_call_supported(errors, &context, params, &err);
    disk_volume_down(&ext4);
    must_shell("tune2fs -e continue %s", ext4.image);
    expect_status(status, &err, STATUS_UNSUPPORTED, "errors=panic");
}
END_TEST

START_TEST(a_device_that_cannot_be_used_is_refused)
{
    must_shell(LOAD(SEGMENTS));
    expect_refused(STATUS_REFUSED, "inactive table");
    must_shell("dmsetup clear $NAME && dmsetup suspend --nolockfs $NAME");
    expect_refused(STATUS_REFUSED, "is suspended");
    must_shell(LOAD("0 655360 striped 1 8 $LOOP 0") RESUME);
    expect_refused(STATUS_UNSUPPORTED, "target striped");
    ck_assert_ptr_null(json_object_get(json_array_get(device_of(&xfs).live, 0), "params"));
    must_shell(LOAD(SEGMENTS) RESUME "; cd /tmp/volume-xfs && head -c 1M /dev/zero >swap && "
                                     "chmod 600 swap && mkswap swap && swapon swap");
    expect_refused(STATUS_UNSUPPORTED, "swap file");
    must_shell("swapoff /tmp/volume-xfs/swap");
}
END_TEST

/* ---- disk.delay ---- */

static double fastest_ms(const json_t *record, enum disk_operation operation)
{
    int64_t fastest_ns = INT64_MAX, latency_ns = 0;

    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(disk_probe(json_text(record, "device", ""), json_text(record, "path", ""),
                                    operation, &latency_ns),
                         0);
        fastest_ns = latency_ns < fastest_ns ? latency_ns : fastest_ns;
    }
    return (double) fastest_ns / NS_PER_MS;
}

START_TEST(only_the_chosen_operations_are_delayed)
{
    for (enum disk_operation chosen = 0; chosen < DISK_OPERATIONS; chosen++) {
        json_t *record = injected(delay, arena_printf(arena, "{'delay': 200, 'operations': '%s'}",
                                                      disk_operation_name(chosen)));
        drive_expect(delay, &context, record, EFFECT_ACTIVE);
        for (enum disk_operation other = 0; other < DISK_OPERATIONS; other++)
            ck_assert_msg((fastest_ms(record, other) >= 200 - TICK_MAX_MS) == (other == chosen),
                          "%s, while %s are delayed", disk_operation_name(other),
                          disk_operation_name(chosen));
        undo(delay, record);
        ck_assert_double_lt(fastest_ms(record, chosen), 100);
        expect_table(SEGMENTS);
    }
}
END_TEST

START_TEST(short_and_long_delays_are_measured)
{
    static const int delays_ms[] = {1, 5, 20, 200, 2000};

    for (size_t i = 0; i < countof(delays_ms); i++) {
        json_t *record =
            injected(delay, arena_printf(arena, "{'volume': 'wal', 'delay': %d}", delays_ms[i]));
        drive_expect(delay, &context, record, EFFECT_ACTIVE);
        ck_assert(drive_knows("read_latency_ms") && drive_knows("write_latency_ms") &&
                  drive_knows("flush_latency_ms"));
        printf("summary: %s\n", drive_text());
        undo(delay, record);
    }
}
END_TEST

START_TEST(a_table_that_delays_nothing_is_no_effect)
{
    json_t *record = injected(delay, "{'delay': 500}");

    must_shell(LOAD("0 1024 delay $LOOP 0 0\\n1024 654336 delay $LOOP 1024 0\\n") RESUME);
    drive_expect(delay, &context, record, EFFECT_PARTIAL);
    undo(delay, record);
}
END_TEST

/* ---- crashes and other programs ---- */

#define DELAYED "0 1024 delay $LOOP 0 9\\n1024 654336 delay $LOOP 1024 9\\n"

START_TEST(every_unfinished_state_is_undone)
{
    static const char *const states[] = {LOAD(DELAYED), LOAD(DELAYED) RESUME " && " LOAD(SEGMENTS),
                                         "dmsetup suspend --nolockfs $NAME",
                                         LOAD(DELAYED) RESUME " && dmsetup suspend $NAME"};
    json_t *record = prepared(delay, "{'delay': 9}");

    for (size_t i = 0; i < countof(states); i++) {
        must_shell("%s", states[i]);
        drive_expect(delay, &context, record, i == 1 ? EFFECT_ACTIVE : EFFECT_PARTIAL);
        undo(delay, record);
        expect_table(SEGMENTS);
    }
}
END_TEST

START_TEST(a_volume_that_was_extended_keeps_its_table)
{
    json_t *record = injected(delay, "{'delay': 9}");
    struct error err = {0};

    must_shell(LOAD(EXTENDED));
    expect_status(fault_call_undo(delay, &context, record, &err), &err, STATUS_CONFLICT,
                  "inactive table");
    must_shell("true" RESUME);
    drive_expect(delay, &context, record, EFFECT_ABSENT);
    undo(delay, record);
    expect_status(fault_call_inject(delay, &context, record, &err), &err, STATUS_CONFLICT,
                  "has changed");
    expect_table(EXTENDED);
}
END_TEST

START_TEST(a_changed_table_with_the_target_is_reported)
{
    json_t *record = injected(delay, "{'delay': 9}");
    struct error err = {0};

    must_shell(LOAD(DELAYED "655360 8 linear $LOOP 0\\n") RESUME);
    drive_expect(delay, &context, record, EFFECT_PARTIAL);
    expect_status(fault_call_undo(delay, &context, record, &err), &err, STATUS_CONFLICT,
                  "changed the table");
    expect_table(DELAYED "655360 8 linear $LOOP 0\\n");
}
END_TEST

START_TEST(a_record_of_another_boot_or_device_changes_nothing)
{
    static const char *const members[] = {"boot_id", "uuid"};
    json_t *record = prepared(delay, "{'delay': 9}");

    must_shell(LOAD(DELAYED) RESUME);
    for (size_t i = 0; i < countof(members); i++) {
        json_t *other = json_own(arena, json_deep_copy(record));
        json_object_set_new(other, members[i], json_string("another"));
        undo(delay, other);
        expect_table(DELAYED);
    }
}
END_TEST

/* ---- disk.error ---- */

/* Returns 0, or the errno. */
static int write_synced(const struct disk_volume *volume, const char *name)
{
    OWNED_FD int fd = open(arena_printf(arena, "%s/%s", volume->path, name),
                           O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    return fd >= 0 && write(fd, "text", 4) == 4 && fsync(fd) == 0 ? 0 : errno;
}

/* "lost" is in the page cache only, even if the file system survives the error. */
static void fail_and_recover(const struct disk_volume *volume, const char *params, int read_error)
{
    int64_t latency_ns = 0;

    choose(volume);
    must_shell("rm -f %s/kept %s/lost", volume->path, volume->path);
    ck_assert_int_eq(write_synced(volume, "kept"), 0);
    json_t *record = injected(errors, params);
    drive_expect(errors, &context, record, EFFECT_ACTIVE);
    ck_assert_int_ne(write_synced(volume, "lost"), 0);
    ck_assert_int_eq(disk_probe(json_text(record, "device", ""), json_text(record, "path", ""),
                                DISK_READ, &latency_ns),
                     read_error);
    drive_expect(errors, &context, record, EFFECT_ACTIVE);
    undo(errors, record);
    expect_table(SEGMENTS);
    must_shell("cd %s && grep -q text kept && [ ! -e lost ]", volume->path);
    ck_assert_int_eq(write_synced(volume, "new"), 0);
}

START_TEST(what_was_synced_survives_the_errors)
{
    fail_and_recover(&xfs, "{}", 0);
    fail_and_recover(&ext4, "{'volume': 'wal'}", 0);
    fail_and_recover(&xfs, "{'operations': 'all'}", EIO);
    fail_and_recover(&ext4, "{'volume': 'wal', 'operations': 'all'}", EIO);
}
END_TEST

START_TEST(only_reads_fail_where_the_kernel_can_do_that)
{
    OWNED_JSON json_t *params = drive_params(errors, "{'operations': 'reads'}");
    struct error err = {0};
    enum status status = fault_call_supported(errors, &context, params, &err);
    int64_t latency_ns = 0;

    if (status != STATUS_OK) {
        expect_status(status, &err, STATUS_UNSUPPORTED, "Linux 6.4");
        return;
    }
    json_t *record = injected(errors, "{'operations': 'reads'}");
    drive_expect(errors, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(disk_probe(json_text(record, "device", ""), json_text(record, "path", ""),
                                DISK_FLUSH, &latency_ns),
                     0);
    undo(errors, record);
    expect_table(SEGMENTS);
}
END_TEST

START_TEST(a_read_only_ext4_is_recovered_after_another_program_ended_the_errors)
{
    choose(&ext4);
    json_t *record = injected(errors, "{'volume': 'wal'}");

    must_shell("cd /tmp/volume-ext4 && mkdir unsynced && ! sync . && ! mkdir refused");
    must_shell(LOAD(EXTENDED) RESUME);
    drive_expect(errors, &context, record, EFFECT_PARTIAL);
    undo(errors, record);
    expect_table(EXTENDED);
    ck_assert_int_eq(write_synced(&ext4, "new"), 0);
}
END_TEST

/* ---- leftovers ---- */

static json_t *fingerprint(void)
{
    struct session session = {.volumes = json_own(arena, json_pack("{s:s}", "data", xfs.path))};
    json_t *result = json_own(arena, json_object());

    ck_assert_int_eq(fingerprint_volumes(&(struct method_call){.session = &session}, result, NULL),
                     STATUS_OK);
    return result;
}

static json_t *differences(const json_t *before)
{
    static const struct topology topology;

    return json_own(arena, residue_differences(&(struct residue_question){
                               .before = before, .after = fingerprint(), .topology = &topology}));
}

START_TEST(leftovers_are_found_and_their_remedies_work)
{
    static const char *const states[][2] = {
        {LOAD(DELAYED) RESUME, "running, target delay"},
        {LOAD(DELAYED), "inactive table"},
        {"dmsetup suspend --nolockfs $NAME", "suspended"},
        {"fsfreeze --freeze $(findmnt -fno TARGET $(dmsetup info -c --noheadings -o major,minor "
         "$NAME)) && dmsetup suspend --nolockfs "
         "$NAME",
         "suspended"},
    };
    const json_t *before = fingerprint();

    for (size_t i = 0; i < countof(states); i++) {
        must_shell("%s", states[i][0]);
        const json_t *found = json_array_get(differences(before), 0);
        ck_assert_str_eq(json_text(found, "after", ""), states[i][1]);
        must_shell("%s", json_text(found, "remedy", "false"));
        expect_table(SEGMENTS);
    }
    must_shell(LOAD(EXTENDED) RESUME);
    ck_assert_uint_eq(json_array_size(differences(before)), 0);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {
        without_a_layer_the_hint_names_the_alternatives,
        an_ext4_that_would_panic_is_refused,
        a_device_that_cannot_be_used_is_refused,
        only_the_chosen_operations_are_delayed,
        short_and_long_delays_are_measured,
        a_table_that_delays_nothing_is_no_effect,
        every_unfinished_state_is_undone,
        a_volume_that_was_extended_keeps_its_table,
        a_changed_table_with_the_target_is_reported,
        a_record_of_another_boot_or_device_changes_nothing,
        what_was_synced_survives_the_errors,
        only_reads_fail_where_the_kernel_can_do_that,
        a_read_only_ext4_is_recovered_after_another_program_ended_the_errors,
        leftovers_are_found_and_their_remedies_work};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
        xfs.layered = ext4.layered = true;
    }
    if (why == NULL && !mapper_available())
        printf("not run: this kernel has no device-mapper\n");
    return run_suite_unless(why, "disk.delay and disk.error", 120, setup, teardown, tests,
                            mapper_available() ? countof(tests) : 2);
}
