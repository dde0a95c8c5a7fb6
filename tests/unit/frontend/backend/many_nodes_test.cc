/* A frontend over scripted nodes that tell the map as changes, hundreds of them. */
#include <sys/resource.h>

#include <filesystem>

extern "C" {
#include "frontend/backend/any_shard.h"
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/nodes_internal.h"
#include "proto/cluster/level.h"
#include "proto/schema/placement.pb-c.h"
#include "proto/schema/session.pb-c.h"
}

#include "tests/unit/frontend/backend/cluster_fixture.hh"

namespace
{

constexpr uint64_t kIndex = 77; /* of the directory's log */

long threads()
{
    const std::filesystem::directory_iterator tasks("/proc/self/task");
    return std::distance(begin(tasks), end(tasks));
}

class ManyNodes : public ClusterTest
{
  protected:
    /* Shard s lies on three nodes from this one on, and the directory on the first 16. */
    uint64_t first_holder(uint32_t shard) const
    {
        return shard % nodes.size() + 1;
    }

    void found(uint64_t n_nodes, uint32_t shards)
    {
        struct rlimit files;
        ASSERT_EQ(0, getrlimit(RLIMIT_NOFILE, &files));
        files.rlim_cur = files.rlim_max;
        ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &files));
        for (uint64_t id = 1; id <= n_nodes; id++) {
            nodes[id] = std::make_unique<FakeNode>(id, dir);
            nodes[id]->script = [this, id](const struct rpc_request *r, uint64_t *hint, std::string *meta) {
                std::lock_guard<std::mutex> g(mutex);
                return serve(id, r, hint, meta);
            };
        }
        first_shards = shards;
        grow(shards);
        for (auto &n : nodes) {
            n.second->up();
        }
        threads_before = threads();
        struct backend_config cfg = {};
        cfg.rpc_urls = nodes[1]->url.c_str();
        cfg.pub_url = nodes[1]->pub.c_str();
        ASSERT_EQ(OK, backend_open(&cfg, &backend, nullptr));
        ASSERT_TRUE(eventually([&] { return knows_all(); }));
    }

    bool knows_all()
    {
        for (uint32_t shard = 0; shard < leaders.size(); shard++) {
            if (nodes_leader(backend->nodes, {shard}, LEVEL_NOW) != leaders[shard].node) {
                return false;
            }
        }
        return true;
    }

    void TearDown() override
    {
        ClusterTest::TearDown();
        tables_fini(&tables);
    }

    void grow(uint32_t shards)
    {
        std::lock_guard<std::mutex> g(mutex);
        struct tables fresh = {};
        for (auto &n : nodes) {
            Pb__NodeRow row = PB__NODE_ROW__INIT;
            row.node = n.first;
            row.rpc = n.second->url.data();
            row.events = n.second->pub.data();
            append(&fresh, PB__TABLE_KIND__TABLE_NODE, n.first, &row.base);
        }
        for (uint32_t shard = 0; shard <= shards; shard++) {
            Pb__ShardPlan plan = PB__SHARD_PLAN__INIT;
            uint64_t ids[16];
            for (uint32_t i = 0; i < 16; i++) {
                ids[i] = first_holder(shard + i);
            }
            plan.nodes = ids;
            plan.n_nodes = 3;
            plan.standbys = ids + 3;
            plan.n_standbys = shard == 0 ? std::min<size_t>(nodes.size(), 16) - 3 : 0;
            append(&fresh, PB__TABLE_KIND__TABLE_PLAN, shard, &plan.base);
            if (shard == leaders.size()) {
                leaders.push_back({ids[0], 1, ++seq});
            }
        }
        EXPECT_EQ(OK, tables_advance(&tables, &fresh, tables.version + 1));
    }

    /* Only the shard's replicas know of it, unless the maps are told. */
    void elect(uint32_t shard, uint64_t node, bool in_maps)
    {
        std::lock_guard<std::mutex> g(mutex);
        elected[shard] = node;
        if (in_maps) {
            leaders[shard] = {node, leaders[shard].term + 1, ++seq};
        }
    }

    int calls(enum method m)
    {
        int sum = 0;
        for (auto &n : nodes) {
            sum += n.second->calls(m);
        }
        return sum;
    }

    template <class T> T locked(const T &value)
    {
        std::lock_guard<std::mutex> g(mutex);
        return value;
    }

    /* The account is the node that has answered. */
    uint64_t resolve(const std::string &address)
    {
        struct arena arena;
        const Pb__ReadResolveResult *r = nullptr;
        arena_init(&arena, 65536);
        EXPECT_EQ(OK, backend_resolve(backend, slice_str(address.c_str()), &arena, &r));
        uint64_t by = r != nullptr ? r->targets[0]->account : 0;
        arena_fini(&arena);
        return by;
    }

    struct Leader {
        uint64_t node, term, seq;
    };
    std::mutex mutex;
    struct tables tables = {};
    std::vector<Leader> leaders;
    std::map<uint32_t, uint64_t> elected;
    std::set<uint64_t> strangers; /* nodes of another cluster */
    std::set<uint32_t> doubtful;  /* shards */
    uint64_t seq = 0;
    uint32_t first_shards = 0;
    size_t map_bytes = 0, begun = 0, ended = 0;
    long threads_before = 0;

  private:
    static void append(struct tables *t, Pb__TableKind kind, uint64_t id, const ProtobufCMessage *m)
    {
        const std::string value = pack(m);
        EXPECT_EQ(OK, tables_append(t, kind, id, slice_make(value.data(), value.size())));
    }

    std::string map(uint64_t id, const Pb__MapSince *since)
    {
        Pb__ReadMapResult m = PB__READ_MAP_RESULT__INIT;
        Pb__MapChanges c = PB__MAP_CHANGES__INIT;
        Pb__ClusterRow cluster = PB__CLUSTER_ROW__INIT;
        const std::string cluster_id(16, strangers.count(id) != 0 ? 'b' : 'a');
        std::vector<uint32_t> shards;
        std::vector<uint64_t> ids, terms;
        struct arena arena;
        arena_init(&arena, 16 << 20);
        for (uint32_t i = 0; since->leaders && i < leaders.size(); i++) {
            if (since->run != id || leaders[i].seq > since->seq) {
                shards.push_back(i);
                ids.push_back(leaders[i].node);
                terms.push_back(leaders[i].term);
            }
        }
        EXPECT_EQ(OK, tables_answer(&tables, since->tables, 64 * 1024, &arena, &c));
        c.run = id;
        c.seq = seq;
        c.n_shards = c.n_leaders = c.n_terms = shards.size();
        c.shards = shards.data();
        c.leaders = ids.data();
        c.terms = terms.data();
        c.members = (uint32_t)nodes.size();
        cluster.level = m.level = LEVEL_NOW;
        cluster.first_shards = first_shards;
        m.shards = (uint32_t)leaders.size() - 1;
        m.node = id;
        m.cluster_id = bytes_of(cluster_id);
        m.n_leaders = 1;
        m.leaders = &leaders[0].node;
        m.cluster = &cluster;
        m.changes = &c;
        std::string bytes = pack(&m.base);
        arena_fini(&arena);
        map_bytes += bytes.size();
        return bytes;
    }

    enum err resolved(uint64_t id, const struct rpc_request *r, uint64_t *hint, std::string *meta)
    {
        Pb__ReadResolveResult a = PB__READ_RESOLVE_RESULT__INIT;
        Pb__ResolvedTarget target = PB__RESOLVED_TARGET__INIT;
        Pb__ResolvedTarget *targets = &target;
        EXPECT_EQ(id == leaders[0].node ? 0 : kIndex, r->head.hint);
        if (r->head.hint != 0 && slice_find(r->meta, '+') < r->meta.n) {
            return ERR_STALE;
        }
        target.account = id;
        a.kind = PB__READ_RESOLVE_RESULT__KIND__LOCAL;
        a.targets = &targets;
        a.n_targets = 1;
        *hint = r->head.hint == 0 ? kIndex : 0;
        *meta = pack(&a.base);
        return OK;
    }

    std::string session_changes(struct slice meta)
    {
        Pb__ReadSessionChanges *q = pb__read_session_changes__unpack(nullptr, meta.n, meta.p);
        Pb__ReadSessionChangesResult a = PB__READ_SESSION_CHANGES_RESULT__INIT;
        std::vector<uint32_t> named;
        for (size_t i = 0; i < q->n_changed; i++) {
            begun += q->changed[i]->n_begun;
            ended += q->changed[i]->n_ended;
        }
        std::copy_if(q->unchanged, q->unchanged + q->n_unchanged, std::back_inserter(named),
                     [&](uint32_t shard) { return doubtful.erase(shard) != 0; });
        pb__read_session_changes__free_unpacked(q, nullptr);
        a.doubtful = named.data();
        a.n_doubtful = named.size();
        return pack(&a.base);
    }

    /* All are to end. */
    static std::string sessions(struct slice meta)
    {
        Pb__ReadSessions *q = pb__read_sessions__unpack(nullptr, meta.n, meta.p);
        Pb__ReadSessionsResult a = PB__READ_SESSIONS_RESULT__INIT;
        const std::string versions(8 * q->n_sessions, 0);
        pb__read_sessions__free_unpacked(q, nullptr);
        a.versions = bytes_of(versions);
        return pack(&a.base);
    }

    enum err serve(uint64_t id, const struct rpc_request *r, uint64_t *hint, std::string *meta)
    {
        const uint32_t shard = r->head.shard.v;
        if (r->head.method == METHOD_MAP) {
            Pb__ReadMap *q = pb__read_map__unpack(nullptr, r->meta.n, r->meta.p);
            *meta = map(id, q->since);
            pb__read_map__free_unpacked(q, nullptr);
        } else if (r->head.method == METHOD_RESOLVE) {
            return resolved(id, r, hint, meta);
        } else if (r->head.method == METHOD_SESSION_CHANGES) {
            *meta = session_changes(r->meta);
        } else if (r->head.method == METHOD_SESSIONS) {
            *meta = sessions(r->meta);
        } else if (shard >= leaders.size() ||
                   id != (elected.count(shard) != 0 ? elected[shard] : leaders[shard].node)) {
            return ERR_NOT_LEADER;
        } else {
            Pb__ReadAccountResult a = PB__READ_ACCOUNT_RESULT__INIT;
            a.used_messages = id;
            *meta = pack(&a.base);
        }
        return OK;
    }
};

} // namespace

