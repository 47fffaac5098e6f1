/* SPDX-License-Identifier: MIT */
/*
 * `ordeal scenarios [PROFILE|WORD]`: titles, durations and needs, from the files.
 *
 * Scripts read the long form, which has two lines for each entry. On a terminal, the list of all
 * files is brief instead.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/scenario/plan.h"

/* Of a fault's needs, these are met by the scenario's own workload. */
enum { OF_WORKLOAD = NEEDS_SESSION | NEEDS_CPU_LOAD | NEEDS_CHANGED_PAGES | NEEDS_WRITE_LOAD };

enum { FAILOVER_MS = 30000 }; /* about what Patroni needs for a lost node */
enum { BRIEF_WIDTH = 80, BRIEF_TITLE_COLUMN = 24 };

/* Every other shipped profile is a topic. */
static const struct {
    const char *name, *use;
} levels[] = {
    {"smoke", "What every cluster must survive; start here"},
    {"standard", "Node loss, memory, overload and restore; for `certify`"},
    {"full", "Also drives, DCS, crashes under load; before production"},
};

/* These demonstrate Ordeal rather than test a cluster, so only -v and a search list them. */
static bool is_demonstration(const char *name)
{
    return strcmp(name, "demo") == 0 || strcmp(name, "demo-loopback") == 0 ||
           strcmp(name, "memory-ramp-short") == 0 || strcmp(name, "archive-lies") == 0;
}

/* ---- needs ---- */

static bool needs_agents(const struct step *step)
{
    if (step->kind == STEP_PAUSE || step->kind == STEP_ACTION)
        return false;
    OWNED_JSON json_t *params = json_deep_copy(step->params);
    return step->fault == NULL || step->end->needs_agents != NULL || step->fault->fit_url == NULL ||
           fault_fit_url(step->fault, params, INT32_MAX, NULL) != STATUS_OK;
}

static bool names_role(const struct step *step, const char *role)
{
    for (size_t i = 0; i < step->node_count; i++)
        if (target_has_role(&step->nodes[i].target, role))
            return true;
    return target_has_role(&step->target, role);
}

/* `needs` is a set: an object whose keys keep their order. */
static void add_fault_needs(json_t *needs, unsigned bits)
{
    for (const struct fault_need *need = fault_need_list(); need->name != NULL; need++)
        if ((bits & ~(unsigned) OF_WORKLOAD & need->bit) != 0)
            json_object_set_new(needs, need->name, json_true());
}

static void add_step(struct arena *arena, json_t *needs, const struct step *step)
{
    const char *process = step->target.process;
    const char *const names[] = {
        needs_agents(step) ? "agents" : NULL,
        step->action != NULL ? arena_printf(arena, "action %s", step->action) : NULL,
        process != NULL && ha_find(process) != NULL ? process : NULL,
        names_role(step, "dcs") ? "dcs" : NULL, names_role(step, "proxy") ? "proxy" : NULL};

    for (size_t i = 0; i < countof(names); i++)
        if (names[i] != NULL)
            json_object_set_new(needs, names[i], json_true());
    add_fault_needs(needs, step->fault != NULL ? step->fault->needs : 0);
    add_fault_needs(needs, plan_needs_power(step) ? NEEDS_POWER_DRIVER : 0);
    add_fault_needs(needs, names_role(step, "archive") ? NEEDS_ARCHIVE | NEEDS_BUCKET : 0);
}

static const char *needs_text(struct arena *arena, const struct scenario *scenario)
{
    OWNED_JSON json_t *needs = json_object();
    const char *text = NULL;

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].only_if == NULL)
            add_step(arena, needs, &scenario->steps[i]);
    if (check_needing(scenario->checks, CHECK_NEEDS_ARCHIVE) != NULL ||
        scenario_measures_archiver(scenario))
        add_fault_needs(needs, NEEDS_ARCHIVE);
    if (values_has((struct values){scenario->checks}, "restore.rate"))
        add_fault_needs(needs, NEEDS_BUCKET);
    if (check_needing(scenario->checks, CHECK_NEEDS_CONSUMER) != NULL)
        add_fault_needs(needs, NEEDS_LOGICAL_SLOTS);
    EACH_KEY (name, (struct values){needs})
        text =
            arena_printf(arena, "%s%s%s", text != NULL ? text : "", text != NULL ? ", " : "", name);
    return text != NULL ? text : "-";
}

/* ---- the list ---- */

/* A step that waits for the cluster may last minutes, but usually ends after seconds. */
static int64_t duration_ms(struct scenario *scenario)
{
    for (struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++) {
        step->hold_ms = step->end->ends_soon ? step->settle_ms : step->hold_ms;
        step->pause_ms = step->end->ends_soon ? 0 : step->pause_ms;
    }
    return scenario->repeat *
           (engine_expected_ms(scenario) + (scenario_may_fail_over(scenario) ? FAILOVER_MS : 0));
}

