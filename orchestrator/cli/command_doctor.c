/* SPDX-License-Identifier: MIT */
/* `ordeal doctor`: what can be tested on a cluster, and what to change. Changes nothing. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "orchestrator/audit/production.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/cli/help_layout.h"
#include "orchestrator/cli/next.h"
#include "orchestrator/doctor/doctor.h"

static void print_diagnosis(const struct invocation *invocation, const struct diagnosis *diagnosis)
{
    OWNED_BUFFER struct buffer text = BUFFER(16 * 1024 * 1024);

    if (invocation_flag(invocation, "json")) {
        OWNED_JSON json_t *json = diagnosis_json(diagnosis);

        files_print_json(json);
        return;
    }
    diagnosis_text(diagnosis, invocation_flag(invocation, "verbose"), &text);
    fputs(buffer_text(&text), stdout);
}

/* Repeats how to reach the cluster, without consent. A variable stands for what may be secret. */
static void repeat_access(struct arena *arena, const struct invocation *invocation,
                          struct buffer *before, struct buffer *words)
{
    static const struct command_option access[] = {ACCESS_OPTIONS, {.name = NULL}};
    const char *value;

    for (const struct command_option *option = access; option->name != NULL; option++) {
        bool secret =
            strcmp(option->name, "url") == 0 || strcmp(option->name, "password-command") == 0;

        if (strcmp(option->name, "yes") == 0)
            continue;
        for (size_t i = 0; (value = invocation_repeated(invocation, option->name, i)) != NULL;
             i++) {
            if (option->letter != 0)
                buffer_printf(words, " -%c", option->letter);
            else
                buffer_printf(words, " --%s", option->name);
            if (secret) {
                buffer_printf(before, "Set %s to your value of --%s.\n", option->value,
                              option->name);
                buffer_printf(words, " \"$%s\"", option->value);
            } else if (option->value != NULL) {
                buffer_printf(words, " %s", quote_shell(arena, value));
            }
        }
    }
}

/* For production it is `plan`: a line that is ready to paste must not start faults there. */
static void print_next(struct arena *arena, const struct invocation *invocation,
                       const struct facts *facts, bool has_errors)
{
    const struct topology *topology = facts->topology;
    OWNED_BUFFER struct buffer before = BUFFER(65536);
    OWNED_BUFFER struct buffer words = BUFFER(65536);
    bool production = invocation_flag(invocation, "production");
    bool marked =
        production_marked_on(facts) != NULL ||
        (facts->state.primary != NULL && production_allows_no_run(facts, facts->state.primary));

    if (has_errors) {
        buffer_puts(&before, "Correct the errors above.\n");
        buffer_puts(&words, production ? "doctor --production" : "doctor");
    } else {
        buffer_printf(&words, "%s %s", production || marked ? "plan" : "run",
                      topology->url != NULL ? "endpoint" : "smoke");
    }
    repeat_access(arena, invocation, &before, &words);
    next_command(buffer_text(&before), buffer_text(&words));
}

static const char *severity_text(const struct audit_rule *rule)
{
    static const char *const words[] = {[AUDIT_WARNING] = "warning",
                                        [AUDIT_ERROR] = "error",
                                        [AUDIT_REFUSAL] = "error, refuses a run"};

    return rule->severity == AUDIT_NOTE ? "note" : words[rule->severity];
}

static int print_rules(void)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);

    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++) {
            buffer_printf(&text, "%s%s: %s%s\n", text.length > 0 ? "\n" : "", rule->id,
                          severity_text(rule), rule->access == WITH_URL ? ", only with a URL" : "");
            help_entry(&text, "  when", rule->when);
            help_entry(&text, "  why", rule->why);
            help_entry(&text, "  fix", rule->fix);
        }
    fputs(buffer_text(&text), stdout);
    return EXIT_PASS;
}

static int run_doctor(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct topology *topology = NULL;
    const char *run = NULL;
    struct error err = {0};

    if (invocation_flag(invocation, "rules"))
        return print_rules();
    if (access_topology(arena, invocation, NULL, &topology, &err) != STATUS_OK ||
        files_run_id(arena, "doctor", &run, &err) != STATUS_OK)
        return command_fail(&err);
    struct diagnosis *diagnosis =
        doctor_examine(arena, topology, run, invocation_flag(invocation, "production"));
    diagnosis_advise(diagnosis);
    print_diagnosis(invocation, diagnosis);
    bool has_errors = diagnosis_count(diagnosis).errors > 0;
    if (!invocation_flag(invocation, "json"))
        print_next(arena, invocation, diagnosis->facts, has_errors);
    return has_errors ? EXIT_REFUSED : EXIT_PASS;
}

static const struct command_option options[] = {
    ACCESS_OPTIONS,
    {.name = "json",
     .group = FOR_OUTPUT,
     .help = "print the result as JSON (schema ordeal/doctor-1)"},
    OPTION_PRODUCTION,
    {.name = "rules", .help = "describe all rules, without looking at a cluster"},
    {.name = "verbose",
     .group = FOR_OUTPUT,
     .letter = 'v',
     .help = "add notes, every fault, and why a rule was not checked"},
    {.name = NULL},
};

const struct command command_doctor = {
    .name = "doctor",
    .is_main = true,
    .arguments = "",
    .summary = "audit the cluster's settings, and show which faults work",
    .text = "Checks PostgreSQL, the HA manager and its rewind login, the archive, the hosts and "
            "the certificates against the topology's promise. The findings come first, worst "
            "first; each says what is wrong, why it matters and how to fix it. What could not be "
            "checked and the faults that are unavailable follow, and then one change of settings "
            "that keeps the promise, with what it costs. Nothing is changed.\n\n"
            "The exit code is 0 if there are only warnings, and 4 if there is an error: no run "
            "could start, the promise cannot be kept, or a verdict would be meaningless.",
    .options = options,
    .run = run_doctor,
};
