/* SPDX-License-Identifier: MIT */
/*
 * Stands in for cluster_post() in a test that replaces the other calls of cluster.h. The request
 * is kept until the test answers it.
 */
#ifndef ORDEAL_TESTS_UNIT_HA_POST_H
#define ORDEAL_TESTS_UNIT_HA_POST_H

#include <check.h>

#include "topologies/cluster/cluster.h"

static struct fake_post {
    const char *node, *method; /* NULL: no request is open */
    json_t *params;
    int64_t timeout_ms;
    void (*done)(void *argument, enum status status, const json_t *result,
                 const struct error *error);
    void *argument;
} fake_post;

void cluster_post(struct cluster *cluster, const char *node, const char *method, json_t *params,
                  int64_t timeout_ms,
                  void (*done)(void *argument, enum status status, const json_t *result,
                               const struct error *error),
                  void *argument)
{
    (void) cluster;
    ck_assert_msg(fake_post.method == NULL, "%s is posted while a request is open", method);
    fake_post = (struct fake_post){node, method, params, timeout_ms, done, argument};
}

/* Takes `result`; NULL: the request times out. */
static inline void fake_post_answer(json_t *result)
{
    const struct fake_post post = fake_post;
    struct error error = {0};

    ck_assert_msg(post.method != NULL, "no request is open");
    fake_post = (struct fake_post){0};
    if (result == NULL)
        error_set(&error, STATUS_TIMEOUT, "%s: %s: no answer", post.node, post.method);
    post.done(post.argument, error.code, result, result == NULL ? &error : NULL);
    json_decref(post.params);
    json_decref(result);
}

#endif
