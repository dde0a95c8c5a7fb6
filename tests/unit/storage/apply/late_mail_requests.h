/* Late mail as plain values, and its packed requests. */
#pragma once

extern "C" {
#include "proto/schema/failover.pb-c.h"
}

#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/apply/shard.h"

namespace late_mail_requests
{

using namespace outcome_requests;
using queue_requests::TestMail;

/* An OpLateMail. It is a copy, unless it has `outgoing` or `release_ms`. */
struct Late {
    uint64_t account;
    std::string key;
    Copy copy = {};
    std::vector<std::string> outgoing = {};
    uint64_t release_ms = 0;
};

using LateEdit = std::function<void(Pb__OpLateMail &)>;

inline Pb__OpSend *scheduled_send(Parts &parts, uint64_t account)
{
    Pb__OpSend *send = parts.make(pb__op_send__init);
    send->handoff = true;
    parts.add(send->mails, send->n_mails, pb__queue_mail__init)->message = parts.make(pb__queue_message__init);
    parts.add(send->recipients, send->n_recipients, pb__recipient__init)->account = account;
    return send;
}

inline std::string late_op(const Late &l, const shard_test::Mail &m, const LateEdit &edit = nullptr)
{
    Parts parts;
    Pb__OpLateMail op = PB__OP_LATE_MAIL__INIT;
    const std::string key = key_of(l.key);
    TestMail queued = {l.account, {l.outgoing}};
    queued.hold = "late";
    op.account = l.account;
    op.key = binary(key);
    op.body = parts.make(pb__body_source__init);
    op.body->size = static_cast<uint32_t>(m.raw.size());
    op.record = binary(m.record);
    op.release_ms = l.release_ms;
    if (!l.outgoing.empty()) {
        op.mail = parts.make(pb__queue_mail__init);
        fill(parts, op.mail, queued);
    } else if (l.release_ms != 0) {
        op.scheduled = scheduled_send(parts, l.account);
    } else {
        op.copy = parts.make(pb__late_copy__init);
        op.copy->copy = parts.make(pb__outcome_copy__init);
        fill_copy(parts, op.copy->copy, l.copy);
    }
    if (edit) {
        edit(op);
    }
    return wire(op.base);
}

} // namespace late_mail_requests
