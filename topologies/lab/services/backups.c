/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/backups.h"

#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/services/postgres.h"
#include "topologies/topology.h"

enum { SCRIPT_MAX = 8192 };

bool lab_makes_backups(const struct lab_spec *spec, const struct lab_node *node)
{
    return spec->archive.backup_every_ms > 0 && (node->roles & ROLE_DATABASE) != 0;
}

static void put_words(struct arena *arena, const char *const *words, const struct archive_use *use,
                      struct buffer *script)
{
    for (; *words != NULL; words++)
        buffer_printf(script, "%s ", quote_shell(arena, archiver_text(arena, *words, use)));
}

const char *const *lab_backups_argv(struct arena *arena, const struct lab_spec *spec)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);
    const struct archiver *archiver = spec->archive.archiver;
    const char **argv = arena_array(arena, 4, sizeof *argv);
    struct archive_use use = lab_archive_use(arena, spec);

    use.keep = arena_printf(arena, "%d", (int) spec->archive.backup_keep);
    buffer_printf(&script,
                  "while sleep %.3f; do "
                  "[ \"$(%s/psql -XAtq -h /run/postgresql -p %d -U " USER_ADMIN
                  " -d postgres -c 'SELECT pg_is_in_recovery()')\" = f ] || continue; ",
                  (double) spec->archive.backup_every_ms / 1000,
                  quote_shell(arena, lab_bin(arena, spec)), (int) spec->port);
    put_words(arena, archiver->backup, &use, &script);
    buffer_puts(&script, "&& ");
    put_words(arena, archiver->retain, &use, &script);
    buffer_puts(&script, "; done");
    argv[0] = "sh";
    argv[1] = "-c";
    argv[2] = arena_strdup(arena, buffer_text(&script));
    return argv;
}
