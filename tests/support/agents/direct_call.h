/* SPDX-License-Identifier: MIT */
/* Calls a method of the agent in the test's own process. */
#ifndef ORDEAL_TESTS_SUPPORT_AGENTS_DIRECT_CALL_H
#define ORDEAL_TESTS_SUPPORT_AGENTS_DIRECT_CALL_H

#include <check.h>

#include "agents/core/method.h"
#include "lib/base/owned.h"

/* Fails the test unless the protocol describes the whole reply. */
static inline void assert_reply(const char *name, const json_t *reply)
{
    const struct protocol_method *method = protocol_find(name);
    OWNED_JSON json_t *empty = json_object();
    struct error err = {0};

    if (protocol_check_reply(method, reply != NULL ? reply : empty, true, &err) != STATUS_OK)
        ck_abort_msg("%s: %s", name, err.message);
}

/* Checks `call.params` as the agent does, and the reply with assert_reply(). */
static inline enum status direct_call(const struct method *method, struct method_call call,
                                      json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    *ret_result = NULL;
    TRY(protocol_read_request(arena, protocol_find(method->name), call.params, &call.request, err));
    TRY(method->call(&call, ret_result, err));
    assert_reply(method->name, *ret_result);
    return STATUS_OK;
}

#endif
