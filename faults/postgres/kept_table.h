/* SPDX-License-Identifier: MIT */
/* Where postgres.write-load leaves its table with `keep`. */
#ifndef ORDEAL_FAULTS_POSTGRES_KEPT_TABLE_H
#define ORDEAL_FAULTS_POSTGRES_KEPT_TABLE_H

#define KEPT_TABLE_PREFIX "kept" /* for stress_sweep(); that of a run is hexadecimal */
#define KEPT_TABLE_SCHEMA "ordeal_" KEPT_TABLE_PREFIX "_load"

#endif
