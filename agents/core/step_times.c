/* SPDX-License-Identifier: MIT */
#include "agents/core/step_times.h"

#include <stdlib.h>
#include <sys/mman.h>

struct step_times *step_times(void)
{
    static struct step_times *times;

    if (times == NULL)
        times =
            mmap(NULL, sizeof *times, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (times == MAP_FAILED)
        abort();
    return times;
}
