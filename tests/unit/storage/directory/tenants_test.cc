/* Tenants' counts and limits, for every operation that makes or takes a name. Each test ends with a check of the rows.
 */
extern "C" {
#include "proto/cluster/level.h"
#include "storage/directory/revocations.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/tenant_requests.h"
#include "tests/unit/storage/directory/token_op.hh"

using namespace shard_test;
using namespace tenant_requests;

namespace
{

using Counts = std::vector<uint64_t>; /* domains, users, aliases, quota, unlimited users */

class Tenants : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_TENANTS;
        ASSERT_EQ(OK, run(s, tenant_set("a")));
        ASSERT_EQ(OK, run(s, tenant_set("b")));
        a = tenant_of(s, "a").id;
        b = tenant_of(s, "b").id;
        ASSERT_EQ(OK, run(s, domain_give("a.test", a)));
        ASSERT_EQ(OK, run(s, domain_give("b.test", b)));
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    void terms(const char *name, const Terms &t)
    {
        ASSERT_EQ(OK, run(s, tenant_set(name, tenant_of(s, name).version, t)));
    }

    Counts counts(const char *name)
    {
        const struct dir_tenant t = tenant_of(s, name);
        return Counts(t.usage.of, t.usage.of + DIR_MEASURES);
    }

    /* The owner's name and the generation. */
    std::pair<std::string, uint64_t> owner(std::string domain)
    {
        Pb__ReadDomains q = PB__READ_DOMAINS__INIT;
        q.name = domain.data();
        const Result r = s.read(METHOD_DOMAINS, &q.base);
        auto found = UNPACK(Pb__ReadDomainsResult, pb__read_domains_result, r);
        if (found->n_domains == 0) {
            return {"no domain", 0};
        }
        return {found->domains[0]->tenant_name, found->domains[0]->generation};
    }

    std::string listed(std::string search, std::string external_id, uint32_t limit)
    {
        std::string names, after;
        for (int i = 0; i < 100; i++) {
            Pb__ReadTenants q = PB__READ_TENANTS__INIT;
            q.search = search.data();
            q.external_id = external_id.data();
            q.after = after.data();
            q.limit = limit;
            const Result r = s.read(METHOD_TENANTS, &q.base);
            auto page = UNPACK(Pb__ReadTenantsResult, pb__read_tenants_result, r);
            for (size_t k = 0; k < page->n_tenants; k++) {
                names += std::string(page->tenants[k]->name) + " ";
            }
            after = page->next;
            if (after.empty()) {
                break;
            }
            names += "| ";
        }
        return names;
    }

    /* Whether the domain is suspended, and the number of suspensions. */
    std::pair<bool, uint64_t> suspension(std::string domain)
    {
        char *domains[] = {domain.data()};
        Pb__ReadSuspended q = PB__READ_SUSPENDED__INIT;
        q.domains = domains;
        q.n_domains = 1;
        const Result r = s.read(METHOD_SUSPENDED, &q.base);
        auto answer = UNPACK(Pb__ReadSuspendedResult, pb__read_suspended_result, r);
        return {answer->suspended[0] != 0, answer->suspensions};
    }

    Shard s{0};
    uint64_t a = 0, b = 0;
};

TEST_F(Tenants, ASuspensionEndsSessionsForGoodOnlyOnceAllReplicasKnowThat)
{
    const TokenOp session(1, PB__TOKEN_KIND__TOKEN_SESSION, PB__TOKEN_ROLE__TOKEN_USER, "ann@a.test", "ann@a.test");
    ASSERT_EQ(OK, run(s, user_add("ann@a.test")));
    ASSERT_EQ(OK, s.apply(METHOD_TOKEN_SET, &session.op.base, 0).status);
    for (const uint32_t level : {LEVEL_TENANTS, LEVEL_SECURE_ACCOUNT}) {
        Pb__ReadTokens q = PB__READ_TOKENS__INIT;
        q.id = 1;
        terms("a", {0, 0, 0, 0, true});
        s.level = level;
        terms("a", {});
        const Result r = s.read(METHOD_TOKENS, &q.base);
        auto found = UNPACK(Pb__ReadTokensResult, pb__read_tokens_result, r);
        EXPECT_EQ(level == LEVEL_TENANTS, found->n_tokens == 1);
        EXPECT_FALSE(suspension("a.test").first);
    }
}

TEST_F(Tenants, EveryWayOfMakingAUserMeetsTheLimit)
{
    terms("a", {0, 2});
    ASSERT_EQ(OK, run(s, user_add("bob@b.test")));
    ASSERT_EQ(OK, run(s, user_add("gone@b.test")));
    ASSERT_EQ(OK, run(s, user_remove("gone@b.test")));
    EXPECT_EQ(ERR_QUOTA, run(s, users_add({"x@b.test", "1@a.test", "2@a.test", "3@a.test"}, {})));
    EXPECT_EQ((Counts{1, 1, 0, 0, 1}), counts("b"));
    EXPECT_EQ(OK, run(s, users_add({"1@a.test", "2@a.test", "1@A.test"}, {})));
    EXPECT_EQ(OK, run(s, users_add({"1@a.test", "2@a.test"}, {})));
    EXPECT_EQ(ERR_QUOTA, run(s, user_add("3@a.test")));
    EXPECT_EQ(ERR_QUOTA, run(s, user_rename("bob@b.test", "3@a.test", 1)));
    EXPECT_EQ(ERR_QUOTA, run(s, user_restore("3@a.test", 2, 0)));
    EXPECT_EQ(ERR_QUOTA, run(s, domain_give("b.test", a)));
    EXPECT_EQ(OK, run(s, user_rename("1@a.test", "3@a.test", 3)));
    EXPECT_EQ(OK, run(s, user_remove("2@a.test")));
    EXPECT_EQ(OK, run(s, user_restore("4@a.test", 2, 0)));
    EXPECT_EQ(OK, run(s, user_restore("5@a.test", 2, 0))); /* in place of 4 */
    EXPECT_EQ((Counts{1, 2, 1, 0, 2}), counts("a"));
}

TEST_F(Tenants, ANewDomainAndAGivenOneMeetTheLimit)
{
    terms("a", {2});
    EXPECT_EQ(OK, run(s, domain_give("second.test", a)));
    EXPECT_EQ(ERR_QUOTA, run(s, domain_give("third.test", a)));
    EXPECT_EQ(ERR_QUOTA, run(s, domain_give("b.test", a)));
    EXPECT_EQ(OK, run(s, domain_set("second.test", true)));
    EXPECT_EQ(OK, run(s, domain_give("b.test", a)));
}

TEST_F(Tenants, AForwardIsNoAliasAndAnOldNameIsOne)
{
    terms("a", {0, 0, 1});
    ASSERT_EQ(OK, run(s, user_add("ann@a.test")));
    EXPECT_EQ(OK, run(s, alias_set("@a.test")));
    EXPECT_EQ(OK, run(s, alias_set("@a.test")));
    EXPECT_EQ(OK, run(s, alias_set("ann@a.test")));
    EXPECT_EQ(ERR_QUOTA, run(s, alias_set("info@a.test")));
    EXPECT_EQ(ERR_QUOTA, run(s, user_rename("ann@a.test", "anna@a.test", 1)));
    EXPECT_EQ(OK, run(s, user_rename("ann@a.test", "anna@a.test", 1, 0, true)));
    EXPECT_EQ(OK, run(s, user_rename("anna@a.test", "ann@a.test", 1))); /* one alias for another */
    EXPECT_EQ(OK, run(s, alias_set("anna@a.test", true)));
    EXPECT_EQ(OK, run(s, user_remove("ann@a.test")));
    EXPECT_EQ((Counts{1, 0, 1, 0, 0}), counts("a"));
}

TEST_F(Tenants, UnderALimitOfQuotaEachUserNeedsOneAndTheSumMayOnlyFall)
{
    ASSERT_EQ(OK, run(s, user_add("old@a.test")));
    terms("a", {0, 0, 0, 100});
    EXPECT_EQ(ERR_QUOTA, run(s, user_add("ann@a.test")));
    EXPECT_EQ(ERR_QUOTA, run(s, user_add("ann@a.test", 101)));
    EXPECT_EQ(OK, run(s, user_add("ann@a.test", 60)));
    EXPECT_EQ(ERR_QUOTA, run(s, users_add({"1@a.test", "2@a.test"}, {20})));
    EXPECT_EQ(ERR_QUOTA, run(s, quota_reserve("ann@a.test", 2, 0)));
    EXPECT_EQ(ERR_QUOTA, run(s, quota_reserve("old@a.test", 1, 41)));
    EXPECT_EQ(ERR_QUOTA, run(s, quota_reserve("old@a.test", 1, UINT64_MAX)));
    EXPECT_EQ(ERR_NOTFOUND, run(s, quota_reserve("old@a.test", 2, 40)));
    EXPECT_EQ(OK, run(s, quota_reserve("old@a.test", 1, 40)));
    terms("a", {0, 0, 0, 10});
    EXPECT_EQ(OK, run(s, quota_reserve("ann@a.test", 2, 59)));
    EXPECT_EQ(OK, run(s, user_rename("ann@a.test", "ann@b.test", 2, 1)));
    EXPECT_EQ((Counts{1, 1, 1, 40, 0}), counts("a"));
    EXPECT_EQ((Counts{1, 1, 0, 59, 0}), counts("b"));
}

TEST_F(Tenants, AnAccountWithTwoNamesLeavesTheSumsRight)
{
    ASSERT_EQ(OK, run(s, user_add("ann@a.test", 5)));
    ASSERT_EQ(OK, run(s, user_restore("ann@b.test", 1, 7)));
    EXPECT_EQ(OK, run(s, user_remove("ann@a.test")));
    EXPECT_EQ((Counts{1, 1, 0, 7, 0}), counts("b"));
}

TEST_F(Tenants, ADomainOfAnOlderLevelIsCountedWhenItIsAdoptedAndCarriesItsCountsOn)
{
    s.level = LEVEL_TENANTS - 1;
    ASSERT_EQ(OK, run(s, domain_give("old.test", a))); /* as replicas that do not know the field */
    ASSERT_EQ(OK, run(s, users_add({"1@old.test", "2@old.test"}, {5, 5})));
    ASSERT_EQ(OK, run(s, alias_set("1@old.test")));
    ASSERT_EQ(OK, run(s, alias_set("info@old.test")));
    s.level = LEVEL_TENANTS;
    EXPECT_EQ(std::make_pair(std::string(), uint64_t{0}), owner("old.test"));
    terms("a", {0, 0, 0, 8});
    EXPECT_EQ(OK, run(s, domain_give("old.test", a)));
    EXPECT_EQ((Counts{2, 2, 1, 0, 2}), counts("a"));
    EXPECT_EQ(OK, run(s, quota_reserve("1@old.test", 1, 3)));
    EXPECT_EQ(OK, run(s, quota_reserve("1@old.test", 1, 5, true)));
    EXPECT_EQ(OK, run(s, quota_reserve("2@old.test", 2, 9, true)));
    EXPECT_EQ(OK, run(s, domain_give("old.test", 0)));
    EXPECT_EQ(OK, run(s, user_add("3@old.test", 1)));
    EXPECT_EQ(ERR_QUOTA, run(s, domain_give("old.test", a)));
    EXPECT_EQ(OK, run(s, domain_give("old.test", b)));
    EXPECT_EQ((Counts{1, 0, 0, 0, 0}), counts("a"));
    EXPECT_EQ((Counts{2, 3, 1, 13, 0}), counts("b"));
}

TEST_F(Tenants, BothSpellingsHaveOneOwner)
{
    ASSERT_EQ(OK, run(s, domain_set("bücher.test")));
    EXPECT_EQ(ERR_EXISTS, run(s, domain_give("xn--bcher-kva.test", a, true, "bücher.test")));
    EXPECT_EQ(OK, run(s, domain_give("xn--bcher-kva.test", a, false, "bücher.test")));
    EXPECT_EQ("a", owner("BÜCHER.test").first);
    ASSERT_EQ(OK, run(s, domain_give("bücher.test", b))); /* a request that leaves the other one out */
    EXPECT_EQ("", owner("bücher.test").first);
    EXPECT_EQ("", owner("xn--bcher-kva.test").first);
}

TEST_F(Tenants, ANameThatIsGivenOutAgainHasAnotherIdentity)
{
    const uint64_t generation = owner("a.test").second;
    const uint64_t version = tenant_of(s, "a").version;
    EXPECT_EQ(OK, run(s, domain_set("a.test")));
    EXPECT_EQ(std::make_pair(std::string("a"), generation), owner("a.test"));
    EXPECT_EQ(ERR_STALE, run(s, tenant_set("a")));
    EXPECT_EQ(ERR_NONEMPTY, run(s, tenant_set("a", version, {}, true)));
    ASSERT_EQ(OK, run(s, domain_set("a.test", true)));
    ASSERT_EQ(OK, run(s, tenant_set("a", version, {}, true)));
    ASSERT_EQ(OK, run(s, tenant_set("a")));
    EXPECT_NE(a, tenant_of(s, "a").id);
    EXPECT_EQ(ERR_NOPARENT, run(s, domain_give("a.test", a)));
    ASSERT_EQ(OK, run(s, domain_set("a.test")));
    EXPECT_GT(owner("a.test").second, generation);
}

TEST_F(Tenants, BadNamesAreRefused)
{
    for (const std::string &name : std::vector<std::string>{"", "A", "-a", "a b", "a@b", std::string(64, 'a')}) {
        EXPECT_EQ(ERR_INVAL, run(s, tenant_set(name))) << name;
    }
    EXPECT_EQ(ERR_INVAL, run(s, tenant_set("c", 0, {0, 0, 0, 0, false, "a\nb"})));
    EXPECT_EQ(OK, run(s, tenant_set(std::string(63, 'c'), 0, {0, 0, 0, 0, false, std::string(128, 'x')})));
}

TEST_F(Tenants, TheListIsPagedAndSearched)
{
    terms("a", {0, 0, 0, 0, false, "Old"});
    terms("a", {0, 0, 0, 0, false, "Order 7"});
    ASSERT_EQ(OK, run(s, tenant_set("ab", 0, {0, 0, 0, 0, false, "Order 70"})));
    EXPECT_EQ("a ab | b ", listed("", "", 2));
    EXPECT_EQ("ab b ", listed("B", "", 0));
    EXPECT_EQ("a | ab | ", listed("order", "", 1));
    EXPECT_EQ("a ", listed("", "Order 7", 0));
    EXPECT_EQ("", listed("", "Old", 0));
}

TEST_F(Tenants, FrontendsAreToldWheneverADomainComesUnderASuspension)
{
    using Said = std::pair<bool, uint64_t>;
    EXPECT_EQ((Said{false, 0}), suspension("a.test"));
    terms("a", {0, 0, 0, 0, true});
    EXPECT_EQ((Said{true, 1}), suspension("a.test"));
    EXPECT_EQ((Said{false, 1}), suspension("b.test"));
    ASSERT_EQ(OK, run(s, domain_give("b.test", a)));
    EXPECT_EQ((Said{true, 2}), suspension("b.test"));
    EXPECT_EQ((Said{false, 2}), suspension(std::string(1000, 'x')));
}

TEST_F(Tenants, TheCheckFindsWrongCounts)
{
    struct dir_tenant t = tenant_of(s, "a");
    struct dir_domain d = {};
    struct store store = {};
    memcpy(store.prefix, s.prefix, sizeof(store.prefix));
    for (uint64_t users : {1, 0}) {
        ASSERT_EQ(OK, kv_begin(s.kv, true, &store.t));
        ASSERT_EQ(OK, dir_domain_get(&store, slice_str("b.test"), &d));
        t.usage.of[DIR_USERS] = d.usage.of[DIR_USERS] = users;
        ASSERT_EQ(OK, dir_tenant_update(&store, &t));
        ASSERT_EQ(OK, dir_domain_put(&store, slice_str("b.test"), &d));
        ASSERT_EQ(OK, kv_commit(store.t));
        EXPECT_EQ(users == 1, s.check().find("totals of a tenant") != std::string::npos);
        EXPECT_EQ(users == 1, s.check().find("totals of a domain") != std::string::npos);
    }
}

TEST_F(Tenants, ACustomersWriteIsRefusedOnceItsDomainIsAnothers)
{
    const uint64_t serial = owner("b.test").second;
    const Request alias = checked(alias_set("x@a.test"), a, serial);
    const struct entry_head head = s.head_of(alias.method, 0, {});
    EXPECT_EQ(OK, s.apply_head(head, alias.op).status);
    ASSERT_EQ(OK, run(s, domain_give("a.test", b)));
    EXPECT_EQ(OK, s.apply_head(head, alias.op).status) << "a retry learns that it was done";
    EXPECT_EQ(ERR_EXPIRED, run(s, checked(alias_set("y@a.test"), a, serial)));
    EXPECT_EQ(1u, counts("b")[DIR_ALIASES]);
    EXPECT_EQ(OK, run(s, checked(alias_set("y@a.test"), b, serial)));
}

TEST_F(Tenants, ARemovalRefusesItsOwnersRequestsOnlyWhenTheNameIsAddedAgain)
{
    const std::pair<std::string, std::string> names[] = {{"gone.test", "gone.test"},
                                                         {"b\xc3\xbc"
                                                          "cher.test",
                                                          "xn--bcher-kva.test"}};
    for (const auto &[removed, added] : names) {
        ASSERT_EQ(OK, run(s, domain_give(removed, a)));
        const Request early = checked(alias_set("x@a.test"), a, owner(removed).second);
        ASSERT_EQ(OK, run(s, domain_set(removed, true)));
        const std::string other = std::to_string(removed.size()) + ".test";
        ASSERT_EQ(OK, run(s, domain_give(other, b)));
        EXPECT_EQ(OK, run(s, early));
        ASSERT_EQ(OK, run(s, domain_give(added, b)));
        EXPECT_EQ(ERR_EXPIRED, run(s, early));
        EXPECT_EQ(OK, run(s, checked(alias_set("x@a.test"), a, owner(other).second)));
    }
}

TEST_F(Tenants, ARemovalThatLosesItsSlotRefusesAtOnce)
{
    ASSERT_EQ(OK, run(s, domain_give("xn--bcher-kva.test", a)));
    ASSERT_EQ(OK, run(s, domain_give("xn--mnchen-3ya.test", a)));
    ASSERT_EQ(OK, run(s, domain_give("xn--kln-sna.test", b)));
    const uint64_t serial = owner("xn--kln-sna.test").second;
    ASSERT_EQ(OK, run(s, domain_set("xn--bcher-kva.test", true)));
    ASSERT_EQ(OK, run(s, domain_set("xn--mnchen-3ya.test", true)));
    EXPECT_EQ(OK, run(s, checked(alias_set("x@a.test"), a, serial)));
    ASSERT_EQ(OK, run(s, domain_set("xn--kln-sna.test", true)));
    EXPECT_EQ(ERR_EXPIRED, run(s, checked(alias_set("x@a.test"), a, serial)));
    EXPECT_EQ(OK, run(s, checked(alias_set("x@b.test"), b, serial)));
}

TEST_F(Tenants, TheRemovalOfANameAloneRefusesItsOwnersRequestsOnlyWhenItsDepartureEnds)
{
    Pb__ReadDomains q = PB__READ_DOMAINS__INIT;
    q.departures = true;
    const uint64_t serial = owner("b.test").second;
    ASSERT_EQ(OK, run(s, user_add("x@a.test")));
    ASSERT_EQ(OK, run(s, user_add("x@b.test")));
    ASSERT_EQ(OK, run(s, checked(user_remove("x@a.test", true), a, serial)));
    ASSERT_EQ(OK, run(s, user_remove("x@b.test")));
    EXPECT_EQ(OK, run(s, checked(alias_set("y@a.test"), a, serial)));
    const Result r = s.read(METHOD_DOMAINS, &q.base);
    auto left = UNPACK(Pb__ReadDomainsResult, pb__read_domains_result, r);
    ASSERT_EQ(1u, left->n_domains);
    EXPECT_EQ(a, left->domains[0]->tenant);
    ASSERT_EQ(OK, run(s, scope_revoke(a, left->domains[0]->generation)));
    EXPECT_EQ(ERR_EXPIRED, run(s, checked(alias_set("z@a.test"), a, serial)));
    EXPECT_EQ(OK, run(s, checked(alias_set("z@a.test"), a, left->domains[0]->generation)));
}

TEST_F(Tenants, TheEntryOfARenameOrARestoreComparesTheOwnersAgain)
{
    Pb__OpDirAccountRename rename = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    Pb__OpDirAccountRestore restore = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    Pb__DomainOwner former = PB__DOMAIN_OWNER__INIT;
    s.level = LEVEL_DOMAIN_MOVES;
    ASSERT_EQ(OK, run(s, user_add("x@a.test")));
    rename.from = const_cast<char *>("x@a.test");
    rename.to = restore.name = const_cast<char *>("x@b.test");
    rename.account = restore.account = restore.shard = 1;
    rename.same_owner = true;
    former.tenant = a;
    restore.owner = &former;
    EXPECT_EQ(ERR_PERM, run(s, request(METHOD_DIR_ACCOUNT_RENAME, rename)));
    EXPECT_EQ(ERR_PERM, run(s, request(METHOD_DIR_ACCOUNT_RESTORE, restore)));
    ASSERT_EQ(OK, run(s, domain_give("b.test", a)));
    EXPECT_EQ(OK, run(s, request(METHOD_DIR_ACCOUNT_RENAME, rename)));
    EXPECT_EQ(OK, run(s, request(METHOD_DIR_ACCOUNT_RESTORE, restore)));
}

TEST_F(Tenants, UsersMoveWithTheirDomainOnlyWhileBothDomainsHaveTheOwnersOfTheBeginning)
{
    Pb__OpDirAccountRename step = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    s.level = LEVEL_DOMAIN_RENAME;
    ASSERT_EQ(OK, run(s, user_add("x@a.test")));
    ASSERT_EQ(OK, run(s, domain_give("new.test", a)));
    step.from = const_cast<char *>("x@a.test");
    step.to = const_cast<char *>("x@new.test");
    step.account = 1;
    step.with_domain = true;
    EXPECT_EQ(ERR_STALE, run(s, domain_rename("a.test", "b.test", a, a)));
    EXPECT_EQ(ERR_INVAL, run(s, domain_rename("a.test", "A.test", a, a)));
    EXPECT_EQ(ERR_NOTFOUND, run(s, domain_rename("a.test", "none.test", a, 0)));
    for (const Request &ending :
         {domain_rename("a.test", "new.test", 0, 0, true), domain_give("new.test", b), domain_set("new.test", true)}) {
        ASSERT_EQ(OK, run(s, domain_rename("a.test", "new.test", a, a)));
        EXPECT_EQ(ERR_LOCKED, run(s, domain_rename("b.test", "new.test", b, a)));
        EXPECT_EQ(ERR_EXISTS, run(s, user_add("x@new.test")));
        ASSERT_EQ(OK, run(s, ending));
        ASSERT_EQ(OK, run(s, domain_give("new.test", a)));
        EXPECT_EQ(ERR_STALE, run(s, request(METHOD_DIR_ACCOUNT_RENAME, step)));
    }
    ASSERT_EQ(OK, run(s, domain_rename("a.test", "new.test", a, a)));
    EXPECT_EQ(OK, run(s, request(METHOD_DIR_ACCOUNT_RENAME, step)));
}

TEST_F(Tenants, AnAccountShardRefusesWhatATenantBeganBeforeARevocation)
{
    Shard accounts{1};
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = 7;
    accounts.level = LEVEL_TENANTS;
    ASSERT_EQ(OK, accounts.create_account(7));
    const auto write = [&](uint64_t tenant, uint64_t serial, uint64_t later_ms = 0) {
        struct entry_head head = accounts.head_of(METHOD_QUOTA_SET, 7, {});
        head.entry_ms = head.issue_ms = head.entry_ms + later_ms;
        return accounts.apply_head(head, checked(request(METHOD_QUOTA_SET, op), tenant, serial).op).status;
    };
    const uint64_t before = owner("b.test").second;
    const Result given = s.apply_head(s.head_of(METHOD_SCOPE_REVOKE, 0, {}), "");
    const uint64_t serial = UNPACK(Pb__OpScopeRevokeResult, pb__op_scope_revoke_result, given)->serial;
    EXPECT_EQ(OK, write(a, before));
    ASSERT_EQ(OK, run(accounts, scope_revoke(a, serial)));
    ASSERT_EQ(OK, run(accounts, scope_revoke(a, before)));
    EXPECT_EQ(ERR_EXPIRED, write(a, before));
    EXPECT_EQ(OK, write(a, serial));
    EXPECT_EQ(OK, write(b, before));
    EXPECT_EQ(OK, write(a, before, REVOCATION_MS));
    EXPECT_EQ("", accounts.check());
}

} // namespace
