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

Request request_of(enum method method, const ProtobufCMessage &m);
ProtobufCBinaryData binary(std::string &s);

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
Request hook_set(std::string name, uint64_t version = 0, uint64_t rows_max = 100000);

Request hook_send(uint64_t webhook, std::string event = "", bool test = false);
Request hook_lease(uint64_t webhook, uint64_t sender, uint32_t ms);
Request hook_attempt(uint64_t webhook, std::string event, uint64_t version, uint32_t status, uint32_t retry_ms = 0);
Request health_seen(bool well, uint32_t delay_ms);
Request event_add(std::string id, std::string name);
Request events_drop(uint64_t before_ms, uint64_t before_position = 0, enum outbox_kind kind = OUTBOX_EVENTS);
Request account_hold(uint64_t account, bool stop = true);
Request account_quota(uint64_t account, uint64_t bytes);

/* The first events of an outbox, for the directory. *out_end: the position behind them; 0 if there are none. */
Request outbox_events(const struct store &s, uint64_t *out_end, enum outbox_kind kind = OUTBOX_EVENTS);

} // namespace webhook_requests
