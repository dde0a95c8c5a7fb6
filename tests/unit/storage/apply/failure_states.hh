/* The states of a shard in which the entries of failure_cases.hh are applied. */
#pragma once

#include <functional>
#include <set>

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/namespace.h"
#include "proto/schema/growth.pb-c.h"
#include "proto/schema/abuse.pb-c.h"
#include "proto/schema/placement.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/driver/mover.h"
#include "storage/apply/context/op.h"
#include "storage/apply/delivery/pending.h"
}

#include "tests/unit/storage/apply/metadata_op.hh"
#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/apply/restoring_requests.h"
#include "tests/unit/storage/apply/rights_requests.h"
#include "tests/unit/storage/apply/script_requests.h"
#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/report_requests.h"
#include "tests/unit/storage/directory/tls_count_request.h"
#include "tests/unit/storage/directory/setting_op.hh"
#include "tests/unit/storage/directory/token_op.hh"
#include "tests/unit/storage/directory/tenant_requests.h"
#include "tests/unit/storage/queue/queue_story.h"

namespace failure_cases
{

using namespace shard_test;

/* An entry to be applied. */
struct Entry {
    enum method method;
    std::string op;
    uint64_t account;
    std::string body;
    uint64_t later_ms = 0;            /* applied that long after the state was made */
    uint64_t removed = 0;             /* this account is removed first */
    bool keep = false;                /* what it expunges */
    size_t arrived = 0;               /* so many requests of a move into the shard are applied first */
    std::vector<uint32_t> steps = {}; /* the move of kMover goes through these first */
    size_t queued = 0;                /* so many steps of the queue's story are applied first */
    int kept = 0;                     /* 1: the removed account is kept; 2: and its uploads are gone */
    uint8_t level = 0;
    bool summaries = false;              /* the mailboxes get their summaries first */
    bool marked = false;                 /* Alice has marks, and there is a part */
    bool full = false;                   /* Alice's mailbox is, and she has not been warned */
    bool growing = false;                /* a further shard is wanted */
    struct restoring_row restoring = {}; /* with a phase: a backup is being restored into the shard */
    bool shared = false;                 /* Alice shares all with account 12, and anyone has a pointer to her */
    bool indexed = false;                /* the directory has its index of referrers */
    uint32_t failover = FAILOVER_NONE;   /* with `restoring`: the shard's part in a failover */
    std::vector<Entry> before = {};      /* these are applied first, at the same level */
};

inline const std::vector<queue_requests::Step> &queue_steps()
{
    static const auto all = queue_requests::queue_story(12, simple_mail(9).raw, simple_mail(9).record);
    return all;
}

/* When set_up's kept messages were expunged. */
inline uint64_t kept_ms;

/* A deleted mailbox: two of its messages are kept, a third is to be. */
inline void set_up_kept(Shard &s)
{
    ASSERT_EQ(OK, s.create(kAlice, "Lost").status);
    for (int i = 70; i < 73; i++) {
        ASSERT_EQ(OK, s.append(kAlice, "Lost", simple_mail(i), FLAG_DELETED, {"$k", "k" + std::to_string(i)}).status);
    }
    uint64_t lost = s.mailbox_id(kAlice, "Lost");
    kept_ms = s.now_ms;
    s.keeps = true;
    ASSERT_EQ(OK, s.expunge(kAlice, lost, uids({1, 2})).status);
    ASSERT_EQ(OK, s.remove(kAlice, "Lost").status);
    s.keeps = false;
    ASSERT_EQ(2u, s.kept(kAlice).size());
}

constexpr uint64_t kArriving = 21; /* comes from another shard */
constexpr uint64_t kMover = 22;    /* leaves */

/* The requests of a mover for an account with mail in two mailboxes and in the queue. One message is in both, and one
 * is expunged after it was copied. */
inline std::vector<Entry> arrival()
{
    Shard source(2, 8);
    Shard target;
    struct mover m;
    struct mover_request r;
    std::vector<Entry> sent;
    rng_seeded_init(&source.rng, 77);
    source.index = 3000;
    EXPECT_EQ(OK, source.create_account(kArriving));
    for (int i = 1; i <= 3; i++) {
        EXPECT_EQ(OK, source.append(kArriving, "INBOX", simple_mail(i)).status);
    }
    uint64_t inbox = source.mailbox_id(kArriving, "INBOX");
    EXPECT_EQ(OK, source.copy(kArriving, inbox, uids({1, 2}), "Archive").status);
    auto held = queue_requests::queue_story(kArriving, simple_mail(9).raw, simple_mail(9).record).back();
    EXPECT_EQ(OK, source.apply_head(source.head_of(held.method, kArriving, {}), held.op, held.body).status);
    Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
    op.account = kArriving;
    op.to = 1;
    EXPECT_EQ(OK, source.apply(METHOD_MOVE_START, &op.base, kArriving).status);
    mover_init(&m, source.shard, {kArriving}, 0);
    mover_request_init(&r);
    for (enum mover_next next = MOVER_SEND; next == MOVER_SEND;) {
        struct store s = {};
        EXPECT_EQ(OK, kv_begin(source.kv, false, &s.t));
        memcpy(s.prefix, source.prefix, 5);
        EXPECT_EQ(OK, mover_next(&m, &s, source.now_ms, &r, &next));
        kv_abort(s.t);
        if (next != MOVER_SEND) {
            break;
        }
        Result got;
        std::string bytes(reinterpret_cast<const char *>(buf_slice(&r.op).p), r.op.len);
        Entry e = {r.method, bytes, kArriving,
                   std::string(reinterpret_cast<const char *>(buf_slice(&r.body).p), r.body.len)};
        if (r.shard.v == 1) {
            sent.push_back(e);
            got = target.apply_head(target.head_of(e.method, e.account, {}), e.op, e.body);
        } else if (r.shard.v == 2) {
            if (sent.size() == 5) {
                EXPECT_EQ(OK, source.expunge(kArriving, inbox, uids({3})).status);
            }
            got = source.apply_head(source.head_of(e.method, e.account, {}), e.op, e.body);
        }
        EXPECT_EQ(OK, got.error);
        EXPECT_EQ(OK, got.status) << r.method;
        mover_answered(&m, &r, got.status, slice_make(got.bytes.data(), got.bytes.size()), source.now_ms);
    }
    mover_request_fini(&r);
    EXPECT_EQ("", target.check());
    return sent;
}

inline const std::vector<Entry> &arrival_requests()
{
    static const std::vector<Entry> all = arrival();
    return all;
}

inline std::string move_step(const std::string &id, uint32_t state)
{
    Pb__OpMoveStep op = PB__OP_MOVE_STEP__INIT;
    op.account = kMover;
    op.id = bin(id);
    op.state = state;
    return packed(&op.base);
}

/* Of the move that set_up begins. */
inline std::string move_id(Shard &s)
{
    struct store st = {};
    struct move_row row = {};
    EXPECT_EQ(OK, kv_begin(s.kv, false, &st.t));
    memcpy(st.prefix, s.prefix, 5);
    EXPECT_EQ(OK, move_get(&st, {kMover}, &row));
    kv_abort(st.t);
    return std::string(reinterpret_cast<char *>(row.id), sizeof(row.id));
}

/* The same state each time. */
inline void set_up(Shard &s)
{
    ASSERT_EQ(OK, s.create_account(kAlice));
    ASSERT_EQ(OK, s.create_account(12));
    ASSERT_EQ(OK, s.create(kAlice, "Work/a").status);
    ASSERT_EQ(OK, s.create(kAlice, "Old").status);
    ASSERT_EQ(OK,
              metadata_set(s, kAlice, "INBOX", {{METADATA_SCRIPT_ENTRY, "a"}, {"/shared/b", std::string(5000, 'b')}}));
    ASSERT_EQ(OK, metadata_set(s, kAlice, "Work/a", {{"/shared/a", "1"}}));
    ASSERT_EQ(OK, s.append(kAlice, "Old", simple_mail(50)).status);
    for (int i = 1; i <= 6; i++) {
        std::vector<std::string> keywords;
        for (int k = 0; k < 11; k++) {
            keywords.push_back("k" + std::to_string(i * 11 + k));
        }
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(i), FLAG_DELETED, keywords).status);
    }
    uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({2, 3}), 1, FLAG_SEEN).status);
    ASSERT_EQ(OK, s.copy(kAlice, inbox, uids({1, 2}), "Work", std::string(16, 'c')).status);
    ASSERT_EQ(OK, s.remove(kAlice, "Old").status);
    set_up_kept(s);
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = kAlice;
    begin.size = static_cast<uint32_t>(simple_mail(9).raw.size());
    s.index = 100;
    ASSERT_EQ(OK, s.apply(METHOD_STAGE_BEGIN, &begin.base, kAlice).status);
    s.put_staged(100, simple_mail(9).raw);
    s.index = 150;
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__Recipient r = PB__RECIPIENT__INIT;
    Pb__Recipient *rs[] = {&r};
    Pb__Handoff h = PB__HANDOFF__INIT;
    Pb__Handoff *hs[] = {&h};
    Mail m = simple_mail(60);
    h.shard = 9;
    h.recipients = rs;
    h.n_recipients = 1;
    body.size = static_cast<uint32_t>(m.raw.size());
    deliver.body = &body;
    deliver.record = bin(m.record);
    deliver.handoffs = hs;
    deliver.n_handoffs = 1;
    ASSERT_EQ(OK, s.apply(METHOD_DELIVER, &deliver.base, 0, m.raw).status);
    ASSERT_EQ(OK, s.create_account(kMover));
    ASSERT_EQ(OK, s.append(kMover, "INBOX", simple_mail(51)).status);
    Pb__OpMoveStart leave = PB__OP_MOVE_START__INIT;
    leave.account = kMover;
    leave.to = 4;
    ASSERT_EQ(OK, s.apply(METHOD_MOVE_START, &leave.base, kMover).status);
    s.index = 200;
}

