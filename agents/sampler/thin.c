/* SPDX-License-Identifier: MIT */
/*
 * A pass copies every sample within a margin of a step, of a sampler's start and of the present,
 * which the next step may follow. Elsewhere it copies one per interval, behind a gap "thinned". If
 * that is still too much, the next pass has half the margin and twice the interval.
 */
#include "agents/sampler/thin.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "agents/core/step_times.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { MARGIN_MS = 120000, INTERVAL_MS = 10000, PASSES = 6 };

struct pass {
    FILE *output;
    int64_t margin_ms, interval_ms, now_ms;
    int64_t boot_wall_ms, header_ms; /* of the last header */
    int64_t kept_ns;                 /* the last sample that was copied; 0: copy the next one */
    int64_t omitted_ns;              /* the last one that was left out since; 0: none */
};

static int64_t number_after(const char *line, const char *key)
{
    const char *at = strstr(line, key);

    return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

/* The key after the timestamp says what a line is. */
static bool is_kind(const char *line, const char *key)
{
    return strncmp(line + strcspn(line, ","), key, strlen(key)) == 0;
}

static bool is_wanted(const struct pass *pass, int64_t t_ns)
{
    const struct step_times *times = step_times();
    int64_t wall_ms = pass->boot_wall_ms + t_ns / NS_PER_MS;
    int64_t nearest_ms = MIN(llabs(pass->now_ms - wall_ms), wall_ms - pass->header_ms);

    for (size_t i = 0; i < times->count; i++)
        nearest_ms = MIN(nearest_ms, llabs(times->wall_ms[i] - wall_ms));
    return nearest_ms <= pass->margin_ms || pass->kept_ns == 0 ||
           t_ns - pass->kept_ns >= pass->interval_ms * NS_PER_MS;
}

static void mark_gap(struct pass *pass, int64_t to_ns)
{
    if (pass->omitted_ns != 0)
        fprintf(pass->output,
                "{\"t\":%" PRId64 ",\"gap\":{\"from\":%" PRId64 ",\"to\":%" PRId64
                ",\"why\":\"thinned\"}}\n",
                to_ns, pass->kept_ns, to_ns);
    pass->omitted_ns = 0;
}

static void take_line(struct pass *pass, const char *line)
{
    int64_t t_ns = number_after(line, "{\"t\":");
    bool header = is_kind(line, ",\"samples\""), gap = is_kind(line, ",\"gap\"");
    bool sample = !header && !gap && !is_kind(line, ",\"down\"") && !is_kind(line, ",\"end\"");

    if (header) {
        pass->boot_wall_ms = number_after(line, "\"boot_wall_ms\":");
        pass->header_ms = pass->boot_wall_ms + t_ns / NS_PER_MS;
    }
    if (sample ? !is_wanted(pass, t_ns) : gap && strstr(line, "\"thinned\"") != NULL) {
        pass->omitted_ns = t_ns;
        return;
    }
    mark_gap(pass, sample ? t_ns : pass->omitted_ns);
    pass->kept_ns = sample ? t_ns : 0;
    fputs(line, pass->output);
}

/* Returns the size of the copy, which is on disk; -1 if it is too large or could not be written. */
static int64_t copy(struct pass *pass, const char *from, const char *to, int64_t most_bytes)
{
    OWNED_FILE FILE *input = fopen(from, "re"), *output = fopen(to, "we");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;

    if (input == NULL || output == NULL)
        return -1;
    pass->output = output;
    while (ftello(output) <= most_bytes && getline(&line, &size, input) > 0)
        take_line(pass, line);
    mark_gap(pass, pass->omitted_ns);
    if (!feof(input) || fflush(output) != 0 || ferror(output) || fdatasync(fileno(output)) != 0)
        return -1;
    return ftello(output);
}

int thin_samples(const char *path, int64_t most_bytes, int64_t now_ms, int64_t *ret_size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *next = arena_printf(arena, "%s.new", path);
    OWNED_FD int fd = open(next, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);

    for (int i = 0; fd >= 0 && i < PASSES; i++) {
        struct pass pass = {
            .margin_ms = MARGIN_MS >> i, .interval_ms = INTERVAL_MS << i, .now_ms = now_ms};
        int64_t size = copy(&pass, path, next, most_bytes);

        if (size >= 0 && rename(next, path) == 0) {
            *ret_size = size;
            return take_fd(&fd);
        }
    }
    unlink(next);
    return -1;
}
