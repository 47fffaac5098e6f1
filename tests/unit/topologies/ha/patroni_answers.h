/* SPDX-License-Identifier: MIT */
/* Answers of Patroni's REST API, with the members that Patroni 3 and 4 give them. */
#ifndef ORDEAL_TESTS_UNIT_PATRONI_ANSWERS_H
#define ORDEAL_TESTS_UNIT_PATRONI_ANSWERS_H

#include <check.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

/* JSON in which ' stands for ". */
static inline json_t *quoted_json(const char *text)
{
    OWNED_MEMORY char *copy = strdup(text);
    json_error_t error;

    ck_assert_ptr_nonnull(copy);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *json = json_loads(copy, JSON_DECODE_ANY, &error);
    ck_assert_msg(json != NULL, "%s: %s", text, error.text);
    return json;
}

static inline void assert_contains(const char *text, const char *part)
{
    ck_assert_msg(text != NULL && strstr(text, part) != NULL, "\"%s\" is not in: %s", part,
                  text != NULL ? text : "(nothing)");
}

static inline void add_member(json_t *cluster, const char *name, const char *role)
{
    bool leader = strcmp(role, "leader") == 0;
    json_t *member = json_pack("{s:s, s:s, s:s, s:o, s:s, s:i, s:i}", "name", name, "role", role,
                               "state", leader ? "running" : "streaming", "api_url",
                               json_sprintf("http://%s:8008/patroni", name), "host", name, "port",
                               5432, "timeline", 1);

    if (!leader)
        json_object_set_new(member, "lag", json_integer(0));
    json_array_append_new(json_object_get(cluster, "members"), member);
}

/* GET /cluster with the members n1, n2 and n3 in these roles. */
static inline json_t *cluster_answer(const char *n1, const char *n2, const char *n3)
{
    json_t *cluster = quoted_json("{'members':[],'scope':'demo'}");

    add_member(cluster, "n1", n1);
    add_member(cluster, "n2", n2);
    add_member(cluster, "n3", n3);
    return cluster;
}

static inline void change_member(json_t *cluster, size_t index, const char *change)
{
    json_t *member = json_array_get(json_object_get(cluster, "members"), index);

    ck_assert_int_eq(json_object_update_new(member, quoted_json(change)), 0);
}

#endif
