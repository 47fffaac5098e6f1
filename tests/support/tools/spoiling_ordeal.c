/* SPDX-License-Identifier: MIT */
/*
 * `ordeal`, but one reply of the agents is spoiled as it arrives; the Makefile wraps the check.
 *
 * SPOIL="remove METHOD PATH" or "retype METHOD PATH" spoils the first reply that has this member.
 * Without SPOIL, it prints "required METHOD PATH" for the members of every reply.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/protocol/protocol.h"
#include "orchestrator/cli/command.h"
#include "tests/support/required_fields.h"

__typeof__(protocol_check_reply) __real_protocol_check_reply, __wrap_protocol_check_reply;

enum status __wrap_protocol_check_reply(const struct protocol_method *method, const json_t *json,
                                        bool strict, struct error *err)
{
    static bool is_done;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *order = getenv("SPOIL");

    for (const struct required_field *field =
             required_of_reply(arena, method, (json_t *) (uintptr_t) json);
         field != NULL && !is_done; field = field->next) {
        const char *name = arena_printf(arena, "%s %s", method->name, field->path);

        if (order == NULL) {
            fprintf(stderr, "required %s\n", name);
        } else if (strcmp(order + sizeof "remove", name) == 0) {
            required_field_spoil(field, order[2] == 'm');
            fprintf(stderr, "spoiled %s\n", name);
            is_done = true;
        }
    }
    /* Without SPOIL, this also shows that the table has every member. */
    return __real_protocol_check_reply(method, json, strict || order == NULL, err);
}

int main(int argc, char **argv)
{
    return command_main(argc, argv);
}
