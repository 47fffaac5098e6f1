/* SPDX-License-Identifier: MIT */
#include "agents/sampler/volumes.h"

#include <sys/statvfs.h>

#include "lib/base/clock.h"

enum { LINE_SIZE = 4096, KIB = 1024 };

void volumes_open(struct volumes *volumes, struct arena *arena, const struct session *session,
                  struct stream *stream)
{
    *volumes = (struct volumes){.session = session,
                                .stream = stream,
                                .line = {.data = arena_alloc(arena, LINE_SIZE), .size = LINE_SIZE}};
}

/* "data": [KiB, KiB that are free for whoever is not root]; nothing of one that does not answer. */
void volumes_sample(void *argument)
{
    struct volumes *volumes = argument;
    struct line *line = &volumes->line;
    int64_t begun_ns = clock_boot_ns();
    const char *name;
    json_t *path;

    stream_begin(line, begun_ns);
    line_key(line, "volumes");
    line_open(line, '{');
    json_object_foreach((json_t *) (uintptr_t) volumes->session->volumes, name, path)
    {
        struct statvfs room;
        if (statvfs(json_string_value(path), &room) != 0)
            continue;
        line_key(line, name);
        line_open(line, '[');
        line_number(line, (int64_t) (room.f_blocks * room.f_frsize / KIB));
        line_number(line, (int64_t) (room.f_bavail * room.f_frsize / KIB));
        line_close(line, ']');
    }
    line_close(line, '}');
    line_pair(line, "took_us", (clock_boot_ns() - begun_ns) / 1000);
    stream_put(volumes->stream, begun_ns, true, line);
}
