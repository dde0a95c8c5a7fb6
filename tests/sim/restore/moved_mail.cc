/* Two accounts of their own, between which a user moves the same messages back and forth while the backups are taken.
 */
extern "C" {
#include "storage/apply/copy/cross_receipt.h"
}

#include "../storage/wire.h"
#include "restoring.h"

namespace restoring
{

constexpr uint64_t FIRST_PARTNER = 901;
constexpr uint32_t MESSAGES = 3;

void Source::partners_make()
{
    for (uint32_t i = 0; i < 2; i++) {
        Pb__OpAccountCreate create = PB__OP_ACCOUNT_CREATE__INIT;
        const std::string name = address_of(FIRST_PARTNER + i);
        partners_[i].id = create.account = FIRST_PARTNER + i;
        partners_[i].shard = 1 + i % shards_told_;
        create.name = mail::text(name);
        ASSERT_EQ(ask(partners_[i].shard, METHOD_ACCOUNT_CREATE, &create.base).status, OK);
    }
    for (uint32_t i = 0; i < MESSAGES; i++) {
        const post::Mail &m = ledger.mail(next_marker_++, 200);
        Pb__OpAppend op = PB__OP_APPEND__INIT;
        Pb__BodySource source = PB__BODY_SOURCE__INIT;
        source.size = static_cast<uint32_t>(m.body.size());
        op.account = FIRST_PARTNER;
        op.mailbox = const_cast<char *>("INBOX");
        op.body = &source;
        op.record = mail::bytes_of(m.record);
        post::CallRef c = call_as(devices_[0].get(), op.account, partners_[0], METHOD_APPEND, &op.base);
        c->body = m.body;
        c->deadline = now() + 60000;
        start(c);
        while (!c->finished) {
            step_ms(10);
        }
        ASSERT_EQ(c->answer.status, OK);
        inbox_ = mail::unpack<Pb__OpAppendResult>(c->answer.meta)->mailbox;
    }
}

void Source::partners_move(size_t from)
{
    std::vector<uint32_t> uids;
    for (uint32_t uid = 1; uid <= 1000; uid++) {
        uids.push_back(uid);
    }
    partners_busy_ = true;
    cross_copy({devices_[0].get(), 0, &partners_[from], inbox_, uids, &partners_[1 - from], "INBOX", true},
               [this](const post::Answer &, post::Span) { partners_busy_ = false; });
}

/* The messages that the target has committed, and that the source will expunge as soon as it runs. */
static uint64_t messages_in_both(const struct store *source, const struct store *target, uint64_t from, uint64_t to)
{
    struct arena arena;
    uint64_t n = 0;
    arena_init(&arena, SIZE_MAX / 2);
    for (struct cross_key name = {}; cross_copy_next(source, &name) == OK;) {
        const struct cross_key there = {{to}, name.id};
        Pb__CrossCopy *row;
        Pb__CrossCopyReceipt *receipt;
        EXPECT_EQ(cross_copy_get(source, &name, &arena, &row), OK);
        if (name.account.v == from && !row->finished && receipt_get(target, &there, &arena, &receipt) == OK &&
            receipt->decision != nullptr) {
            n += mail::uids_of(receipt->decision->copied->source_uids).size();
        }
    }
    arena_fini(&arena);
    return n;
}

void partners_check(const std::map<uint32_t, struct store> &shards, bool lags)
{
    const struct store *in[2] = {};
    uint64_t messages = 0;
    for (uint32_t i = 0; i < 2; i++) {
        for (const auto &[shard, s] : shards) {
            struct account_row row;
            if (account_get_live(&s, {FIRST_PARTNER + i}, &row) == OK) {
                in[i] = &s;
                messages += row.used_messages;
            }
        }
        ASSERT_NE(in[i], nullptr);
    }
    if (lags) {
        EXPECT_GE(messages, MESSAGES) << "the restore has lost mail that was moved between accounts";
        return;
    }
    messages -= messages_in_both(in[0], in[1], FIRST_PARTNER, FIRST_PARTNER + 1);
    messages -= messages_in_both(in[1], in[0], FIRST_PARTNER + 1, FIRST_PARTNER);
    EXPECT_EQ(messages, MESSAGES) << "the restore has lost or doubled mail that was moved between accounts";
}

} // namespace restoring
