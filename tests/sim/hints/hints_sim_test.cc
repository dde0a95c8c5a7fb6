/* Simulates change hints between storage nodes and frontends. The nodes' filters (proto/rpc/hint_filter.c) and the
 * frontends' watches (frontend/backend/watch*.c) are the real code. Leaders, the cluster map and the network are a
 * model, in which time passes during each call. PB_SIM_SEEDS sets the number of seeds. */
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <random>
#include <utility>
#include <vector>

extern "C" {
#include "frontend/backend/watch_internal.h"
#include "frontend/net/conn.h"
#include "proto/base/bytes.h"
#include "proto/rpc/hint_filter.h"
}

#include "../env.hh"

namespace
{

constexpr unsigned NODES = 3;
constexpr unsigned FRONTENDS = 3;
constexpr uint32_t SHARDS = 6;
constexpr uint64_t ACCOUNTS = 24;
constexpr uint64_t STEP_MS = 100;
constexpr uint64_t CALM_MS = 6000;

/* Each of these switches off one step of the protocol, to show that the simulator notices. */
enum class Bug { NONE, SILENT_EXPIRY, NO_NEW_EPOCH, NO_NOTICE_OF_MOVE, NO_NOTICE_OF_LEADER, READ_WITHOUT_TOKEN };

struct Session {
    uint64_t account;
    struct backend_watch *watch = nullptr;
    uint64_t seen = 0; /* The highest MODSEQ that its client knows. */
    bool is_woken = false;
};

struct Link {
    struct hint_subscriber subscriber = {}; /* first */
    bool is_up = false;
    std::deque<struct rpc_hint> in_flight;
};

struct Node {
    struct hint_filter filter;
    uint64_t epoch = 1;
    uint64_t count = 0;
    std::array<Link, FRONTENDS> links;
};

struct Frontend {
    struct backend backend = {}; /* first */
    unsigned number = 0;
    std::array<uint32_t, SHARDS + 1> leaders = {}; /* Its map, which may be out of date. */
    std::list<Session> sessions;
    uint64_t account_hints = 0;
};

struct Account {
    uint32_t shard;
    uint64_t modseq;
};

class World;
World *world;

class World
{
  public:
    World(uint64_t seed, Bug bug = Bug::NONE, size_t registrations_max = 1000) : random_(seed), bug_(bug)
    {
        world = this;
        clock_.mono_ms = [](struct clock *) { return world->now_ms_; };
        for (Node &n : nodes_) {
            hint_filter_init(&n.filter, registrations_max);
        }
        for (uint32_t shard = 0; shard <= SHARDS; shard++) {
            leaders_[shard] = shard % NODES;
        }
        for (uint64_t a = 1; a <= ACCOUNTS; a++) {
            accounts_[a] = {static_cast<uint32_t>(1 + a % SHARDS), 1};
        }
        for (unsigned i = 0; i < FRONTENDS; i++) {
            frontend_open(i);
        }
    }
    ~World()
    {
        for (Frontend &f : frontends) {
            for (Session &s : f.sessions) {
                backend_watch_remove(s.watch);
            }
            watch_registry_close(f.backend.watches);
        }
        for (Node &n : nodes_) {
            for (Link &l : n.links) {
                hint_filter_remove(&n.filter, &l.subscriber);
            }
            hint_filter_fini(&n.filter);
        }
    }

    /* Runs the frontends for a while. */
    void run(uint64_t ms)
    {
        for (const uint64_t end = now_ms_ + ms; now_ms_ < end;) {
            step();
            for (Frontend &f : frontends) {
                frontend_run(f);
            }
        }
    }
    /* Changes every account twice without faults, and returns the number of sessions that did not hear of it. */
    unsigned sessions_behind()
    {
        has_faults = false;
        unsigned behind = 0;
        for (int round = 0; round < 3; round++) {
            for (uint64_t a = 1; round > 0 && a <= ACCOUNTS; a++) {
                change(a);
            }
            run(round == 0 ? CALM_MS : 3 * STEP_MS); /* That is too short for a check to find a missed change. */
            for (const Frontend &f : frontends) {
                for (const Session &s : f.sessions) {
                    behind += s.seen != accounts_[s.account].modseq;
                }
            }
        }
        return behind;
    }
    void change(uint64_t account)
    {
        publish(account, ++accounts_[account].modseq);
    }
    void session_open(Frontend &f, uint64_t account)
    {
        Session &s = f.sessions.emplace_back(Session{account});
        struct account_ref ref = {};
        ref.id.v = account;
        ref.shard.v = accounts_[account].shard;
        ASSERT_EQ(backend_watch_add(&f.backend, &ref, reinterpret_cast<struct conn *>(&s), &s.watch), OK);
        session_read(f, s, ref.shard.v);
    }
    void session_close(Frontend &f)
    {
        backend_watch_remove(f.sessions.front().watch);
        f.sessions.pop_front();
    }
    size_t registrations() const
    {
        size_t n = 0;
        for (const Node &node : nodes_) {
            n += node.filter.registrations.count;
        }
        return n;
    }

