/* SPDX-License-Identifier: MIT */
/* The key `expect` of a step. */
#include <stddef.h>
#include <string.h>

#include "orchestrator/scenario/scenario_reading.h"
#include "orchestrator/scenario/scenario_schema.h"

struct expect_words {
    const char *failover, *writes, *restart, *alert;
    int64_t alert_ms;
};

const struct yaml_field scenario_expect_fields[] = {
    {.name = "failover",
     .type = YAML_CHOICE,
     .offset = offsetof(struct expect_words, failover),
     .choices = "yes|no|any",
     .help = "whether another node must become the primary"},
    {.name = "writes",
     .type = YAML_CHOICE,
     .offset = offsetof(struct expect_words, writes),
     .choices = "continue|stall|may-stall|return|auto|any",
     .help = "what happens to writes during the fault"},
    {.name = "restart",
     .type = YAML_CHOICE,
     .offset = offsetof(struct expect_words, restart),
     .choices = "no|any",
     .help = "with no, a crash or restart of the primary fails failover-time"},
    {.name = "alert",
     .type = YAML_TEXT,
     .offset = offsetof(struct expect_words, alert),
     .help = "the alerting rule that must fire, or any"},
    {.name = "alert-within",
     .type = YAML_DURATION,
     .offset = offsetof(struct expect_words, alert_ms),
     .minimum = 1000,
     .maximum = 3600000,
     .help = "time that this alert may take"},
    {.type = YAML_END},
};

static int value_of(const char *const *words, const char *word)
{
    int value = 1;

    while (strcmp(words[value], word) != 0)
        value++;
    return value;
}

static bool is_word(const struct yaml_node *node, const char *word)
{
    return node != NULL && node->kind == YAML_SCALAR && strcmp(node->text, word) == 0;
}

const struct end_condition *scenario_named_end(const struct step *step, const char *key)
{
    for (const struct end_condition *end = end_conditions; end < end_conditions + END_KINDS; end++)
        if (choice_is(end->value_of, key) && is_word(yaml_get(step->at, key), end->word))
            return end;
    return &end_conditions[END_AT_TIME];
}

void scenario_read_expect(struct scenario_reading *reading, struct step *step)
{
    const struct yaml_node *expect = yaml_get(step->at, "expect"),
                           *action = yaml_get(step->at, "action");
    bool moves = yaml_get(step->at, "switchover") != NULL || is_word(action, "failover") ||
                 is_word(action, "switchover");
    bool flaps = yaml_get(step->at, "flap") != NULL;
    struct expect_words words = {moves ? "yes" : "any", flaps ? "may-stall" : "any", "any", NULL,
                                 0};

    if (expect != NULL)
        yaml_read(expect, scenario_expect_fields, &words, reading->errors);
    if (words.alert == NULL &&
        (scenario_named_end(step, "for")->awaits_alert || words.alert_ms > 0))
        words.alert = ANY_ALERT;
    if (words.alert != NULL &&
        (yaml_get(step->at, "pause") != NULL || yaml_get(step->at, "power") != NULL))
        yaml_complain(reading->errors, expect != NULL ? expect : step->at,
                      "only a fault, an action or a switchover can expect an alert");
    step->expect = (struct run_expect){
        .failover = value_of(expect_failover_words, words.failover),
        .writes = value_of(expect_writes_words, words.writes),
        .restart = choice_is(words.restart, "no") ? RESTART_NO : expect_restart_is_absent,
        .alert = words.alert,
        .alert_within_ms = {words.alert_ms, words.alert_ms > 0}};
}
