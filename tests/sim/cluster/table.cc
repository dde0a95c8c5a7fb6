/* The node table and the leaders that follow it: storage/node/writer/placement.c as it is, on simulated time. Each node
 * has its own copy of the table, up to two seconds old. Nodes are drained and come back, are marked as away, move to
 * other hosts and zones, and are removed. Shards are pinned, get a preferred leader, and get more or fewer replicas.
 * Shards lie where the hash says, until the planner takes over (planning.cc).
 * When the faults stop, every group must become what the table says, and no node may keep a replica of another group.
 */
#include "table.h"

#include <algorithm>

#include "node.h"

namespace cluster
{

namespace
{

constexpr uint64_t TABLE_LOOK_MS = 500;
constexpr uint64_t TRANSFER_MS = 10000;
constexpr uint64_t BEHIND_MS = 2000;

} // namespace

Table::Table(unsigned nodes, uint32_t shards) : pins(shards), plans(shards), highest(nodes)
{
    for (uint64_t id = 1; id <= nodes; id++) {
        rows.push_back({{id}, true, true, false, false, 0, false, (id + 1) / 2});
    }
}

size_t Table::holders() const
{
    return static_cast<size_t>(std::count_if(rows.begin(), rows.end(), [](const auto &r) { return !r.draining; }));
}

placement_node *Table::any(uint64_t draw)
{
    return &rows[draw % rows.size()];
}

placement_table Table::view(const std::vector<placement_node> &seen) const
{
    return {seen.data(), seen.size(), {highest}, replicas, pins.data(), planned ? plans.data() : nullptr, &standbys};
}

/* --- zones that appear later --- */

void Table::await_zones(const std::vector<uint64_t> &of_rows)
{
    zones = of_rows;
    replicas = 3;
    for (placement_node &row : rows) {
        row.host = row.id.v;
    }
}

bool Table::zone_appears()
{
    if (zones_known == zones.size()) {
        return false;
    }
    rows[zones_known].zone = zones[zones_known];
    zones_known++;
    version++;
    return true;
}

/* A node without a zone is as good as one in a zone of its own. */
bool Table::spreads_over_zones(const struct volume_status &st) const
{
    const auto zone_of = [&](uint64_t id) { return zones[id - 1] != 0 ? zones[id - 1] : 1000 + id; };
    std::set<uint64_t> all;
    std::set<uint64_t> voting;
    for (const placement_node &row : rows) {
        all.insert(zone_of(row.id.v));
    }
    for (size_t i = 0; i < st.n_servers; i++) {
        if (st.servers[i].role == RAFT_ROLE_VOTER) {
            voting.insert(zone_of(st.servers[i].node.v));
        }
    }
    return voting.size() == std::min(all.size(), replicas);
}

static void expect_votes_kept(const Table &t, uint32_t shard, const placement_step &step)
{
    const auto votes = [](const raft_server_info &s) { return s.role == RAFT_ROLE_VOTER; };
    if (!t.zones.empty() && step.act == PLACEMENT_CHANGE) {
        const auto left = static_cast<size_t>(std::count_if(step.servers, step.servers + step.n_servers, votes));
        EXPECT_GE(left, std::min(step.voters, t.replicas)) << "shard " << shard << " gives up a voter too early";
    }
}

/* --- what the operator does --- */

void World::pin_something()
{
    node_table_pin *pin = &table_.pins[below(options.shards)];
    if (chance(30)) {
        *pin = {};
    } else if (chance(40)) {
        pin->leader = table_.any(below(UINT32_MAX))->id.v;
    } else {
        std::set<uint64_t> nodes;
        const size_t want = std::min<size_t>(1 + 2 * below(3), table_.rows.size());
        while (nodes.size() < (want % 2 == 1 ? want : want - 1)) {
            nodes.insert(table_.any(below(UINT32_MAX))->id.v);
        }
        pin->n = 0;
        for (uint64_t id : nodes) {
            pin->nodes[pin->n++] = id;
        }
    }
}

void World::change_table()
{
    if (!table_.zones.empty()) {
        counts.changes += table_.zone_appears();
        return;
    }
    placement_node *row = table_.any(below(UINT32_MAX));
    const uint64_t what = below(table_.planned ? 16 : 13);
    if (what < 4) {
        row->draining = !row->draining && table_.holders() > 1;
    } else if (what < 5) {
        row->away = !row->away;
    } else if (what < 6) {
        table_.replicas = options.spread ? options.voters : 1 + 2 * below(3);
    } else if (what < 7 && table_.rows.size() > 3 && (row->draining || table_.holders() > 1)) {
        table_.rows.erase(table_.rows.begin() + (row - table_.rows.data()));
    } else if (what == 15) {
        table_.stopped = !table_.stopped;
    } else if (what == 14) {
        table_.directory_replicas = static_cast<uint32_t>(below(5));
    } else if (what == 13) {
        planning_.sizes[below(options.shards)] /= 2;
    } else if (what >= 10) {
        row->host = below(4);
        row->zone = row->host % 3;
    } else {
        pin_something();
    }
    counts.changes++;
    table_.version++;
}

/* All nodes run, so the directory's leader takes them back. */
void World::table_calm()
{
    for (placement_node &row : table_.rows) {
        row.away = row.away && !table_.planned;
    }
    while (table_.zone_appears()) {
    }
    table_.stopped = false;
    table_.version++;
    planning_.busy_at = now_;
}

/* --- what each node does twice a second --- */

bool World::link_is_up(const Node *a, uint64_t b)
{
    return nodes[b - 1]->alive() && links_[a->id - 1][b - 1].blocked_until <= now_ &&
           links_[b - 1][a->id - 1].blocked_until <= now_;
}

static void obey(Node *n, uint32_t shard, const placement_step &step, uint64_t now,
                 std::map<uint32_t, uint64_t> *handed)
{
    enum err e = OK; /* a refused change is decided again at the next look */
    if (step.act == PLACEMENT_CHANGE) {
        e = volume_change(n->volume, shard_id{shard}, step.servers, step.n_servers);
    } else if (step.act == PLACEMENT_TRANSFER && now - (*handed)[shard] >= TRANSFER_MS) {
        (*handed)[shard] = now;
        e = volume_transfer(n->volume, shard_id{shard}, step.to);
    }
    if (e == OK) {
        n->wake_at = 0;
    }
}

std::vector<placement_node> World::rows_seen_by(const Node *n, const Table &t)
{
    std::vector<placement_node> rows = t.rows;
    for (placement_node &row : rows) {
        row.up = row.id.v == n->id || link_is_up(n, row.id.v);
        row.steady = row.up;
    }
    return rows;
}

void World::follow_table(Node *n)
{
    Follows *f = &tables_[n->id];
    if (now_ < f->looked_at + TABLE_LOOK_MS) {
        return;
    }
    f->looked_at = now_;
    if (!table_.planned && !quiet_ && now_ >= options.planner_from_ms) {
        planning_begin();
    }
    if (now_ >= f->heard_at) {
        if (snapshot_ == nullptr || snapshot_->version != table_.version) {
            snapshot_ = std::make_shared<const Table>(table_);
        }
        f->table = snapshot_;
        f->heard_at = now_ + below(BEHIND_MS);
    }
    const std::vector<placement_node> rows = rows_seen_by(n, *f->table);
    const placement_table t = f->table->view(rows);
    for (uint32_t s : n->shards) {
        struct volume_status st;
        placement_step step;
        uint64_t term;
        if (volume_leads(n->volume, shard_id{s}, &term) && n->status(s, &st)) {
            placement_decide(&st, n->nid(), shard_id{s}, &t, &step);
            expect_votes_kept(table_, s, step);
            obey(n, s, step, now_, &f->handed);
        }
    }
    if (table_.planned) {
        plan(n);
    }
}

/* --- the end --- */

bool World::obeys_table(uint32_t s, std::string *why)
{
    Node *leader = leader_of(s);
    struct volume_status st;
    placement_step step;
    *why = "shard " + std::to_string(s) + " is not as the table says";
    if (leader == nullptr || !leader->status(s, &st)) {
        return false;
    }
    const placement_table t = table_.view(table_.rows);
    placement_decide(&st, leader->nid(), shard_id{s}, &t, &step);
    if (!step.settled || (s == 0 && table_.planned && !planner_rests(why))) {
        return false;
    }
    if (!table_.zones.empty() && !table_.spreads_over_zones(st)) {
        *why = "shard " + std::to_string(s) + " has voters in too few zones";
        return false;
    }
    for (Node *n : holders[s]) {
        struct volume_status own;
        const auto last = st.servers + st.n_servers;
        bool member = std::any_of(st.servers, last, [&](const auto &server) { return server.node.v == n->id; });
        if (!member && n->status(s, &own) && own.log_last != 0) {
            *why = "node " + std::to_string(n->id) + " still holds shard " + std::to_string(s);
            return false;
        }
    }
    return true;
}

} // namespace cluster