    /* Answers WATCH as storage/method/read/watch.c does. */
    enum err watch_call(Frontend &f, uint32_t shard, const Pb__ReadWatch &request, Pb__ReadWatchResult *out)
    {
        if (!reach_leader(f, {METHOD_WATCH, shard, 0}, request.accounts, request.n_accounts)) {
            return ERR_UNAVAILABLE;
        }
        modseqs_.assign(8 * request.n_accounts, 0);
        shards_.assign(4 * request.n_accounts, 0);
        for (size_t i = 0; i < request.n_accounts; i++) {
            const Account &a = accounts_[request.accounts[i]];
            put_le64(&modseqs_[8 * i], a.shard == shard ? a.modseq : 0);
            put_le32(&shards_[4 * i], a.shard == shard ? 0 : a.shard);
        }
        out->modseqs = {modseqs_.size(), modseqs_.data()};
        out->shards = {shards_.size(), shards_.data()};
        return reply_arrives() ? OK : ERR_TIMEOUT;
    }

    std::array<Frontend, FRONTENDS> frontends;
    bool has_faults = false;

  private:
    struct Request {
        enum method method;
        uint32_t shard;
        uint64_t account;
    };

    bool fault(unsigned one_in)
    {
        return has_faults && random_() % one_in == 0;
    }
    void frontend_open(unsigned i)
    {
        Frontend &f = frontends[i];
        f.number = i;
        f.leaders = leaders_;
        f.backend.nodes = reinterpret_cast<struct nodes *>(&f);
        ASSERT_EQ(watch_registry_open(&f.backend, &f.backend.watches), OK);
        f.backend.watches->clock = &clock_;
        for (unsigned slot = 0; slot < NODES; slot++) {
            watch_ops.on_source(f.backend.watches, slot, true);
        }
    }

    /* --- nodes --- */

    void send(Link &l, const struct rpc_hint &h)
    {
        if (l.is_up && !fault(40)) {
            l.in_flight.push_back(h);
        }
    }
    void send_to_all(Node &n, const struct rpc_hint &h)
    {
        for (Link &l : n.links) {
            struct rpc_hint passed;
            if (l.is_up && hint_filter_pass(&n.filter, &l.subscriber, &h, &passed)) {
                send(l, passed);
            }
        }
    }
    void publish(uint64_t account, uint64_t modseq)
    {
        const uint32_t shard = accounts_[account].shard;
        Node &n = nodes_[leaders_[shard]];
        n.count++;
        send_to_all(n, {{shard}, n.epoch, 0, {account}, {1}, modseq, {}});
    }
    void heartbeat(Node &n)
    {
        struct rpc_hint h;
        while (struct hint_subscriber *s = hint_filter_expire(&n.filter, now_ms_, &h)) {
            if (bug_ == Bug::SILENT_EXPIRY) {
                s->count--;
            } else {
                send(*reinterpret_cast<Link *>(s), h);
            }
        }
        send_to_all(n, {{RPC_HINT_SHARD_ALL}, n.epoch, n.count, {0}, {0}, 0, {}});
    }
    void link_set(unsigned slot, Frontend &f, bool is_up)
    {
        Node &n = nodes_[slot];
        Link &l = n.links[f.number];
        hint_filter_remove(&n.filter, &l.subscriber);
        l = Link();
        l.is_up = is_up;
        if (is_up) {
            hint_filter_add(&n.filter, &l.subscriber, random_());
        }
        watch_ops.on_link(f.backend.watches, slot, is_up);
    }
    void fail_over(uint32_t shard, unsigned to)
    {
        leaders_[shard] = to;
        nodes_[to].epoch += bug_ != Bug::NO_NEW_EPOCH;
    }
    void restart(unsigned slot)
    {
        for (Frontend &f : frontends) {
            link_set(slot, f, false);
        }
        nodes_[slot].count = 0;
        nodes_[slot].epoch++;
    }
    void move(uint64_t account, uint32_t to)
    {
        if (bug_ != Bug::NO_NOTICE_OF_MOVE) {
            publish(account, 0);
        }
        accounts_[account].shard = to;
    }
    uint32_t any_shard()
    {
        return static_cast<uint32_t>(1 + random_() % SHARDS);
    }
    unsigned any_node()
    {
        return static_cast<unsigned>(random_() % NODES);
    }
    void inject_faults()
    {
        if (fault(2)) {
            change(1 + random_() % ACCOUNTS);
        }
        if (fault(15)) {
            fail_over(any_shard(), any_node());
        }
        if (fault(30)) { /* Another node leads the shard so briefly that no map shows it. */
            const uint64_t account = 1 + random_() % ACCOUNTS;
            const uint32_t shard = accounts_[account].shard;
            const unsigned before = leaders_[shard];
            fail_over(shard, any_node());
            change(account);
            fail_over(shard, before);
        }
        if (fault(20)) {
            move(1 + random_() % ACCOUNTS, any_shard());
        }
        if (fault(100)) { /* A split moves half of a shard's accounts. */
            const uint32_t from = any_shard();
            const uint32_t to = any_shard();
            for (uint64_t a = 1; a <= ACCOUNTS; a += 2) {
                if (accounts_[a].shard == from) {
                    move(a, to);
                }
            }
        }
        if (fault(50)) {
            const unsigned slot = any_node();
            link_set(slot, frontends[random_() % FRONTENDS], false);
        }
        if (fault(200)) {
            restart(any_node());
        }
    }