TEST_F(ManyNodes, ThreeHundredCostNoThreadsAndOneQuestionASecond)
{
    found(300, SHARDS_MAX);
    for (uint32_t shard : {1u, 64u, 299u, 8200u, uint32_t{SHARDS_MAX}}) {
        EXPECT_EQ(first_holder(shard), call(shard));
    }
    EXPECT_EQ(5, calls(METHOD_ACCOUNT));
    EXPECT_TRUE(eventually([&] { return threads() < threads_before + 20; })) << threads() - threads_before;
    /* A node that is asked for the first time tells all leaders, and a slow answer sends the client to another one. */
    size_t cost = SIZE_MAX;
    for (uint64_t leader = 7; leader < 17 && cost >= 1000; leader++) {
        const int asked = calls(METHOD_MAP);
        const size_t bytes = locked(map_bytes);
        const uint64_t began = now_ms();
        elect(8200, leader, true);
        ASSERT_TRUE(eventually([&] { return nodes_leader(backend->nodes, {8200}, LEVEL_NOW) == leader; }));
        cost = locked(map_bytes) - bytes;
        if (cost < 1000) {
            EXPECT_LE(calls(METHOD_MAP) - asked, 2 + (int)(now_ms() - began) / 1000);
        }
    }
    EXPECT_LT(cost, 1000u);
}

