/* SPDX-License-Identifier: MIT */
/* A real server with a real archiver, and the agent's methods. Call throwaway_isolate() first. */
#ifndef ORDEAL_TESTS_SUPPORT_AGENTS_ARCHIVE_SITE_H
#define ORDEAL_TESTS_SUPPORT_AGENTS_ARCHIVE_SITE_H

#include <check.h>

#include "agents/core/session.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "topologies/archive/archiver.h"

#define TEXT(...) arena_printf(site.arena, __VA_ARGS__)
#define HOME "/tmp/site"
#define EXTRA HOME "/volume/extra" /* the volume is root's */
#define COPY HOME "/ordeal-restored"
#define SUCCEEDS(call)                                                                             \
    ck_assert_msg((call) == STATUS_OK, "%s\n%s", site.problem.message, site.problem.detail)

struct test_site {
    struct arena *arena;
    struct throwaway server;
    struct archive_use use;
    struct session session;
    struct error problem; /* of the last call */
};

extern struct test_site site;

const char *site_sql(const char *statement);
enum status site_ask(void *argument, struct arena *into, json_t *argv, const char **ret_text,
                     struct error *err);
enum status site_call(const char *method, json_t *params, json_t **ret_result);
bool site_is(const char *name);
void site_configure(const char *lines);
void site_add_tablespace(const char *name, const char *location);
enum status site_try_backup(void);
/* Sets site.use.backup. */
void site_back_up(void);
void site_archive_and_stop(void);
enum status site_restore(bool examine, json_t **ret_result);
/* A shell command as postgres, with PostgreSQL's programs and PGHOST; returns its output. */
const char *site_shell(const char *command);
/* archive.trial or postgres.restore. */
enum status site_restore_member(const char *method, json_t **ret_result);
/* The call has failed, and names the backup and `what`. */
void site_expect_failure(enum status status, const char *what);
/* Runs each test on a new site. `name`: wal-g, stand-in or pgbackrest; `path`: its program. */
int site_run(const char *name, const char *path, double timeout_s, const TTest *const *tests,
             size_t count);

#endif
