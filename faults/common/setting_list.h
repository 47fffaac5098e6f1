/* SPDX-License-Identifier: MIT */
/*
 * Settings of PostgreSQL as a person writes them: "work_mem = 64kB; jit = off", or lines of
 * postgresql.conf. Those after which nobody could put them back, and those that are an HA
 * manager's, are refused by name.
 */
#ifndef ORDEAL_FAULTS_SETTING_LIST_H
#define ORDEAL_FAULTS_SETTING_LIST_H

#include <jansson.h>

#include "lib/base/error.h"

/* [{"name", "value"}], at least one; STATUS_INVALID says which is wrong, and why. */
enum status setting_list_parse(const char *text, json_t **ret_list, struct error *err);

typedef enum status setting_name_check(const char *name, struct error *err);
/* The rule of setting_list_parse() for a name, and the same syntax with another rule. */
enum status setting_list_check_name(const char *name, struct error *err);
enum status setting_list_split(const char *text, setting_name_check *check_name, json_t **ret_list,
                               struct error *err);

#endif
