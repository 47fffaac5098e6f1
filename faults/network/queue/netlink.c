/* SPDX-License-Identifier: MIT */
#include "faults/network/queue/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
/* before libnetfilter_queue.h, which has an outdated copy of it */
#include <linux/netfilter/nfnetlink.h>

#include <libmnl/libmnl.h>
#include <libnetfilter_queue/libnetfilter_queue.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/xt_NFQUEUE.h>

#include "faults/network/packet_queue.h"

enum {
    REQUEST_MAX = 1024,
    COPY_MAX = 0xffff,
    HEADER_COPY = 1, /* the kernel tells the length only if it copies something */
    SOCKET_BYTES = 64 << 20,
    QUEUE_LENGTH = 1 << 20,
    XT_REVISION = 3,
    ATTRIBUTE_PRIORITY = 21 /* NFQA_PRIORITY of Linux 5.18 */
};

struct request {
    alignas(struct nlmsghdr) char bytes[REQUEST_MAX];
};

static alignas(struct nlmsghdr) char received[COPY_MAX + 4096];

enum status queue_connect(struct queue *queue, struct error *err)
{
    int bytes = SOCKET_BYTES, on = 1;

    queue->socket = mnl_socket_open(NETLINK_NETFILTER);
    if (queue->socket == NULL || mnl_socket_bind(queue->socket, 0, MNL_SOCKET_AUTOPID) != 0)
        return error_system(err, "could not open a netfilter netlink socket");
    if (setsockopt(queue_fd(queue), SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes) != 0)
        setsockopt(queue_fd(queue), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    mnl_socket_setsockopt(queue->socket, NETLINK_NO_ENOBUFS, &on, sizeof on);
    return STATUS_OK;
}

int queue_fd(const struct queue *queue)
{
    return mnl_socket_get_fd(queue->socket);
}

/* Sends messages of which one asks for an acknowledgement, and reads that. False with errno. */
static bool talk(const struct queue *queue, const void *messages, size_t length)
{
    int result = mnl_socket_sendto(queue->socket, messages, length) < 0 ? MNL_CB_ERROR : MNL_CB_OK;

    while (result == MNL_CB_OK) {
        ssize_t got = mnl_socket_recvfrom(queue->socket, received, sizeof received);
        result = got < 0 ? MNL_CB_ERROR : mnl_cb_run(received, (size_t) got, 0, 0, NULL, NULL);
    }
    return result == MNL_CB_STOP;
}

/* --- the queue ------------------------------------------------------------------------------- */

enum status queue_bind(const struct queue *queue, bool copy, struct error *err)
{
    struct request request = {0};
    struct nlmsghdr *message = nfq_nlmsg_put(request.bytes, NFQNL_MSG_CONFIG, queue->number);
    uint32_t flags = htonl(NFQA_CFG_F_FAIL_OPEN | NFQA_CFG_F_UID_GID);

    message->nlmsg_flags |= NLM_F_ACK;
    nfq_nlmsg_cfg_put_cmd(message, AF_UNSPEC, NFQNL_CFG_CMD_BIND);
    nfq_nlmsg_cfg_put_params(message, NFQNL_COPY_PACKET, copy ? COPY_MAX : HEADER_COPY);
    nfq_nlmsg_cfg_put_qmaxlen(message, QUEUE_LENGTH);
    mnl_attr_put_u32(message, NFQA_CFG_FLAGS, flags);
    mnl_attr_put_u32(message, NFQA_CFG_MASK, flags);
    if (!talk(queue, message, message->nlmsg_len))
        return error_system(err, "could not bind netfilter queue %d", queue->number);
    return STATUS_OK;
}

/* The kernel ignores this command, but only nfnetlink_queue acknowledges it. */
enum status queue_check(const struct queue *queue, struct error *err)
{
    struct request request = {0};
    struct nlmsghdr *message = nfq_nlmsg_put(request.bytes, NFQNL_MSG_CONFIG, UINT16_MAX);

