/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_LIB_VERSION_H
#define ORDEAL_LIB_VERSION_H

#define ORDEAL_VERSION "0.1"

/* The release and the commit, as in "0.1+6f6187e4". Programs, runs and certificates state this. */
extern const char ordeal_version[];

#endif
