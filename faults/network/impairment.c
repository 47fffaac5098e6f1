/* SPDX-License-Identifier: MIT */
#include "faults/network/impairment.h"

#include <inttypes.h>
#include <stdcountof.h>

#include "faults/common/tcp_probe.h"
#include "faults/network/netem.h"
#include "faults/network/nft.h"
#include "faults/network/packet_queue.h"
#include "faults/network/partition.h"
#include "faults/network/ssh_hops.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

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
enum { BACKENDS = countof(backends) };

/* --- the record ------------------------------------------------------------------------------ */

/* A rate limit has a buffer like that of a switch; a delay must hold all that is in flight. */
static int64_t limit_of(int64_t rate)
{
    int64_t packets = rate * RATE_BUFFER_MS / 1000 / PACKET_BYTES;

    if (rate == 0 || packets > DELAY_LIMIT)
        return DELAY_LIMIT;
    return MAX(packets, RATE_LIMIT_MIN);
}

static struct impairment impairment_of(const struct fault_context *context,
                                       const struct fault_params *params,
                                       const struct undo_record *record)
{
    return (struct impairment){.record = record,
                               .table = record->selection.table,
                               .kind = params->delay > 0  ? IMPAIR_DELAY
                                       : params->rate > 0 ? IMPAIR_RATE
                                                          : IMPAIR_LOSS,
                               .delay_ms = params->delay,
                               .jitter_ms = params->jitter,
                               .loss_percent = params->loss,
                               .rate = params->rate,
                               .limit = limit_of(params->rate),
                               .deadline_ns = context->deadline_ns};
}

/* NULL, with STATUS_INVALID in `err`, if the record is not one of these faults. */
static const struct impairment_backend *backend_of(const struct undo_record *record,
                                                   struct error *err)
{
    if (nft_check_name(record->selection.table, err) != STATUS_OK)
        return NULL;
    if (record->netem != NULL || record->queue != NULL)
        return record->netem != NULL ? &netem_backend : &packet_queue_backend;
    error_set(err, STATUS_INVALID, "record: it names neither netem nor a queue");
    return NULL;
}

static enum status choose_backend(const struct fault_context *context,
                                  const struct fault_params *params, struct undo_record *record,
                                  struct error *err)
{
    const struct impairment impairment = impairment_of(context, params, record);
    struct error why[BACKENDS] = {0};

    for (size_t i = 0; i < BACKENDS; i++)
        if (backends[i]->plan(context, &impairment, record, &why[i]) == STATUS_OK)
            return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "cannot use netem (%s) or a userspace queue (%s)",
              why[0].message, why[1].message);
    error_hint(err, "netem needs tc, Linux 5.16 and the modules sch_netem, veth and "
                    "nft_fwd_netdev. The queue needs ordeal-queue beside the agent, "
                    "libnetfilter_queue, nfnetlink_queue, and nft_queue or xt_NFQUEUE.");
    return STATUS_UNSUPPORTED;
}

#define ORDER(params) PARTITION_ORDER(params, "out", "drop")

enum status impairment_validate(const struct fault_params *params, struct error *err)
{
    return partition_validate(ORDER(params), err);
}

enum status impairment_prepare(const struct fault_context *context,
                               const struct fault_params *params, struct undo_record *record,
                               struct error *err)
{
    TRY(partition_record(context, ORDER(params), &record->selection, err));
    record->selection.any_dcs = false; /* netem must know the route to every peer */
    TRY(choose_backend(context, params, record, err));
    record->prepared_ns = clock_boot_ns();
    return STATUS_OK;
}

enum status impairment_supported(const struct fault_context *context,
                                 const struct fault_params *params, struct error *err)
{
    struct undo_record record = {0};

    TRY(partition_needs(err));
    TRY(impairment_prepare(context, params, &record, err));
    return partition_check(context, &record.selection, err);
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
    TRY(partition_write_selection(&impairment->record->selection, &chain, &script, err));
    buffer_puts(&script, "}\n");
    return nft_apply(buffer_text(&script), impairment->deadline_ns, err);
}

enum status impairment_deselect(const struct impairment *impairment, struct error *err)
{
    OWNED_BUFFER struct buffer script = BUFFER(SCRIPT_MAX);

    nft_write_removal(impairment->table, &script);
    return nft_apply(buffer_text(&script), impairment->deadline_ns, err);
}

enum status impairment_inject(const struct fault_context *context, const struct undo_record *record,
                              struct error *err)
{
    const struct impairment_backend *backend = backend_of(record, err);
    const struct impairment impairment = impairment_of(context, context->params, record);

    return backend == NULL ? STATUS_INVALID : backend->start(&impairment, err);
}

enum status impairment_undo(const struct fault_context *context, const struct undo_record *record,
                            struct error *err)
{
    const struct impairment impairment = {
        .record = record, .table = record->selection.table, .deadline_ns = context->deadline_ns};

    TRY(nft_check_name(impairment.table, err));
    const struct impairment_backend *backend = backend_of(record, err);
    if (backend != NULL)
        return backend->stop(&impairment, err);
    TRY(impairment_deselect(&impairment, NULL)); /* this ends the effect, but leaves the queue */
    return STATUS_INVALID;
}

/* --- observe --------------------------------------------------------------------------------- */

/* One that the fault selects. */
static int port_to_probe(const struct undo_record *record, const char *peer)
{
    int port = (int) record->selection.port;
    int agent_port = (int) record->selection.control_port;

    if (port != 0)
        return port;
    return ssh_hops_include(&record->selection.ssh, record->selection.address, peer, agent_port)
               ? (int) record->selection.database_port
               : agent_port;
}

/* The time to connect to the first peer, which includes the network's round trip; 0: unknown. */
static double probe_delay_ms(const struct impairment *impairment)
{
    const struct undo_record *record = impairment->record;
    const char *peer = record->selection.peers.items[0].address;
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

static void describe_loss(const struct impairment *, const struct impairment_counts *counts,
                          json_t *numbers, struct buffer *text)
{
    double percent = 100 * (double) counts->dropped / (double) packets_of(counts);

    json_object_set_new(numbers, "loss_percent", json_real(percent));
    buffer_printf(text, "packets dropped: %" PRId64 " of %" PRId64 ", %.2f %%", counts->dropped,
                  packets_of(counts), percent);
}

static void describe_rate(const struct impairment *impairment,
                          const struct impairment_counts *counts, json_t *numbers,
                          struct buffer *text)
{
    int64_t elapsed_ns = clock_boot_ns() - impairment->record->prepared_ns;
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

enum status impairment_observe(const struct fault_context *context,
                               const struct undo_record *record,
                               struct observation *ret_observation, struct error *err)
{
    const struct impairment_backend *backend = backend_of(record, err);
    const struct impairment impairment = impairment_of(context, context->params, record);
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
