/* SPDX-License-Identifier: MIT */
/*
 * Numbers as people write them in topologies, scenarios and on the command line.
 *
 * durations "500ms" "30 s" "5min" "1h30m" (a unit is compulsory, "0" excepted); sizes "64MiB"
 * "64MB" (both powers of 1024); throughputs "20MB/s" "100Mbit/s"; rates "100/s" "6/min" "300" (per
 * second); percentages "80%". docs/scenarios.md lists all units. A duration must be a whole
 * number of milliseconds. Every parser refuses negative numbers, trailing text and overflow.
 */
#ifndef ORDEAL_LIB_UNITS_H
#define ORDEAL_LIB_UNITS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum status units_duration(const char *text, int64_t *ret_ms, struct error *err);
enum status units_size(const char *text, int64_t *ret_bytes, struct error *err);
enum status units_throughput(const char *text, int64_t *ret_bytes_per_second, struct error *err);
enum status units_rate(const char *text, double *ret_per_second, struct error *err);
enum status units_percentage(const char *text, double *ret_percent, struct error *err);
enum status units_integer(const char *text, int64_t *ret_value, struct error *err);
/* "1.5s", "250ms", "2m" / "64MiB": the shortest exact text; returns `text`. */
char *units_duration_text(int64_t ms, char *text, size_t size);
char *units_size_text(int64_t bytes, char *text, size_t size);
char *units_throughput_text(int64_t bytes_per_second, char *text, size_t size);

#endif
