extern "C" {
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/keyword.h"
#include "storage/mailbox/tree.h"
}

#include "tests/unit/storage/apply/outcome_rig.h"

namespace
{

using namespace outcome_rig;

using Outcomes = OutcomeRig;
using Marks = OutcomeRig;

/* For both operations. */
class OutcomesOf : public OutcomeRig, public testing::WithParamInterface<enum method>
{
};
INSTANTIATE_TEST_SUITE_P(Both, OutcomesOf, testing::Values(METHOD_DELIVER, METHOD_SEND));

TEST_P(OutcomesOf, ARetryDoesNothingAgain)
{
    const Delivery d = {{{kAlice, outcome(rich_verdict(1))}, {kBob}}, GetParam()};
    Result first = request(d, mail, {"0123456789abcdef"});
    ASSERT_EQ(OK, first.status);
    EXPECT_EQ(first.bytes, request(d, mail, {"0123456789abcdef"}).bytes);
    EXPECT_EQ("INBOX:1 Lists/new:1", filled());
    EXPECT_EQ("INBOX:1", filled(kBob));
    EXPECT_EQ("ready far@away.test", queue());
    EXPECT_EQ(kAlice, parcel().ref.account);
    EXPECT_EQ((Counts{1, 1, 0}), marks({"seen", "redirects", "other"}));
}

TEST_P(OutcomesOf, AHandoffCarriesTheOutcomeToTheRecipientsShard)
{
    ASSERT_EQ(OK, deliver({{{kBob}, {kCarol, outcome(rich_verdict(1)), {}, 2}}, GetParam()}));
    EXPECT_EQ(LEVEL_SIEVE, storage_op_level(GetParam(), packed_mail::view(handoffs().at(0).op)));
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("", queue());
    at = &two;
    EXPECT_EQ("INBOX:1 Lists/new:1", filled(kCarol));
    EXPECT_EQ("ready far@away.test", queue());
    EXPECT_EQ((Counts{1, 1}), marks({"seen", "redirects"}, kCarol));
}

TEST_P(OutcomesOf, WithoutRoomForAllCopiesNothingIsDone)
{
    set_quota(kAlice, 1);
    auto before = content();
    EXPECT_EQ(ERR_QUOTA, deliver({{{kAlice, outcome(rich_verdict(1))}}, GetParam()}));
    EXPECT_EQ(before, content());
}

TEST_P(OutcomesOf, TheCopiesOfItsPartsNeedRoomButAreNotStored)
{
    Pb__Outcome o = PB__OUTCOME__INIT;
    o.pending_copies = 2;
    set_quota(kAlice, 1);
    EXPECT_EQ(ERR_QUOTA, deliver({{{kAlice, wire(o.base)}}, GetParam()}));
    set_quota(kAlice, 2);
    EXPECT_EQ(OK, deliver({{{kAlice, wire(o.base)}}, GetParam()}));
    EXPECT_EQ("", filled());
}

TEST_P(OutcomesOf, AnOutcomeWaitsForRoomAsAWhole)
{
    set_quota(kAlice, 1);
    ASSERT_EQ(OK, deliver({{{kBob}, {kAlice, outcome(rich_verdict(1))}}, GetParam()}));
    EXPECT_EQ(ERR_QUOTA, carry_all());
    EXPECT_EQ("", filled() + queue());
    EXPECT_EQ((Counts{0}), marks({"seen"}));
    set_quota(kAlice, 2);
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("INBOX:1 Lists/new:1", filled());
    EXPECT_EQ("ready far@away.test", queue());
}

TEST_P(OutcomesOf, ADiscardIsTakenByAFullMailboxAndKeepsNoBody)
{
    uint64_t index = one.index;
    Delivery d = {{{kFull, ""}, {kNobody}}, GetParam()};
    Result r = request(d, mail);
    ASSERT_EQ(OK, r.status);
    auto answer = UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, r);
    EXPECT_EQ(OK, answer->recipients[0]->err);
    EXPECT_EQ(ERR_NOTFOUND, answer->recipients[1]->err);
    EXPECT_TRUE(one.body_dead(index));
    EXPECT_EQ(OK, deliver({{{kFull, outcome({{}, {"far@away.test"}})}}, GetParam()}));
    EXPECT_EQ("ready far@away.test", filled(kFull) + queue());
}

