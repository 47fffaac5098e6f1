/* SPDX-License-Identifier: MIT */
/* The parts of a certificate, and which of them a scenario aims at and a run has tested. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_PARTS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_PARTS_H

#include <stdint.h>

#include "orchestrator/result/result.h"
#include "orchestrator/scenario/scenario.h"

/* A set of conditions has these bits and those of enum fault_condition. */
enum : uint64_t {
    TESTS_NODE_LOSS = UINT64_C(1) << 16,
    TESTS_ARCHIVE = UINT64_C(1) << 17,
    TESTS_RESTORE = UINT64_C(1) << 18,
    TESTS_WORST_RESTART = UINT64_C(1)
                          << 19, /* after an OOM kill; a failover need not replay that WAL */
    TESTS_WORST_LOSS = UINT64_C(1) << 20,
    TESTS_WORST_MOMENT = TESTS_WORST_RESTART | TESTS_WORST_LOSS,
    TESTS_DRIVE_STALL = UINT64_C(1) << 21,
    TESTS_HUNG_DRIVE = UINT64_C(1) << 22,
    TESTS_FLUSHES = UINT64_C(1) << 23,
    TESTS_WAL_DRIVE = UINT64_C(1) << 24,
    TESTS_CLUSTER_BACKUP = UINT64_C(1) << 25,
    TESTS_ZONE = UINT64_C(1) << 26,
    TESTS_LOST_DRIVE = UINT64_C(1) << 27,
    TESTS_FLAPPING = UINT64_C(1) << 28,
    TESTS_PROXY = UINT64_C(1) << 29,
    TESTS_DRIVE = CAUSES_DRIVE_FAILURE | TESTS_DRIVE_STALL | TESTS_HUNG_DRIVE,
    /* The checks of the archive judge these, and the other checks all others: */
    TESTS_OF_ARCHIVE = TESTS_ARCHIVE | TESTS_RESTORE | TESTS_CLUSTER_BACKUP,
    /* Required only by a profile that aims at them: */
    TESTS_ON_REQUEST = TESTS_WORST_MOMENT | TESTS_DRIVE | TESTS_FLUSHES,
    /* The same, and then only where they can be tested: */
    TESTS_WHERE_POSSIBLE = TESTS_WAL_DRIVE | TESTS_CLUSTER_BACKUP | TESTS_ZONE | TESTS_LOST_DRIVE |
                           TESTS_FLAPPING | TESTS_PROXY,
};

struct certificate_part {
    const char *name, *title; /* a NULL name ends the table */
    uint64_t conditions;      /* all of them must have been tested, in one run or several */
    const char *needs;        /* completes "no scenario ..." */
};

const struct certificate_part *certificate_parts(void);
/* What it would test if all its faults took effect and all its checks decided. */
uint64_t parts_aimed_at(const struct scenario *scenario);
/* Keeps the step from causing one of these conditions on a host without swap. */
void parts_waive(struct step *step, uint64_t conditions);
/* Was the fault's node the primary when it began? */
bool parts_hit_primary(const struct result *result, const struct injected *fault);
/* What it did test: the failure happened, and its own checks passed or failed. */
uint64_t parts_tested_by(const struct result *result);
/* The conditions whose own checks it has passed, whatever its other checks say. */
uint64_t parts_passed_by(const struct result *result);
/* What qualifies the parts that it has `tested`, or NULL. */
const char *parts_note(struct arena *arena, const struct result *result, uint64_t tested);
/* Did writes have to wait for the end of a fault that it has `tested` and passed? */
bool parts_imposed_outage(const struct result *result, uint64_t tested);

#endif
