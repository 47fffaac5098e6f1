/* SPDX-License-Identifier: MIT */
/* A psql command that a person can paste. */
#include <inttypes.h>

#include "lib/base/quote.h"
#include "orchestrator/residue/residue_class.h"

const char *residue_psql(const struct residue_item *item, const char *database,
                         const char *statement, const char *second)
{
    const struct topology *topology = item->question->topology;
    const struct topology_node *node = item->question->node;
    const char *own = topology->database.superuser.database;
    struct arena *arena = item->arena;

    if (database == NULL)
        database = own != NULL ? own : "postgres";
    const char *file = topology->database.superuser.password_file;
    const char *password = file == NULL ? ""
                                        : arena_printf(arena, "PGPASSWORD=\"$(head -n 1 %s)\" ",
                                                       quote_shell(arena, file));
    /* the agent's way in: on the Unix socket, peer authentication would refuse this user */
    const char *host =
        node == NULL ? "" : arena_printf(arena, " -h %s", quote_shell(arena, node->address));
    const char *command = arena_printf(arena, "%spsql -X -p %" PRId64 "%s -U %s -d %s -c %s",
                                       password, topology->database.port, host,
                                       quote_shell(arena, topology->database.superuser.user),
                                       quote_shell(arena, database), quote_shell(arena, statement));
    return second == NULL ? command
                          : arena_printf(arena, "%s -c %s", command, quote_shell(arena, second));
}