static int64_t profile_ms(const struct profile *profile)
{
    int64_t ms = 0;

    for (size_t i = 0; i < profile->count; i++)
        ms += duration_ms(profile->scenarios[i]);
    return ms;
}

static const char *rounded(struct arena *arena, int64_t ms)
{
    return ms < 100000 ? arena_printf(arena, "%" PRId64 " s", (ms + 2500) / 5000 * 5)
                       : arena_printf(arena, "%" PRId64 " min", (ms + 30000) / 60000);
}

static void print_entry(struct arena *arena, const char *name, int64_t ms, const char *remark,
                        const char *title)
{
    printf("%-34s %8s  %s\n    %s\n", terminal_plain(arena_strdup(arena, name)), rounded(arena, ms),
           remark, terminal_plain(arena_strdup(arena, title)));
}

static void print_scenario(struct arena *arena, struct scenario *scenario)
{
    print_entry(arena, scenario->name, duration_ms(scenario), needs_text(arena, scenario),
                scenario->title);
}

static void print_profile(struct arena *arena, const struct profile *profile)
{
    print_entry(
        arena, profile->name, profile_ms(profile),
        arena_printf(arena, "%zu scenario%s", profile->count, profile->count == 1 ? "" : "s"),
        profile->title);
}

static void print_brief_profile(struct arena *arena, const struct profile *profile,
                                const char *description)
{
    OWNED_BUFFER struct buffer line = BUFFER(65536);

    buffer_printf(&line, "  %-12s %7s  ", profile->name, rounded(arena, profile_ms(profile)));
    wrap_text(&line, description, BRIEF_TITLE_COLUMN, terminal_width(STDOUT_FILENO, BRIEF_WIDTH));
    fputs(buffer_text(&line), stdout);
}

struct catalog {
    const struct profile *levels[countof(levels)]; /* NULL: not installed */
    struct {
        size_t count;
        const struct profile **items;
    } topics;
    struct {
        size_t count;
        struct scenario **items;
    } scenarios;
};

static enum status read_catalog(struct arena *arena, bool whole, struct catalog *catalog,
                                struct error *err)
{
    const char *const *names = shipped_list(arena, SHIPPED_SCENARIOS);
    size_t count = 0;

    while (names[count] != NULL)
        count++;
    if (count == 0)
        return error_set(err, STATUS_NOT_FOUND, "no scenarios are installed with %s/ordeal",
                         program_folder());
    catalog->scenarios.items = arena_array(arena, count, sizeof(void *));
    catalog->topics.items = arena_array(arena, count, sizeof(void *));
    for (; *names != NULL; names++) {
        struct scenario_file file = {0};
        size_t level = 0;

        if (!whole && is_demonstration(*names))
            continue;
        TRY(files_scenario(arena, shipped_file(arena, SHIPPED_SCENARIOS, *names), NULL, &file,
                           err));
        while (level < countof(levels) && strcmp(levels[level].name, *names) != 0)
            level++;
        if (file.profile == NULL) {
            catalog->scenarios.items[catalog->scenarios.count++] = file.scenario;
            continue;
        }
        if (level < countof(levels))
            catalog->levels[level] = file.profile;
        else
            catalog->topics.items[catalog->topics.count++] = file.profile;
    }
    return STATUS_OK;
}

static void print_scenarios(struct arena *arena, struct scenario *const *scenarios, size_t count)
{
    printf("%-34s %8s  %s\n", "SCENARIO", "DURATION", "NEEDS");
    for (size_t i = 0; i < count; i++)
        print_scenario(arena, scenarios[i]);
}

/* Scripts read this, so its columns and headings stay. */
static void print_long(struct arena *arena, const struct catalog *catalog)
{
    printf("%-34s %8s\n", "PROFILE", "DURATION");
    for (size_t i = 0; i < countof(levels); i++)
        if (catalog->levels[i] != NULL)
            print_profile(arena, catalog->levels[i]);
    for (size_t i = 0; i < catalog->topics.count; i++)
        print_profile(arena, catalog->topics.items[i]);
    printf("\n");
    print_scenarios(arena, catalog->scenarios.items, catalog->scenarios.count);
}

/* In columns, as ls does. */
static void print_names(struct scenario *const *scenarios, size_t count)
{
    size_t longest = 0, width = terminal_width(STDOUT_FILENO, BRIEF_WIDTH);

    for (size_t i = 0; i < count; i++)
        longest = MAX(longest, strlen(scenarios[i]->name));
    size_t columns = MAX(1, (width - 1) / (longest + 1)), rows = (count + columns - 1) / columns;
    for (size_t row = 0; row < rows; row++) {
        printf(" ");
        for (size_t i = row; i < count; i += rows)
            printf(" %-*s", i + rows < count ? (int) longest : 0, scenarios[i]->name);
        printf("\n");
    }
}

