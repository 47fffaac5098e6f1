/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/text.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/utf8.h"
#include "lib/data/wrap.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/base/words.h"

enum { LABEL_WIDTH = 14, INDENT = 2 + LABEL_WIDTH + 1 };

static const char green[] = "\033[1;32m", red[] = "\033[1;31m", yellow[] = "\033[1;33m";

/* --- lines ------------------------------------------------------------------------------------ */

/* `lines` end in a newline. They are cut after a clause if one ends late enough, else a word. */
static void shorten(struct buffer *lines, size_t most)
{
    char *start = lines->data, *end = strchrnul(start, '\n');
    const char *last = lines->data + lines->length - 1;

    for (size_t i = 1; i < most && end < last; i++) {
        start = end + 1;
        end = strchrnul(start, '\n');
    }
    if (end >= last)
        return;
    while (end - start > TEXT_WIDTH - 4 || (*end != ' ' && *end != '\n'))
        end--;
    for (char *at = end; at > start + TEXT_WIDTH / 2; at--)
        if (isspace((unsigned char) *at) && strchr(",;", at[-1]) != NULL) {
            end = at;
            break;
        }
    lines->length = (size_t) (end - lines->data);
    buffer_puts(lines, " ...\n");
}

/* A word of the first line in color. */
struct mark {
    size_t column, length;
    const char *color; /* NULL: none */
};

static void put_wrapped(const struct text *text, const char *start, char *words, size_t indent,
                        struct mark mark)
{
    OWNED_BUFFER struct buffer lines = BUFFER(REPORT_BYTES);

    buffer_puts(&lines, terminal_plain(arena_strdup(text->arena, start)));
    wrap_text(&lines, terminal_plain(words), indent, TEXT_WIDTH);
    shorten(&lines, text->lines);
    if (text->color && mark.color != NULL)
        buffer_printf(text->out, "%.*s%s%.*s\033[0m%s", (int) mark.column, lines.data, mark.color,
                      (int) mark.length, lines.data + mark.column,
                      lines.data + mark.column + mark.length);
    else
        buffer_puts(text->out, lines.data);
}

static const char *label_text(const struct text *text, const char *label)
{
    return arena_printf(text->arena, "  %-*s ", LABEL_WIDTH, label);
}

void text_entry(const struct text *text, const char *label, const char *format, ...)
{
    char words[4096];
    va_list args;

    va_start(args, format);
    utf8_format(words, sizeof words, format, args);
    va_end(args);
    if (text->entry != NULL)
        text->entry(text->out, label, words);
    else
        put_wrapped(text, label_text(text, label), words, INDENT, (struct mark){0});
}

struct text text_for_cause(const struct text *text)
{
    struct text whole = *text;

    whole.lines = TEXT_UNLIMITED;
    return whole;
}

void text_list(const struct text *text, const char *label, struct texts texts, size_t most)
{
    for (size_t i = 0; i < texts.count && i < most; i++)
        text_entry(text, label, "%s", texts.items[i]);
    if (texts.count > most)
        text_entry(text, "", "and %zu more", texts.count - most);
}

const char *text_seconds(const struct text *text, int64_t ns)
{
    return arena_printf(text->arena, "%.3f s", in_ms(ns) / 1000);
}

const char *figure_text(struct arena *arena, struct opt_real number, const char *unit)
{
    if (!number.known)
        return "-";
    if (unit != NULL && strcmp(unit, "ms") == 0 && fabs(number.value) >= 1000)
        return arena_printf(arena, "%.12g s", round(number.value) / 1000);
    return arena_printf(arena, "%.12g%s%s", round(number.value * 100) / 100,
                        unit == NULL ? "" : " ", unit == NULL ? "" : unit);
}

const char *check_value_text(struct arena *arena, const struct check_result *found)
{
    const char *value = figure_text(arena, check_number(found->value), found->unit);

    return found->qualifier != NULL ? arena_printf(arena, "%s %s", value, found->qualifier) : value;
}

/* --- the verdict ------------------------------------------------------------------------------ */

const char *verdict_word(struct arena *arena, const char *name)
{
    char *word = arena_strdup(arena, name);

    for (char *at = word; *at != '\0'; at++)
        *at = (char) (*at == '-' ? ' ' : toupper((unsigned char) *at));
    return word;
}