inline void set_up_directory(Shard &s)
{
    s.level = LEVEL_NOW;
    Pb__OpDomainSet d = PB__OP_DOMAIN_SET__INIT;
    d.name = const_cast<char *>("example.test");
    ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &d.base, 0).status);
    Pb__OpDirAccountAdd a = PB__OP_DIR_ACCOUNT_ADD__INIT;
    a.name = const_cast<char *>("alice@example.test");
    a.shards = 4;
    ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_ADD, &a.base, 0).status);
    d.name = const_cast<char *>("empty.test");
    ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &d.base, 0).status);
    for (const SettingOp &o :
         {SettingOp(PB__SETTING_KIND__SETTING_IDENTITIES, a.name), SettingOp(PB__SETTING_KIND__SETTING_DKIM, d.name),
          SettingOp(PB__SETTING_KIND__SETTING_ACME_DOMAIN, d.name),
          SettingOp(PB__SETTING_KIND__SETTING_LOGIN_NAMES, a.name),
          SettingOp(PB__SETTING_KIND__SETTING_RECIPIENTS, "7@empty.test"),
          SettingOp(PB__SETTING_KIND__SETTING_ACME_HOST, "mx.test"),
          SettingOp(PB__SETTING_KIND__SETTING_SRS_SENDER, "expired"),
          SettingOp(PB__SETTING_KIND__SETTING_STS, "expired.test")}) {
        ASSERT_EQ(OK, s.apply(METHOD_SETTING_SET, &o.op.base, 0).status);
    }
    ASSERT_EQ(
        OK,
        s.apply_head(s.head_of(METHOD_DMARC_COUNT, 0, {}), dmarc_count_request(s.now_ms, {{"remote.test"}})).status);
    tenant_requests::story(s);
    tenant_requests::pending_story(s);
    for (const TokenOp &o : {TokenOp(1, PB__TOKEN_KIND__TOKEN_GRANT, PB__TOKEN_ROLE__TOKEN_OPERATOR, "", a.name),
                             TokenOp(2, PB__TOKEN_KIND__TOKEN_LINK, PB__TOKEN_ROLE__TOKEN_DOMAIN, d.name, "", 1)}) {
        ASSERT_EQ(OK, s.apply(METHOD_TOKEN_SET, &o.op.base, 0).status);
    }
    Pb__OpAliasSet old = PB__OP_ALIAS_SET__INIT;
    old.address = const_cast<char *>("old@example.test");
    old.targets = &a.name;
    old.n_targets = 1;
    ASSERT_EQ(OK, s.apply(METHOD_ALIAS_SET, &old.base, 0).status);
    Pb__OpNodeSet node = PB__OP_NODE_SET__INIT;
    for (const char *peer : {"tcp://n2:1", "tcp://n3:1"}) {
        node.peer = const_cast<char *>(peer);
        ASSERT_EQ(OK, s.apply(METHOD_NODE_SET, &node.base, 0).status);
    }
    Pb__OpNodeClaim claim = PB__OP_NODE_CLAIM__INIT;
    static std::string token(16, 't');
    claim.peer = const_cast<char *>("tcp://n2:1");
    claim.token = bin(token);
    ASSERT_EQ(OK, s.apply(METHOD_NODE_CLAIM, &claim.base, 0).status);
}

