/* How soon the shards of a dead process have new leaders, and that links which flap depose nobody. Node 1 leads all
 * shards at first. Clients write and read all the time, and the checkers of every run look on. */
#include <algorithm>
#include <utility>

#include "toy.h"

namespace
{

#ifdef PB_SANITIZE_address
constexpr uint64_t FAILOVER_SEEDS = 2;
#else
constexpr uint64_t FAILOVER_SEEDS = 20;
#endif
constexpr uint64_t FAILOVER_MS = 450;

cluster::Options calm(unsigned voters)
{
    cluster::Options o;
    o.nodes = o.voters = voters;
    o.shards = 4;
    o.crash_per_min = o.cut_per_min = o.partition_per_min = o.full_per_min = o.transfer_per_min = 0;
    o.loss_percent = o.staged_percent = 0;
    o.closing_percent = 100;
    o.body_max = 100;
    return o;
}

class Scene : public cluster::Toy
{
  public:
    Scene(uint64_t seed, const cluster::Options &o) : Toy(seed, o)
    {
        begin();
        step_ms(1100 + below(200)); /* a replica that has just started does not vote */
        first_terms_ = terms();
    }
    void kill(uint64_t id, uint64_t away_ms)
    {
        kv_mem_crash(nodes[id - 1]->disk);
        step_ms(1);
        nodes[id - 1]->dead_until = now() + away_ms;
    }
    /* Until every shard has a leader that serves. */
    uint64_t leaderless_ms()
    {
        const uint64_t from = now();
        for (uint32_t s = 0; s < options.shards; s++) {
            while (leader_of(s) == nullptr && now() < from + 10000 && !testing::Test::HasFailure()) {
                step_ms(1);
            }
        }
        return now() - from;
    }
    uint64_t new_terms()
    {
        return terms() - first_terms_;
    }
    uint32_t led_by(uint64_t id)
    {
        uint32_t n = 0;
        for (uint32_t s = 0; s < options.shards; s++) {
            n += leader_of(s) == nodes[id - 1].get();
        }
        return n;
    }