TEST_P(OutcomesOf, ADiscardGivesItsStagedBodyBack)
{
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    Delivery d = {{{kAlice, ""}}, GetParam()};
    begin.account = kAlice;
    begin.size = static_cast<uint32_t>(mail.raw.size());
    d.staged_index = one.index;
    ASSERT_EQ(OK, apply(METHOD_STAGE_BEGIN, wire(begin.base), kAlice).status);
    one.put_staged(d.staged_index, mail.raw);
    ASSERT_EQ(OK, deliver(d));
    EXPECT_EQ(0u, rows_in(SHARD_STAGED));
    EXPECT_TRUE(one.body_dead(d.staged_index));
}

TEST_P(OutcomesOf, AnEntryOfTheLevelBeforeIgnoresTheFields)
{
    one.level = LEVEL_SIEVE - 1;
    Delivery d = {{{kAlice, outcome(rich_verdict(1)), {4711}}, {kBob, "\xff"}, {kCarol, "\xff", {}, 2}}, GetParam()};
    d.pending = true;
    EXPECT_EQ(LEVEL_SIEVE, storage_op_level(GetParam(), packed_mail::view(delivery_op(d, 1, "r"))));
    ASSERT_EQ(OK, deliver(d));
    EXPECT_EQ("INBOX:1INBOX:1", filled() + filled(kBob) + queue());
    EXPECT_EQ(0u, rows_in(ACCOUNT_DUP_RECORDS, kAlice) + rows_in(SHARD_PENDING));
    EXPECT_LT(storage_op_level(GetParam(), packed_mail::view(handoffs().at(0).op)), LEVEL_SIEVE);
    ASSERT_EQ(OK, carry_all()); /* to a shard that has heard of the level */
    at = &two;
    EXPECT_EQ("INBOX:1", filled(kCarol));
}

/* The bytes of an outcome whose `otherwise` lie in each other. */
std::string nested(size_t depth)
{
    std::string reversed;
    for (size_t i = 0; i < depth; i++) {
        std::string head = "\x32";
        size_t n = reversed.size();
        for (; n >= 0x80; n >>= 7) {
            head += static_cast<char>(n | 0x80);
        }
        head += static_cast<char>(n);
        reversed.append(head.rbegin(), head.rend());
    }
    return {reversed.rbegin(), reversed.rend()};
}

