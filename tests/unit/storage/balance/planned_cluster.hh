/* A cluster of numbers around the planner: nodes report, rows are written, and groups become what their rows say. Each
 * round checks what must always hold of a move. */
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <vector>

extern "C" {
#include "storage/directory/plans.h"
#include "storage/node/balance/planner.h"
}

constexpr uint64_t MIB = 1 << 20;
constexpr uint64_t GIB = 1 << 30;

struct Disk {
    uint64_t capacity;
    uint64_t reserve;
    uint64_t other; /* in use, but by no replica */
};

struct Group {
    uint64_t bytes = 0;
    uint32_t requests = 0; /* a second */
    std::vector<uint64_t> members = {1};
    uint64_t leader = 1;
    uint64_t term = 1;
};

class PlannedCluster
{
  public:
    /* All shards begin on node 1. */
    PlannedCluster(uint64_t seed, size_t n_nodes, uint32_t n_shards, uint64_t capacity = 1024 * GIB)
        : rng(seed), groups(n_shards + 1), pins(n_shards + 1), plans(n_shards + 1)
    {
        while (nodes.size() < n_nodes) {
            add(capacity);
        }
        fail_over();
    }
    ~PlannedCluster()
    {
        planner_free(own);
    }
    PlannedCluster(const PlannedCluster &) = delete;
    PlannedCluster &operator=(const PlannedCluster &) = delete;

    void add(uint64_t capacity, uint64_t zone = 0, uint64_t host = 0)
    {
        nodes.push_back({{++highest}, true, true, false, false, zone, false, host});
        disks[highest] = {capacity, capacity / 100, 0};
    }
    placement_node &node(uint64_t id)
    {
        return *std::find_if(nodes.begin(), nodes.end(), [&](const auto &n) { return n.id.v == id; });
    }
    void remove(uint64_t id)
    {
        nodes.erase(nodes.begin() + (&node(id) - nodes.data()));
    }
    /* Another node leads the directory. */
    void fail_over()
    {
        planner_free(own);
        ASSERT_EQ(OK, planner_new(&own));
    }
    model_input input() const
    {
        const placement_table t = {nodes.data(), nodes.size(), {highest}, replicas,
                                   pins.data(),  plans.data(), &standbys};
        return {t, static_cast<uint32_t>(groups.size()), directory_replicas, stopped, false, now_ms, now_ms};
    }

    /* One round, after which a group has reached its row with this chance. */
    void step(uint64_t ms = 1000, unsigned percent = 100)
    {
        now_ms += ms;
        report();
        const model_input in = input();
        ASSERT_EQ(OK, planner_run(own, &in, &last));
        for (size_t i = 0; i < last->change.n_plans; i++) {
            write(*last->change.plans[i]);
        }
        check_copies();
        for (size_t s = 0; s < groups.size(); s++) {
            if (rng() % 100 < percent) {
                follow(s);
            }
        }
    }
    /* Returns the rounds that it took. */
    unsigned settle(unsigned percent = 100, unsigned most = 400)
    {
        unsigned rounds = 0;
        do {
            step(1000, percent);
        } while ((last->overview.busy || last->overview.all_moves > 0) && ++rounds < most &&
                 !testing::Test::HasFailure());
        EXPECT_LT(rounds, most) << "it does not come to rest";
        return rounds;
    }

    /* Over the nodes that take replicas. */
    template <class F> std::vector<double> each(F of) const
    {
        std::vector<double> all;
        for (const placement_node &n : nodes) {
            if (!n.draining && !n.away) {
                all.push_back(static_cast<double>(of(n.id.v)));
            }
        }
        return all;
    }
    /* The sum of `of` over the account shards, for each of their members or for their leader. */
    template <class F> std::map<uint64_t, uint64_t> sum(bool leaders, F of) const
    {
        std::map<uint64_t, uint64_t> sums;
        for (size_t s = 1; s < groups.size(); s++) {
            for (uint64_t id : groups[s].members) {
                sums[id] += !leaders || id == groups[s].leader ? of(groups[s]) : 0;
            }
        }
        return sums;
    }
    std::vector<double> counts(bool leaders) const
    {
        auto sums = sum(leaders, [](const Group &) { return uint64_t{1}; });
        return each([&](uint64_t id) { return sums[id]; });
    }
    std::vector<double> loads() const
    {
        auto sums = sum(true, [](const Group &g) { return uint64_t{g.requests}; });
        return each([&](uint64_t id) { return sums[id]; });
    }
    std::vector<double> fills() const
    {
        auto sums = sum(false, [](const Group &g) { return g.bytes; });
        return each(
            [&](uint64_t id) { return static_cast<double>(sums[id]) / static_cast<double>(disks.at(id).capacity); });
    }
    bool tells(Pb__Obstacle what) const
    {
        const auto *all = last->overview.obstacles;
        return std::any_of(all, all + last->overview.n_obstacles, [&](const auto *o) { return o->what == what; });
    }
    bool holds(size_t shard, uint64_t id) const
    {
        return std::count(groups[shard].members.begin(), groups[shard].members.end(), id) > 0;
    }

