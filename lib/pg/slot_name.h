/* SPDX-License-Identifier: MIT */
/* The name of a standby's replication slot. */
#ifndef ORDEAL_LIB_SLOT_NAME_H
#define ORDEAL_LIB_SLOT_NAME_H

#include "lib/base/arena.h"

/*
 * Patroni's rule, which Ordeal's runbook follows too: the application name in lower case, `-` and
 * `.` as `_`, any other character that a slot name cannot have as `u` and its decimal code in four
 * digits, cut to 63 characters. The application name is ASCII.
 */
char *slot_name_of(struct arena *arena, const char *application_name);

#endif