TEST_P(OutcomesOf, ABadOutcomeIsRefusedByTheFirstEntry)
{
    const Verdict counted = {{}, {}, {}, 0, {}, {}, {{key_of("k"), 1}}};
    const Verdict guarded = {{}, {}, {}, 0, {key_of("k")}};
    const std::pair<enum err, std::string> cases[] = {
        {ERR_INVAL, "\xff"},
        {ERR_INVAL, std::string("\x52\x00", 2)}, /* a field of the future */
        {ERR_INVAL, std::string("\x12\x00", 2)}, /* a mail without parcels */
        {ERR_INVAL, nested(2)},
        {ERR_INVAL, nested(50000)},
        {ERR_INVAL, nested(1) + nested(1)},
        {ERR_INVAL, outcome({{{"a", true, 0, {}, 99}}})},
        {ERR_INVAL, outcome({{}, {"a\r\nDATA@b"}})},
        {ERR_INVAL, outcome({{}, {}, {{"short"}}})},
        {ERR_INVAL, outcome({{}, {}, {}, 0, {"short"}})},
        {ERR_INVAL, outcome({{}, {}, {}, 0, {}, {}, {{"short", 1}}})},
        {ERR_INVAL, outcome({{}, {}, {}, 0, {}, {guarded}})},
        {ERR_INVAL, outcome({{}, {}, {}, 0, {}, {}, {}, {counted}})},
        {ERR_INVAL, outcome({{}, {}, {}, 0, {}, {{{}, {}, {}, 0, {}, {}, {}, {{{}, {}, {{"short"}}}}}}})},
        {ERR_LIMIT, outcome({std::vector<Copy>(OUTCOME_COPIES_MAX + 1)})},
        {ERR_LIMIT, outcome({{}, std::vector<std::string>(OUTCOME_MAILS_MAX + 1, "a@b")})},
        {ERR_LIMIT, outcome({{}, {}, std::vector<Mark>(OUTCOME_DUP_RECORDS_MAX + 1, {key_of("k")})})},
        {ERR_LIMIT, outcome({{{std::string(OUTCOME_REQUEST_BYTES_MAX, 'n')}}})},
    };
    auto before = content();
    for (const auto &c : cases) {
        SCOPED_TRACE(&c - cases);
        EXPECT_EQ(c.first, deliver({{{kBob}, {kAlice, c.second}}, GetParam()}));
        EXPECT_EQ(c.first, deliver({{{kBob}, {kCarol, c.second, {}, 2}}, GetParam()}));
    }
    EXPECT_EQ(before, content());
}

TEST_F(Outcomes, TheLargestOneIsDoneAndTooManyOfThemAreRefused)
{
    Verdict v;
    for (int i = 0; i < OUTCOME_COPIES_MAX; i++) {
        v.copies.push_back({std::to_string(i) + "/2/3/4/5/6/7/8/9/a/b/c/d/e/f/g", true, 0, {"k"}});
        v.marks.push_back({key_of(std::to_string(i))});
    }
    v.redirects.assign(OUTCOME_MAILS_MAX, "far@away.test");
    const To far = {kCarol, outcome(v), {}, 2};
    EXPECT_EQ(ERR_LIMIT, deliver({{{kAlice, outcome(v)}, far, far}}));
    ASSERT_EQ(OK, decide(v));
    EXPECT_EQ(size_t{OUTCOME_COPIES_MAX}, rows_in(ACCOUNT_MESSAGES, kAlice));
    EXPECT_EQ(size_t{OUTCOME_MAILS_MAX}, parcels().size());
}

TEST_F(Outcomes, CopiesShareOneEmailAndAMailboxGetsOneWithTheFlagsOfAll)
{
    ASSERT_EQ(OK, decide({{{"", false, FLAG_SEEN, {"a"}},
                           {"missing", false, FLAG_FLAGGED, {"b", "A", "no good"}},
                           {"bad//name", true},
                           {"inbox"},
                           {"Archive", false, FLAG_DRAFT}}}));
    EXPECT_EQ("Archive:1 INBOX:1", filled());
    EXPECT_EQ(1u, rows_in(ACCOUNT_EMAILS, kAlice));
    auto flags_in = [&](const char *name) {
        Result r = one.fetch(kAlice, one.mailbox_id(kAlice, name), uids({1}), FETCH_COL_FLAGS);
        return column<uint64_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->flags).at(0);
    };
    EXPECT_EQ(FLAG_SEEN | FLAG_FLAGGED | 3u << FLAG_KEYWORD_SHIFT, flags_in("INBOX"));
    EXPECT_EQ(FLAG_DRAFT, flags_in("Archive"));
    ASSERT_EQ(OK, one.expunge(kAlice, one.mailbox_id(kAlice, "INBOX"), uids({1})).status);
    EXPECT_EQ(mail.raw, one.body(kAlice, one.mailbox_id(kAlice, "Archive"), 1));
}

