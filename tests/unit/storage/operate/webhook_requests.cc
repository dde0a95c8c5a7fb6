#include "tests/unit/storage/operate/webhook_requests.hh"

namespace webhook_requests
{

Request request_of(enum method method, const ProtobufCMessage &m)
{
    std::string op(protobuf_c_message_get_packed_size(&m), '\0');
    protobuf_c_message_pack(&m, reinterpret_cast<uint8_t *>(op.data()));
    return {method, op};
}

ProtobufCBinaryData binary(std::string &s)
{
    return {s.size(), reinterpret_cast<uint8_t *>(s.data())};
}

Request hook_set(std::string name, uint64_t version, uint64_t rows_max)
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

Request hook_send(uint64_t webhook, std::string event, bool test)
{
    Pb__OpWebhookSend op = PB__OP_WEBHOOK_SEND__INIT;
    op.webhook = webhook;
    op.event = binary(event);
    op.test = test;
    return request_of(METHOD_WEBHOOK_SEND, op.base);
}

Request hook_lease(uint64_t webhook, uint64_t sender, uint32_t ms)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    op.webhook = webhook;
    op.sender = sender;
    op.lease_ms = ms;
    return request_of(METHOD_WEBHOOK_REPORT, op.base);
}

Request hook_attempt(uint64_t webhook, std::string event, uint64_t version, uint32_t status, uint32_t retry_ms)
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

Request health_seen(bool well, uint32_t delay_ms)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    Pb__WebhookHealthReport seen = PB__WEBHOOK_HEALTH_REPORT__INIT;
    seen.status = well ? PB__WEBHOOK_STATUS__STATUS_OK : PB__WEBHOOK_STATUS__STATUS_CRITICAL;
    seen.delay_ms = delay_ms;
    op.health = &seen;
    return request_of(METHOD_WEBHOOK_REPORT, op.base);
}

Request event_add(std::string id, std::string name)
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

Request events_drop(uint64_t before_ms, uint64_t before_position, enum outbox_kind kind)
{
    Pb__OpAuditDrop op = PB__OP_AUDIT_DROP__INIT;
    op.kind = kind;
    op.before_ms = before_ms;
    op.before_position = before_position;
    return request_of(METHOD_AUDIT_DROP, op.base);
}

Request account_hold(uint64_t account, bool stop)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account;
    op.stop = stop;
    return request_of(METHOD_QUEUE_SWITCH, op.base);
}

Request account_quota(uint64_t account, uint64_t bytes)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = account;
    op.quota_bytes = bytes;
    return request_of(METHOD_QUOTA_SET, op.base);
}

Request outbox_events(const struct store &s, uint64_t *out_end, enum outbox_kind kind)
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