static void print_brief(struct arena *arena, const struct catalog *catalog)
{
    printf("profiles by level\n");
    for (size_t i = 0; i < countof(levels); i++)
        if (catalog->levels[i] != NULL)
            print_brief_profile(arena, catalog->levels[i], levels[i].use);
    printf("\nprofiles by topic\n");
    for (size_t i = 0; i < catalog->topics.count; i++)
        print_brief_profile(arena, catalog->topics.items[i], catalog->topics.items[i]->title);
    printf("\nsingle scenarios\n");
    print_names(catalog->scenarios.items, catalog->scenarios.count);
    printf("\n`ordeal scenarios NAME` describes a profile or a scenario; -v describes all.\n"
           "`ordeal scenarios WORD` searches, for example for memory or storm.\n"
           "`ordeal run NAME` runs it. Start with `ordeal run smoke`.\n");
}

static enum status list_all(struct arena *arena, bool verbose, struct error *err)
{
    struct catalog catalog = {0};

    TRY(read_catalog(arena, verbose, &catalog, err));
    (isatty(STDOUT_FILENO) && !verbose ? print_brief : print_long)(arena, &catalog);
    return STATUS_OK;
}

/* The comment with which a file begins says what it simulates. It is no part of its digest. */
static void print_comment(struct arena *arena, const char *path)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    const char *before = "\n";
    char line[1024];

    while (file != NULL && fgets(line, sizeof line, file) != NULL && line[0] == '#') {
        if (strstr(line, "SPDX-License-Identifier") != NULL || strstr(line, "$schema=") != NULL)
            continue;
        const char *text = line + strspn(line, "# ");
        printf("%s  %s\n", before,
               terminal_plain(arena_strndup(arena, text, strcspn(text, "\r\n"))));
        before = "";
    }
}

static enum status list_file(struct arena *arena, const char *name, struct error *err)
{
    struct scenario_file file = {0};

    TRY(files_scenario(arena, name, NULL, &file, err));
    if (file.profile == NULL) {
        print_scenarios(arena, &file.scenario, 1);
    } else {
        print_scenarios(arena, file.profile->scenarios, file.profile->count);
        printf("\n%-34s %8s\n", "PROFILE", "DURATION");
        print_profile(arena, file.profile);
    }
    print_comment(arena, scenario_find(arena, name));
    return STATUS_OK;
}

/* ---- the search ---- */

/* "swap" finds "swapping", but "oom" does not find "room". `text` may be NULL. */
static bool has_word(const char *text, const char *word)
{
    for (const char *at = text; at != NULL && *at != '\0'; at++)
        if ((at == text || !isalnum((unsigned char) at[-1])) &&
            strncasecmp(at, word, strlen(word)) == 0)
            return true;
    return false;
}

static enum status list_named(struct arena *arena, const char *name, struct error *err)
{
    struct catalog catalog = {0};
    size_t count = 0;

    if (name[0] == '\0' || strpbrk(name, "./") != NULL ||
        is_readable_file(scenario_find(arena, name)))
        return list_file(arena, name, err);
    TRY(read_catalog(arena, true, &catalog, err));
    for (size_t i = 0; i < catalog.scenarios.count; i++) {
        struct scenario *scenario = catalog.scenarios.items[i];

        if (has_word(scenario->name, name) || has_word(scenario->title, name) ||
            has_word(scenario->description, name))
            catalog.scenarios.items[count++] = scenario;
    }
    if (count == 0) {
        error_set(err, STATUS_NOT_FOUND, "no shipped scenario has a word that begins with %s",
                  name);
        files_suggest_scenario(arena, name, err);
        return STATUS_NOT_FOUND;
    }
    print_scenarios(arena, catalog.scenarios.items, count);
    return STATUS_OK;
}

static int run(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = invocation_argument(invocation, 0);
    bool verbose = invocation_flag(invocation, "verbose");
    struct error err = {0};
    enum status status =
        name != NULL ? list_named(arena, name, &err) : list_all(arena, verbose, &err);

    return status == STATUS_OK ? EXIT_PASS : command_fail(&err);
}

static const struct command_option options[] = {
    {.name = "verbose",
     .letter = 'v',
     .help = "describe all, also the demos, and also on a terminal"},
    {.name = NULL},
};

const struct command command_scenarios = {
    .name = "scenarios",
    .arguments = "[PROFILE|WORD]",
    .minimum = 0,
    .maximum = 1,
    .summary = "list the tests: smoke, standard, full, topics and scenarios",
    .text =
        "A profile is a list of scenarios. The profiles smoke, standard and full are three levels "
        "of testing; each other one covers a topic. A terminal shows the profiles and the names of "
        "the scenarios. A pipe also gets each scenario's duration, needs and title.\n\n"
        "With PROFILE, only its scenarios are described, with the comment of its file. It is a "
        "shipped name or a file, and may also be a single scenario.\n\n"
        "Any other WORD, such as swap or oom, lists the shipped scenarios with a word that begins "
        "with it "
        "in their name, title or description. Case is ignored.\n\n"
        "The duration is an estimate for a small cluster whose failovers take 30 s. It leaves out "
        "actions and restores. A scenario that does not need agents also runs "
        "through a connection string. `ordeal plan` shows what it would do on your cluster.",
    .options = options,
    .run = run,
};
