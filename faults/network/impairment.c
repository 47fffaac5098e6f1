/* SPDX-License-Identifier: MIT */
#include "faults/network/impairment.h"

#include <inttypes.h>

#include "faults/common/tcp_probe.h"
#include "faults/network/netem.h"
#include "faults/network/nft.h"
#include "faults/network/packet_queue.h"
#include "faults/network/partition.h"
#include "faults/network/ssh_hops.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum {
    SCRIPT_MAX = 256 * 1024,
    PACKET_BYTES = 1500,
    DELAY_LIMIT = 200000, /* packets: 10 Gbit/s for 200 ms */
    RATE_BUFFER_MS = 200,
    RATE_LIMIT_MIN = 64,
    PROBE_MAX_MS = 1000,
    PROBE_SLACK_MS = 100
};

/* In the order of preference. */
static const struct impairment_backend *const backends[] = {&netem_backend, &packet_queue_backend};
enum { BACKENDS = sizeof backends / sizeof backends[0] };

/* --- the record ------------------------------------------------------------------------------ */

/* A rate limit has a buffer like that of a switch; a delay must hold all that is in flight. */
static int64_t limit_of(int64_t rate)
{
    int64_t packets = rate * RATE_BUFFER_MS / 1000 / PACKET_BYTES;

    if (rate == 0 || packets > DELAY_LIMIT)
        return DELAY_LIMIT;
    return MAX(packets, RATE_LIMIT_MIN);
}

static struct impairment impairment_of(const struct fault_context *context, const json_t *record)
{
    const json_t *asked = json_object_get(record, "asked");
    int64_t delay_ms = json_number(asked, "delay", 0), rate = json_number(asked, "rate", 0);

    return (struct impairment){.record = record,
                               .table = json_text(record, "table", ""),
                               .kind = delay_ms > 0 ? IMPAIR_DELAY
                                       : rate > 0   ? IMPAIR_RATE
                                                    : IMPAIR_LOSS,
                               .delay_ms = delay_ms,
                               .jitter_ms = json_number(asked, "jitter", 0),
                               .loss_percent = json_number_value(json_object_get(asked, "loss")),
                               .rate = rate,
                               .limit = limit_of(rate),
                               .deadline_ns = context->deadline_ns};
}

/* NULL, with STATUS_INVALID in `err`, if the record is not one of these faults. */
static const struct impairment_backend *backend_of(const json_t *record, struct error *err)
{
    if (nft_check_name(json_text(record, "table", ""), err) != STATUS_OK)
        return NULL;
    for (size_t i = 0; i < BACKENDS; i++)
        if (json_object_get(record, backends[i]->name) != NULL)
            return backends[i];
    error_set(err, STATUS_INVALID, "record: it names neither netem nor a queue");
    return NULL;
}

static enum status choose_backend(const struct fault_context *context, json_t *record,
                                  struct error *err)
{
    const struct impairment impairment = impairment_of(context, record);
    struct error why[BACKENDS] = {0};

    for (size_t i = 0; i < BACKENDS; i++) {
        json_t *plan = NULL;
        if (backends[i]->plan(context, &impairment, &plan, &why[i]) == STATUS_OK) {
            json_object_set_new(record, backends[i]->name, plan);
            return STATUS_OK;
        }
    }
    error_set(err, STATUS_UNSUPPORTED, "cannot use netem (%s) or a userspace queue (%s)",
              why[0].message, why[1].message);
    error_hint(err, "netem needs tc, Linux 5.16 and the modules sch_netem, veth and "
                    "nft_fwd_netdev. The queue needs ordeal-queue beside the agent, "
                    "libnetfilter_queue, nfnetlink_queue, and nft_queue or xt_NFQUEUE.");
    return STATUS_UNSUPPORTED;
}

enum status impairment_prepare(const struct fault_context *context, const json_t *values,
                               json_t **ret_record, struct error *err)
{
    struct partition_order order = partition_order_of(values);
    OWNED_JSON json_t *record = NULL;

    order.direction = "out";
    TRY(partition_record(context, &order, &record, err));
    json_object_del(record, "any_dcs"); /* netem must know the route to every peer */
    json_object_set_new(record, "asked", json_deep_copy(values));
    enum status status = choose_backend(context, record, err);
    json_object_set_new(record, "prepared_ns", json_integer(clock_boot_ns()));
    if (status == STATUS_OK)
        *ret_record = json_incref(record);
    return status;
}