  private:
    /* The sum of each shard's highest. */
    uint64_t terms()
    {
        uint64_t sum = 0;
        for (uint32_t s = 0; s < options.shards; s++) {
            uint64_t term = 0;
            for (const auto &n : nodes) {
                term = std::max(term, n->alive() ? volume_term(n->volume, shard_id{s}) : 0);
            }
            sum += term;
        }
        return sum;
    }
    uint64_t first_terms_ = 0;
};

/* Odd seeds have three voters, even ones five. */
void each_seed(const std::function<void(cluster::Options *)> &set, const std::function<void(Scene &)> &play)
{
    for (uint64_t seed = 1; seed <= FAILOVER_SEEDS && !testing::Test::HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        cluster::Options o = calm(seed % 2 == 1 ? 3 : 5);
        set(&o);
        Scene w(seed, o);
        play(w);
        if (!testing::Test::HasFailure()) {
            w.end();
        }
    }
}

void each_seed(const std::function<void(Scene &)> &play)
{
    each_seed([](cluster::Options *) {}, play);
}

void expect_one_quick_election(Scene &w)
{
    EXPECT_LE(w.leaderless_ms(), FAILOVER_MS);
    EXPECT_EQ(w.new_terms(), w.options.shards) << "a vote was split";
}

TEST(Failover, TheOtherNodesShareTheShardsOfADeadProcessAtOnce)
{
    uint32_t shards = FAILOVER_SEEDS * 10; /* in the first run */
    each_seed([&](cluster::Options *o) { o->shards = std::exchange(shards, 20); },
              [](Scene &w) {
                  const auto ops_per_s = std::exchange(w.options.ops_per_s, 0);
                  w.step_ms(50); /* a spare voter that lacks its last batch cannot win */
                  w.options.ops_per_s = ops_per_s;
                  w.kill(1, 5000);
                  expect_one_quick_election(w);
                  for (uint64_t id = 2; id <= w.options.nodes; id++) {
                      EXPECT_GE(w.led_by(id), w.options.shards / w.options.nodes) << "node " << id;
                  }
              });
}

TEST(Failover, ALeaderThatRestartsAtOnceDelaysNothing)
{
    each_seed([](Scene &w) {
        w.kill(1, 20);
        expect_one_quick_election(w);
    });
}

TEST(Failover, AFollowerWithAShorterLogDelaysNobody)
{
    each_seed([](Scene &w) {
        w.options.ops_per_s = 600;
        w.flap(1, 2, 100);
        w.step_ms(99);
        w.options.ops_per_s = 40;
        w.kill(1, 5000);
        expect_one_quick_election(w);
    });
}

TEST(Failover, FiveVotersMayLoseTwo)
{
    each_seed([](cluster::Options *o) { o->nodes = o->voters = 5; },
              [](Scene &w) {
                  w.kill(2, 5000);
                  w.kill(1, 5000);
                  expect_one_quick_election(w);
              });
}

/* Both stand still until both are due. */
TEST(Failover, TwoVotersThatStandAtTheSameMomentDoNotSplitTheVote)
{
    each_seed([](cluster::Options *o) { o->nodes = o->voters = 3; },
              [](Scene &w) {
                  w.kill(1, 5000);
                  w.step_ms(20);
                  w.nodes[1]->busy_until = w.nodes[2]->busy_until = w.now() + 300;
                  expect_one_quick_election(w);
              });
}

/* A node of an older release does not look at its connections. Neither does one that the close does not reach. */
TEST(Failover, AVoterThatMissesTheCloseCostsNoMoreThanItsTimeout)
{
    each_seed(
        [](cluster::Options *o) {
            o->nodes = o->voters = 3;
            o->closing_percent = 0;
        },
        [](Scene &w) {
            w.flap(1, 2, 3000);
            w.step_ms(100);
            w.kill(1, 5000);
            EXPECT_LE(w.leaderless_ms(), 2500u);
        });
}

TEST(Failover, NobodyIsElectedWithinALease)
{
    each_seed([](cluster::Options *o) { o->lease_percent = 11; },
              [](Scene &w) {
                  struct volume_read at;
                  ASSERT_TRUE(volume_read_begin(w.nodes[0]->volume, shard_id{0}, &at));
                  ASSERT_GT(at.lease_ms, w.nodes[0]->clock.mono_ms + 500);
                  w.kill(1, 5000);
                  while (w.nodes[0]->clock.mono_ms < at.lease_ms && !testing::Test::HasFailure()) {
                      ASSERT_EQ(volume_term(w.nodes[1]->volume, shard_id{0}), at.term);
                      w.step_ms(1);
                  }
                  EXPECT_LE(w.leaderless_ms(), 600u);
              });
}

TEST(Failover, OneLinkThatFlapsChangesNoTerm)
{
    each_seed([](Scene &w) {
        for (const uint64_t ms : {20, 140, 180, 220, 300, 700, 2600, 20}) {
            w.flap(1, 2, ms);
            w.step_ms(ms + 30);
        }
        w.step_ms(500);
        EXPECT_EQ(w.new_terms(), 0u);
        EXPECT_EQ(w.led_by(1), w.options.shards);
    });
}

/* Its disk is full until it has forgotten the leader. The network refuses a message to server 0. */
TEST(Failover, AFollowerWithoutALeaderAcknowledgesToNobody)
{
    each_seed([](cluster::Options *o) { o->ops_per_s = 200; },
              [](Scene &w) {
                  for (uint64_t ms = 0; ms < 400; ms++) {
                      kv_mem_faults(w.nodes[1]->disk)->commit_full_nth = 1;
                      if (ms == 100) {
                          w.flap(1, 2, 800);
                      }
                      w.step_ms(1);
                  }
                  w.step_ms(600);
                  EXPECT_EQ(w.new_terms(), 0u);
              });
}

/* No client writes, so the next message after a reset may be 200 ms away. */
TEST(Failover, ResetsOfAllLinksOfALeaderChangeNoTerm)
{
    each_seed([](cluster::Options *o) { o->ops_per_s = 0; },
              [](Scene &w) {
                  for (uint64_t i = 0; i < 10; i++) {
                      for (const auto &n : w.nodes) {
                          w.flap(1, n->id, i % 2 == 0 ? 20 : 140);
                      }
                      w.step_ms(470);
                  }
                  EXPECT_EQ(w.new_terms(), 0u);
                  EXPECT_EQ(w.led_by(1), w.options.shards);
              });
}

} // namespace
