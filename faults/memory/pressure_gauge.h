/* SPDX-License-Identifier: MIT */
/*
 * What memory.pressure is measured by: counters of the kernel, of one control group or of the whole
 * host. The process that presses reads its gauge a hundred times a second, whoever observes it the
 * same one twice. Each rises with the pressure.
 *
 *     OWNED_GAUGE struct pressure_gauge gauge = {.files = {-1, -1}};
 *     if (pressure_gauge_open(&gauge, MEASURE_SWAP_IN, &group, err) == STATUS_OK) ...
 */
#ifndef ORDEAL_FAULTS_PRESSURE_GAUGE_H
#define ORDEAL_FAULTS_PRESSURE_GAUGE_H

#include <stdint.h>

#include "lib/base/error.h"

enum pressure_measure {
    MEASURE_SWAP_IN,       /* bytes that came back from swap, so far */
    MEASURE_SWAPPED,       /* bytes of PostgreSQL's own memory in swap now; slow to read */
    MEASURE_USAGE,         /* bytes in use now, without the page cache, which the kernel can drop */
    MEASURE_PSI_SOME,      /* seconds in which some task waited for memory, so far */
    MEASURE_PSI_FULL,      /* seconds in which all tasks did */
    MEASURE_AVAILABLE,     /* of the host: bytes available now, negative */
    MEASURE_HOST_SWAP_IN,  /* of the host: bytes that came back from swap, so far */
    MEASURE_OOM_KILLS,     /* processes of the group that the OOM killer took, so far */
    MEASURE_HOST_OOM_KILLS /* of the host: the same, wherever they were */
};

/* A group as the memory controller and as the hierarchy with the pressure know it. */
struct pressure_group {
    const char *memory, *pressure;
    /*
     * A group below that one whose waiting is not to count: that of the fault itself. What both
     * wait for at the same time does not count either, so that too little is told and never too
     * much. NULL: there is none.
     */
    const char *fault;
    const char *data_directory; /* of its server, for MEASURE_SWAPPED */
};

struct pressure_gauge {
    enum pressure_measure measure;
    const char *word; /* that the number stands behind */
    const char *data_directory;
    int files[2]; /* -1: none; the second is what the first is set off against */
};

/* STATUS_UNSUPPORTED with the remedy when this kernel does not count it. */
enum status pressure_gauge_open(struct pressure_gauge *gauge, enum pressure_measure measure,
                                const struct pressure_group *group, struct error *err);
enum status pressure_gauge_read(const struct pressure_gauge *gauge, double *ret_value,
                                struct error *err);
/* Open, read, close. */
enum status pressure_gauge_once(enum pressure_measure measure, const struct pressure_group *group,
                                double *ret_value, struct error *err);
void pressure_gauge_close(struct pressure_gauge *gauge);
#define OWNED_GAUGE __attribute__((cleanup(pressure_gauge_close)))

/* What the group and those above it may use; INT64_MAX: there is no limit. */
struct pressure_limits {
    int64_t memory_bytes;
    int64_t swap_bytes; /* that it can still put there; 0 with a swappiness of 0 */
    int64_t own_bytes;  /* of memory: the limit of the group itself */
};
enum status pressure_limits_read(const struct pressure_group *group,
                                 struct pressure_limits *ret_limits, struct error *err);
/* How much more can be used until the first group above it, or the host, has no memory left. */
enum status pressure_room_above(const struct pressure_group *group, int64_t *ret_bytes,
                                struct error *err);

#endif
