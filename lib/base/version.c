/* SPDX-License-Identifier: MIT */
#include "lib/base/version.h"

#ifndef ORDEAL_COMMIT /* the Makefile defines it */
#define ORDEAL_COMMIT "unknown"
#endif

const char ordeal_version[] = ORDEAL_VERSION "+" ORDEAL_COMMIT;
