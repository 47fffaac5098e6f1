/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Compares the correction of ttl, loop_wait and retry_timeout with the installed Patroni's. */
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/suite.h"
#include "topologies/ha/patroni/patroni_config.h"

#define PYTHON "/var/cache/ordeal/patroni/bin/python"

START_TEST(timeouts_are_corrected_as_patroni_itself_does)
{
    static const char script[] =
        "import itertools, json, logging, sys\n"
        "from patroni.config import Config\n"
        "logging.disable()\n"
        "cases = []\n"
        "for values in itertools.product((5, 19, 20, 21, 30, 61), (0, 1, 5, 10, 25),\n"
        "                                (0, 3, 9, 10, 15, 40)):\n"
        "    given = dict(zip(('ttl', 'loop_wait', 'retry_timeout'), values))\n"
        "    used = dict(given)\n"
        "    Config.__new__(Config)._validate_and_adjust_timeouts(used)\n"
        "    cases.append([given, used])\n"
        "open(sys.argv[1], 'w').write(json.dumps(cases))\n";
    char path[] = "/tmp/ordeal-timeouts-XXXXXX";
    const char *argv[] = {PYTHON, "-c", script, path, NULL};
    struct error err = {0};

    ck_assert_int_eq(close(mkstemp(path)), 0);
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 50000}, NULL, &err);
    OWNED_JSON json_t *cases = json_load_file(path, 0, NULL);
    unlink(path);
    ck_assert_msg(status == STATUS_OK, "%s (`make patroni` installs Patroni)", err.message);
    ck_assert_uint_eq(json_array_size(cases), 180);
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *given = json_array_get(json_array_get(cases, i), 0);
        const json_t *used = json_array_get(json_array_get(cases, i), 1);
        const struct patroni_config config = patroni_config_read(given, "4.1.5");

        ck_assert_msg(config.ttl == json_number(used, "ttl", -1) &&
                          config.loop_wait == json_number(used, "loop_wait", -1) &&
                          config.retry_timeout == json_number(used, "retry_timeout", -1),
                      "Patroni makes %s of %s", json_dumps(used, 0), json_dumps(given, 0));
    }
}
END_TEST

TEST_MAIN("patroni_timeouts", 60, NULL, NULL, timeouts_are_corrected_as_patroni_itself_does)
