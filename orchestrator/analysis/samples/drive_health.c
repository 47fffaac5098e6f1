/* SPDX-License-Identifier: MIT */
/*
 * A state, such as a critical warning, counts in any reading. A counter is compared with the
 * drive's first reading in a run, and otherwise with 0. Only a fault that acts on a controller
 * excuses anything: the others act above the driver.
 */
#include "orchestrator/analysis/samples/drive_health.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/data/list.h"

#define WARNING_PREFIX "drive health of "

struct evaluation {
    struct arena *arena;
    bool in_run;
    struct drive_findings findings;
    LIST_OF(struct sample_drive) firsts; /* the first reading of each drive */
    struct opt_int message_us;           /* of the kernel's message in the previous sample */
};

static void add(struct evaluation *self, struct drive_finding finding)
{
    EACH (earlier, self->findings) {
        if (strcmp(earlier->subject, finding.subject) == 0) {
            *earlier = finding;
            return;
        }
    }
    *LIST_ADD(self->arena, self->findings) = finding;
}

static void add_problem(struct evaluation *self, const char *text)
{
    add(self, (struct drive_finding){text, text, true});
}

static void add_unknown(struct evaluation *self, const char *text)
{
    add(self, (struct drive_finding){text, text, false});
}

/* ---- the health log ---- */

static void check_warning(struct evaluation *self, const struct sample_drive *drive)
{
    static const char *const bits[] = {"its spare capacity is below the threshold",
                                       "its temperature is out of range",
                                       "its reliability is degraded",
                                       "its media are read-only",
                                       "its power-loss protection has failed",
                                       "its persistent memory region is read-only",
                                       "bit 6",
                                       "bit 7"};

    for (size_t i = 0; i < countof(bits); i++)
        if ((drive->critical_warning.value >> i & 1) != 0)
            add_problem(self, arena_printf(self->arena, "%s reports a critical warning: %s",
                                           drive->name, bits[i]));
}

/* A drive need not set a critical warning at the end of its rated life. */
static void check_wear(struct evaluation *self, const struct sample_drive *drive)
{
    if (drive->percentage_used.value < 100)
        return;
    const char *text = arena_printf(self->arena, "%s has used %" PRId64 "%% of its rated endurance",
                                    drive->name, drive->percentage_used.value);
    add(self,
        (struct drive_finding){arena_printf(self->arena, "%s wear", drive->name), text, true});
}

static void check_counter(struct evaluation *self, const char *name, struct opt_int first,
                          struct opt_int now, const char *unit, const char *what)
{
    if (first.value < 0 || now.value <= first.value || (self->in_run && !first.known))
        return;
    int64_t count = now.value - first.value;
    const char *text =
        arena_printf(self->arena, "%s had %" PRId64 " %s%s%s %s", name, count, unit,
                     count == 1 ? "" : "s", what, self->in_run ? "during the test" : "in its life");
    add(self, (struct drive_finding){arena_printf(self->arena, "%s %s", name, unit), text, true});
}

/* Names may change at a reboot, and virtual drives may share a serial number or have none. */
static const struct sample_drive *first_reading(const struct evaluation *self, size_t count,
                                                const struct sample_drive *drive)
{
    const struct sample_drive *renamed = NULL;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(self->firsts.items[i].serial, drive->serial) != 0)
            continue;
        if (strcmp(self->firsts.items[i].name, drive->name) == 0)
            return &self->firsts.items[i];
        renamed = drive->serial[0] != '\0' ? &self->firsts.items[i] : NULL;
    }
    return renamed;
}

/* `known`: how many drives the earlier samples had. */
static void check_counters(struct evaluation *self, size_t known, struct sample_drive drive)
{
    static const struct sample_drive unused = {0};

    drive.serial = drive.serial != NULL ? drive.serial : "";
    const struct sample_drive *first = self->in_run ? first_reading(self, known, &drive) : &unused;
    if (first == NULL) {
        drive.name = arena_strdup(self->arena, drive.name);
        drive.serial = arena_strdup(self->arena, drive.serial);
        *LIST_ADD(self->arena, self->firsts) = drive;
        return;
    }
    check_counter(self, drive.name, first->media_errors, drive.media_errors, "media error", "");
    check_counter(self, drive.name, first->throttled_s, drive.throttled_s, "second",
                  " of thermal throttling");
    check_counter(self, drive.name, first->hot_minutes, drive.hot_minutes, "minute",
                  " above its warning temperature");
}

static void check_logs(struct evaluation *self, const struct nvme_sample *sample)
{
    size_t known = self->firsts.count;

    EACH (drive, sample->drives) {
        check_warning(self, drive);
        check_wear(self, drive);
        if (drive->media_errors.known)
            check_counters(self, known, *drive);
    }
}

