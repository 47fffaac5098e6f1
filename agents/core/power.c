/* SPDX-License-Identifier: MIT */
#include "agents/core/power.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/common/needs.h"
#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

static const char of_node[] = "{node}", of_instant[] = "{at}";

struct power power_of_session(const struct session *session)
{
    return (struct power){.off = session->power_off,
                          .cut = session->power_cut,
                          .on = session->power_on,
                          .peer_count = session->peer_count,
                          .peers = session->peers};
}

static const char *const *program_of(const struct power *power, const char *word)
{
    if (strcmp(word, "off") == 0)
        return power->off;
    if (strcmp(word, "cut") == 0)
        return power->cut;
    return strcmp(word, "on") == 0 ? power->on : NULL;
}

static bool is_peer(const struct power *power, const char *node)
{
    for (size_t i = 0; i < power->peer_count; i++)
        if (strcmp(power->peers[i].name, node) == 0)
            return true;
    return false;
}

static bool names_instant(const char *const *program)
{
    for (; program != NULL && *program != NULL; program++)
        if (strstr(*program, of_instant) != NULL)
            return true;
    return false;
}

bool power_waits(const struct power *power)
{
    return names_instant(power->off) && (power->cut == NULL || names_instant(power->cut));
}

enum status power_check(const struct power *power, struct error *err)
{
    const char *const *const programs[] = {power->off, power->cut, power->on};

    for (size_t i = 0; i < countof(programs); i++)
        if (programs[i] != NULL && strstr(programs[i][0], of_node) == NULL)
            TRY(needs_program(programs[i][0], NULL, err));
    return STATUS_OK;
}

static const char *replaced(struct arena *arena, const char *text, const char *mark,
                            const char *value)
{
    const char *at = strstr(text, mark);

    if (at == NULL)
        return text;
    return arena_printf(arena, "%.*s%s%s", (int) (at - text), text, value,
                        replaced(arena, at + strlen(mark), mark, value));
}

enum status power_call(void *argument, const char *word, const char *node, int64_t deadline_ns,
                       struct error *err)
{
    const struct power *power = argument;
    const char *const *program = program_of(power, word);
    OWNED_ARENA struct arena *arena = arena_new();
    size_t count = 0;

    if (program == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "the topology has no power driver for '%s'", word);
        error_hint(
            err,
            "In the topology, set the commands under 'power' and give one node the role 'power'.");
        return STATUS_UNSUPPORTED;
    }
    if (!is_peer(power, node))
        return error_set(err, STATUS_NOT_FOUND, "power %s: unknown node '%s'", word, node);
    while (program[count] != NULL)
        count++;
    const char **argv = arena_array(arena, count + 1, sizeof *argv);
    const char *instant = arena_printf(arena, "%" PRId64, power->at_ns);
    for (size_t i = 0; i < count; i++)
        argv[i] = replaced(arena, replaced(arena, program[i], of_node, node), of_instant, instant);
    /* The command `on` may leave a virtual machine running as its child. */
    const struct process_spec spec = {.argv = argv,
                                      .timeout_ms = deadline_left_ms(deadline_ns),
                                      .service = strcmp(word, "on") == 0};
    enum status status = spec.timeout_ms == 0
                             ? error_set(err, STATUS_TIMEOUT, "the deadline has already passed")
                             : process_run(&spec, NULL, err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "power %s %s", word, node);
}
