/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_LIB_VERSION_H
#define ORDEAL_LIB_VERSION_H

#define ORDEAL_VERSION "1.6.0"

/* The release and the commit, as in "1.6.0+1a2b3c4d". Programs, runs and certificates state it. */
extern const char ordeal_version[];

#endif
