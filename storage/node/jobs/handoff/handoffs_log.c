#include "storage/node/jobs/handoff/handoffs_log.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/pack/record.h"
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/delivery/sending.h"

METRIC_COUNTER_L(metric_refused, "pillarbox_handoffs_total",
                 "Number of mail deliveries from one shard to another (handoffs), by result.", "result=\"refused\"");

static enum err record_of(const Pb__OpDeliver *op, struct buf *scratch, struct msg_record *out)
{
    if ((op->packed & PACKED_RECORD) != 0) {
        return pack_record_unpack(pb_slice(op->record), PACK_NEED_HEADERS, scratch, out);
    }
    return msg_record_decode(pb_slice(op->record), out);
}

/* As in the header of the message; empty when it has none. It may lie in scratch. */
static struct slice message_id(const Pb__OpDeliver *op, struct buf *scratch)
{
    struct msg_record r;
    struct slice name;
    struct slice value;
    struct slice line;
    if (record_of(op, scratch, &r) != OK) {
        return slice_str("");
    }
    struct slice rest = r.headers;
    while (msg_header_next(&rest, &name, &value, &line)) {
        if (slice_ieq_str(name, "Message-ID")) {
            return slice_trim(value);
        }
    }
    return slice_str("");
}

static void log_recipient(const struct handoff_outcome *c, const Pb__OpDeliver *op, const Pb__Recipient *r, enum err e)
{
    SCOPED_BUF(scratch, PACK_RECORD_RAW_MAX);
    if (e != OK && !alias_member_is_skipped(r, e)) {
        struct slice id = message_id(op, &scratch);
        metric_inc(&metric_refused);
        log_error("handoff.refused", "accepted mail could not be delivered", LOG_STR("id", op->id),
                  LOG_SLICE("message_id", id), LOG_STR("recipient", r->address), LOG_U64("account_id", r->account),
                  LOG_STR("from", op->reverse_path), LOG_U64("shard", c->from.v), LOG_U64("index", c->due->index),
                  LOG_ERR(e));
    } else if (e == OK && handoff_due_waits(c->due, c->from)) {
        struct slice id = message_id(op, &scratch);
        log_info("handoff.delivered", "mail that was waiting for space in the mailbox was delivered",
                 LOG_STR("id", op->id), LOG_SLICE("message_id", id), LOG_STR("recipient", r->address),
                 LOG_U64("account_id", r->account), LOG_STR("from", op->reverse_path));
    }
    if (e == OK && c->unverified) {
        struct slice id = message_id(op, &scratch);
        log_warn("handoff.unverified",
                 "a delayed message from another shard was delivered, possibly as a duplicate: no record shows whether "
                 "an earlier attempt succeeded",
                 LOG_STR("id", op->id), LOG_SLICE("message_id", id), LOG_STR("recipient", r->address),
                 LOG_U64("account_id", r->account), LOG_STR("from", op->reverse_path));
    }
}

static void members_mark(const Pb__OpDeliver *op, const Pb__OpDeliverResult *result)
{
    uint32_t errs[OP_RECIPIENTS_MAX];
    if (result->n_recipients != op->n_recipients || op->n_recipients > OP_RECIPIENTS_MAX) {
        return;
    }
    for (size_t i = 0; i < op->n_recipients; i++) {
        errs[i] = result->recipients[i]->err;
    }
    alias_members_mark_removed(op, errs);
}

static enum err log_recipients(const struct handoff_outcome *c, struct arena *arena)
{
    ProtobufCMessage *request;
    ProtobufCMessage *result;
    TRY(pb_unpack(method_info(c->due->method)->request, c->op, arena, &request));
    TRY(pb_unpack(&pb__op_deliver_result__descriptor, c->result, arena, &result)); /* OpSendResult begins like it */
    const Pb__OpDeliverResult *res = (Pb__OpDeliverResult *)result;
    Pb__OpDeliver op =
        c->due->method == METHOD_SEND ? sending_local_delivery((Pb__OpSend *)request) : *(Pb__OpDeliver *)request;
    members_mark(&op, res);
    for (size_t i = 0; i < op.n_recipients; i++) {
        if (i >= res->n_recipients) {
            log_recipient(c, &op, op.recipients[i], ERR_RECEIVED(c->status));
        } else if (res->recipients[i]->queued) {
            log_info(
                "handoff.queued",
                "mail was queued because the account is still on its old server, or is frozen for a migration step",
                LOG_STR("id", op.id), LOG_STR("recipient", op.recipients[i]->address),
                LOG_U64("account_id", op.recipients[i]->account), LOG_STR("from", op.reverse_path));
        } else if (!res->recipients[i]->waits && !res->recipients[i]->skipped) {
            log_recipient(c, &op, op.recipients[i], err_from_wire(res->recipients[i]->err));
        }
    }
    return OK;
}

void handoffs_log(const struct handoff_outcome *c)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    (void)!log_recipients(c, &arena);
}