void text_headline(const struct text *text)
{
    static const char *const colors[] = {[RUN_PASS] = green,          [RUN_FAIL] = red,
                                         [RUN_INCONCLUSIVE] = yellow, [RUN_ABORTED] = yellow,
                                         [RUN_REFUSED] = yellow,      [RUN_NOT_RECOVERED] = red};
    const struct result *result = text->result;
    const char *word = verdict_word(text->arena, run_verdict_name(result->verdict));
    const struct text in_full = text_for_cause(text);

    put_wrapped(&in_full, word,
                arena_printf(text->arena, "  %s%s", result->reason,
                             result->verdict == RUN_REFUSED ? "; nothing was changed" : ""),
                2, (struct mark){0, strlen(word), colors[result->verdict]});
}

/* Whether the reason states the node's first leftover. Only the full report has both. */
static bool is_of_leftover(const struct text *text, const char *reason,
                           const struct result_node *node)
{
    if (node->count == 0 || text->lines == TEXT_UNLIMITED)
        return false;
    const char *start =
        arena_printf(text->arena, "%s is not clean: %s", node->node->name, node->items[0].text);
    return strncmp(reason, start, strlen(start)) == 0;
}

void text_reasons(const struct text *text, size_t most)
{
    const struct texts reasons = result_reasons(text->result);
    const char **others = arena_array(text->arena, reasons.count, sizeof *others);
    size_t count = 0;

    EACH (reason, reasons) {
        bool stated = strcmp(*reason, text->result->reason) == 0;

        for (size_t i = 0; i < count; i++)
            stated |= strcmp(*reason, others[i]) == 0;
        size_t listed = 0;
        EACH (node, text->result->nodes) {
            stated |= listed < most && is_of_leftover(text, *reason, node);
            listed += node->count;
        }
        if (!stated)
            others[count++] = *reason;
    }
    const struct text longer = text_for_cause(text);
    text_list(&longer, "also", (struct texts){count, others}, most);
}

bool text_is_reason(const struct result *result, const struct result_check *slot)
{
    static const char timeout[] = "not recovered in time: ",
                      lead[] = "the cluster did not recover: ";

    return slot == result->deciding || (strncmp(result->reason, lead, strlen(lead)) == 0 &&
                                        strncmp(slot->result.text, timeout, strlen(timeout)) == 0);
}

void text_identity(const struct text *text)
{
    const struct event_run_start *run = text->result->run;
    const struct text in_full = text_for_cause(text);

    text_entry(text, "scenario", "%s", run->scenario.title);
    if (run->topology.connection != NULL)
        text_entry(text, "server", "%s", run->topology.connection->server);
    text_entry(&in_full, "run", "%s, seed %" PRId64 ", exit code %d", run->run, run->seed,
               text->result->exit_code);
    text_entry(text, "version", "Ordeal %s", run->ordeal);
    if (text->result->recorded_verdict != NULL)
        text_entry(text, "recorded", "the verdict was %s when the run was recorded",
                   text->result->recorded_verdict);
    if (run->settings != NULL)
        text_entry(text, "settings", "%s on every database node", run->settings);
    if (run->replays != NULL) {
        const struct texts recorded = run->replays->differences; /* as JSON up to release 1.1 */
        const char **words = arena_array(text->arena, recorded.count, sizeof *words);

        for (size_t i = 0; i < recorded.count; i++)
            words[i] = words_without_json(text->arena, recorded.items[i]);
        text_entry(text, "replays", "%s", run->replays->run);
        text_list(text, "differs", (struct texts){recorded.count, words}, text->lines);
    }
}

void text_check(const struct text *text, const struct result_check *slot)
{
    static const char *const colors[] = {[VERDICT_PASS] = green,
                                         [VERDICT_INCONCLUSIVE] = yellow,
                                         [VERDICT_FAIL] = red,
                                         [VERDICT_SKIPPED] = NULL};
    const char *verdict = verdict_name(slot->result.verdict);

    const char *label = label_text(text, slot->check->name);
    put_wrapped(text, label, arena_printf(text->arena, "%s  %s", verdict, slot->result.text),
                INDENT,
                (struct mark){strlen(label), strlen(verdict), colors[slot->result.verdict]});
}