/* ---- what the removal of a drive also causes ---- */

static void check_array(struct evaluation *self, const struct sample_array *array)
{
    if (strcmp(array->state, "broken") == 0)
        add_problem(self, arena_printf(self->arena, "the array %s is broken", array->name));
    else if (array->degraded > 0)
        add_problem(self,
                    arena_printf(self->arena,
                                 "the array %s is degraded: it lacks %" PRId64 " of its members",
                                 array->name, array->degraded));
    else if (array->state[0] == '\0')
        add_unknown(self, arena_printf(self->arena, "could not read the state of %s", array->name));
    else if (array->sync_action == NULL)
        add_unknown(self, "a resync of an array shows only with an agent newer than 1.1");
    else if (array->sync_action[0] != '\0' && strcmp(array->sync_action, "idle") != 0)
        add_problem(self, arena_printf(self->arena,
                                       "the array %s is not idle (%s), which can slow its I/O",
                                       array->name, array->sync_action));
}

static void check_message(struct evaluation *self, const struct nvme_message *message)
{
    bool is_new = self->message_us.known && self->message_us.value != message->us;

    if (message->text[0] == '\0' || (self->in_run && !is_new))
        return;
    const char *text = arena_printf(
        self->arena, "the kernel logged an error or reset %" PRId64 " s after boot: %s",
        message->us / 1000000, message->text);
    add(self, (struct drive_finding){"kernel", text, true});
}

static void check_host(struct evaluation *self, const struct nvme_sample *sample)
{
    EACH (array, sample->arrays)
        check_array(self, array);
    if (sample->kernel != NULL)
        check_message(self, sample->kernel);
    if (sample->unknown != NULL)
        add_unknown(self, arena_strdup(self->arena, sample->unknown));
    EACH (drive, sample->drives) {
        if (drive->failure.known)
            add_unknown(self, arena_printf(self->arena, "could not read the health log of %s: %s",
                                           drive->name, strerror((int) drive->failure.value)));
        else if (!drive->throttled_s.known)
            add_unknown(self, "it needs an agent newer than 1.0; run `ordeal deploy`");
        else if (sample->kernel == NULL)
            add_unknown(self, "could not read the kernel's log, /dev/kmsg");
    }
}

struct drive_findings drive_health_now(struct arena *arena, const struct nvme_sample *sample)
{
    struct evaluation self = {.arena = arena};

    check_logs(&self, sample);
    check_host(&self, sample);
    return self.findings;
}

/* ---- a run ---- */

/* Did a fault act on a controller of the node at some time in that interval? */
static bool is_excused(const struct analysis *analysis, const char *node, int64_t from_ns,
                       int64_t to_ns)
{
    EACH (injected, analysis->faults) {
        const struct fault *fault = fault_find(injected->fault);

        if (fault != NULL && (fault->needs & NEEDS_NVME) != 0 && injected->placed &&
            strcmp(injected->node, node) == 0 && injected->f0_ns <= to_ns &&
            (injected->undone_ns == 0 || injected->undone_ns >= from_ns))
            return true;
    }
    return false;
}

struct drive_findings drive_health_in_run(struct analysis *analysis, const char *node)
{
    struct evaluation self = {.arena = analysis->arena, .in_run = true};
    struct record_stream *stream = samples_stream(analysis, node, "nvme");

    RECORD_EACH (analysis->record, samples_missing, missing)
        if (strcmp(missing->node, node) == 0 &&
            (strstr(missing->file, "-nvme.") != NULL ||
             (stream == NULL && strcmp(missing->file, "all") == 0)))
            add_unknown(&self, missing->text);
    if (stream == NULL)
        return self.findings;
    struct sample_cursor at = samples_in(stream, (struct sample_range){INT64_MIN, INT64_MAX, 0});
    for (int64_t previous_ns = INT64_MIN; samples_next(&at); previous_ns = at.ns) {
        check_logs(&self, at.nvme);
        if (!is_excused(analysis, node, previous_ns, at.ns))
            check_host(&self, at.nvme);
        if (at.nvme->kernel != NULL)
            self.message_us = (struct opt_int) KNOWN(at.nvme->kernel->us);
    }
    if (at.problem != NULL)
        add_unknown(&self, at.problem);
    else if (stream->ends_early && RECORD_LAST(analysis->record, load_end) != NULL)
        add_unknown(&self, "its samples end before the load does");
    return self.findings;
}

const char *drive_warning(struct arena *arena, const char *node, bool checked, const char *text)
{
    return arena_printf(arena, WARNING_PREFIX "%s%s: %s", node, checked ? "" : " is unknown", text);
}

bool is_drive_warning(const char *warning)
{
    return strncmp(warning, WARNING_PREFIX, strlen(WARNING_PREFIX)) == 0;
}