    message->nlmsg_flags |= NLM_F_ACK;
    nfq_nlmsg_cfg_put_cmd(message, AF_INET, NFQNL_CFG_CMD_PF_BIND);
    if (talk(queue, message, message->nlmsg_len) || errno == ENODEV)
        return STATUS_OK;
    return error_system(err, "nfnetlink_queue is not available");
}

static int read_attribute(const struct nlattr *attribute, void *argument)
{
    struct packet *packet = argument;
    uint32_t *const numbers[] = {[NFQA_PACKET_HDR] = &packet->id, /* its first member */
                                 [NFQA_IFINDEX_INDEV] = &packet->arrived_by,
                                 [NFQA_IFINDEX_OUTDEV] = &packet->device,
                                 [NFQA_MARK] = &packet->origin.mark,
                                 [NFQA_UID] = &packet->origin.uid,
                                 [ATTRIBUTE_PRIORITY] = &packet->origin.priority};
    uint16_t type = mnl_attr_get_type(attribute);

    if (type == NFQA_CAP_LEN) { /* only if the copy is shorter */
        packet->length = ntohl(mnl_attr_get_u32(attribute));
        packet->data = NULL;
    } else if (type == NFQA_PAYLOAD && packet->length == 0) {
        packet->length = mnl_attr_get_payload_len(attribute);
        packet->data = mnl_attr_get_payload(attribute);
    } else if (type <= ATTRIBUTE_PRIORITY && numbers[type] != NULL) {
        *numbers[type] = ntohl(mnl_attr_get_u32(attribute));
    }
    return MNL_CB_OK;
}

/* Other messages are errors: verdicts on packets that the kernel has dropped meanwhile. */
bool queue_receive(const struct queue *queue, struct packet *ret_packet)
{
    const struct nlmsghdr *message = (const struct nlmsghdr *) received;

    do {
        if (recv(queue_fd(queue), received, sizeof received, MSG_DONTWAIT) <= 0)
            return false;
    } while (message->nlmsg_type != (NFNL_SUBSYS_QUEUE << 8 | NFQNL_MSG_PACKET));
    *ret_packet = (struct packet){0};
    mnl_attr_parse(message, sizeof(struct nfgenmsg), read_attribute, ret_packet);
    return true;
}

static void send_verdict(const struct queue *queue, uint32_t id, int verdict)
{
    struct request request = {0};
    struct nlmsghdr *message = nfq_nlmsg_put(request.bytes, NFQNL_MSG_VERDICT, queue->number);

    nfq_nlmsg_verdict_put(message, (int) id, verdict);
    mnl_socket_sendto(queue->socket, message, message->nlmsg_len);
}

void queue_accept(const struct queue *queue, uint32_t id)
{
    send_verdict(queue, id, NF_ACCEPT);
}

void queue_drop(const struct queue *queue, uint32_t id)
{
    send_verdict(queue, id, NF_DROP);
}

/* --- the rule -------------------------------------------------------------------------------- */

static struct nlmsghdr *put_message(void *at, int type, int flags, uint8_t family)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(at);
    struct nfgenmsg *header = mnl_nlmsg_put_extra_header(message, sizeof *header);

    message->nlmsg_type = (uint16_t) type;
    message->nlmsg_flags = (uint16_t) (NLM_F_REQUEST | flags);
    *header = (struct nfgenmsg){.nfgen_family = family, .res_id = htons(NFNL_SUBSYS_NFTABLES)};
    return message;
}

enum status queue_check_xt(const struct queue *queue, struct error *err)
{
    struct request request = {0};
    struct nlmsghdr *message = put_message(
        request.bytes, NFNL_SUBSYS_NFT_COMPAT << 8 | NFNL_MSG_COMPAT_GET, NLM_F_ACK, NFPROTO_IPV4);

    mnl_attr_put_strz(message, NFTA_COMPAT_NAME, "NFQUEUE");
    mnl_attr_put_u32(message, NFTA_COMPAT_REV, htonl(XT_REVISION));
    mnl_attr_put_u32(message, NFTA_COMPAT_TYPE, htonl(1)); /* a target, not a match */
    if (!talk(queue, message, message->nlmsg_len))
        return error_system(err, "the kernel has neither nft_queue nor nft_compat with xt_NFQUEUE");
    return STATUS_OK;
}

static void put_target(struct nlmsghdr *message, uint16_t number)
{
    const struct {
        alignas(uint64_t) struct xt_NFQ_info_v3 info;
    } padded = {{.queuenum = number, .queues_total = 1, .flags = NFQ_FLAG_BYPASS}};
    struct nlattr *list = mnl_attr_nest_start(message, NFTA_RULE_EXPRESSIONS);
    struct nlattr *element = mnl_attr_nest_start(message, NFTA_LIST_ELEM);

    mnl_attr_put_strz(message, NFTA_EXPR_NAME, "target");
    struct nlattr *data = mnl_attr_nest_start(message, NFTA_EXPR_DATA);
    mnl_attr_put_strz(message, NFTA_TARGET_NAME, "NFQUEUE");
    mnl_attr_put_u32(message, NFTA_TARGET_REV, htonl(XT_REVISION));
    mnl_attr_put(message, NFTA_TARGET_INFO, sizeof padded, &padded);
    mnl_attr_nest_end(message, data);
    mnl_attr_nest_end(message, element);
    mnl_attr_nest_end(message, list);
}

enum status queue_add_xt(const struct queue *queue, const char *table, struct error *err)
{
    struct request request = {0};
    struct nlmsghdr *begin = put_message(request.bytes, NFNL_MSG_BATCH_BEGIN, 0, AF_UNSPEC);
    struct nlmsghdr *rule =
        put_message(mnl_nlmsg_get_payload_tail(begin), NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWRULE,
                    NLM_F_CREATE | NLM_F_APPEND | NLM_F_ACK, NFPROTO_INET);

    mnl_attr_put_strz(rule, NFTA_RULE_TABLE, table);
    mnl_attr_put_strz(rule, NFTA_RULE_CHAIN, IMPAIRMENT_CHAIN);
    put_target(rule, queue->number);
    struct nlmsghdr *end =
        put_message(mnl_nlmsg_get_payload_tail(rule), NFNL_MSG_BATCH_END, 0, AF_UNSPEC);
    if (!talk(queue, begin, begin->nlmsg_len + rule->nlmsg_len + end->nlmsg_len))
        return error_system(err, "could not add the NFQUEUE rule to table inet %s", table);
    return STATUS_OK;
}
