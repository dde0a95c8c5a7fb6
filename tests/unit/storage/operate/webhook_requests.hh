/* Requests about webhooks, for unit tests and the simulator. */
#pragma once

extern "C" {
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/outbox/outbox.h"
#include "storage/webhooks/deliveries.h"
}

#include "tests/unit/storage/directory/tenant_requests.h"

namespace webhook_requests
{

using tenant_requests::Request;

inline Request request_of(enum method method, const ProtobufCMessage &m)
{
    std::string op(protobuf_c_message_get_packed_size(&m), '\0');
    protobuf_c_message_pack(&m, reinterpret_cast<uint8_t *>(op.data()));
    return {method, op};
}

inline ProtobufCBinaryData binary(std::string &s)
{
    return {s.size(), reinterpret_cast<uint8_t *>(s.data())};
}

struct Delivered {
    explicit Delivered(const Pb__WebhookDelivery &d)
        : id(reinterpret_cast<char *>(d.event->id.data), d.event->id.len), name(d.event->name),
          tenant(d.event->tenant != nullptr ? d.event->tenant->name : ""), version(d.version)
    {
    }
    std::string id, name, tenant;
    uint64_t version;
};

/* With rows_max 0 it removes. */
inline Request hook_set(std::string name, uint64_t version = 0, uint64_t rows_max = 100000)
{
    std::string url = "https://billing.test/", secret(WEBHOOK_SECRET_BYTES, 's');
    Pb__OpWebhookSet op = PB__OP_WEBHOOK_SET__INIT;
    op.name = name.data();
    op.version = version;
    op.url = url.data();
    op.secret = binary(secret);
    op.rows_max = rows_max;
    op.remove = rows_max == 0;
    return request_of(METHOD_WEBHOOK_SET, op.base);
}

inline Request hook_send(uint64_t webhook, std::string event = "", bool test = false)
{
    Pb__OpWebhookSend op = PB__OP_WEBHOOK_SEND__INIT;
    op.webhook = webhook;
    op.event = binary(event);
    op.test = test;
    return request_of(METHOD_WEBHOOK_SEND, op.base);
}

inline Request hook_lease(uint64_t webhook, uint64_t sender, uint32_t ms)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    op.webhook = webhook;
    op.sender = sender;
    op.lease_ms = ms;
    return request_of(METHOD_WEBHOOK_REPORT, op.base);
}

inline Request hook_attempt(uint64_t webhook, std::string event, uint64_t version, uint32_t status,
                            uint32_t retry_ms = 0)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    Pb__WebhookAttempt attempt = PB__WEBHOOK_ATTEMPT__INIT, *only = &attempt;
    attempt.event = binary(event);
    attempt.version = version;
    attempt.http_status = status;
    attempt.retry_ms = retry_ms;
    op.webhook = webhook;
    op.attempts = &only;
    op.n_attempts = 1;
    return request_of(METHOD_WEBHOOK_REPORT, op.base);
}

inline Request health_seen(bool well, uint32_t delay_ms)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    Pb__WebhookHealthReport seen = PB__WEBHOOK_HEALTH_REPORT__INIT;
    seen.status = well ? PB__WEBHOOK_STATUS__STATUS_OK : PB__WEBHOOK_STATUS__STATUS_CRITICAL;
    seen.delay_ms = delay_ms;
    op.health = &seen;
    return request_of(METHOD_WEBHOOK_REPORT, op.base);
}

inline Request event_add(std::string id, std::string name)
{
    Pb__OpWebhookAdd op = PB__OP_WEBHOOK_ADD__INIT;
    Pb__WebhookEvent event = PB__WEBHOOK_EVENT__INIT, *only = &event;
    event.id = binary(id);
    event.type = PB__WEBHOOK_EVENT__TYPE__ACCOUNT_HELD;
    event.name = name.data();
    op.events = &only;
    op.n_events = 1;
    return request_of(METHOD_WEBHOOK_ADD, op.base);
}

inline Request events_drop(uint64_t before_ms, uint64_t before_position = 0, enum outbox_kind kind = OUTBOX_EVENTS)
{
    Pb__OpAuditDrop op = PB__OP_AUDIT_DROP__INIT;
    op.kind = kind;
    op.before_ms = before_ms;
    op.before_position = before_position;
    return request_of(METHOD_AUDIT_DROP, op.base);
}

inline Request account_hold(uint64_t account, bool stop = true)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account;
    op.stop = stop;
    return request_of(METHOD_QUEUE_SWITCH, op.base);
}

inline Request account_quota(uint64_t account, uint64_t bytes)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = account;
    op.quota_bytes = bytes;
    return request_of(METHOD_QUOTA_SET, op.base);
}

/* The first events of an outbox, for the directory. *out_end: the position behind them; 0 if there are none. */
inline Request outbox_events(const struct store &s, uint64_t *out_end, enum outbox_kind kind = OUTBOX_EVENTS)
{
    struct buf op;
    struct slice row;
    buf_init(&op, 1 << 20);
    *out_end = 0;
    for (int i = 0; i < OUTBOX_BATCH_ROWS_MAX && outbox_next(&s, kind, *out_end, out_end, &row) == OK; i++) {
        EXPECT_EQ(OK, outbox_request_append(&op, row));
        ++*out_end;
    }
    Request r = {outbox_defs[kind].add, std::string(buf_slice(&op).p, buf_slice(&op).p + op.len)};
    buf_fini(&op);
    return r;
}

} // namespace webhook_requests
