/* A cluster in which accounts move, mail moves between them and handoffs wait, under clocks that differ. */
#pragma once

extern "C" {
#include "proto/base/minmax.h"
}

#include "cluster.h"

namespace backup_test
{

constexpr uint64_t kSkewMs = 3000;

class BusyCluster : public SavedCluster
{
  public:
    explicit BusyCluster(uint64_t seed)
    {
        rng_seeded_init(&dice_, seed);
        for (shard_test::Shard *s : shards) {
            s->now_ms += below(kSkewMs);
        }
        before = [this](uint32_t) { work(4); };
    }
    uint64_t below(uint64_t n)
    {
        return rng_below(&dice_, n);
    }
    void work(uint64_t steps)
    {
        for (uint64_t i = 0; i < steps; i++) {
            step();
        }
    }
    uint64_t fastest_ms() const
    {
        uint64_t ms = 0;
        for (const shard_test::Shard *s : shards) {
            ms = u64_max(ms, s->now_ms);
        }
        return ms;
    }
    std::map<uint32_t, uint64_t> accepted_ms; /* by message, on the fastest clock */

  private:
    void step()
    {
        const uint64_t account = 1 + below(kAccounts);
        const uint64_t other = 1 + (account + below(kAccounts - 1)) % kAccounts;
        const uint32_t shard = static_cast<uint32_t>(1 + below(kShards));
        const uint64_t what = home(account) == 0 || home(other) == 0 ? 19 : below(20);
        tick(below(60));
        if (what < 2) {
            const uint32_t mail = what == 0 ? append(account) : accept(shard, account);
            accepted_ms[mail] = fastest_ms();
            accepted_ms.erase(0);
        } else if (what < 4) {
            (void)move_start(account, shard);
        } else if (what < 5) {
            (void)cross_start(account, other);
        } else if (what < 7) {
            handoff_step(shard);
            handoff_step(shard);
        } else if (what < 13) {
            cross_step(shard);
        } else {
            moves_step();
        }
    }
    void moves_step()
    {
        const uint64_t account = 1 + below(kAccounts);
        for (uint32_t shard = 1; shard <= kShards; shard++) {
            for (uint64_t steps = below(8); steps > 0 && move_step(shard, account);) {
                steps--;
            }
        }
    }
    struct rng dice_;
};

/* sure_ms: what was accepted before this time has to be there. False: the time is refused. */
inline bool restore_check(BusyCluster &c, uint64_t until_ms, uint64_t sure_ms)
{
    SCOPED_TRACE("until " + std::to_string(until_ms));
    RestoredCluster r(c.dir, until_ms);
    if (r.status != OK) {
        EXPECT_EQ(ERR_INVAL, r.status) << r.why.text();
        return false;
    }
    const Owners owners = r.finish();
    for (const auto &[mail, ms] : c.accepted_ms) {
        EXPECT_LE(owners.count(mail), 1u) << "doubled: " << mail;
        EXPECT_TRUE(ms >= sure_ms || owners.count(mail) > 0) << "lost: " << mail;
    }
    EXPECT_GE(c.messages_alone(1 + c.below(kAccounts), until_ms), 0) << c.why.text();
    return true;
}

} // namespace backup_test