TEST_F(Outcomes, MailboxesAreMadeWithTheirParentsAndSubscribed)
{
    set_quota(kAlice, 3);
    size_t subscribed = rows_in(ACCOUNT_SUBSCRIBED, kAlice);
    ASSERT_EQ(
        OK,
        decide(
            {{{"a/b/c"}, {"a/b/c", true}, {"a", true, 0, {}, SPECIAL_USE_ALL}, {"inbox/x", true}, {"INBOX/x", true}}}));
    EXPECT_EQ("INBOX/x:1 a:1 a/b/c:1", filled());
    EXPECT_NE(0u, one.mailbox_id(kAlice, "a/b"));
    EXPECT_EQ(subscribed + 3, rows_in(ACCOUNT_SUBSCRIBED, kAlice));
    Result r = one.select(kAlice, "a");
    EXPECT_EQ(SPECIAL_USE_ALL, UNPACK(Pb__ReadSelectResult, pb__read_select_result, r)->info->special_use);
}

TEST_F(Outcomes, ANewMailboxIsAnnouncedAsMoreThanAMessage)
{
    for (auto kind : {RPC_CHANGE_UNKNOWN, RPC_CHANGE_MAILBOX}) {
        one.events();
        ASSERT_EQ(OK, decide({{{"New", true}}}));
        EXPECT_EQ(kind, one.events().at(0).change.kind);
    }
}

TEST_F(Outcomes, InboxStandsInWhenThereIsNoRoomForAFolder)
{
    struct store s = {};
    struct account_row row;
    memcpy(s.prefix, one.prefix, sizeof(s.prefix));
    ASSERT_EQ(OK, kv_begin(one.kv, true, &s.t));
    ASSERT_EQ(OK, account_get(&s, {kAlice}, &row));
    row.nodes = TREE_NODES_MAX - 2;
    ASSERT_EQ(OK, account_put(&s, {kAlice}, &row));
    ASSERT_EQ(OK, kv_commit(s.t));
    std::string op = delivery_op({{{kAlice, outcome({{{"a/b", true}, {"c", true}}})}}}, mail.raw.size(), mail.record);
    ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_DELIVER, kAlice, {}), op, mail.raw).status);
    EXPECT_EQ("INBOX:1 a/b:1", filled());
}

TEST_F(Outcomes, KeywordsWithoutRoomAreLeftOut)
{
    std::vector<std::string> many;
    for (int i = 1; i < KEYWORDS_MAX; i++) {
        many.push_back("k" + std::to_string(i));
    }
    ASSERT_EQ(OK, one.append(kAlice, "INBOX", mail, 0, many).status);
    ASSERT_EQ(OK, decide({{{"", false, 0, {"last", "one-too-many", "k2"}}}}));
    Result r = one.fetch(kAlice, one.mailbox_id(kAlice, "INBOX"), uids({2}), FETCH_COL_FLAGS);
    auto row = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r);
    EXPECT_EQ(FLAG_OVERFLOW | 2u << FLAG_KEYWORD_SHIFT, column<uint64_t>(row->flags).at(0));
    ASSERT_EQ(size_t{KEYWORDS_MAX}, row->n_keywords);
    EXPECT_STREQ("last", row->keywords[KEYWORDS_MAX - 1]);
}

TEST_F(Outcomes, TheRedirectsOfAHeldAccountLeaveAsTheShardsOwn)
{
    hold(kAlice);
    std::string before = history();
    ASSERT_EQ(OK, decide({{}, {"a@x", "b@y"}}));
    EXPECT_EQ("ready a@x, ready b@y", queue());
    EXPECT_EQ(0u, parcel().ref.account);
    EXPECT_EQ("ACCEPTED ACCEPTED", history().substr(before.empty() ? 0 : before.size() + 1));
    report({lease(), {{kDelivered, {0}}}});
    report({lease(), {{kDelivered, {0}}}});
    EXPECT_EQ(0u, rows_in(SHARD_BODY_REFS));
}

