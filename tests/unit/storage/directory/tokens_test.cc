extern "C" {
#include "storage/directory/token_state.h"
#include "storage/directory/tokens.h"
#include "proto/cluster/level.h"
#include "proto/schema/replica.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/token_op.hh"

using namespace shard_test;

namespace
{

constexpr Pb__TokenKind kBearer = PB__TOKEN_KIND__TOKEN_BEARER, kSession = PB__TOKEN_KIND__TOKEN_SESSION,
                        kGrant = PB__TOKEN_KIND__TOKEN_GRANT;
constexpr Pb__TokenRole kOperator = PB__TOKEN_ROLE__TOKEN_OPERATOR, kDomain = PB__TOKEN_ROLE__TOKEN_DOMAIN,
                        kUser = PB__TOKEN_ROLE__TOKEN_USER;
using Ids = std::vector<uint64_t>;

class Tokens : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_TOKENS;
        for (const char *name : {"a.test", "b.test"}) {
            Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
            domain.name = const_cast<char *>(name);
            ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
        }
        Pb__OpDirAccountAdd user = PB__OP_DIR_ACCOUNT_ADD__INIT;
        user.name = const_cast<char *>("ann@a.test");
        user.shard = 1;
        ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_ADD, &user.base, 0).status);
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    enum err add(const TokenOp &o, uint64_t maker = 0)
    {
        Pb__OpTokenSet op = o.op;
        op.maker = maker;
        s.now_ms += 1000;
        return s.apply(METHOD_TOKEN_SET, &op.base, 0).status;
    }

    enum err remove(uint64_t id)
    {
        Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
        op.remove = id;
        return s.apply(METHOD_TOKEN_SET, &op.base, 0).status;
    }

    Ids list(Pb__TokenKind kind, Pb__TokenRole role = kOperator, const char *scope = "")
    {
        Pb__ReadTokens q = PB__READ_TOKENS__INIT;
        Ids ids;
        q.kind = kind;
        q.role = role;
        q.scope = const_cast<char *>(scope);
        Result r = s.read(METHOD_TOKENS, &q.base);
        EXPECT_EQ(OK, r.status);
        auto page = UNPACK(Pb__ReadTokensResult, pb__read_tokens_result, r);
        for (size_t i = 0; i < page->n_tokens; i++) {
            EXPECT_EQ(0U, page->tokens[i]->token->digest.len);
            ids.push_back(page->tokens[i]->token->id);
        }
        return ids;
    }

    enum err rename(const char *from, const char *to)
    {
        Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
        op.from = const_cast<char *>(from);
        op.to = const_cast<char *>(to);
        op.account = 1;
        return s.apply(METHOD_DIR_ACCOUNT_RENAME, &op.base, 0).status;
    }

    Shard s{0};
};

TEST_F(Tokens, AreChecked)
{
    const std::string long_domain(300, 'x'), long_user = "x@" + std::string(500, 'x');
    EXPECT_EQ(ERR_INVAL, add({0, kBearer, kOperator}));
    EXPECT_EQ(ERR_INVAL, add({1, PB__TOKEN_KIND__TOKEN_NONE, kOperator}));
    EXPECT_EQ(ERR_INVAL, add({1, kBearer, kOperator, "a.test"}));
    for (const char *scope : {"", "ann@a.test", long_domain.c_str()}) {
        EXPECT_EQ(ERR_INVAL, add({1, kBearer, kDomain, scope})) << scope;
    }
    for (const char *scope : {"a.test", "Ann@a.test", long_user.c_str()}) {
        EXPECT_EQ(ERR_INVAL, add({1, kBearer, kUser, scope})) << scope;
    }
    EXPECT_EQ(ERR_NOTFOUND, add({1, kBearer, PB__TOKEN_ROLE__TOKEN_TENANT, long_domain.c_str()}));
    EXPECT_EQ(ERR_NOTFOUND, add({1, kSession, kOperator, "", "bob@a.test"}));
    EXPECT_EQ(ERR_INVAL, add({1, kGrant, kDomain, "b.test", "ann@a.test"}));
    EXPECT_EQ(ERR_INVAL, add({1, kGrant, kOperator}));
    TokenOp of_an_earlier_ann(1, kSession, kUser, "ann@a.test", "ann@a.test");
    of_an_earlier_ann.op.account = 7;
    EXPECT_EQ(ERR_NOTFOUND, add(of_an_earlier_ann));
    ASSERT_EQ(OK, add({1, kBearer, kOperator}));
    EXPECT_EQ(ERR_EXISTS, add({1, kBearer, kOperator}));
}

TEST_F(Tokens, AProviderMovesDomainsOnlyIfAMakerWithThatRightHasGrantedIt)
{
    const auto may_move = [&](uint64_t id) {
        Pb__ReadTokens q = PB__READ_TOKENS__INIT;
        q.id = id;
        Result r = s.read(METHOD_TOKENS, &q.base);
        return dir_token_may_move(UNPACK(Pb__ReadTokensResult, pb__read_tokens_result, r)->tokens[0]->token);
    };
    s.level = LEVEL_EXPLICIT_MOVES;
    ASSERT_EQ(OK, add({1, kBearer, kOperator}));
    ASSERT_EQ(OK, add({2, kBearer, PB__TOKEN_ROLE__TOKEN_PROVIDER})); /* Release 0.5.0 stored it like this. */
    for (const uint64_t maker : {1U, 2U}) {
        TokenOp granted(10 + maker, kBearer, PB__TOKEN_ROLE__TOKEN_PROVIDER);
        granted.op.add->domain_moves = true;
        ASSERT_EQ(OK, add(granted, maker));
        EXPECT_EQ(maker == 1, may_move(maker));
        EXPECT_EQ(maker == 1, may_move(10 + maker));
    }
}

