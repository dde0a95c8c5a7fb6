#include "storage/node/chores/handoffs_log.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "storage/apply/sending.h"

METRIC_COUNTER_L(metric_refused, "pillarbox_handoffs_total", "Handoffs between shards", "result=\"refused\"");

/* As in the header of the message; empty when it has none. */
static struct slice message_id(struct slice record)
{
    struct msg_record r;
    struct slice name;
    struct slice value;
    struct slice line;
    if (msg_record_decode(record, &r) != OK) {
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
    struct slice id = message_id(slice_make(op->record.data, op->record.len));
    if (e != OK) {
        metric_inc(&metric_refused);
        log_error("handoff.refused", "accepted mail could not be delivered", LOG_STR("id", op->id),
                  LOG_SLICE("message_id", id), LOG_STR("recipient", r->address), LOG_U64("account_id", r->account),
                  LOG_STR("from", op->reverse_path), LOG_U64("shard", c->from.v), LOG_U64("index", c->due->index),
                  LOG_ERR(e));
    } else if (c->due->to.v == c->from.v && !c->due->postponed) {
        log_info("handoff.delivered", "mail that waited for room is delivered", LOG_STR("id", op->id),
                 LOG_SLICE("message_id", id), LOG_STR("recipient", r->address), LOG_U64("account_id", r->account),
                 LOG_STR("from", op->reverse_path));
    }
}

static enum err log_recipients(const struct handoff_outcome *c, struct arena *arena)
{
    ProtobufCMessage *request;
    ProtobufCMessage *result;
    TRY(pb_unpack(method_info(c->due->method)->request, c->op, arena, &request));
    TRY(pb_unpack(&pb__op_deliver_result__descriptor, c->result, arena, &result)); /* OpSendResult begins like it */
    const Pb__OpDeliverResult *res = (Pb__OpDeliverResult *)result;
    Pb__OpDeliver op =
        c->due->method == METHOD_SEND ? sending_local_part((Pb__OpSend *)request) : *(Pb__OpDeliver *)request;
    for (size_t i = 0; i < op.n_recipients; i++) {
        if (i >= res->n_recipients) {
            log_recipient(c, &op, op.recipients[i], c->status);
        } else if (!res->recipients[i]->waits) {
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
