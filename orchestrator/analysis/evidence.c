/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/evidence.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

/* Up to eight hexadecimal digits; NULL when there is none or more. */
static const char *hex32(const char *text, uint64_t *ret_value)
{
    const char *end = text + strspn(text, "0123456789ABCDEFabcdef");

    if (end == text || end - text > 8)
        return NULL;
    *ret_value = strtoull(text, NULL, 16);
    return end;
}

bool evidence_lsn(const char *text, uint64_t *ret_lsn)
{
    uint64_t high;
    uint64_t low;
    const char *end = text == NULL ? NULL : hex32(text, &high);

    if (end == NULL || *end != '/')
        return false;
    end = hex32(end + 1, &low);
    if (end == NULL || *end != '\0')
        return false;
    *ret_lsn = high << 32 | low;
    return true;
}

bool evidence_instant(const struct record *record, const json_t *event, int64_t *ret_ns)
{
    int64_t error_ns;

    return json_is_integer(json_object_get(event, "t")) &&
           record_client_ns(record, NULL, json_number(event, "t", 0), ret_ns, &error_ns, NULL) ==
               STATUS_OK;
}

int64_t evidence_settled(const struct record *record, int64_t to_ns, int64_t most_ms)
{
    const json_t *recovered = record_last(record, "recovered");
    int64_t from_ns = to_ns - most_ms * NS_PER_MS, recovered_ns = 0;
    bool known = recovered != NULL && evidence_instant(record, recovered, &recovered_ns);

    return known && recovered_ns < to_ns && recovered_ns > from_ns ? recovered_ns : from_ns;
}

const char *evidence_promise(const struct record *record)
{
    return promise_words[record->topology->promise.durability];
}

const char *evidence_expectation(const struct record *record, const char *step, const char *name)
{
    struct run_expect expect = step_expects(record, step);

    return strcmp(name, "writes") == 0 ? expect_writes_words[expect.writes]
                                       : expect_failover_words[expect.failover];
}

bool evidence_step_expects(const struct record *record, const char *step, const char *name,
                           const char *value)
{
    const char *expectation = evidence_expectation(record, step, name);

    return expectation != NULL && strcmp(expectation, value) == 0;
}