constexpr uint64_t kPartIndex = 300;

inline Entry delivery_entry(const outcome_requests::Delivery &d)
{
    const Mail m = simple_mail(9);
    Entry e = {d.method, delivery_op(d, m.raw.size(), m.record), kAlice, d.staged_index == 0 ? m.raw : ""};
    e.marked = true;
    return e;
}

inline Entry part_entry()
{
    using namespace outcome_requests;
    return delivery_entry(
        {{{kAlice, outcome({{}, {"reply@far.test"}}), {}, 1}, {77, {}, {}, 9}}, METHOD_DELIVER, true});
}

inline void set_up_marks(Shard &s)
{
    using namespace outcome_requests;
    s.level = LEVEL_SIEVE;
    s.index = kPartIndex;
    for (const Entry &e : {part_entry(), delivery_entry({{{kAlice, outcome(rich_verdict(1))}}})}) {
        ASSERT_EQ(OK, s.apply_head(s.head_of(e.method, kAlice, {}), e.op, e.body).status);
    }
}

inline void set_up_growth(Shard &s)
{
    Pb__OpShardAdd add = PB__OP_SHARD_ADD__INIT;
    add.shards = 4;
    add.more = 1;
    s.level = LEVEL_GROWTH;
    ASSERT_EQ(OK, s.apply(METHOD_SHARD_ADD, &add.base, 0).status);
}

