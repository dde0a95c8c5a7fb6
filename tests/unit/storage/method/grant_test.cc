/* tests/e2e/rights_e2e.py walks the grants of all methods. */
#include <gtest/gtest.h>

#include <string>
#include <vector>

extern "C" {
#include "proto/base/mem.h"
#include "proto/mail/queue.h"
#include "proto/schema/outcome.pb-c.h"
#include "storage/method/method.h"
}

namespace
{

constexpr size_t kRecipients = 100;

std::vector<uint8_t> packed_bytes(const ProtobufCMessage &m)
{
    std::vector<uint8_t> out(protobuf_c_message_get_packed_size(&m));
    protobuf_c_message_pack(&m, out.data());
    return out;
}

std::vector<uint8_t> redirecting_outcome()
{
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT, *rcpts = &rcpt;
    Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT, *parcels = &parcel;
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueMail mail = PB__QUEUE_MAIL__INIT, *mails = &mail;
    Pb__Outcome outcome = PB__OUTCOME__INIT;
    rcpt.address = const_cast<char *>("ben@far.test");
    parcel.domain = const_cast<char *>("far.test");
    parcel.site = queue_site_of(slice_str(parcel.domain));
    parcel.rcpts = &rcpts;
    message.flags = QUEUE_FLAG_MX | QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED;
    mail.message = &message;
    mail.parcels = &parcels;
    outcome.mails = &mails;
    parcel.n_rcpts = mail.n_parcels = outcome.n_mails = 1;
    return packed_bytes(outcome.base);
}

std::vector<uint8_t> redirecting_delivery()
{
    std::vector<uint8_t> outcome = redirecting_outcome();
    Pb__Recipient recipient = PB__RECIPIENT__INIT;
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    std::vector<Pb__Recipient *> recipients(kRecipients, &recipient);
    recipient.account = 7;
    recipient.has_outcome = true;
    recipient.outcome = {outcome.size(), outcome.data()};
    op.recipients = recipients.data();
    op.n_recipients = recipients.size();
    return packed_bytes(op.base);
}

} // namespace

TEST(Grant, no_mail_passes_unlisted_when_an_allocation_fails)
{
    const std::vector<uint8_t> request = redirecting_delivery();
    uint64_t n = 0;
    for (bool fired = true; fired && n < 1000;) {
        struct arena arena;
        struct grant_context g = {RESTRICTED_MX, nullptr, &arena, nullptr};
        size_t listed = 0;
        arena_init(&arena, 1 << 24);
        mem_fail_nth(++n);
        const enum err e = storage_method_grant(METHOD_DELIVER, slice_make(request.data(), request.size()), &g);
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        for (const struct grant_mail *m = g.mails; m != nullptr; m = m->next) {
            listed += m->script_owner == 7;
        }
        EXPECT_EQ(fired ? ERR_NOMEM : OK, e) << n;
        EXPECT_TRUE(fired || listed == kRecipients);
        arena_fini(&arena);
    }
    EXPECT_GT(n, 2u);
}
