/* SPDX-License-Identifier: MIT */
/* Embeds the scripts that patroni_scripts.h declares. */
#include "lib/base/embed.h"

EMBED_TEXT(patroni_sh, "faults/patroni/patroni.sh");
EMBED_TEXT(patroni_py, "faults/patroni/patroni.py");
