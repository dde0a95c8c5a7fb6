#include "tests/unit/storage/queue/queue_requests.h"

namespace queue_requests
{

char *chars(const std::string &s)
{
    return const_cast<char *>(s.c_str());
}

std::string wire(const ProtobufCMessage &m)
{
    std::string s(protobuf_c_message_get_packed_size(&m), '\0');
    protobuf_c_message_pack(&m, reinterpret_cast<uint8_t *>(&s[0]));
    return s;
}

void fill(Pb__QueueRef *out, const Ref &r)
{
    out->account = r.account;
    out->email = r.email;
    out->parcel = r.parcel;
    out->attempt = r.attempt;
}

void fill(Parts &parts, Pb__QueueParcel *out, const std::vector<std::string> &addresses, uint32_t notify)
{
    for (const std::string &address : addresses) {
        Pb__QueueRcpt *r = parts.add(out->rcpts, out->n_rcpts, pb__queue_rcpt__init);
        r->address = chars(address);
        r->notify = notify;
        out->domain = r->address + (address.find('@') + 1);
    }
    out->site = queue_site_of(slice_str(out->domain));
}

void fill(Parts &parts, Pb__QueueMail *out, const TestMail &l)
{
    out->account = l.account;
    out->shard = l.shard;
    out->release_ms = l.release_ms;
    out->lifetime_ms = 5 * kDayMs;
    out->queued_bytes_max = UINT64_MAX;
    out->warn_ms = 4 * kHourMs;
    out->hold = chars(l.hold);
    out->hold_account = chars(l.hold_account);
    out->limits = parts.make(pb__queue_limits__init);
    out->limits->recipients_hour = l.recipients_hour;
    out->limits->failed_percent = l.failed_percent;
    out->message = parts.make(pb__queue_message__init);
    out->message->reverse_path = chars(l.from);
    out->message->prefix = {l.prefix.size(), reinterpret_cast<uint8_t *>(chars(l.prefix))};
    out->message->base.unknown_fields = const_cast<ProtobufCMessageUnknownField *>(l.unknown.data());
    out->message->base.n_unknown_fields = static_cast<unsigned>(l.unknown.size());
    out->message->flags = l.flags;
    out->message->priority = l.priority;
    out->message->deliver_by_ms = l.deliver_by_ms;
    for (const auto &addresses : l.parcels) {
        fill(parts, parts.add(out->parcels, out->n_parcels, pb__queue_parcel__init), addresses, l.notify);
    }
}

void add_local(Parts &parts, Pb__OpSend *op, const Local &l)
{
    Pb__Recipient *r;
    if (l.shard == 0) {
        r = parts.add(op->recipients, op->n_recipients, pb__recipient__init);
    } else {
        if (op->n_handoffs == 0 || op->handoffs[op->n_handoffs - 1]->shard != l.shard) {
            parts.add(op->handoffs, op->n_handoffs, pb__handoff__init)->shard = l.shard;
        }
        Pb__Handoff *h = op->handoffs[op->n_handoffs - 1];
        r = parts.add(h->recipients, h->n_recipients, pb__recipient__init);
    }
    r->account = l.account;
    r->address = chars(l.address);
    r->notify = l.notify;
    r->mailbox = chars(l.mailbox);
    r->flags = l.flags;
    r->notice = l.notice;
    r->expendable = l.expendable;
    r->member = l.member;
}

std::string send_op(const Send &s, const std::string &raw, const std::string &record)
{
    Parts parts;
    Pb__OpSend op = PB__OP_SEND__INIT;
    op.body = parts.make(pb__body_source__init);
    op.body->size = static_cast<uint32_t>(raw.size());
    op.body->staged_index = s.staged_index;
    op.record = {record.size(), reinterpret_cast<uint8_t *>(chars(record))};
    op.wait = const_cast<uint32_t *>(s.wait.data());
    op.n_wait = s.wait.size();
    for (const TestMail &l : s.mails) {
        fill(parts, parts.add(op.mails, op.n_mails, pb__queue_mail__init), l);
    }
    for (const Local &l : s.locals) {
        add_local(parts, &op, l);
    }
    for (const Ref &r : s.settles) {
        fill(parts.add(op.settles, op.n_settles, pb__queue_ref__init), r);
    }
    Pb__JournalCopies copies = PB__JOURNAL_COPIES__INIT;
    for (const TestMail &copy : s.journal_copies) {
        fill(parts, parts.add(copies.mails, copies.n_mails, pb__queue_mail__init), copy);
    }
    const std::string journal = wire(copies.base);
    op.journal = {journal.size(), reinterpret_cast<uint8_t *>(chars(journal))};
    return wire(op.base);
}

std::string begin_op(const std::vector<Ref> &refs)
{
    Parts parts;
    Pb__OpQueueBegin op = PB__OP_QUEUE_BEGIN__INIT;
    op.holder = kRelay;
    op.lease_ms = kLeaseMs;
    for (const Ref &r : refs) {
        fill(parts.add(op.refs, op.n_refs, pb__queue_ref__init), r);
    }
    return wire(op.base);
}

std::string report_op(const Report &r)
{
    Parts parts;
    Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
    op.holder = r.holder;
    Pb__QueueResult *result = parts.add(op.results, op.n_results, pb__queue_result__init);
    result->ref = parts.make(pb__queue_ref__init);
    fill(result->ref, r.ref);
    result->what = r.what;
    result->retry_ms = r.retry_ms;
    result->due_ms = r.due_ms;
    result->site = r.site;
    for (const Outcome &o : r.outcomes) {
        Pb__QueueOutcome *out = parts.add(result->outcomes, result->n_outcomes, pb__queue_outcome__init);
        out->result = o.result;
        out->rcpts = const_cast<uint32_t *>(o.rcpts.data());
        out->n_rcpts = o.rcpts.size();
        out->passed_dsn = o.passed_dsn;
        out->own_block = o.own_block;
        out->reply = parts.make(pb__queue_reply__init);
        out->reply->text = out->reply->host = chars(o.text);
        out->reply->status = chars(o.status);
    }
    return wire(op.base);
}

std::string change_op(Pb__OpQueueChange__How how, const Ref &ref, const std::string &recipient)
{
    Parts parts;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.how = how;
    op.recipient = chars(recipient);
    fill(parts.add(op.refs, op.n_refs, pb__queue_ref__init), ref);
    return wire(op.base);
}

std::string switch_op(uint64_t account, bool stop)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account;
    op.stop = stop;
    op.reason = const_cast<char *>("a reason");
    return wire(op.base);
}

} // namespace queue_requests
