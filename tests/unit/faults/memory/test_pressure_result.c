/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What reports and certificates make of the numbers of memory.pressure. */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/suite.h"

extern const struct fault fault_memory_pressure;

static const struct {
    const char *params, *numbers, *text;
    unsigned causes;
} cases[] = {
    {"{'swapped':25.0}", "{'value':43e6, 'base':0, 'server_memory_bytes':168000000}",
     "Pushed 41 MiB of PostgreSQL's 160 MiB into swap", CAUSES_SWAPPING},
    {"{'swapped':25.0}", "{'value':0, 'base':0, 'server_memory_bytes':8600000000}",
     "Pushed none of PostgreSQL's 8.0 GiB into swap", 0},
    {"{'swapped':25.0}", "{'value':43e6, 'base':43e6, 'server_memory_bytes':168000000}",
     "Pushed none of PostgreSQL's 160 MiB into swap, where it already had 41 MiB", 0},
    {"{'swapped':25.0}",
     "{'value':5e6, 'base':0, 'server_memory_bytes':21000000, 'huge_pages':true}",
     "Pushed 4.8 MiB of PostgreSQL's 20 MiB into swap; huge pages kept the shared buffers in "
     "memory",
     CAUSES_SWAPPING},
    {"{'swap-in':1048576}", "{'value':1e6, 'server_swap_bytes':0}",
     "Competed with PostgreSQL for memory; the server had nothing in swap", CAUSES_SWAPPING},
    {"{'host-swap-in':1048576}", "{'value':1e6}", "Competed with PostgreSQL for memory",
     CAUSES_SWAPPING},
    {"{'usage':'80%'}", "{'value':6e8, 'server_swap_bytes':43000000}",
     "Competed with PostgreSQL for memory; the server had 41 MiB in swap", 0},
    {"{'psi-some':10.0}", "{'value':0.11}",
     "Some of PostgreSQL's active processes waited for memory 11% of the time", 0},
    {"{'psi-full':10.0}", "{'value':0.09}",
     "All of PostgreSQL's active processes waited for memory 9% of the time", 0},
    {"{'available':43000000}", "{'value':43e6}", "Left the host 41 MiB of available memory", 0},
    {"{'until':'oom'}", "{'kills':1, 'without_swap':true}",
     "Filled the memory, without swap, until the OOM killer killed 1 process in PostgreSQL's "
     "cgroup",
     CAUSES_OOM_KILL | CAUSES_OOM_WITHOUT_SWAP},
    {"{'swapped':25.0}", "{'over':true}", NULL, 0},
};

START_TEST(each_mode_has_its_sentence_and_conditions)
{
    const struct fault *fault = &fault_memory_pressure;
    OWNED_ARENA struct arena *arena = arena_new();
    char json[256];

    for (size_t i = 0; i < countof(cases); i++) {
        drive_quotes(cases[i].numbers, json);
        struct fault_outcome outcome = {.arena = arena,
                                        .params =
                                            json_own(arena, drive_params(fault, cases[i].params)),
                                        .numbers = json_own(arena, json_loads(json, 0, NULL))};

        fault->metrics->summarize(&outcome);
        ck_assert_pstr_eq(outcome.text, cases[i].text);
        ck_assert_uint_eq(fault_causes(fault, outcome.params, outcome.numbers), cases[i].causes);
    }
}
END_TEST

TEST_MAIN("pressure result", 10, NULL, NULL, each_mode_has_its_sentence_and_conditions)