enum status impairment_supported(const struct fault_context *context, const json_t *values,
                                 struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(partition_needs(err));
    TRY(impairment_prepare(context, values, &record, err));
    return partition_check(context, record, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

enum status impairment_select(const struct impairment *impairment, const char *hook, int priority,
                              const char *rules, struct error *err)
{
    const struct partition_chain chain = {.hook = hook,
                                          .priority = priority + (int) impairment->kind,
                                          .verdict = "goto " IMPAIRMENT_CHAIN};
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    nft_write_removal(impairment->table, &script);
    buffer_printf(&script, "table inet %s {\ncounter " IMPAIRMENT_MISSED " { }\n",
                  impairment->table);
    buffer_printf(&script, "chain " IMPAIRMENT_CHAIN " {\n%s}\n", rules);
    TRY(partition_write_selection(impairment->record, &chain, &script, err));
    buffer_puts(&script, "}\n");
    return nft_apply(buffer_text(&script), impairment->deadline_ns, err);
}

enum status impairment_deselect(const struct impairment *impairment, struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    nft_write_removal(impairment->table, &script);
    return nft_apply(buffer_text(&script), impairment->deadline_ns, err);
}

enum status impairment_inject(const struct fault_context *context, const json_t *record,
                              struct error *err)
{
    const struct impairment_backend *backend = backend_of(record, err);
    const struct impairment impairment = impairment_of(context, record);

    return backend == NULL ? STATUS_INVALID : backend->start(&impairment, err);
}

enum status impairment_undo(const struct fault_context *context, const json_t *record,
                            struct error *err)
{
    const struct impairment_backend *backend = backend_of(record, err);
    const struct impairment impairment = impairment_of(context, record);

    return backend == NULL ? STATUS_INVALID : backend->stop(&impairment, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* One that the fault selects. */
static int port_to_probe(const json_t *record, const char *peer)
{
    int port = (int) json_number(record, "port", 0);
    int agent_port = (int) json_number(record, "control_port", 0);

    if (port != 0)
        return port;
    return ssh_hops_include(json_object_get(record, "hops"), json_text(record, "address", ""), peer,
                            agent_port)
               ? (int) json_number(record, "database_port", 0)
               : agent_port;
}

/* The time to connect to the first peer, which includes the network's round trip; 0: unknown. */
static double probe_delay_ms(const struct impairment *impairment)
{
    const json_t *record = impairment->record;
    const char *peer =
        json_text(json_array_get(json_object_get(record, "peers"), 0), "address", "");
    int64_t began_ns = clock_boot_ns();
    int64_t timeout_ms = impairment->delay_ms + impairment->jitter_ms + PROBE_SLACK_MS;
    enum tcp_outcome outcome = TCP_SILENT;

    if (timeout_ms > PROBE_MAX_MS || timeout_ms > deadline_left_ms(impairment->deadline_ns) ||
        tcp_probe(peer, port_to_probe(record, peer), (int) timeout_ms, &outcome, NULL) !=
            STATUS_OK ||
        (outcome != TCP_CONNECTED && outcome != TCP_REFUSED))
        return 0;
    return (double) (clock_boot_ns() - began_ns) / (double) NS_PER_MS;
}

static int64_t packets_of(const struct impairment_counts *counts)
{
    return counts->sent + counts->waiting + counts->dropped;
}

static void describe_delay(const struct impairment *impairment,
                           const struct impairment_counts *counts, json_t *numbers,
                           struct buffer *text)
{
    double delay_ms = counts->delay_ms > 0 ? counts->delay_ms : probe_delay_ms(impairment);

    buffer_printf(text, "packets delayed: %" PRId64, counts->sent + counts->waiting);
    if (delay_ms > 0) {
        buffer_printf(text, ", by %.1f ms", delay_ms);
        json_object_set_new(numbers, "delay_ms", json_real(delay_ms));
    }
    if (counts->dropped > 0)
        buffer_printf(text, "; dropped: %" PRId64, counts->dropped);
}

static void describe_loss(const struct impairment *impairment,
                          const struct impairment_counts *counts, json_t *numbers,
                          struct buffer *text)
{
    double percent = 100 * (double) counts->dropped / (double) packets_of(counts);

    (void) impairment;
    json_object_set_new(numbers, "loss_percent", json_real(percent));
    buffer_printf(text, "packets dropped: %" PRId64 " of %" PRId64 ", %.2f %%", counts->dropped,
                  packets_of(counts), percent);
}

static void describe_rate(const struct impairment *impairment,
                          const struct impairment_counts *counts, json_t *numbers,
                          struct buffer *text)
{
    int64_t elapsed_ns = clock_boot_ns() - json_number(impairment->record, "prepared_ns", 0);
    double rate = (double) counts->bytes * (double) NS_PER_SECOND / (double) elapsed_ns;

    json_object_set_new(numbers, "bytes_per_second", json_real(rate));
    buffer_printf(text,
                  "packets sent: %" PRId64 ", at a mean of %.1f KiB/s, %.0f %% of the limit; "
                  "waiting: %" PRId64 ", dropped: %" PRId64,
                  counts->sent, rate / 1024, 100 * rate / (double) impairment->rate,
                  counts->waiting, counts->dropped);
}

static void (*const describers[IMPAIR_KINDS])(const struct impairment *,
                                              const struct impairment_counts *, json_t *,
                                              struct buffer *) = {
    [IMPAIR_DELAY] = describe_delay, [IMPAIR_LOSS] = describe_loss, [IMPAIR_RATE] = describe_rate};

/* Only traffic that the fault has met counts as an effect, and only if it had the right fate. */
static int64_t affected_of(enum impairment_kind kind, const struct impairment_counts *counts)
{
    if (kind == IMPAIR_DELAY)
        return counts->sent + counts->waiting;
    return kind == IMPAIR_LOSS ? counts->dropped : packets_of(counts);
}

static void describe(const struct impairment *impairment, const char *backend,
                     const struct impairment_counts *counts, struct observation *observation)
{
    OWNED_BUFFER struct buffer text = BUFFER(sizeof observation->text);
    int64_t affected = affected_of(impairment->kind, counts);
    json_t *numbers = json_pack("{s:s, s:I, s:I, s:I}", "backend", backend, "packets",
                                (json_int_t) packets_of(counts), "dropped",
                                (json_int_t) counts->dropped, "bytes", (json_int_t) counts->bytes);

    if (packets_of(counts) > 0)
        describers[impairment->kind](impairment, counts, numbers, &text);
    else
        buffer_puts(&text, "the rules are in place, but no packet has matched yet");
    observation_set(observation, affected > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL, numbers, "%s (%s)",
                    buffer_text(&text), backend);
}

static enum status find_table(const struct impairment *impairment, bool *ret_exists,
                              int64_t *ret_missed, struct error *err)
{
    OWNED_JSON json_t *objects = NULL;
    enum status status = nft_list(impairment->table, impairment->deadline_ns, &objects, err);

    *ret_exists = status == STATUS_OK && nft_count(objects, "rule") > 0;
    *ret_missed = nft_packets(objects, IMPAIRMENT_MISSED);
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return STATUS_OK;
}

enum status impairment_observe(const struct fault_context *context, const json_t *record,
                               struct observation *ret_observation, struct error *err)
{
    const struct impairment_backend *backend = backend_of(record, err);
    const struct impairment impairment = impairment_of(context, record);
    struct impairment_counts counts = {0};
    bool selects = false;
    int64_t missed = 0;

    if (backend == NULL)
        return STATUS_INVALID;
    TRY(find_table(&impairment, &selects, &missed, err));
    TRY(backend->count(&impairment, &counts, err));
    if (missed > 0)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL,
                        "%" PRId64 " packets were not affected, because they left through another "
                        "device than the route to their peer had at first (%s)",
                        missed, backend->name);
    else if (selects && counts.works)
        describe(&impairment, backend->name, &counts, ret_observation);
    else if (selects)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL,
                        "%s is gone, so packets are not affected", backend->worker);
    else
        observation_set(ret_observation, counts.exists ? EFFECT_PARTIAL : EFFECT_ABSENT, NULL,
                        "the rules of table inet %s are not in place%s", impairment.table,
                        counts.exists ? ", but its queue still exists" : "");
    return STATUS_OK;
}