    std::mt19937_64 rng;
    std::vector<placement_node> nodes;
    std::map<uint64_t, Disk> disks;
    std::vector<Group> groups;
    std::vector<node_table_pin> pins;
    std::vector<node_table_plan> plans;
    node_table_standbys standbys = {};
    size_t replicas = 3;
    uint32_t directory_replicas = 0;
    bool stopped = false;
    unsigned noise_percent = 0; /* of the sizes in reports */
    uint64_t copies = 0;        /* of account shards */
    uint64_t copied_bytes = 0;
    uint64_t transfers = 0;
    planner *own = nullptr;
    const struct round *last = nullptr;

  private:
    void report()
    {
        auto used = sum(false, [](const Group &g) { return g.bytes; });
        std::vector<Pb__ShardLoad> loads(groups.size(), PB__SHARD_LOAD__INIT);
        std::map<uint64_t, std::vector<Pb__ShardLoad *>> led;
        for (size_t s = 0; s < groups.size(); s++) {
            Group &g = groups[s];
            loads[s].shard = static_cast<uint32_t>(s);
            loads[s].term = g.term;
            loads[s].bytes = g.bytes + g.bytes / 1000 * (rng() % (10 * noise_percent + 1));
            loads[s].requests = g.requests * 60 + 1;
            loads[s].members = g.members.data();
            loads[s].n_members = g.members.size();
            loads[s].voters = std::max(1u, std::min(plans[s].n, static_cast<uint32_t>(g.members.size())));
            led[g.leader].push_back(&loads[s]);
        }
        for (const placement_node &n : nodes) {
            const Disk &d = disks[n.id.v];
            Pb__ReadLoadReport r = PB__READ_LOAD_REPORT__INIT;
            r.node = n.id.v;
            r.used_bytes = std::min(used[n.id.v] + d.other, d.capacity);
            r.free_bytes = d.capacity - r.used_bytes;
            r.reserve_bytes = d.reserve;
            r.shards = led[n.id.v].data();
            r.n_shards = led[n.id.v].size();
            ASSERT_EQ(OK, n.up ? planner_take_stats(own, &r) : OK);
        }
    }

    void write(const Pb__ShardPlan &p)
    {
        ASSERT_TRUE(dir_plan_valid(&p)) << "shard " << p.shard;
        node_table_plan *row = &plans[p.shard];
        *row = {{}, static_cast<uint32_t>(p.n_nodes), static_cast<uint32_t>(p.reason), p.leader, p.load_moved_ms};
        std::copy_n(p.nodes, p.n_nodes, row->nodes);
        if (p.shard == 0) {
            standbys.n = p.n_standbys;
            std::copy_n(p.standbys, p.n_standbys, standbys.nodes);
        }
    }

    /* Of the nodes that the round has given a copy. */
    void check_copies()
    {
        auto used = sum(false, [](const Group &g) { return g.bytes; });
        std::map<uint64_t, unsigned> large;
        for (size_t s = 1; s < groups.size(); s++) {
            for (uint64_t *id = plans[s].nodes; id < plans[s].nodes + plans[s].n; id++) {
                if (!holds(s, *id) && pins[s].n == 0 && pins[s].leader == 0) {
                    used[*id] += groups[s].bytes;
                    large[*id] += static_cast<double>(groups[s].bytes) > MODEL_SMALL_BYTES;
                }
            }
        }
        for (size_t i = 0; i < last->n_begun; i++) {
            const Pb__BalanceMove *m = last->begun[i];
            if (!m->leader && m->to != 0 && m->shard != 0 && !holds(m->shard, m->to) &&
                m->reason != PB__MOVE_REASON__MOVE_PINNED) {
                const Disk &d = disks[m->to];
                ASSERT_LE(used[m->to] + d.other + d.reserve, d.capacity) << "node " << m->to;
                ASSERT_LE(large[m->to], 2u) << "node " << m->to;
                ASSERT_TRUE(node(m->to).up && !node(m->to).draining && !node(m->to).away);
            }
        }
    }

    void follow(size_t s)
    {
        const model_input in = input();
        Group &g = groups[s];
        struct placement_wanted w;
        placement_wanted(&in.table, {static_cast<uint32_t>(s)}, &w);
        std::vector<uint64_t> next;
        for (size_t i = 0; i < w.n; i++) {
            next.push_back(w.nodes[i].v);
            copies += s != 0 && !holds(s, w.nodes[i].v);
            copied_bytes += holds(s, w.nodes[i].v) ? 0 : g.bytes;
        }
        if (s == 0) {
            std::copy_if(standbys.nodes, standbys.nodes + standbys.n, std::back_inserter(next),
                         [&](uint64_t id) { return std::count(next.begin(), next.end(), id) == 0; });
            next.resize(std::min<size_t>(next.size(), RAFT_SERVERS_MAX));
        }
        g.members = w.n > 0 ? next : g.members;
        std::vector<uint64_t> leaders = {pins[s].leader, plans[s].leader, g.leader};
        leaders.insert(leaders.end(), g.members.begin(), g.members.end());
        for (uint64_t id : leaders) {
            const placement_node *n = placement_node_find(&in.table, {id});
            if (n != nullptr && n->up && holds(s, id)) {
                transfers += id != g.leader;
                g.term += id != g.leader;
                g.leader = id;
                return;
            }
        }
    }

    uint64_t highest = 0;
    uint64_t now_ms = 1000000000;
};

inline double spread_of(const std::vector<double> &all)
{
    return *std::max_element(all.begin(), all.end()) - *std::min_element(all.begin(), all.end());
}
