/* SPDX-License-Identifier: MIT */
#include "agents/consumers/consumers.h"

#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/utf8.h"

static size_t named_peers(const struct session *session)
{
    return MIN(session->peer_count, LEDGER_NODES_MAX - 1);
}

enum status consumer_file_create(struct consumer *consumer, struct error *err)
{
    const struct session *session = consumer->session;
    struct ledger_header header = {.version = LEDGER_VERSION,
                                   .record_size = sizeof(struct ledger_record),
                                   .node_count = (uint32_t) named_peers(session) + 1,
                                   .nodes = {LEDGER_UNKNOWN_NODE}};
    char page[LEDGER_HEADER_SIZE] = "";

    memcpy(header.magic, LEDGER_MAGIC, sizeof header.magic);
    snprintf(header.run, sizeof header.run, "%s", session->run);
    snprintf(header.client_node, sizeof header.client_node, "%s", session->node);
    for (size_t i = 0; i < named_peers(session); i++)
        snprintf(header.nodes[i + 1], sizeof header.nodes[0], "%s", session->peers[i].name);
    memcpy(page, &header, sizeof header);
    consumer->file = fopen(consumer->path, "wxe");
    if (consumer->file == NULL)
        return error_system(err, "could not create %s", consumer->path);
    fwrite(page, sizeof page, 1, consumer->file);
    return consumer_file_sync(consumer, err);
}

/* Nothing follows a failed write, so that a file with an END has every record. */
void consumer_file_add(struct consumer *consumer, struct ledger_record record)
{
    record.done_ns = clock_boot_ns();
    record.crc = ledger_crc(&record);
    if (!ferror(consumer->file))
        fwrite(&record, sizeof record, 1, consumer->file);
}

void consumer_complain(struct consumer *consumer, const struct error *error)
{
    utf8_print(consumer->status->problem, sizeof consumer->status->problem, "%s", error->message);
}

void consumer_file_add_error(struct consumer *consumer, struct ledger_record record,
                             const struct error *error)
{
    record.kind = LEDGER_SESSION_END;
    if (error->code == STATUS_DATABASE)
        snprintf(record.sqlstate, sizeof record.sqlstate, "%.5s", error->detail);
    consumer_file_add(consumer, record);
    consumer_complain(consumer, error);
}

enum status consumer_file_sync(struct consumer *consumer, struct error *err)
{
    if (fflush(consumer->file) != 0 || ferror(consumer->file) ||
        fdatasync(fileno(consumer->file)) != 0)
        return error_system(err, "could not write %s", consumer->path);
    return STATUS_OK;
}

uint16_t consumer_file_node(const struct consumer *consumer, const char *address)
{
    const struct session *session = consumer->session;

    for (size_t i = 0; i < named_peers(session); i++)
        if (strcmp(session->peers[i].address, address) == 0)
            return (uint16_t) (i + 1);
    return 0;
}