/* The state in which the entry is to be applied. */
inline void prepare(Shard &s, const Entry &entry)
{
    s.shard.v == 0 ? set_up_directory(s) : set_up(s);
    if (entry.kept != 0 || entry.method == METHOD_ACCOUNT_REMOVE) {
        s.level = LEVEL_ACCOUNTS;
    }
    if (entry.summaries || entry.method == METHOD_SUMMARIZE) {
        s.level = LEVEL_SUMMARIES;
    }
    if (entry.full) {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = kAlice;
        op.quota_bytes = 1;
        s.level = LEVEL_QUOTA;
        s.warnings = {90, 100, true};
        ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &op.base, kAlice).status);
    }
    if (entry.summaries) {
        s.summarize();
    }
    for (size_t i = 0; i < entry.queued; i++) {
        const auto &step = queue_steps()[i];
        ASSERT_EQ(OK, s.apply_head(s.head_of(step.method, 12, {}), step.op, step.body).status);
    }
    if (entry.removed != 0) {
        Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
        op.account = entry.removed;
        op.erase = entry.kept == 0;
        s.keeps = true;
        ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, entry.removed).status);
        s.keeps = false;
    }
    if (entry.kept == 2) {
        s.purge_all();
    }
    for (size_t i = 0; i < entry.arrived; i++) {
        const Entry &a = arrival_requests()[i];
        ASSERT_EQ(OK, s.apply_head(s.head_of(a.method, a.account, {}), a.op, a.body).status);
    }
    if (entry.method >= METHOD_SCRIPT_PUT && entry.method <= METHOD_SCRIPT_DELETE) {
        script_requests::give_scripts(s, kAlice);
    }
    std::string id = entry.steps.empty() ? "" : move_id(s);
    for (uint32_t state : entry.steps) {
        ASSERT_EQ(OK, s.apply_head(s.head_of(METHOD_MOVE_STEP, kMover, {}), move_step(id, state)).status) << state;
    }
    if (entry.indexed) {
        struct entry_head h = s.head_of(METHOD_REFERRERS_INDEX, 0, {});
        h.level = LEVEL_REFERRERS;
        ASSERT_EQ(OK, s.apply_head(h, "").status);
    }
    for (const Entry &first : entry.before) {
        struct entry_head h = s.head_of(first.method, first.account, {});
        h.level = entry.level;
        ASSERT_EQ(OK, s.apply_head(h, first.op, first.body).status);
    }
    if (entry.growing) {
        set_up_growth(s);
    }
    if (entry.marked) {
        set_up_marks(s);
    }
    if (entry.restoring.phase != RESTORING_NONE) {
        restoring_requests::row_put(s, entry.restoring, entry.failover);
    }
    if (entry.shared) {
        rights_requests::set_up_shares(s, kAlice);
    }
    s.now_ms += entry.later_ms;
}

template <class T> std::string pack(const T &m)
{
    return packed(&m.base);
}

} // namespace failure_cases