TEST_F(ManyNodes, ACallForAnAddedShardWaitsForItAndThenGoesStraightThere)
{
    found(20, 2);
    const struct shard_id of_report = any_shard_for(backend, 12345);
    Session s(server_port(server, 0));
    uint64_t by = 0;
    s.start([&](struct conn *) { by = call_here(40); });
    ASSERT_TRUE(eventually([&] { return calls(METHOD_ACCOUNT) > 0; }));
    grow(50);
    s.finish();
    EXPECT_EQ(first_holder(40), by);
    ASSERT_TRUE(eventually([&] { return knows_all(); }));
    const int before = calls(METHOD_ACCOUNT);
    EXPECT_EQ(first_holder(50), call(50));
    EXPECT_EQ(before + 1, calls(METHOD_ACCOUNT));
    EXPECT_EQ(of_report.v, any_shard_for(backend, 12345).v);
}

TEST_F(ManyNodes, WithoutALeaderInTheMapACallTriesTheShardsReplicas)
{
    found(70, 70);
    nodes[first_holder(66)]->down();
    elect(66, first_holder(68), false);
    EXPECT_EQ(first_holder(68), call(66));
    EXPECT_LE(calls(METHOD_ACCOUNT), 2);
}

TEST_F_ALSO_TIMED(ManyNodes, ANodeThatHangsIsNoticedByTheCallThatWaitsForIt)
{
    found(20, 20);
    nodes[first_holder(9)]->pause();
    elect(9, first_holder(10), false);
    const uint64_t began = now_ms();
    EXPECT_EQ(first_holder(10), call(9));
    EXPECT_LT(now_ms() - began, time_limit_ms(6000));
}

