/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The NVMe health log: its fields, and the samples of a real agent whose root is on an NVMe drive.
 */
#include <check.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agents/host/host_health.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { LEASE_MS = 30000, WAIT_MS = 20000, TEXT_SIZE = 4096 };

static void expect_fields(const uint8_t log[NVME_HEALTH_LOG_BYTES], const char *expected)
{
    struct sample_drive drive = host_health_of_log(log);

    drive.name = "";
    OWNED_JSON json_t *json = JSON_FROM(sample_drive, &drive);
    json_object_del(json, "name");
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT);
    ck_assert_str_eq(text, expected);
}

START_TEST(the_fields_of_the_log)
{
    uint8_t log[NVME_HEALTH_LOG_BYTES] = {
        0x04,      0x3b,      0x01,         97,           10,        130,
        [143] = 9, [144] = 7, [160] = 0x02, [161] = 0x01, [176] = 9, [192] = 1,
        [196] = 2, [200] = 9, [220] = 9,    [224] = 10,   [228] = 20};

    expect_fields(log, "{\"critical_warning\":4,\"temperature_k\":315,\"available_spare\":97,"
                       "\"spare_threshold\":10,\"percentage_used\":130,\"media_errors\":258,"
                       "\"unsafe_shutdowns\":7,\"hot_minutes\":3,\"throttled_s\":30}");
    memset(log, 0, sizeof log);
    log[175] = 1;
    expect_fields(log, "{\"critical_warning\":0,\"available_spare\":0,\"spare_threshold\":0,"
                       "\"percentage_used\":0,\"media_errors\":9223372036854775807,"
                       "\"unsafe_shutdowns\":0,\"hot_minutes\":0,\"throttled_s\":0}");
}
END_TEST

/* ---- a real drive ---- */

static json_t *call(struct agent_peer *peer, const char *method)
{
    return agent_call(peer, method, json_pack("{s:s}", "run", "run-1"));
}

/* The rest of the file from `part` on; valid until the next call. */
static const char *await_text(const char *part)
{
    static char text[TEXT_SIZE];
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    char path[256];

    snprintf(path, sizeof path, "%s/runs/run-1/n1-nvme.ndjson", agent_fixture_state());
    while (file_read_text(path, text, sizeof text) < 0 || strstr(text, part) == NULL) {
        ck_assert_msg(!deadline_passed(deadline_ns), "no %s in: %s", part, text);
        poll(NULL, 0, 10);
    }
    return strstr(text, part);
}

static struct process_id only_child(struct process_id parent)
{
    struct process_id child;

    ck_assert(process_child(parent, &child));
    return child;
}

static void expect_sample(void)
{
    OWNED_JSON json_t *drives =
        json_loads(strchr(await_text("\"drives\":"), '['), JSON_DISABLE_EOF_CHECK, NULL);
    const json_t *drive = json_array_get(drives, 0);

    ck_assert_int_eq(strncmp(json_text(drive, "name", ""), "nvme", 4), 0);
    ck_assert_int_ge(json_number(drive, "media_errors", -1), 0);
    int64_t temperature_k = json_number(drive, "temperature_k", 0); /* virtual drives may lack it */
    ck_assert(temperature_k == 0 || (temperature_k > 273 && temperature_k < 373));
    printf("summary: NVMe drive %s has %lld K\n", json_text(drive, "name", ""),
           (long long) temperature_k);
}

/* A stopped reader stands for a drive that does not answer. */
START_TEST(a_drive_is_sampled_and_cannot_hold_up_the_sampler)
{
    json_t *session = agent_session("run-1", LEASE_MS, NULL);
    struct process_id agent;

    agent_fixture_start();
    struct agent_peer *peer = agent_peer_new("control");
    json_object_set_new(json_object_get(session, "node"), "volumes",
                        json_pack("{s:s, s:s}", "data", "/usr", "wal", "/etc"));
    json_decref(agent_call(peer, "session.open", session));
    OWNED_JSON json_t *started = call(peer, "sample.start");
    ck_assert_str_eq(json_string_value(json_array_get(json_object_get(started, "files"), 1)),
                     "n1-nvme.ndjson");
    expect_sample();
    ck_assert_int_eq(process_identify(agent_fixture_agent(0), &agent, NULL), STATUS_OK);
    struct process_id reader = only_child(only_child(agent));
    ck_assert_int_eq(process_signal(reader, SIGSTOP, NULL), STATUS_OK);
    json_decref(call(peer, "sample.stop"));
    await_text("\"end\"");
    ck_assert(!process_alive(reader));
    agent_peer_free(peer);
    agent_fixture_stop();
}
END_TEST

static const char *why_no_drive(void)
{
    OWNED_JSON json_t *volumes = json_pack("{s:s}", "data", "/usr");
    OWNED_ARENA struct arena *arena = arena_new();
    const struct nvme_sample sample = host_health(arena, "", &(struct session){.volumes = volumes},
                                                  &(struct nvme_messages){.fd = -1});

    return sample.drives.count > 0 ? throwaway_isolate()
                                   : "this host's root is not on an NVMe drive";
}

int main(void)
{
    const TTest *const tests[] = {the_fields_of_the_log,
                                  a_drive_is_sampled_and_cannot_hold_up_the_sampler};
    const char *why = why_no_drive();

    if (why != NULL)
        printf("not run: %s\n", why);
    return run_suite("NVMe health", 60, NULL, NULL, tests, why == NULL ? 2 : 1);
}
