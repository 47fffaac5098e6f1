/* SPDX-License-Identifier: MIT */
/* Tables for people: right-aligned cells with a gap before each. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_CELLS_H
#define ORDEAL_ORCHESTRATOR_REPORTS_CELLS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buffer.h"

/* A number of a fault's effect, and how it is shown. */
struct column {
    const char *title, *member;
    int width, digits;
    double unit;   /* the value is divided by it */
    bool measured; /* 0: nobody did */
};

void put_cell(struct buffer *text, int width, const char *format, ...) PRINTF_LIKE(3, 4);
/* In a unit; what is not known is a dash, never 0. */
void put_number(struct buffer *text, int width, const json_t *value, double unit, int digits);
void put_titles(struct buffer *text, const struct column *columns, size_t count);
void put_values(struct buffer *text, const struct column *columns, size_t count,
                const json_t *numbers);

#endif
