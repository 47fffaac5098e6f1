/* SPDX-License-Identifier: MIT */
/* Read-ahead for loops over a mapped ledger: the hardware's prefetch stays within a page. */
#ifndef ORDEAL_LIB_DATA_LEDGER_PREFETCH_H
#define ORDEAL_LIB_DATA_LEDGER_PREFETCH_H

#include "lib/data/ledger.h"

/* At least `left` records begin at `record`. Unless inlined early, GCC may drop the call. */
__attribute__((always_inline)) static inline void
ledger_prefetch(const struct ledger_record *record, size_t left)
{
    enum { READ_AHEAD = 32 };

    if (left > READ_AHEAD)
        __builtin_prefetch(record + READ_AHEAD);
}

#endif
