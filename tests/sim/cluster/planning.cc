/* The planner of storage/node/balance as it is, at the node that leads shard 0, and the nodes' reports to it. Reports
 * are lost. A change is committed up to a second later, also when its leader is deposed meanwhile, or it is lost with
 * the leader. Shards count as much larger than they are, some above the size for moves in bulk, and every third node
 * has twice the disk. When the faults stop the planner must come to rest, with the nodes about equally full. */
#include <algorithm>

extern "C" {
#include "storage/directory/plans.h"
#include "storage/mailbox/pb.h"
#include "storage/node/balance/load_stats.h"
}

#include "cluster.h"
#include "node.h"

namespace cluster
{

namespace
{

constexpr uint64_t MIB = 1 << 20;
constexpr uint64_t REST_MS = 8000;
constexpr uint64_t COMMIT_MS = 1000;
constexpr double FILL_APART_MAX = 0.1;

struct Arena {
    Arena()
    {
        arena_init(&a, 64 * MIB);
    }
    ~Arena()
    {
        arena_fini(&a);
    }
    template <class M> M *unpack(const ProtobufCMessageDescriptor &type, const std::string &bytes)
    {
        ProtobufCMessage *m = nullptr;
        EXPECT_EQ(OK, pb_unpack(&type, slice_make(bytes.data(), bytes.size()), &a, &m));
        return reinterpret_cast<M *>(m);
    }
    struct arena a;
};

std::string pack(const ProtobufCMessage &m)
{
    std::string bytes(protobuf_c_message_get_packed_size(&m), '\0');
    protobuf_c_message_pack(&m, reinterpret_cast<uint8_t *>(bytes.data()));
    return bytes;
}

uint64_t capacity_of(const Planning &p, uint64_t node)
{
    return node % 3 == 0 ? 2 * p.capacity : p.capacity;
}

uint64_t bytes_of(const Planning &p, Node *n, uint32_t shard)
{
    return p.sizes[shard] + volume_replica_bytes(n->volume, shard_id{shard});
}

uint64_t used_of(const Planning &p, Node *n)
{
    uint64_t used = 0;
    for (uint32_t s : n->shards) {
        used += volume_applied(n->volume, shard_id{s}) > 0 ? bytes_of(p, n, s) : 0;
    }
    return used;
}

} // namespace

/* One of a few nodes may have to hold all shards. */
void World::planning_begin()
{
    uint64_t total = 0;
    planning_.sizes.resize(options.shards);
    for (uint32_t s = 1; s < options.shards; s++) {
        total += planning_.sizes[s] = (chance(50) ? below(8) : 20 + below(60)) * MIB;
    }
    planning_.capacity = 100 * MIB + total * 12 / std::max(options.nodes, 10u);
    table_.planned = true;
    table_.version++;
}

void World::report_load(Node *n, Node *to)
{
    Follows *f = &tables_[n->id];
    Arena arena;
    std::vector<Pb__ShardLoad *> led;
    for (uint32_t s : n->shards) {
        struct volume_status st;
        uint64_t term;
        if (volume_leads(n->volume, shard_id{s}, &term) && n->status(s, &st)) {
            led.push_back(load_stats_shard(&arena.a, shard_id{s}, &st, bytes_of(planning_, n, s), 1));
        }
    }
    Pb__ReadLoadReport report = PB__READ_LOAD_REPORT__INIT;
    report.node = n->id;
    report.used_bytes = std::min(used_of(planning_, n), capacity_of(planning_, n->id));
    report.free_bytes = capacity_of(planning_, n->id) - report.used_bytes;
    report.shards = led.data();
    report.n_shards = led.size();
    const auto *sent = arena.unpack<Pb__ReadLoadReport>(pb__read_load_report__descriptor, f->report);
    if (f->reported_term == planning_.term && !load_stats_is_due(sent, &report, now_ - f->reported_at)) {
        return;
    }
    const bool arrives = n == to || (link_is_up(n, to->id) && (quiet_ || !chance(10)));
    if (arrives) {
        ASSERT_EQ(OK, planner_take_stats(planning_.own.get(), &report));
    }
    f->report = pack(report.base);
    f->reported_at = now_;
    f->reported_term = arrives ? planning_.term : 0;
}

/* As storage/apply/op/placement_set.c. */
void World::commit_plans()
{
    Arena arena;
    const auto *op = arena.unpack<Pb__OpPlacementSet>(pb__op_placement_set__descriptor, planning_.proposed);
    planning_.proposed.clear();
    for (size_t i = 0; i < op->n_plans && !(op->evens && table_.stopped); i++) {
        const Pb__ShardPlan *p = op->plans[i];
        ASSERT_TRUE(dir_plan_valid(p)) << "shard " << p->shard;
        node_table_plan *row = &table_.plans[p->shard];
        *row = {{}, static_cast<uint32_t>(p->n_nodes), static_cast<uint32_t>(p->reason), p->leader, p->load_moved_ms};
        std::copy_n(p->nodes, p->n_nodes, row->nodes);
        if (p->shard == 0) {
            table_.standbys.n = p->n_standbys;
            std::copy_n(p->standbys, p->n_standbys, table_.standbys.nodes);
        }
        counts.plans++;
    }
    table_.version++;
}

void World::run_planner(Node *n)
{
    const std::vector<placement_node> rows = rows_seen_by(n, table_);
    const model_input in = {table_.view(rows), options.shards, table_.directory_replicas, table_.stopped, false, now_,
                            n->clock.wall_ms};
    const struct round *r;
    ASSERT_EQ(OK, planner_run(planning_.own.get(), &in, &r));
    if (r->overview.busy || r->overview.all_moves > 0) {
        planning_.busy_at = now_;
    }
    planning_.obstacles.clear();
    for (size_t i = 0; i < r->overview.n_obstacles; i++) {
        planning_.obstacles.push_back(*r->overview.obstacles[i]);
    }
    if (r->change.n_plans > 0) {
        planning_.proposed = pack(r->change.base);
        planning_.commits_at = now_ + below(COMMIT_MS);
    }
}

/* Twice a second on each node. */
void World::plan(Node *n)
{
    Node *leader = leader_of(0);
    uint64_t term;
    if (leader == nullptr || !volume_leads(leader->volume, shard_id{0}, &term)) {
        planning_.busy_at = now_;
        return;
    }
    if (term != planning_.term) {
        planner *fresh;
        ASSERT_EQ(OK, planner_new(&fresh));
        planning_.own.reset(fresh);
        planning_.term = term;
        planning_.busy_at = now_;
        planning_.commits_at = 0;
        planning_.proposed = chance(50) ? planning_.proposed : "";
    }
    if (!planning_.proposed.empty() && now_ >= planning_.commits_at) {
        commit_plans();
    }
    report_load(n, leader);
    if (n == leader && planning_.proposed.empty()) {
        run_planner(n);
    }
}

bool World::planner_rests(std::string *why)
{
    const auto told = [&](Pb__Obstacle what) {
        const auto &all = planning_.obstacles;
        return std::any_of(all.begin(), all.end(), [&](const auto &o) { return o.what == what; });
    };
    double least = 1;
    double most = 0;
    *why = "the planner does not come to rest";
    if (now_ < planning_.busy_at + REST_MS) {
        return false;
    }
    for (const placement_node &row : table_.rows) {
        Node *n = nodes[row.id.v - 1].get();
        const double fill =
            static_cast<double>(used_of(planning_, n)) / static_cast<double>(capacity_of(planning_, n->id));
        least = row.draining ? least : std::min(least, fill);
        most = row.draining ? most : std::max(most, fill);
    }
    *why = "nodes are from " + std::to_string(least) + " to " + std::to_string(most) + " full, and nobody is told";
    return most - least <= FILL_APART_MAX + 0.005 || told(PB__OBSTACLE__OBSTACLE_FILL);
}

} // namespace cluster
