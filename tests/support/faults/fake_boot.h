/* SPDX-License-Identifier: MIT */
/*
 * A node that restarts, for tests of faults that end their node: their inject() runs as the init of
 * a PID namespace of its own, which is what reboot(2) ends there, and the next boot has another id.
 */
#ifndef ORDEAL_TESTS_SUPPORT_FAKE_BOOT_H
#define ORDEAL_TESTS_SUPPORT_FAKE_BOOT_H

#include "faults/fault.h"

/* Once, after throwaway_isolate(): a boot id that belongs to the test. */
void fake_boot_begin(void);
/* Inject, see the node end by a restart, boot it. */
void fake_boot_inject(const struct fault *fault, const struct fault_context *context,
                      const json_t *record);

#endif
