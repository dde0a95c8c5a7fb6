#include "tests/unit/storage/apply/shard.h"

extern "C" {
#include "proto/mail/proxy.h"
#include "proto/schema/migration.pb-c.h"
#include "proto/schema/proxy.pb-c.h"
}

namespace
{

using namespace shard_test;

constexpr uint64_t kLocal = 13;
constexpr auto kGranted = PB__READ_PROXY_LEASES_RESULT__VERDICT__GRANTED;
constexpr auto kRefused = PB__READ_PROXY_LEASES_RESULT__VERDICT__REFUSED;
using Accounts = std::vector<uint64_t>;

class ProxyLeases : public ::testing::Test
{
  protected:
    ProxyLeases()
    {
        s.level = LEVEL_NOW;
        for (uint64_t account : {kAlice, kBob, kLocal}) {
            EXPECT_EQ(OK, s.create_account(account));
        }
        change(kAlice, PB__OP_REMOTE_SET__ACTION__SET_SOURCE);
        change(kBob, PB__OP_REMOTE_SET__ACTION__SET_SOURCE);
        proxy_table_lead(s.proxies, s.shard, s.term, s.mono_ms);
        s.mono_ms += PROXY_LEASE_WAIT_MS;
    }

    void change(uint64_t account, Pb__OpRemoteSet__Action action)
    {
        Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
        op.account = account;
        op.action = action;
        op.source = const_cast<char *>("old");
        op.freeze_id = 7;
        EXPECT_EQ(OK, s.apply(METHOD_REMOTE_SET, &op.base, account).status);
    }

    void freeze(uint64_t account)
    {
        change(account, PB__OP_REMOTE_SET__ACTION__FREEZE);
    }

    Result call(uint64_t account, uint64_t id, bool wanted)
    {
        Pb__ProxyLease lease = PB__PROXY_LEASE__INIT, *leases = &lease;
        Pb__ReadProxyLeases q = PB__READ_PROXY_LEASES__INIT;
        lease.account = account;
        lease.id = id;
        q.wanted = q.ended = &leases;
        q.n_wanted = wanted;
        q.n_ended = !wanted;
        return s.read(METHOD_PROXY_LEASES, &q.base);
    }

    int take(uint64_t account, uint64_t id)
    {
        Result r = call(account, id, true);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__ReadProxyLeasesResult, pb__read_proxy_leases_result, r)->verdicts[0];
    }

    Accounts busy(Accounts accounts, Accounts elsewhere = {})
    {
        Pb__ReadProxyBusy q = PB__READ_PROXY_BUSY__INIT;
        q.accounts = accounts.data();
        q.n_accounts = accounts.size();
        Result r = s.read(METHOD_PROXY_BUSY, &q.base);
        EXPECT_EQ(OK, r.status);
        auto a = UNPACK(Pb__ReadProxyBusyResult, pb__read_proxy_busy_result, r);
        EXPECT_EQ(elsewhere, Accounts(a->elsewhere, a->elsewhere + a->n_elsewhere));
        return Accounts(a->busy, a->busy + a->n_busy);
    }

    Shard s;
};

TEST_F(ProxyLeases, are_only_for_remote_accounts_that_are_not_frozen)
{
    freeze(kBob);
    EXPECT_EQ(kGranted, take(kAlice, 1));
    EXPECT_EQ(kRefused, take(kBob, 2));
    EXPECT_EQ(kRefused, take(kLocal, 3));
    EXPECT_EQ(kRefused, take(99, 4));
    EXPECT_EQ(ERR_INVAL, call(kAlice, 0, true).status);
    EXPECT_EQ((Accounts{kAlice, kLocal}), busy({kAlice, kBob, kLocal, 99}, {99}));
    change(kBob, PB__OP_REMOTE_SET__ACTION__RELEASE);
    EXPECT_EQ(kGranted, take(kBob, 2));
}

TEST_F(ProxyLeases, keep_a_frozen_account_busy_until_the_last_is_given_back)
{
    EXPECT_EQ(kGranted, take(kAlice, 1));
    EXPECT_EQ(kGranted, take(kAlice, 2));
    freeze(kAlice);
    freeze(kBob);
    EXPECT_EQ(kRefused, take(kAlice, 1));
    EXPECT_EQ(OK, call(kAlice, 1, false).status);
    EXPECT_EQ(Accounts{kAlice}, busy({kAlice, kBob}));
    EXPECT_EQ(OK, call(kAlice, 2, false).status);
    EXPECT_EQ(Accounts{}, busy({kAlice, kBob}));
}

TEST_F(ProxyLeases, of_a_silent_frontend_are_outwaited_from_their_last_renewal)
{
    EXPECT_EQ(kGranted, take(kAlice, 1));
    s.mono_ms += 5000;
    EXPECT_EQ(kGranted, take(kAlice, 1));
    freeze(kAlice);
    s.mono_ms += PROXY_LEASE_WAIT_MS - 1;
    EXPECT_EQ(Accounts{kAlice}, busy({kAlice}));
    s.mono_ms++;
    EXPECT_EQ(Accounts{}, busy({kAlice}));
}

TEST_F(ProxyLeases, of_an_earlier_leader_or_shard_are_outwaited)
{
    freeze(kAlice);
    for (bool arrival : {false, true}) {
        if (arrival) {
            proxy_table_arrival(s.proxies, s.shard, s.mono_ms);
        } else {
            s.term++;
        }
        EXPECT_EQ(Accounts{kAlice}, busy({kAlice}));
        s.mono_ms += PROXY_LEASE_WAIT_MS - 1;
        EXPECT_EQ(Accounts{kAlice}, busy({kAlice}));
        s.mono_ms++;
        EXPECT_EQ(Accounts{}, busy({kAlice}));
    }
}

TEST_F(ProxyLeases, are_not_granted_from_a_snapshot_before_the_freeze)
{
    EXPECT_FALSE(proxy_table_busy(s.proxies, s.shard, {{kAlice}, 5}, s.mono_ms));
    proxy_table_release(s.proxies, {kAlice}, 0);
    EXPECT_EQ(ERR_STALE, proxy_table_grant(s.proxies, {{kAlice}, 4}, 1, s.mono_ms));
    EXPECT_EQ(OK, proxy_table_grant(s.proxies, {{kAlice}, 6}, 1, s.mono_ms));
}

TEST_F(ProxyLeases, are_granted_again_when_a_freeze_has_ended_by_itself)
{
    freeze(kAlice);
    EXPECT_EQ(Accounts{}, busy({kAlice}));
    s.now_ms += 6 * 60 * 1000;
    EXPECT_EQ(kGranted, take(kAlice, 1));
}

} // namespace
