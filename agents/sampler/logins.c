/* SPDX-License-Identifier: MIT */
#include "agents/sampler/logins.h"

#include "agents/core/fault_database.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { LINE_SIZE = 512 };

void logins_open(struct logins *logins, struct arena *arena, const struct session *session,
                 bool replicates, struct stream *stream)
{
    json_t *database = fault_database_json(session);

    json_own(arena, database);
    *logins = (struct logins){
        .stream = stream,
        .watch = {.database = fault_database_read(arena, database), .replicates = replicates},
        .line = {.data = arena_alloc(arena, LINE_SIZE), .size = LINE_SIZE},
    };
}

void logins_sample(void *argument)
{
    struct logins *logins = argument;
    struct line *line = &logins->line;
    struct server_look look;
    int64_t begun_ns = clock_boot_ns();
    OWNED_PG PGconn *connection =
        server_enter(&logins->watch, deadline_in_ms(LOGINS_PATIENCE_MS), &look);

    stream_begin(line, begun_ns);
    line_pair(line, "took_us", (clock_boot_ns() - begun_ns) / 1000);
    line_key(line, look.in ? "in" : "out");
    line_string(line,
                look.in ? logins->watch.database->hosts[logins->watch.host].name : look.sqlstate);
    if (look.barred)
        line_pair(line, "barred", 1);
    stream_put(logins->stream, begun_ns, true, line);
}