TEST_F(Tokens, AReplicaGivesOnlyOperatorsTokensThatCount)
{
    auto known = [this](uint64_t id) {
        Pb__ReadReplica q = PB__READ_REPLICA__INIT;
        q.token = id;
        Result r = s.read(METHOD_REPLICA, &q.base);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__ReadReplicaResult, pb__read_replica_result, r)->token != nullptr;
    };
    const TokenOp brief(3, kBearer, kOperator, "", "", static_cast<int64_t>(s.now_ms / 1000) + 60);
    ASSERT_EQ(OK, add({1, kBearer, kOperator}));
    ASSERT_EQ(OK, add({2, kBearer, kDomain, "a.test"}));
    ASSERT_EQ(OK, add(brief));
    EXPECT_TRUE(known(1));
    EXPECT_FALSE(known(2));
    EXPECT_TRUE(known(3));
    EXPECT_FALSE(known(4));
    ASSERT_EQ(OK, remove(1));
    s.now_ms += 60000;
    EXPECT_FALSE(known(1));
    EXPECT_FALSE(known(3));
}

TEST_F(Tokens, TheMakerMustStillCoverWhatItMakesOrReplaces)
{
    ASSERT_EQ(OK, add({1, kBearer, kDomain, "a.test"}));
    EXPECT_EQ(ERR_PERM, add({2, kBearer, kDomain, "b.test"}, 1));
    EXPECT_EQ(ERR_PERM, add({2, kBearer, kOperator}, 1));
    ASSERT_EQ(OK, add({2, kGrant, kDomain, "a.test", "ann@a.test"}, 1));
    ASSERT_EQ(OK, add({3, kGrant, kOperator, "", "ann@a.test"}));
    EXPECT_EQ(ERR_PERM, add({4, kGrant, kDomain, "a.test", "ann@a.test"}, 1));
    EXPECT_EQ(Ids{3}, list(kGrant));
    ASSERT_EQ(OK, remove(1));
    EXPECT_EQ(ERR_PERM, add({5, kBearer, kUser, "ann@a.test"}, 1));
}

TEST_F(Tokens, AreBoundedAndExpiredOnesGo)
{
    const int64_t later_s = static_cast<int64_t>(s.now_ms / 1000) + 1000;
    for (uint64_t id = 1; id <= DIR_TOKENS_MAX; id++) {
        ASSERT_EQ(OK, add({id, kBearer, kDomain, "a.test", "", later_s}));
        ASSERT_EQ(OK, add({1000 - id, kSession, kDomain, "a.test", "ann@a.test"}));
    }
    EXPECT_EQ(ERR_LIMIT, add({200, kBearer, kDomain, "a.test"}));
    const Ids sessions = list(kSession, kUser, "ann@a.test");
    EXPECT_EQ(size_t{DIR_USER_TOKENS_MAX}, sessions.size());
    EXPECT_EQ(1000U - DIR_TOKENS_MAX + DIR_USER_TOKENS_MAX - 1, sessions.back()) << "the newest stay";
    EXPECT_EQ(sessions, list(kSession, kDomain, "a.test"));
    s.now_ms += 1000 * 1000;
    ASSERT_EQ(OK, add({200, kBearer, kOperator}));
    EXPECT_EQ(ERR_NOTFOUND, remove(1));
    EXPECT_EQ(OK, remove(DIR_TOKENS_MAX));
    ASSERT_EQ(OK, add({201, kBearer, kDomain, "a.test"}));
    EXPECT_EQ(ERR_NOTFOUND, remove(DIR_TOKENS_MAX - 1));
}

TEST_F(Tokens, FollowARenameWithinTheirScopeAndGoWithTheirUser)
{
    ASSERT_EQ(OK, add({1, kBearer, kUser, "ann@a.test"}));
    ASSERT_EQ(OK, add({2, kGrant, kDomain, "a.test", "ann@a.test"}));
    ASSERT_EQ(OK, add({3, kSession, kDomain, "a.test", "ann@a.test"}));
    ASSERT_EQ(OK, rename("ann@a.test", "anna@a.test"));
    EXPECT_EQ(Ids{2}, list(kGrant, kUser, "anna@a.test"));
    EXPECT_EQ(Ids{}, list(kSession));
    ASSERT_EQ(OK, rename("anna@a.test", "anna@b.test"));
    EXPECT_EQ(Ids{}, list(kGrant));
    EXPECT_EQ(Ids{1}, list(kBearer, kDomain, "b.test"));
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = const_cast<char *>("anna@b.test");
    ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_REMOVE, &op.base, 0).status);
    EXPECT_EQ(ERR_NOTFOUND, remove(1));
}

} // namespace