TEST_F(ManyNodes, ANodeThatComesBackAtOnceInAnotherClusterGetsNoCall)
{
    found(20, 20);
    FakeNode *n = nodes[first_holder(9)].get();
    const int asked = n->calls(METHOD_MAP);
    n->down();
    {
        std::lock_guard<std::mutex> g(mutex);
        strangers.insert(n->id);
    }
    n->up();
    for (int i = 0; i < 5; i++) {
        EXPECT_EQ(0u, call(9, 60));
    }
    EXPECT_TRUE(eventually([&] { return n->calls(METHOD_MAP) > asked; }));
    EXPECT_EQ(0, n->calls(METHOD_ACCOUNT));
}

TEST_F(ManyNodes, AddressesAreResolvedByTheDirectorysReplicasInTurn)
{
    found(24, 24);
    std::map<uint64_t, int> by;
    const uint64_t began = now_ms();
    Session(server_port(server, 0)).run([&](struct conn *) {
        for (int i = 0; i < 300; i++) {
            by[resolve("u" + std::to_string(i) + "@example.test")]++;
        }
        EXPECT_EQ(1u, resolve("u+detail@example.test")) << "a replica declines, and the leader is asked";
    });
    EXPECT_EQ(16u, by.size());
    EXPECT_LE(by[1], 1 + (int)(now_ms() - began) / 400) << "the leader only renews the index";
    for (uint64_t id = 2; id <= 16; id++) {
        EXPECT_NEAR((300 - by[1]) / 15.0, by[id], 2) << id;
    }
}

TEST_F(ManyNodes, AReplicasAnswerIsAsOldAsTheLeadersIndex)
{
    found(4, 4);
    Session(server_port(server, 0)).run([&](struct conn *) {
        Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
        struct backend_request req = {};
        struct backend_reply reply;
        struct arena arena;
        uint64_t as_of[3];
        req.call = rpc_resolve(&q, nullptr);
        arena_init(&arena, 65536);
        for (int i = 0; i < 3; i++) {
            EXPECT_EQ(OK, directory_read(backend, &req, &arena, &reply, &as_of[i]));
            backend_reply_fini(&reply);
            fiber_sleep(20);
            if (i == 1) {
                directory_written(backend);
            }
        }
        arena_fini(&arena);
        EXPECT_EQ(calls(METHOD_RESOLVE) > nodes[1]->calls(METHOD_RESOLVE), as_of[1] == as_of[0]);
        EXPECT_GT(as_of[2], as_of[1]);
        EXPECT_GE(nodes[1]->calls(METHOD_RESOLVE), 2) << "after a write of its own it asks the leader";
    });
}

TEST_F(ManyNodes, SessionsAreToldAsChangesInOneCallToEachNode)
{
    found(4, 2000);
    Session most(server_port(server, 0)), doomed(server_port(server, 0));
    auto few = std::make_unique<Session>(server_port(server, 0));
    auto log_in = [&](Session &s, uint32_t shard, uint32_t shards, int each) {
        s.run([&](struct conn *c) {
            for (uint32_t i = 0; i < shards * each; i++) {
                struct account_ref a = ref(shard + i % shards);
                memset(a.name, 'n', 200); /* more than fit into a call */
                EXPECT_EQ(OK, backend_session_begin(backend, &a, c));
            }
        });
    };
    log_in(most, 1, 1999, 2);
    log_in(*few, 1, 3, 1);
    log_in(doomed, 2000, 1, 1);
    ASSERT_TRUE(eventually([&] { return locked(begun) == 4002; })) << begun;
    const int before = calls(METHOD_SESSION_CHANGES);
    few.reset();
    {
        std::lock_guard<std::mutex> g(mutex);
        doubtful.insert(2000);
    }
    ASSERT_TRUE(eventually([&] { return locked(ended) == 3 && doomed.closed; }));
    EXPECT_LE(calls(METHOD_SESSION_CHANGES) - before, 8);
    EXPECT_EQ(4002u, locked(begun));
    EXPECT_EQ(1, calls(METHOD_SESSIONS));
    EXPECT_FALSE(most.closed);
}