    /* --- the network --- */

    void map_refresh(Frontend &f)
    {
        for (uint32_t shard = 1; shard <= SHARDS; shard++) {
            const bool has_changed = f.leaders[shard] != leaders_[shard];
            f.leaders[shard] = leaders_[shard];
            if (has_changed && bug_ != Bug::NO_NOTICE_OF_LEADER) {
                watch_ops.on_leader(f.backend.watches, {shard});
            }
        }
    }
    void link_run(unsigned slot, Frontend &f)
    {
        Link &l = nodes_[slot].links[f.number];
        if (!l.is_up && (!has_faults || fault(10))) {
            link_set(slot, f, true);
        }
        for (; !l.in_flight.empty() && !fault(3); l.in_flight.pop_front()) {
            f.account_hints += l.in_flight.front().account.v != 0;
            watch_ops.on_hint(f.backend.watches, slot, &l.in_flight.front());
        }
    }
    /* Everything that happens on other threads and machines than a frontend's sessions and checks. */
    void step()
    {
        now_ms_ += STEP_MS;
        inject_faults();
        for (unsigned slot = 0; slot < NODES; slot++) {
            if (now_ms_ % 1000 == slot * STEP_MS) {
                heartbeat(nodes_[slot]);
            }
            for (Frontend &f : frontends) {
                link_run(slot, f);
            }
        }
        for (Frontend &f : frontends) {
            if (now_ms_ % 1000 == 500 && !fault(2)) {
                map_refresh(f);
            }
        }
    }
    /* Sends a request to the node that the map names, and then to the real leader. Each node registers the accounts, as
     * storage/node/requests/requests.c does. */
    bool reach_leader(Frontend &f, Request r, const uint64_t *accounts, size_t n)
    {
        struct rpc_head head = {};
        head.method = static_cast<uint16_t>(r.method);
        head.shard.v = r.shard;
        head.account.v = r.account;
        for (unsigned slot = f.leaders[r.shard]; !fault(10); slot = leaders_[r.shard]) {
            const uint64_t token = watch_token(f.backend.watches, slot, &head);
            if (fault(4)) {
                step();
            }
            if (r.method == METHOD_WATCH || bug_ != Bug::READ_WITHOUT_TOKEN) {
                hint_filter_watch(&nodes_[slot].filter, token, accounts, n, now_ms_);
            }
            if (slot == leaders_[r.shard]) {
                return true;
            }
        }
        return false;
    }
    bool reply_arrives()
    {
        if (fault(4)) {
            step();
        }
        return !fault(10);
    }

    /* --- frontends --- */

    /* Reads the account as an IMAP session does, and follows it to other shards as frontend/backend/call.c does. */
    void session_read(Frontend &f, Session &s, uint32_t shard)
    {
        while (reach_leader(f, {METHOD_SYNC, shard, s.account}, &s.account, 1)) {
            const Account found = accounts_[s.account];
            if (!reply_arrives()) {
                break;
            }
            if (found.shard == shard) {
                s.seen = found.modseq;
                return;
            }
            shard = found.shard;
            watch_account_moved(f.backend.watches, {s.account}, {shard});
        }
        backend_watch_again(s.watch);
    }
    void frontend_run(Frontend &f)
    {
        if (fault(10)) {
            session_open(f, 1 + random_() % ACCOUNTS);
        }
        if (f.sessions.size() > 6 && fault(5)) {
            session_close(f);
        }
        for (Session &s : f.sessions) {
            const bool was_woken = std::exchange(s.is_woken, false);
            if (was_woken && has_faults && random_() % 2 == 0) {
                session_read(f, s, accounts_[s.account].shard);
            } else if (was_woken) { /* A hint can describe a change completely, so that the session does not read. */
                s.seen = std::max(s.seen, backend_watch_modseq(s.watch));
            }
        }
        if (now_ms_ % 500 == 0 || fault(3)) {
            struct arena arena;
            arena_init(&arena, 1 << 20);
            watch_check_run(f.backend.watches, &arena);
            arena_fini(&arena);
        }
    }

