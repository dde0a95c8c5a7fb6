/* The states of a pending domain. Each test ends with a check of the rows. */
extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/tenant_requests.h"

using namespace shard_test;
using namespace tenant_requests;

namespace
{

constexpr const char *kAside = "p.test.00000007.invalid";

class PendingDomain : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_PENDING_DOMAINS;
        ASSERT_EQ(OK, run(s, tenant_set("a", 0, {1})));
        ASSERT_EQ(OK, run(s, tenant_set("b", 0, {1})));
        a = tenant_of(s, "a").id;
        b = tenant_of(s, "b").id;
        ASSERT_EQ(OK, run(s, domain_order("p.test", a)));
        generation = domain_of(s, "p.test").generation;
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    Pb__DomainState state(const char *domain = "p.test")
    {
        return domain_of(s, domain).proof.state;
    }

    Shard s{0};
    uint64_t a = 0, b = 0, generation = 0;
};

TEST_F(PendingDomain, OnlyAProofOfThisGenerationEndsItAndNoOrderBringsItBack)
{
    EXPECT_EQ(OK, run(s, domain_set("p.test")));
    EXPECT_EQ(OK, run(s, domain_order("p.test", b, std::string(32, 'b'))));
    EXPECT_EQ(std::string(32, 'b'), domain_of(s, "p.test").proof.token);
    EXPECT_EQ(ERR_STALE, run(s, domain_prove("p.test", generation)));
    EXPECT_EQ(PB__DOMAIN_STATE__DOMAIN_PENDING, state());
    EXPECT_EQ(OK, run(s, domain_prove("p.test", domain_of(s, "p.test").generation)));
    EXPECT_EQ(OK, run(s, domain_order("p.test", b)));
    EXPECT_EQ(ERR_STALE, run(s, domain_prove("p.test", domain_of(s, "p.test").generation, a)));
    EXPECT_EQ(PB__DOMAIN_STATE__DOMAIN_PROVEN, state());
    EXPECT_EQ(ERR_INVAL, run(s, domain_order("q.test", 0, "short")));
}

TEST_F(PendingDomain, TheClaimantGetsItOnlyEmptyAndTheFormerOwnersRequestsEnd)
{
    ASSERT_EQ(OK, run(s, user_add("ann@p.test")));
    ASSERT_EQ(OK, run(s, domain_prove("p.test", generation, b)));
    ASSERT_EQ(OK, run(s, domain_prove("p.test", generation, b)));
    const uint64_t serial = domain_of(s, kAside).generation;
    EXPECT_EQ(ERR_EXPIRED, run(s, checked(user_add("late@p.test"), a, generation)));
    EXPECT_EQ(ERR_LOCKED, run(s, domain_prove("p.test", generation)));
    EXPECT_EQ(ERR_LOCKED, run(s, domain_give("p.test", b)));
    EXPECT_EQ(ERR_LOCKED, run(s, domain_give(kAside, b)));
    EXPECT_EQ(ERR_NONEMPTY, run(s, domain_set("p.test", true)));

    ASSERT_EQ(OK, run(s, checked(user_rename("ann@p.test", std::string("ann@") + kAside, 1, 0, true), a, serial)));
    ASSERT_EQ(OK, run(s, checked(alias_set("ann@p.test", true), a, serial)));
    ASSERT_EQ(OK, run(s, checked(domain_set("p.test", true), a, serial)));
    EXPECT_EQ(b, domain_of(s, "p.test").tenant);
    EXPECT_EQ(PB__DOMAIN_STATE__DOMAIN_GRANTED, state());
    EXPECT_EQ(0u, domain_of(s, kAside).proof.claimant);
    EXPECT_EQ(ERR_EXPIRED, run(s, checked(domain_set("p.test", true), a, serial)));
    EXPECT_EQ(ERR_LOCKED, run(s, domain_prove(kAside, serial)));
}

TEST_F(PendingDomain, ItDoesNotYieldToAClaimantWithoutRoomOrIntoADomainThatExists)
{
    ASSERT_EQ(OK, run(s, domain_give("full.test", b)));
    EXPECT_EQ(ERR_QUOTA, run(s, domain_prove("p.test", generation, b)));
    EXPECT_EQ(ERR_NOPARENT, run(s, domain_prove("p.test", generation, 99)));
    ASSERT_EQ(OK, run(s, domain_set("full.test", true)));
    ASSERT_EQ(OK, run(s, domain_set(kAside)));
    EXPECT_EQ(ERR_EXISTS, run(s, domain_prove("p.test", generation, b)));
    EXPECT_EQ(PB__DOMAIN_STATE__DOMAIN_PENDING, state());
}

TEST_F(PendingDomain, AnUnfinishedRenameDoesNotKeepItFromBeingRenamedAside)
{
    ASSERT_EQ(OK, run(s, domain_set("elsewhere.test")));
    ASSERT_EQ(OK, run(s, domain_rename("p.test", "elsewhere.test", a, 0)));
    ASSERT_EQ(OK, run(s, domain_prove("p.test", generation, b)));
    EXPECT_EQ(OK, run(s, domain_rename("p.test", kAside, a, a)));
}

TEST_F(PendingDomain, ItIsOnlyRemovedIfItsClaimantIsGone)
{
    ASSERT_EQ(OK, run(s, domain_prove("p.test", generation, b)));
    ASSERT_EQ(OK, run(s, tenant_set("b", tenant_of(s, "b").version, {}, true)));
    ASSERT_EQ(OK, run(s, domain_set("p.test", true)));
    EXPECT_EQ(0u, domain_of(s, "p.test").generation);
}

} // namespace
