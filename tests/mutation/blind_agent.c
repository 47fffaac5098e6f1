/* SPDX-License-Identifier: MIT */
/*
 * Linked into BUILD/variants/blind/ordeald with --wrap: every check of a member, a backup or a
 * restored server finds nothing. See tests/lab/last_copy_blind.sh.
 */
#include "agents/postgres/copy/backup_files.h"
#include "agents/postgres/postgres_methods.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
typeof(postgres_pages) __wrap_postgres_pages, __wrap_postgres_relation_files;
typeof(backup_files_check_stored) __wrap_backup_files_check_stored,
    __real_backup_files_check_stored;
typeof(backup_files_check_fetched) __wrap_backup_files_check_fetched;

enum status __wrap_postgres_pages(const struct method_call *, json_t **ret_result, struct error *)
{
    *ret_result = JSON_OF(postgres_pages_reply, .blocks = 1, .checksums = true);
    return STATUS_OK;
}

enum status __wrap_postgres_relation_files(const struct method_call *, json_t **ret_result,
                                           struct error *)
{
    *ret_result = JSON_OF(postgres_relation_files_reply, .relations = 1);
    return STATUS_OK;
}

/* The real one also decides which backup is fetched. */
enum status __wrap_backup_files_check_stored(struct backup_files *files, const char *const *argv,
                                             struct error *err)
{
    if (__real_backup_files_check_stored(files, argv, err) != STATUS_OK)
        error_clear(err);
    return STATUS_OK;
}

enum status __wrap_backup_files_check_fetched(const struct backup_files *, struct error *)
{
    return STATUS_OK;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