TEST_F(Outcomes, TheOwnMessagesOfAHeldAccountStayWithIt)
{
    Parts parts;
    const Verdict v = {{}, {"a@x"}};
    const std::string nobody;
    Pb__Outcome *msg = make_outcome(parts, v, nobody);
    msg->mails[0]->message->flags = 0;
    msg->mails[0]->account = kBob; /* it is not looked at */
    hold(kAlice);
    ASSERT_EQ(OK, deliver({{{kAlice, wire(msg->base)}}}));
    EXPECT_EQ(kAlice, parcel().ref.account);
    EXPECT_FALSE(begin(parcel().ref));
}

TEST_F(Marks, AnotherMessagesMarksChooseOtherwiseButOnlyAllOfThem)
{
    auto guarded = [](uint64_t message, std::vector<std::string> unless) {
        return Verdict{{{}}, {}, {{key_of("a")}}, message, unless, {{{{"Trash"}}}}};
    };
    ASSERT_EQ(OK, decide(guarded(1, {key_of("a")})));
    ASSERT_EQ(OK, decide(guarded(1, {key_of("a")})));
    ASSERT_EQ(OK, decide(guarded(2, {key_of("a"), key_of("b")})));
    ASSERT_EQ(OK, decide(guarded(2, {})));
    EXPECT_EQ("INBOX:4", filled());
    ASSERT_EQ(OK, decide(guarded(2, {key_of("a")})));
    EXPECT_EQ("INBOX:4 Trash:1", filled());
    ASSERT_EQ(OK, decide({{{}}, {}, {}, 3, {key_of("a")}})); /* there is no `otherwise` */
    EXPECT_EQ("INBOX:4 Trash:1", filled());
    ASSERT_EQ(OK, decide(guarded(2, {key_of("a")}), kBob));
    EXPECT_EQ("INBOX:1", filled(kBob));
}

TEST_F(Marks, AMarkKeepsItsTimeUnlessItIsRenewed)
{
    const Verdict v = {{}, {}, {{key_of("kept"), 10}, {key_of("renewed"), 10, true}}};
    ASSERT_EQ(OK, decide(v));
    one.now_ms += 9999;
    ASSERT_EQ(OK, decide(v));
    EXPECT_EQ((Counts{1, 1}), marks({"kept", "renewed"}));
    one.now_ms += 1;
    EXPECT_EQ((Counts{0, 1}), marks({"kept", "renewed"}));
    ASSERT_EQ(OK, decide(v));
    EXPECT_EQ((Counts{1, 1}), marks({"kept", "renewed"}));
}

TEST_F(Marks, ACountChoosesBeyondUntilItsTimeIsOver)
{
    auto redirect = [](uint32_t add) { return Verdict{{}, {"a@x"}, {}, 0, {}, {}, {{key_of("n"), 3, add}}, {{{{}}}}}; };
    for (uint32_t add : {2u, 2u, UINT32_MAX, 1u, 1u}) {
        ASSERT_EQ(OK, decide(redirect(add)));
        one.now_ms += 600000;
    }
    EXPECT_EQ(2u, parcels().size());
    EXPECT_EQ("INBOX:3", filled());
    EXPECT_EQ((Counts{3}), marks({"n"}));
    one.now_ms += 600000;
    ASSERT_EQ(OK, decide(redirect(2)));
    EXPECT_EQ((Counts{2}), marks({"n"}));
}

TEST_F(Marks, ExpiredOnesAreDroppedByLaterOutcomesAndByTheLeader)
{
    Verdict v;
    for (int i = 0; i < 10; i++) {
        v.marks.push_back({key_of(std::to_string(i)), 60});
    }
    ASSERT_EQ(OK, decide(v));
    one.now_ms += 20 * 60000;
    ASSERT_EQ(OK, decide({{}, {}, {{key_of("late"), 10 * 3600}}}));
    EXPECT_EQ(8u, rows_in(ACCOUNT_DUP_RECORD_TIMES, kAlice));
    one.now_ms += 2 * kHourMs;
    ASSERT_LT(one.purge_all(), 20);
    EXPECT_EQ(1u, rows_in(ACCOUNT_DUP_RECORD_TIMES, kAlice));
    one.now_ms += 10 * kHourMs; /* the account has no records of requests any more */
    EXPECT_EQ(1, one.purge_all());
    EXPECT_EQ(0u, rows_in(ACCOUNT_DUP_RECORDS, kAlice) + rows_in(ACCOUNT_DUP_RECORD_TIMES, kAlice));
}