    std::mt19937_64 random_;
    Bug bug_;
    struct clock clock_ = {};
    uint64_t now_ms_ = 1000;
    std::array<Node, NODES> nodes_;
    std::array<uint32_t, SHARDS + 1> leaders_ = {};
    std::map<uint64_t, Account> accounts_;
    std::vector<uint8_t> modseqs_;
    std::vector<uint8_t> shards_;
};

/* Alternates short periods of faults with checks, and ends with a pause in which all registrations are due. Returns the
 * number of times that a session was behind. */
unsigned run_seed(uint64_t seed, Bug bug, size_t registrations_max)
{
    World w(seed, bug, registrations_max);
    unsigned behind = 0;
    for (uint64_t round = 0; round < 30; round++) {
        w.has_faults = true;
        w.run((1 + (seed + round) % 40) * STEP_MS);
        behind += w.sessions_behind();
    }
    w.run(HINT_FILTER_RENEW_MS + 2 * HINT_FILTER_GRACE_MS);
    return behind + w.sessions_behind();
}

TEST(Hints, NoSessionMissesAChangeAcrossFailoversMovesSplitsAndReconnects)
{
    for (uint64_t seed = 1; seed <= sim::env("PB_SIM_SEEDS", 60); seed++) {
        const size_t registrations_max = seed % 4 == 0 ? 8 : 1000;
        ASSERT_EQ(run_seed(seed, Bug::NONE, registrations_max), 0u) << "seed " << seed;
    }
}

TEST(Hints, TheSimulatorFindsEachMissingStepOfTheProtocol)
{
    for (const Bug bug : {Bug::SILENT_EXPIRY, Bug::NO_NEW_EPOCH, Bug::NO_NOTICE_OF_MOVE, Bug::NO_NOTICE_OF_LEADER,
                          Bug::READ_WITHOUT_TOKEN}) {
        uint64_t seed = 1;
        while (seed <= 60 && run_seed(seed, bug, 1000) == 0) {
            seed++;
        }
        EXPECT_LE(seed, 60u) << "bug " << static_cast<int>(bug);
    }
}

TEST(Hints, AFrontendGetsOnlyTheHintsOfAccountsThatItWatchesOrHasJustWatched)
{
    World w(1);
    w.run(CALM_MS);
    w.session_open(w.frontends[0], 1);
    w.session_open(w.frontends[1], 2);
    w.session_close(w.frontends[1]);
    EXPECT_EQ(w.sessions_behind(), 0u);
    EXPECT_EQ(w.frontends[0].account_hints, 2u);
    EXPECT_EQ(w.frontends[1].account_hints, 2u);
    EXPECT_EQ(w.frontends[2].account_hints, 0u);

    w.run(HINT_FILTER_RENEW_MS + 2 * HINT_FILTER_GRACE_MS);
    EXPECT_EQ(w.registrations(), 1u);
    w.frontends[1].account_hints = 0;
    EXPECT_EQ(w.sessions_behind(), 0u);
    EXPECT_EQ(w.frontends[1].account_hints, 0u);
}

} // namespace

/* --- what the watches need from the rest of a frontend --- */

enum err backend_query(struct backend *b, struct shard_id shard, struct method_call call, struct arena *)
{
    static Pb__ReadWatchResult result = PB__READ_WATCH_RESULT__INIT;
    method_reply_store(call.out_reply, &result.base);
    return world->watch_call(*reinterpret_cast<Frontend *>(b), shard.v,
                             *reinterpret_cast<const Pb__ReadWatch *>(call.request), &result);
}

uint32_t nodes_shards(const struct nodes *)
{
    return SHARDS + 1;
}

uint32_t nodes_leader_slot(const struct nodes *m, struct shard_id shard)
{
    return reinterpret_cast<const Frontend *>(m)->leaders[shard.v];
}

void nodes_refresh_soon(struct nodes *, unsigned)
{
}

struct conn_handle *conn_handle_ref(struct conn *c)
{
    return reinterpret_cast<struct conn_handle *>(c);
}

void conn_handle_unref(struct conn_handle *)
{
}

void conn_notify(struct conn_handle *h)
{
    reinterpret_cast<Session *>(h)->is_woken = true;
}