/* --- figures ---------------------------------------------------------------------------------- */

const char *text_fault_time(const struct text *text, const struct injected *fault)
{
    struct opt_real at = result_ms(text->result, fault->placed ? fault->f0_ns : 0);

    if (!at.known)
        return "at an unknown time";
    if (fault->reset)
        return arena_printf(text->arena, "at %.1f s, until the watchdog reset the node",
                            at.value / 1000);
    if (fault->holds && fault->undone_ns != 0)
        return arena_printf(text->arena, "at %.1f s, for %.1f s", at.value / 1000,
                            in_ms(fault->undone_ns - fault->f0_ns) / 1000);
    return arena_printf(text->arena, "at %.1f s", at.value / 1000);
}

/* They are what the run was for, so none is shortened. */
void text_stresses(const struct text *text)
{
    const struct text in_full = text_for_cause(text);

    EACH (stress, text->result->stresses)
        text_entry(&in_full, "result", "%s", stress->text);
}

/* The nodes of one step share a line. */
void text_faults(const struct text *text, size_t most)
{
    const struct injections *faults = &text->result->faults;
    const char **lines = arena_array(text->arena, faults->count, sizeof *lines);
    size_t count = 0;

    for (size_t i = 0; i < faults->count;) {
        const struct injected *fault = &faults->items[i], *first = fault;
        const char *nodes = fault->node;

        while (++i < faults->count && strcmp(faults->items[i].step, fault->step) == 0)
            if (strcmp(faults->items[i].node, fault->node) == 0)
                fault = &faults->items[i]; /* the next level of a ramp, or the next period */
            else if (faults->items[i].flaps_since_ns == 0 || fault == first)
                nodes = arena_printf(text->arena, "%s, %s", nodes, faults->items[i].node);
        struct injected whole = *fault;
        whole.f0_ns = injected_since_ns(fault);
        lines[count++] = arena_printf(
            text->arena, "%s %s %s%s %s", fault->fault, fault->switchover ? "from" : "on", nodes,
            fault->flaps_since_ns != 0 ? ", on and off," : "", text_fault_time(text, &whole));
    }
    text_list(text, "fault", (struct texts){count, lines}, most);
}

enum { LISTED_OUTAGES = 8 };

static const char *length_text(const struct text *text, int64_t ns, int64_t resolution_ns,
                               bool until_undo)
{
    return until_undo ? words_until_undo(text->arena, in_ms(ns))
                      : arena_printf(text->arena, "%s \u00b1 %s", text_seconds(text, ns),
                                     text_seconds(text, resolution_ns));
}

bool outages_add_up(const struct availability *writes)
{
    return writes->count > 1 && writes->total_ns > writes->outage_ns;
}

const char *outages_total_text(struct arena *arena, int64_t count, double ms)
{
    return arena_printf(arena, "Without writes: %.1f s in %" PRId64 " outages.", ms / 1000, count);
}

/* With the time of day, since somebody else may have caused them. */
static void put_each_outage(const struct text *text, const struct availability *writes)
{
    struct tm start = {0};
    const char *fraction = strptime(text->result->run->wall, "%FT%T", &start);
    double start_s = fraction != NULL ? (double) timegm(&start) + strtod(fraction, NULL) : 0;
    char wall[WALL_TEXT_SIZE];

    EACH (span, writes->outages) {
        double at_s = result_ms(text->result, span->begin_ns).value / 1000;

        clock_wall_text((int64_t) ((start_s + at_s) * NS_PER_SECOND), wall);
        text_entry(
            text, "outage", "writes unavailable for %s%s at %.1f s (%.8s UTC)",
            span->open ? "at least " : "",
            length_text(text, span->end_ns - span->begin_ns, span->resolution_ns, span->until_undo),
            at_s, wall + sizeof "YYYY-MM-DD");
    }
}

/* Under load, pauses of less than a second would crowd the causes out of the summary. */
static size_t count_long_outages(const struct availability *writes)
{
    size_t count = 0;

    EACH (span, writes->outages)
        count += span->end_ns - span->begin_ns >= NS_PER_SECOND;
    return count;
}

