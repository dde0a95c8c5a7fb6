/* Long time (../long_time/README.md): outages of minutes, days and weeks, and wall clocks that are set wrong. Time
 * passes in leaps, which cost nothing. To the nodes that run, a leap is a pause of all machines and of the network. */
#include <algorithm>

#include "cluster.h"
#include "node.h"

namespace cluster
{

namespace
{

constexpr uint64_t LEAP_MS_MIN = 21 * MINUTE_MS; /* request ids are forgotten by then */
constexpr uint64_t WRONG_CLOCK_MS_MAX = 2 * DAY_MS;
constexpr uint64_t AWAKE_MS = 1200; /* before and after a leap in an outage: an election, and some work */
constexpr uint64_t BOOT_MS_MAX = 500;
constexpr uint64_t AILING_LOOK_MS = 1000;
constexpr uint64_t LOG_ENTRIES_AT_REST_MAX = 50;

const struct {
    const char *name;
    uint64_t least_ms, most_ms;
} DURATIONS[] = {{"minutes", LEAP_MS_MIN, HOUR_MS}, {"days", DAY_MS, 4 * DAY_MS}, {"weeks", 7 * DAY_MS, 21 * DAY_MS}};

enum Extent { NODE, MAJORITY, CLUSTER, EXTENTS };
const char *const EXTENT_NAMES[] = {"a node", "a shard's majority", "the cluster"};

/* The first ones are shorter than the lifetime of queued mail, and together longer than mail is scheduled. */
constexpr uint64_t REST_DAYS[] = {0, 4, 4, 4, 4, 4, 4, 4, 4, 4, 35, 2};

} // namespace

/* It also sets all wall clocks right, but for options.skew_ms. */
void World::leap(uint64_t ms)
{
    before_leap();
    if (options.trace) {
        printf("%llu leap of %llu minutes\n", static_cast<unsigned long long>(now_),
               static_cast<unsigned long long>(ms / MINUTE_MS));
    }
    now_ += ms;
    clocks_ahead_ms_ = 0;
    ailing_ = nullptr;
    for (auto &n : nodes) {
        n->clock.mono_ms += ms * static_cast<uint64_t>(1000 + n->drift_permille) / 1000;
        n->clock.wall_ms = wall_ms() + below(options.skew_ms + 1);
    }
    happened["hours passed"] += ms / HOUR_MS;
    after_leap(ms);
}

void World::set_clocks_wrong()
{
    const uint64_t ms = LEAP_MS_MIN + below(chance(50) ? HOUR_MS : WRONG_CLOCK_MS_MAX);
    const int64_t ahead_ms = chance(50) ? static_cast<int64_t>(ms) : -static_cast<int64_t>(ms);
    before_leap();
    if (happened["jumps of one clock"] == happened["jumps of all clocks"]) {
        ailing_ = nodes[below(nodes.size())].get();
    } else {
        clocks_ahead_ms_ = ahead_ms;
    }
    for (auto &n : nodes) {
        n->clock.wall_ms += ailing_ == nullptr || ailing_ == n.get() ? static_cast<uint64_t>(ahead_ms) : 0;
    }
    if (options.trace) {
        printf("%llu the clock of node %llu (0: of all) jumps by %lld minutes\n", static_cast<unsigned long long>(now_),
               static_cast<unsigned long long>(ailing_ == nullptr ? 0 : ailing_->id),
               static_cast<long long>(ahead_ms / 60000));
    }
    happened[ailing_ == nullptr ? "jumps of all clocks" : "jumps of one clock"]++;
    after_leap(0);
}

bool World::doubts_clock(const Node *n) const
{
    return n == ailing_ && n->clock.wall_ms > wall_ms() + LEAP_MS_MIN / 2;
}

/* A node learns from the others that its clock is wrong, and leaves its shards to them (deploy/docs/CLUSTER.md). */
void World::hand_over_if_ailing()
{
    if (ailing_ == nullptr || !ailing_->alive() || now_ % AILING_LOOK_MS != 0) {
        return;
    }
    for (uint32_t s : ailing_->shards) {
        if (leader_of(s) == ailing_ && volume_transfer(ailing_->volume, shard_id{s}, node_id{0}) == OK) {
            ailing_->wake_at = 0;
        }
    }
}

/* Node 1 is chosen last: it begins as a voter of all shards, and the others are to go on. */
std::vector<Node *> World::majority_of(uint32_t shard)
{
    std::vector<Node *> voters;
    for (Node *n : holders[shard]) {
        struct volume_status st;
        const bool knows = voters.empty() && n->status(shard, &st);
        for (size_t i = 0; knows && i < st.n_servers; i++) {
            if (st.servers[i].role == RAFT_ROLE_VOTER) {
                voters.push_back(nodes[st.servers[i].node.v - 1].get());
            }
        }
    }
    std::sort(voters.begin(), voters.end(), [](const Node *a, const Node *b) { return a->id > b->id; });
    voters.resize(std::min(voters.size(), voters.size() / 2 + 1));
    return voters;
}

void World::power_off(const std::vector<Node *> &some)
{
    for (Node *n : some) {
        if (n->alive()) {
            kv_mem_crash(n->disk);
            die(n);
        }
        n->dead_until = UINT64_MAX;
    }
}

uint32_t World::await_outage()
{
    return static_cast<uint32_t>(below(options.shards));
}

/* Nine outages in a row have each extent with each duration. */
void World::outage()
{
    const Extent extent = static_cast<Extent>(outages_ % EXTENTS);
    const auto &duration = DURATIONS[(outages_ + outages_ / EXTENTS) % std::size(DURATIONS)];
    const uint32_t shard = await_outage();
    std::vector<Node *> down;
    if (extent == NODE) {
        down = {leader_of(shard) != nullptr ? leader_of(shard) : any_holder(shard)};
    } else if (extent == MAJORITY) {
        down = majority_of(shard);
    }
    for (size_t i = 0; extent == CLUSTER && i < nodes.size(); i++) {
        down.push_back(nodes[i].get());
    }
    outages_++;
    happened[std::string("outages of ") + EXTENT_NAMES[extent] + " for " + duration.name]++;
    power_off(down);
    const uint64_t awake_ms = extent == CLUSTER ? 1 : AWAKE_MS;
    step_ms(chance(50) ? awake_ms : 0);
    leap(duration.least_ms + below(duration.most_ms - duration.least_ms));
    step_ms(awake_ms);
    for (Node *n : down) {
        n->dead_until = now_ + below(BOOT_MS_MAX);
    }
    step_ms(BOOT_MS_MAX);
    (void)wait_for_leaders(2 * AWAKE_MS);
}

void World::step_with_outages(unsigned n)
{
    const uint64_t half_ms = options.ms / options.outages / 2;
    for (; n > 0 && !testing::Test::HasFailure(); n--) {
        step_ms(half_ms);
        if (chance(options.wrong_clock_percent)) {
            set_clocks_wrong();
        }
        step_ms(half_ms);
        outage();
    }
}

void World::replace_cluster(const std::function<void(struct kv *)> &restore)
{
    std::vector<Node *> all;
    for (auto &n : nodes) {
        all.push_back(n.get());
    }
    stop_faults();
    before_leap();
    power_off(all);
    leap(LEAP_MS_MIN + below(3 * DAY_MS));
    step_ms(1); /* what was under way finds no node */
    for (Node *n : all) {
        kv_close(n->kv);
        n->kv = nullptr;
        ASSERT_EQ(kv_mem_new(&n->disk), OK);
    }
    for (auto &entries : seen) {
        entries.clear();
    }
    left_replicas_.clear();
    messages_.clear(); /* the new cluster has another id */
    frames_.clear();
    restore(nodes[0]->disk);
    for (Node *n : all) {
        n->dead_until = 0;
        ASSERT_NO_FATAL_FAILURE(n->start());
    }
    ASSERT_TRUE(wait_for_leaders(10000));
    add_servers_in_turn();
}

void World::check_logs_trimmed()
{
    for (uint32_t s = 0; s < options.shards && options.log_age_ms != 0; s++) {
        for (Node *n : holders[s]) {
            struct volume_status st;
            EXPECT_TRUE(!n->status(s, &st) || st.log_last < st.log_first + LOG_ENTRIES_AT_REST_MAX)
                << "node " << n->id << " keeps an old log" << summary(s);
        }
    }
}

void World::rest_for_weeks()
{
    for (uint64_t days : REST_DAYS) {
        leap(std::max(days * DAY_MS, LEAP_MS_MIN));
        converge();
        if (testing::Test::HasFailure()) {
            return;
        }
    }
    check_logs_trimmed();
    check_expired();
}

} // namespace cluster
