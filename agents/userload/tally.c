/* SPDX-License-Identifier: MIT */
#include "agents/userload/tally.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "lib/protocol/protocol.h"

static constexpr double NUMBER_MAX = 1e15; /* so that counters stay exact, and fit an integer */
static constexpr double EPOCH_S = 1e9;     /* a later time is from --progress-timestamp */

/* The text after a number that can be a count or a time; NULL if there is none. */
static const char *number_at(const char *text, double *ret_number)
{
    char *end = NULL;

    if (text == NULL || !isdigit((unsigned char) *text))
        return NULL;
    double number = strtod(text, &end);
    if (number > NUMBER_MAX)
        return NULL;
    *ret_number = number;
    return end;
}

static void add(struct tally_count *count, double more)
{
    *count = (struct tally_count){fmin(count->value + more, NUMBER_MAX), true};
}

static void add_latency(struct tally *tally, double transactions, double mean_ms)
{
    tally->timed = fmin(tally->timed + transactions, NUMBER_MAX);
    tally->latency_sum_ms += transactions * mean_ms;
}

void tally_start(struct tally *tally, int64_t now_ns)
{
    tally->starts++;
    tally->execution = (struct tally_execution){.transactions_before = tally->transactions.value,
                                                .errors_before = tally->errors.value,
                                                .progress_ns = now_ns};
}

/* --- "ordeal: transactions=120 errors=1 latency_ms=4.2" --------------------------------------- */

static bool field(const char *line, const char *key, double *ret_number)
{
    const char *end = number_at(text_after(strstr(line, key), key), ret_number);

    return end != NULL && (*end == '\0' || isspace((unsigned char) *end));
}

static bool take_report(struct tally *tally, const char *line)
{
    double transactions = 0, errors = 0, latency_ms = 0;

    if (text_after(line, "ordeal: ") == NULL)
        return false;
    bool has_transactions = field(line, " transactions=", &transactions);
    bool has_errors = field(line, " errors=", &errors);
    if (has_transactions)
        add(&tally->transactions, transactions);
    if (has_errors)
        add(&tally->errors, errors);
    if (has_transactions && field(line, " latency_ms=", &latency_ms))
        add_latency(tally, transactions, latency_ms);
    return has_transactions || has_errors;
}

/* --- pgbench ---------------------------------------------------------------------------------- */

/* The length of the interval that a progress line describes. */
static double interval_s(struct tally_execution *execution, double time_s, int64_t now_ns)
{
    double seconds = time_s - execution->progress_s;

    if (time_s >= EPOCH_S && execution->progress_s < EPOCH_S)
        seconds = (double) (now_ns - execution->progress_ns) / NS_PER_SECOND;
    else if (seconds <= 0) /* a command has started another pgbench */
        seconds = time_s < EPOCH_S ? time_s : 0;
    execution->progress_s = time_s;
    execution->progress_ns = now_ns;
    return seconds;
}

/* "progress: 5.0 s, 99.0 tps, lat 1.203 ms stddev 0.3, 0 failed"; the last part from version 15. */
static bool take_progress(struct tally *tally, const char *line, int64_t now_ns)
{
    double time_s = 0, rate = 0, latency_ms = 0, failed = 0;
    const char *rest = text_after(number_at(text_after(line, "progress: "), &time_s), " s, ");

    rest = text_after(number_at(rest, &rate), " tps");
    if (rest == NULL)
        return false;
    double transactions = rate * interval_s(&tally->execution, time_s, now_ns);
    add(&tally->transactions, transactions);
    if (number_at(text_after(rest, ", lat "), &latency_ms) != NULL)
        add_latency(tally, transactions, latency_ms);
    for (; (rest = strchr(rest, ',')) != NULL; rest++)
        if (text_after(number_at(text_after(rest, ", "), &failed), " failed") != NULL)
            add(&tally->errors, failed);
    return true;
}

/* The final summary also covers the time after the last progress line. Counters never go back. */
static bool take_total(const char *line, const char *label, struct tally_count *count,
                       double *before)
{
    double total = 0;

    if (number_at(text_after(line, label), &total) == NULL)
        return false;
    add(count, fmax(*before + total - count->value, 0));
    *before = count->value;
    return true;
}

static bool take_summary(struct tally *tally, const char *line)
{
    return take_total(line, "number of transactions actually processed: ", &tally->transactions,
                      &tally->execution.transactions_before) ||
           take_total(line, "number of failed transactions: ", &tally->errors,
                      &tally->execution.errors_before);
}

/* "client 3 aborted ..." and "client 3 script 0 aborted ...". Threads may share a line. */
static int count_aborts(const char *line)
{
    double number = 0;
    int count = 0;

    for (const char *at = line; (at = strstr(at, "client ")) != NULL; at++) {
        const char *rest = number_at(text_after(at, "client "), &number);
        const char *script = number_at(text_after(rest, " script "), &number);

        count += text_after(script != NULL ? script : rest, " aborted") != NULL;
    }
    return count;
}

/* --- errors ----------------------------------------------------------------------------------- */

/* pgbench prints these after the line that names the cause. */
static bool is_consequence(const char *line)
{
    return strstr(line, "Run was aborted") != NULL ||
           strstr(line, "could not create connection for") != NULL;
}

static void take_text(struct tally *tally, const char *line, bool aborts)
{
    if (line[strspn(line, " \t")] == '\0' || is_consequence(line))
        return;
    snprintf(tally->execution.last_line, TALLY_TEXT_SIZE, "%s", line);
    if (!aborts && strcasestr(line, "error:") == NULL && strcasestr(line, "fatal:") == NULL)
        return;
    utf8_print(tally->last_error, TALLY_TEXT_SIZE, "%s", line);
    tally->execution.named_error = true;
}

enum tally_news tally_line(struct tally *tally, const char *line, const char *redacted,
                           int64_t now_ns)
{
    if (take_report(tally, line) || take_progress(tally, line, now_ns) || take_summary(tally, line))
        return TALLY_COUNTS;
    int aborts = count_aborts(line);
    take_text(tally, redacted, aborts > 0);
    if (aborts == 0)
        return TALLY_NOTHING;
    add(&tally->aborts, aborts);
    return TALLY_ABORT;
}

void tally_failure(struct tally *tally, const char *how)
{
    const struct tally_execution *execution = &tally->execution;

    tally->failed_exits++;
    if (!execution->named_error)
        utf8_print(tally->last_error, TALLY_TEXT_SIZE, "%s%s%s", how,
                   execution->last_line[0] == '\0' ? "" : ": ", execution->last_line);
}

static struct opt_int rounded(struct tally_count count)
{
    return (struct opt_int){llround(count.value), count.known};
}

json_t *tally_json(const struct tally *tally, int64_t at_ns)
{
    return JSON_OF(user_load_status_reply, .at_ns = at_ns,
                   .transactions = rounded(tally->transactions), .errors = rounded(tally->errors),
                   .aborts = rounded(tally->aborts), .timed = tally->timed,
                   .latency_sum_ms = tally->latency_sum_ms, .starts = tally->starts,
                   .failed_exits = tally->failed_exits,
                   .last_error = tally->last_error[0] != '\0' ? tally->last_error : NULL);
}