static void put_outage(const struct text *text, const struct availability *writes)
{
    const struct text longer = text_for_cause(text);
    const char *length =
        length_text(text, writes->outage_ns, writes->resolution_ns, writes->until_undo);

    if (writes->response != NULL)
        text_entry(text, "response", "%s", writes->response);
    if (text->result->lockout != NULL && writes->open)
        text_entry(text, "outage", "unknown, since Ordeal's own login was rejected");
    else if (writes->flapping != NULL)
        text_entry(&longer, "flapping", "%s", writes->flapping->text);
    else if (!writes->interrupted)
        text_entry(text, "outage", "none");
    else if (text->result->run->topology.connection != NULL
                 ? writes->outages.count > 1 || text->result->faults.count == 0
                 : count_long_outages(writes) > 1 && writes->outages.count <= LISTED_OUTAGES &&
                       !writes->of_new_connections)
        put_each_outage(text, writes);
    else if (writes->open)
        text_entry(text, "outage", "writes unavailable for at least %s, until the load ended",
                   text_seconds(text, writes->outage_ns));
    else if (writes->only_new_connections)
        text_entry(text, "outage", "only new connections waited, for %s; established ones for %s",
                   length, text_seconds(text, writes->established_ns));
    else
        text_entry(text, "outage", "writes unavailable for %s%s%s", length,
                   writes->of_new_connections ? "; on established connections " : "",
                   writes->of_new_connections ? text_seconds(text, writes->established_ns) : "");
    if (outages_add_up(writes) &&
        (writes->flapping == NULL || writes->count > writes->flapping->outages))
        text_entry(text, "in total", "%s without writes, in %" PRId64 " outages",
                   text_seconds(text, writes->total_ns), writes->count);
    if (writes->failover_ns.known && text->result->run->topology.connection == NULL)
        text_entry(text, "failover",
                   "%s \u00b1 %s from the fault to the first write on the new primary",
                   text_seconds(text, writes->failover_ns.value),
                   text_seconds(text, writes->failover_error_ns));
}

/* Of many outages, and of those below a second, only the longest is explained. */
static void put_time_spent(const struct text *text, const struct availability *writes)
{
    EACH (span, writes->outages) {
        const struct outage_phases *phases = span->phases;
        bool longest = span->end_ns - span->begin_ns == writes->established_ns;
        const char *when = arena_printf(
            text->arena, "at %.1f s: ", result_ms(text->result, span->begin_ns).value / 1000);

        if (phases == NULL ||
            (!longest && (writes->outages.count > LISTED_OUTAGES || writes->flapping != NULL ||
                          span->end_ns - span->begin_ns < NS_PER_SECOND)))
            continue;
        text_entry(text, "time spent", "%s%s", writes->outages.count > 1 ? when : "", phases->text);
        if (longest && phases->settings != NULL)
            text_entry(text, "governed by", "%s", phases->settings);
    }
}

static void put_service(const struct text *text, const struct availability *writes)
{
    if (text->result->service_is_judged)
        text_entry(text, "service", "%s", text->result->service->text);
    EACH (span, writes->outages) {
        if (span->open || span->end_ns - span->begin_ns != writes->outage_ns)
            continue;
        EACH (load, text->result->loads) {
            struct opt_int ns = user_load_brownout_ns(load, span->end_ns);

            if (ns.known)
                text_entry(text, "service", "load %s: back %.0f s after the outage", load->name,
                           in_ms(ns.value) / 1000);
            else if (load->phases[0].rate.value > 0)
                text_entry(text, "service",
                           "load %s: the run ended before its rate was seen to return", load->name);
        }
    }
}

static void put_commits(const struct text *text, const struct commit_figures *commits)
{
    int64_t dropped = text->result->figures.availability.dropped;
    const char *in_doubt = "";

    if (commits->in_doubt > 0)
        in_doubt = arena_printf(text->arena, ", %" PRId64 " in doubt", commits->in_doubt);
    if (dropped > 0)
        in_doubt = arena_printf(text->arena, "%s; %" PRId64 " more could not start in time",
                                in_doubt, dropped);
    if (!commits->verified) {
        text_entry(text, "commits", "%" PRId64 " acknowledged%s; not verified against the primary",
                   commits->acked, in_doubt);
        return;
    }
    text_entry(text, "commits", "%" PRId64 " acknowledged, %" PRId64 " lost%s", commits->acked,
               commits->lost, in_doubt);
}

