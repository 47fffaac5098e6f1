/* SPDX-License-Identifier: MIT */
/*
 * The version of PostgreSQL that throwaway_start() and postgres_fixture_new() use: the host's, or
 * what POSTGRES_VERSION in the environment says. A test of one version calls test_postgres_use().
 */
#ifndef ORDEAL_TESTS_SUPPORT_POSTGRES_VERSION_H
#define ORDEAL_TESTS_SUPPORT_POSTGRES_VERSION_H

int test_postgres_version(void);
/* For the servers made from now on. NULL, or why it cannot be used: the reason of a skip. */
const char *test_postgres_use(int version);
/* NULL, or why the version in use cannot be used. */
const char *test_postgres_missing(void);
/* The directory of its programs, and one program there. Both stay valid. */
const char *test_postgres_bin(void);
const char *test_postgres_program(const char *name);

#endif
