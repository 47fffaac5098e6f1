/* SPDX-License-Identifier: MIT */
/* URLs as JDBC, SQLAlchemy and Prisma write them. */
#ifndef ORDEAL_LIB_PG_DRIVER_URL_H
#define ORDEAL_LIB_PG_DRIVER_URL_H

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* The same for libpq; a string of libpq's stays as it is. An error shows no part of a password. */
enum status driver_url_translate(struct arena *arena, const char *text, const char **ret_text,
                                 struct error *err);

#endif
