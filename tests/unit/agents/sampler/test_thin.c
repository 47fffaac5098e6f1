/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A file of samples that reaches its size limit. */
#include <string.h>

#include "agents/core/step_times.h"
#include "agents/sampler/stream.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"

enum { PERIOD_MS = 100, RUN_MS = 7200000, MOST_BYTES = 400000, NEAR_MS = 30000 };

static struct stream stream;

static void write_run(const char *path)
{
    struct line line = {.data = (char[64]){0}, .size = 64};

    ck_assert_int_eq(
        stream_open(path, "\"samples\":1,\"boot_wall_ms\":5000000", PERIOD_MS, 8192, &stream, NULL),
        STATUS_OK);
    stream.most_bytes = MOST_BYTES;
    for (int64_t ms = PERIOD_MS; ms <= RUN_MS; ms += PERIOD_MS) {
        stream_begin(&line, ms * NS_PER_MS);
        line_pair(&line, "ms", ms);
        stream_put(&stream, ms * NS_PER_MS, true, &line);
        if (ms % 10000 == 0)
            stream_write(&stream);
    }
}

START_TEST(samples_around_steps_stay_and_every_gap_is_marked)
{
    char path[] = "/tmp/ordeal-thin-XXXXXX", text[256];
    int64_t last_ns = 0, due_ns = PERIOD_MS * NS_PER_MS, near = 0;

    close(mkstemp(path));
    *step_times() = (struct step_times){2, {6000000, 11000000}};
    write_run(path);
    OWNED_FILE FILE *file = fopen(path, "re");
    unlink(path);
    while (fgets(text, sizeof text, file) != NULL) {
        OWNED_JSON json_t *line = json_loads(text, 0, NULL);
        const json_t *gap = json_object_get(line, "gap");
        int64_t ms = json_number(line, "ms", 0);

        if (gap != NULL) {
            ck_assert_str_eq(json_text(gap, "why", ""), "thinned");
            ck_assert_int_eq(json_number(gap, "from", 0), last_ns);
            due_ns = json_number(gap, "to", 0) + PERIOD_MS * NS_PER_MS;
        } else if (ms != 0) {
            last_ns = ms * NS_PER_MS;
            ck_assert_int_le(last_ns, due_ns);
            due_ns = last_ns + PERIOD_MS * NS_PER_MS;
            near += llabs(ms - 1000000) <= NEAR_MS || llabs(ms - 6000000) <= NEAR_MS;
        }
    }
    ck_assert_int_eq(near, 4 * NEAR_MS / PERIOD_MS + 2);
    ck_assert_int_eq(last_ns, RUN_MS * NS_PER_MS);
    ck_assert_int_le(ftello(file), MOST_BYTES);
}
END_TEST

TEST_MAIN("thinned samples", 20, NULL, NULL, samples_around_steps_stay_and_every_gap_is_marked)