/* A cluster that promises only local durability may lose commits; how many is the result. */
static void put_rpo(const struct text *text, const struct commit_figures *commits)
{
    if (!commits->verified || !commits->rpo.known)
        text_entry(text, "RPO", "not measured");
    else if (text->result->run->topology.connection != NULL)
        text_entry(text, "RPO", "%s", text_seconds(text, commits->rpo.ns));
    else
        text_entry(text, "RPO",
                   "%s: %" PRId64 " acknowledged commits lost, at least %" PRId64 " bytes of WAL",
                   text_seconds(text, commits->rpo.ns), commits->rpo.transactions,
                   commits->rpo.bytes);
}

void text_figures(const struct text *text)
{
    const struct result *result = text->result;
    const struct figures *figures = &result->figures;

    if (figures->availability.measured)
        put_outage(text, &figures->availability);
    RECORD_EACH (result->analysis->record, action_watched, watched)
        text_entry(text, "watched", "%.1f s after the last action", (double) watched->ms / 1000);
    const struct text longer = text_for_cause(text);
    put_time_spent(&longer, &figures->availability);
    const struct result_check *reads = result_check(result, "reads"); /* NULL on the live page */
    if (reads != NULL && reads->result.always_counts)                 /* there is a read endpoint */
        text_entry(&longer, "read service", "%s", reads->result.text);
    put_service(text, &figures->availability);
    if (figures->redundancy != NULL)
        text_entry(&longer, "redundancy", "%s was back after %.1f s \u00b1 %.1f s; %s",
                   figures->redundancy->node, (double) figures->redundancy->ms / 1000,
                   (double) figures->redundancy->resolution_ms / 1000, figures->redundancy->text);
    if (figures->commits.counted)
        put_commits(text, &figures->commits);
    if (figures->commits.counted && result->run->topology.promise.durability == PROMISE_LOCAL)
        put_rpo(text, &figures->commits);
    if (figures->archiver.text != NULL && !result_check(result, "archiver")->counts)
        text_entry(text, "archive rate", "%s", figures->archiver.text);
    if (figures->restore.unarchived.known)
        text_entry(text, "archive RPO",
                   "%s: %" PRId64 " commits were not archived when the load ended%s",
                   text_seconds(text, figures->restore.unarchived.ns),
                   figures->restore.unarchived.transactions, figures->restore.unarchived_cause);
}

/* A command is never wrapped or shortened: it will be copied. */
static void put_command(const struct text *text, const char *label, char *words)
{
    if (text->entry != NULL)
        text->entry(text->out, label, words);
    else
        buffer_printf(text->out, "%s%s\n", label_text(text, label), terminal_plain(words));
}

static void put_copy(struct text text)
{
    text.lines = TEXT_UNLIMITED; /* it ends in a command */
    if (text.result->copy != NULL)
        text_entry(&text, "copy", "%s", text.result->copy->text);
}

void text_leftovers(const struct text *text, size_t most)
{
    put_copy(*text);
    size_t count = 0;

    EACH (node, text->result->nodes) {
        EACH (leftover, *node) {
            if (count++ >= most)
                continue;
            bool stated =
                leftover == node->items && is_of_leftover(text, text->result->reason, node);
            if (!stated)
                text_entry(text, "leftover", "%s: %s", node->node->name, leftover->text);
            if (leftover->difference->remedy != NULL)
                put_command(text, stated ? "remedy" : "",
                            arena_printf(text->arena, "on %s: %s", node->node->name,
                                         leftover->difference->remedy));
        }
    }
    if (count > most)
        text_entry(text, "", "and %zu more", count - most);
    if (count > 0 && text->result->run->topology.connection == NULL)
        put_command(text, "",
                    arena_printf(text->arena, "afterwards run `ordeal recover -t %s`",
                                 quote_shell(text->arena, text->result->run->topology.file)));
}
