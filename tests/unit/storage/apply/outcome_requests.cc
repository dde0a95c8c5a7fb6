#include "tests/unit/storage/apply/outcome_requests.h"

namespace outcome_requests
{

std::string key_of(std::string name)
{
    name.resize(OUTCOME_KEY_BYTES, ' ');
    return name;
}

ProtobufCBinaryData binary(const std::string &s)
{
    return {s.size(), reinterpret_cast<uint8_t *>(chars(s))};
}

void fill_copy(Parts &parts, Pb__OutcomeCopy *out, const Copy &c)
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

void fill_redirect(Parts &parts, Pb__QueueMail *out, const std::string &address)
{
    out->lifetime_ms = queue_requests::kDayMs;
    out->message = parts.make(pb__queue_message__init);
    out->message->flags = QUEUE_FLAG_FORWARDED;
    Pb__QueueParcel *parcel = parts.add(out->parcels, out->n_parcels, pb__queue_parcel__init);
    parcel->domain = chars(address) + (address.find('@') + 1);
    parcel->site = queue_site_of(slice_str(parcel->domain));
    parts.add(parcel->rcpts, parcel->n_rcpts, pb__queue_rcpt__init)->address = chars(address);
}

Pb__Outcome *make_outcome(Parts &parts, const Verdict &v, const std::string &originator)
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

std::string outcome(const Verdict &v, const std::string &originator)
{
    Parts parts;
    return wire(make_outcome(parts, v, originator)->base);
}

std::string handoffs_change_op(Pb__OpQueueChange__How how, uint64_t entry, const std::string &script_owner)
{
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.how = how;
    op.handoffs = &entry;
    op.n_handoffs = 1;
    op.script_owner = chars(script_owner);
    return wire(op.base);
}

std::string delivery_op(const Delivery &d, size_t size, const std::string &record)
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

Verdict rich_verdict(uint64_t message)
{
    Verdict v = {{{"", false, 1, {"$rich"}}, {"Lists/new", true}}, {"far@away.test"}, {{key_of("seen")}}, message};
    v.unless = {key_of("seen")};
    v.otherwise = {{{{"Duplicates", true}}, {}, {{key_of("seen"), 60, true}}}};
    v.count = {{key_of("redirects"), 10}};
    v.beyond = {{{{}}}};
    return v;
}

} // namespace outcome_requests