/* Sets the total of Alice's duplicate records, as if she had so many. */
void pretend_total(Shard *shard, uint32_t total)
{
    struct store s = {};
    struct key k;
    memcpy(s.prefix, shard->prefix, sizeof(s.prefix));
    ASSERT_EQ(OK, kv_begin(shard->kv, true, &s.t));
    key_account(&k, &s, {kAlice}, ACCOUNT_DUP_RECORDS);
    ASSERT_EQ(OK, store_put_row(&s, &k, &total, sizeof(total)));
    ASSERT_EQ(OK, kv_commit(s.t));
}

TEST_F(Marks, TheOneThatEndsFirstMakesRoomButNoCounter)
{
    ASSERT_EQ(OK, decide({{}, {}, {{key_of("late"), 30}, {key_of("soon"), 20}}, 0, {}, {}, {{key_of("n"), 5, 1, 10}}}));
    pretend_total(&one, DUP_RECORDS_MAX);
    EXPECT_NE(std::string::npos, one.check().find("duplicate-tracking records is wrong"));
    std::string op = delivery_op({{{kAlice, outcome({{}, {}, {{key_of("new")}}})}}}, mail.raw.size(), mail.record);
    ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_DELIVER, kAlice, {}), op, mail.raw).status);
    EXPECT_EQ((Counts{1, 0, 1, 1}), marks({"n", "soon", "late", "new"}));
    pretend_total(&one, 3);
    EXPECT_EQ("", one.check());
}

TEST_F(Marks, TheyMoveWithTheAccountAndOutcomesFollowIt)
{
    ASSERT_EQ(OK, decide(rich_verdict(1)));
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run());
    one.purge_all();
    EXPECT_EQ(0u, rows_in(ACCOUNT_DUP_RECORDS, kAlice) + rows_in(ACCOUNT_DUP_RECORD_TIMES, kAlice));
    ASSERT_EQ(OK, decide(rich_verdict(2)));
    ASSERT_EQ(OK, carry_all());
    at = &two;
    EXPECT_EQ("Duplicates:1 INBOX:1 Lists/new:1", filled());
    EXPECT_EQ((Counts{1, 1}), marks({"seen", "redirects"}));
}

TEST_F(Marks, TheyGoWithARemovedAccount)
{
    ASSERT_EQ(OK, decide(rich_verdict(1)));
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_REMOVE, wire(op.base), kAlice).status);
    one.now_ms += kHourMs;
    one.purge_all();
    EXPECT_TRUE(rows_of(1).empty());
}

TEST_F(Marks, ABadReadIsRefused)
{
    std::string k = key_of("k");
    std::vector<ProtobufCBinaryData> keys(OUTCOME_DUP_RECORDS_MAX + 1, binary(k));
    Pb__ReadMarks q = PB__READ_MARKS__INIT;
    q.account = kAlice;
    q.keys = keys.data();
    q.n_keys = keys.size();
    EXPECT_EQ(ERR_LIMIT, one.read(METHOD_MARKS, &q.base).status);
    q.n_keys--;
    EXPECT_EQ(OK, one.read(METHOD_MARKS, &q.base).status);
    keys[1].len--;
    EXPECT_EQ(ERR_INVAL, one.read(METHOD_MARKS, &q.base).status);
    q.account = kNobody;
    EXPECT_EQ(ERR_NOTFOUND, one.read(METHOD_MARKS, &q.base).status);
}

} // namespace
