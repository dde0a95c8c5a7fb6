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

inline std::string key_of(std::string name)
{
    name.resize(OUTCOME_KEY_BYTES, ' ');
    return name;
}

inline ProtobufCBinaryData binary(const std::string &s)
{
    return {s.size(), reinterpret_cast<uint8_t *>(chars(s))};
}

inline void fill_copy(Parts &parts, Pb__OutcomeCopy *out, const Copy &c)
{
    out->mailbox = chars(c.mailbox);
    out->by_use = c.by_use;
    out->create = c.create;
    out->flags = c.flags;
    out->special_use = c.special_use;
    out->keywords = parts.array<char *>(c.keywords.size());
    for (const std::string &name : c.keywords) {
        out->keywords[out->n_keywords++] = chars(name);
    }
}

inline void fill_redirect(Parts &parts, Pb__QueueMail *out, const std::string &address)
{
    out->lifetime_ms = queue_requests::kDayMs;
    out->message = parts.make(pb__queue_message__init);
    out->message->flags = QUEUE_FLAG_FORWARDED;
    Pb__QueueParcel *parcel = parts.add(out->parcels, out->n_parcels, pb__queue_parcel__init);
    parcel->domain = chars(address) + (address.find('@') + 1);
    parcel->site = queue_site_of(slice_str(parcel->domain));
    parts.add(parcel->rcpts, parcel->n_rcpts, pb__queue_rcpt__init)->address = chars(address);
}

inline Pb__Outcome *make_outcome(Parts &parts, const Verdict &v, const std::string &originator)
{
    Pb__Outcome *out = parts.make(pb__outcome__init);
    out->message = v.message;
    for (const Copy &c : v.copies) {
        fill_copy(parts, parts.add(out->copies, out->n_copies, pb__outcome_copy__init), c);
    }
    for (const std::string &address : v.redirects) {
        fill_redirect(parts, parts.add(out->mails, out->n_mails, pb__queue_mail__init), address);
        out->mails[out->n_mails - 1]->message->originator = chars(originator);
    }
    for (const Mark &m : v.marks) {
        Pb__OutcomeDupRecord *mark = parts.add(out->dup_records, out->n_dup_records, pb__outcome_dup_record__init);
        mark->key = binary(m.key);
        mark->seconds = m.seconds;
        mark->renew = m.renew;
    }
    out->unless = parts.array<ProtobufCBinaryData>(v.unless.size());
    for (const std::string &k : v.unless) {
        out->unless[out->n_unless++] = binary(k);
    }
    for (const Count &c : v.count) {
        out->count = parts.make(pb__outcome_count__init);
        out->count->key = binary(c.key);
        out->count->seconds = c.seconds;
        out->count->add = c.add;
        out->count->max = c.max;
    }
    out->otherwise = v.otherwise.empty() ? nullptr : make_outcome(parts, v.otherwise[0], originator);
    out->beyond = v.beyond.empty() ? nullptr : make_outcome(parts, v.beyond[0], originator);
    return out;
}

inline std::string outcome(const Verdict &v, const std::string &originator = "")
{
    Parts parts;
    return wire(make_outcome(parts, v, originator)->base);
}

inline std::string handoffs_change_op(Pb__OpQueueChange__How how, uint64_t entry, const std::string &script_owner = "")
{
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.how = how;
    op.handoffs = &entry;
    op.n_handoffs = 1;
    op.script_owner = chars(script_owner);
    return wire(op.base);
}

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

inline std::string delivery_op(const Delivery &d, size_t size, const std::string &record)
{
    Parts parts;
    if (d.method == METHOD_DELIVER) {
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        fill_delivery(parts, &op, d, size, record);
        op.pending = d.pending;
        if (d.origin_flags != 0) {
            op.origin = parts.make(pb__origin__init);
            op.origin->flags = d.origin_flags;
            op.reverse_path = const_cast<char *>("sender@far.test");
        }
        return wire(op.base);
    }
    Pb__OpSend op = PB__OP_SEND__INIT;
    fill_delivery(parts, &op, d, size, record);
    Pb__QueueMail *first = parts.add(op.mails, op.n_mails, pb__queue_mail__init);
    first->message = parts.make(pb__queue_message__init);
    first->release_ms = d.release_ms;
    return wire(op.base);
}

/* An outcome that has something of everything. */
inline Verdict rich_verdict(uint64_t message)
{
    Verdict v = {{{"", false, 1, {"$rich"}}, {"Lists/new", true}}, {"far@away.test"}, {{key_of("seen")}}, message};
    v.unless = {key_of("seen")};
    v.otherwise = {{{{"Duplicates", true}}, {}, {{key_of("seen"), 60, true}}}};
    v.count = {{key_of("redirects"), 10}};
    v.beyond = {{{{}}}};
    return v;
}

} // namespace outcome_requests
