/* Outcomes and the deliveries that carry them as plain values, and their packed requests. */
#pragma once

#include <optional>

extern "C" {
#include "proto/mail/outcome.h"
#include "proto/rpc/method.h"
}

#include "tests/unit/storage/queue/queue_requests.h"

namespace outcome_requests
{

using queue_requests::chars;
using queue_requests::Parts;
using queue_requests::wire;

struct Copy {
    std::string mailbox = "";
    bool create = false;
    uint64_t flags = 0;
    std::vector<std::string> keywords = {};
    uint32_t special_use = 0;
    bool by_use = false;
};

struct Mark {
    std::string key;
    uint32_t seconds = 3600;
    bool renew = false;
};

struct Count {
    std::string key;
    uint32_t max;
    uint32_t add = 1;
    uint32_t seconds = 3600;
};

/* An Outcome. The last three have one element at most. */
struct Verdict {
    std::vector<Copy> copies = {};
    std::vector<std::string> redirects = {}; /* a mail for each address */
    std::vector<Mark> marks = {};
    uint64_t message = 0;
    std::vector<std::string> unless = {};
    std::vector<Verdict> otherwise = {};
    std::vector<Count> count = {};
    std::vector<Verdict> beyond = {};
};

std::string key_of(std::string name);
ProtobufCBinaryData binary(const std::string &s);
void fill_copy(Parts &parts, Pb__OutcomeCopy *out, const Copy &c);
void fill_redirect(Parts &parts, Pb__QueueMail *out, const std::string &address);
Pb__Outcome *make_outcome(Parts &parts, const Verdict &v, const std::string &originator);
std::string outcome(const Verdict &v, const std::string &originator = "");
std::string handoffs_change_op(Pb__OpQueueChange__How how, uint64_t entry, const std::string &script_owner = "");

/* A Recipient. */
struct To {
    uint64_t account;
    std::optional<std::string> outcome = {};
    std::vector<uint64_t> parts = {};
    uint32_t shard = 0; /* not 0: it is in a handoff to that shard */
    std::string address = "user@example.test";
    uint32_t notify = QUEUE_NOTIFY_NEVER;
    std::string mailbox = "";
    uint32_t special_use = 0;
};

struct Delivery {
    std::vector<To> to;
    enum method method = METHOD_DELIVER; /* or METHOD_SEND */
    bool pending = false;
    bool outcomes = true;
    bool wait = true;        /* copies for full mailboxes may */
    uint64_t release_ms = 0; /* of a SEND */
    uint64_t staged_index = 0;
    uint32_t origin_flags = 0; /* of a DELIVER; 0: it has neither an origin nor a sender */
};

template <class Op> Pb__Handoff *handoff_to(Parts &parts, Op *op, uint32_t shard)
{
    for (size_t i = 0; i < op->n_handoffs; i++) {
        if (op->handoffs[i]->shard == shard) {
            return op->handoffs[i];
        }
    }
    Pb__Handoff *h = parts.add(op->handoffs, op->n_handoffs, pb__handoff__init);
    h->shard = shard;
    return h;
}

/* What OpDeliver and OpSend have in common. */
template <class Op> void fill_delivery(Parts &parts, Op *op, const Delivery &d, size_t size, const std::string &record)
{
    op->body = parts.make(pb__body_source__init);
    op->body->size = static_cast<uint32_t>(size);
    op->body->staged_index = d.staged_index;
    op->record = binary(record);
    op->outcomes = d.outcomes;
    for (const To &to : d.to) {
        Pb__Handoff *h = to.shard == 0 ? nullptr : handoff_to(parts, op, to.shard);
        Pb__Recipient *r = h == nullptr ? parts.add(op->recipients, op->n_recipients, pb__recipient__init)
                                        : parts.add(h->recipients, h->n_recipients, pb__recipient__init);
        r->account = to.account;
        r->address = chars(to.address);
        r->notify = to.notify;
        r->mailbox = chars(to.mailbox);
        r->special_use = to.special_use;
        r->has_outcome = to.outcome.has_value();
        r->outcome = to.outcome ? binary(*to.outcome) : r->outcome;
        r->pending_ids = const_cast<uint64_t *>(to.parts.data());
        r->n_pending_ids = to.parts.size();
    }
    op->wait = parts.array<uint32_t>(op->n_recipients);
    for (uint32_t i = 0; d.wait && i < op->n_recipients; i++) {
        op->wait[op->n_wait++] = i;
    }
}

std::string delivery_op(const Delivery &d, size_t size, const std::string &record);

/* An outcome that has something of everything. */
Verdict rich_verdict(uint64_t message);

} // namespace outcome_requests
