/* SPDX-License-Identifier: MIT */
/*
 * A pipe for a command's output, and a process that copies it to a file without its secrets. That
 * process lives as long as anything can write to the pipe, so a daemon that the command leaves
 * behind neither blocks nor gets SIGPIPE.
 */
#ifndef ORDEAL_LIB_OS_OUTPUT_FILTER_H
#define ORDEAL_LIB_OS_OUTPUT_FILTER_H

#include <sys/types.h>

#include "lib/base/error.h"

struct output_filter {
    pid_t pid; /* 0: none */
    int input; /* for the command's stdout and stderr */
    int control;
};

/* The caller keeps `output`. */
enum status output_filter_start(int output, struct output_filter *ret_filter, struct error *err);
/* After the command has ended: waits until what it wrote is copied, but not for its daemons. */
void output_filter_end(struct output_filter *filter);
#define OWNED_OUTPUT_FILTER __attribute__((cleanup(output_filter_end)))

#endif
