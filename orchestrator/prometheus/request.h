/* SPDX-License-Identifier: MIT */
/* One request to Prometheus, sent by the program ordeal-http while the loop goes on. */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_REQUEST_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_REQUEST_H

#include "lib/os/loop.h"
#include "lib/os/process.h"
#include "orchestrator/prometheus/answer.h"
#include "orchestrator/prometheus/query.h"

/* All zero before its first use. It may be used again once it is no longer pending. */
struct prometheus_request {
    bool pending;
    struct error error; /* STATUS_OK: `answer` is valid */
    struct prometheus_answer answer;
    void (*done)(void *argument); /* called when it is no longer pending; may be NULL */
    /* Unless NULL, it gets the response's `data`, and `answer` stays empty. */
    enum status (*take)(void *argument, const json_t *data, struct error *err);
    void *argument;

    struct loop *loop;
    loop_handle watch;
    struct process helper;
    int output;
};

/* `done` is called from the loop, or at once if the helper cannot be started. */
void prometheus_ask(struct prometheus_request *request, struct loop *loop,
                    const struct prometheus_query *query);
/* Without a call of `done`. */
void prometheus_cancel(struct prometheus_request *request);

#endif
