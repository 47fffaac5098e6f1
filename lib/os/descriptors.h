/* SPDX-License-Identifier: MIT */
/* close_range(2), also on kernels without it: it came with Linux 5.9, and its flag with 5.11. */
#ifndef ORDEAL_LIB_DESCRIPTORS_H
#define ORDEAL_LIB_DESCRIPTORS_H

enum close_time { CLOSE_NOW = 0, CLOSE_ON_EXEC = 4 /* CLOSE_RANGE_CLOEXEC */ };

/* From `first` to `last`, inclusive. */
void descriptors_close(unsigned first, unsigned last, enum close_time when);

#endif
