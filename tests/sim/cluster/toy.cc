#include "toy.h"

#include <algorithm>

extern "C" {
#include "proto/base/bytes.h"
}

#include "tests/sim/body.hh"

namespace cluster
{

constexpr int TRIES_MAX = 40;

Toy::Toy(uint64_t seed, const Options &o)
    : World(seed, o), machines_(o.nodes), acked_(o.shards), floors_(o.shards), uploads_(o.shards)
{
}

Toy::~Toy()
{
    close();
}

struct repl_fsm Toy::open(Node *n, uint32_t shard)
{
    Machine &m = machines_[n->id - 1][shard];
    m = Machine();
    m.world = this;
    m.node = n;
    m.shard = shard;
    return m.fsm();
}

void Toy::opened(Node *n, uint32_t shard, const uint8_t *prefix)
{
    memcpy(machines_[n->id - 1][shard].prefix, prefix, 5);
}

void Toy::stopped(Node *n)
{
    machines_[n->id - 1].clear();
}

void Toy::propose()
{
    load_credit_ += static_cast<uint64_t>(options.ops_per_s);
    for (; load_credit_ >= 1000; load_credit_ -= 1000) {
        uint32_t shard = static_cast<uint32_t>(below(options.shards));
        Upload &u = uploads_[shard];
        OpRef op = std::make_shared<Op>();
        op->id = next_id_++;
        op->p.shard = shard;
        op->p.grows = options.damage_per_min > 0 || op->id % 2 == 0; /* only these wait for a majority's result */
        if (u.busy || !chance(options.staged_percent)) {
            bool kill = chance(10) && !seen[shard].empty();
            uint64_t victim = kill ? 1 + below(seen[shard].rbegin()->first) : 0;
            op->p.data = entry(kill ? 'K' : 'W', op->id, victim, below(300));
            op->p.body = kill || chance(30) ? "" : body_of(op->id, below(options.body_max));
        } else if (u.index == 0) {
            op->p.data = entry('R', op->id, 0, 0);
            u.pieces_left = 1 + static_cast<int>(below(4));
            u.busy = true;
            upload_of_[op->id] = shard;
        } else if (u.pieces_left > 0) {
            size_t n = (1 + below(2)) * REPL_BODY_CHUNK_DATA;
            op->p.staged_index = u.index;
            op->p.staged_offset = u.have;
            op->p.body = body_of(u.index, u.have + n).substr(u.have);
            u.busy = true;
            upload_of_[op->id] = shard;
        } else {
            op->p.data = entry(chance(80) ? 'C' : 'A', op->id, u.index, 0);
            u.index = 0;
        }
        attempt(op);
    }
}

void Toy::clients()
{
    if (quiet()) {
        return;
    }
    propose();
    readers();
    while (!retries_.empty() && retries_.begin()->first <= now()) {
        attempt(retries_.extract(retries_.begin()).mapped());
    }
}

/* Reads at any node that believes it leads. */
void Toy::readers()
{
    read_credit_ += static_cast<uint64_t>(options.reads_per_s);
    for (; read_credit_ >= 1000; read_credit_ -= 1000) {
        uint32_t shard = static_cast<uint32_t>(below(options.shards));
        const std::vector<Node *> &some = holders[shard];
        size_t from = below(some.size());
        for (size_t i = 0; i < some.size(); i++) {
            Node *n = some[(from + i) % some.size()];
            uint64_t term;
            if (n->alive() && volume_leads(n->volume, shard_id{shard}, &term)) {
                uint64_t floor = floors_[shard];
                n->read(shard, 1000 + below(2000), [=, this](enum err status) { look(n, shard, floor, status); });
                break;
            }
        }
    }
}

/* The read itself: the last entry in the state. floor: the entry that it must see at least. */
void Toy::look(Node *n, uint32_t shard, uint64_t floor, enum err status)
{
    struct kv_txn *t;
    counts.reads_refused += status == ERR_NOT_LEADER;
    counts.reads_late += status == ERR_UNAVAILABLE;
    if (status != OK || kv_mem_crashed(n->disk)) {
        return;
    }
    ASSERT_EQ(kv_begin(n->kv, false, &t), OK);
    Machine &m = machines_[n->id - 1][shard];
    uint64_t index;
    const enum err e = m.last_index(t, &index);
    if (options.damage_per_min > 0) {
        m.read_body(t, below(index + 1));
    }
    kv_abort(t);
    ASSERT_TRUE(e == OK || (e == ERR_CORRUPT && n->damaged)) << e;
    if (e != OK || n->diverges) {
        return;
    }
    counts.reads++;
    counts.reads_stale += index < floor;
    if (options.complain) {
        EXPECT_GE(index, floor) << "at " << now() << " node " << n->id << " read an old state of shard " << shard;
    }
    floors_[shard] = std::max(floors_[shard], index);
}

/* Sends the operation to the leader, or to any node. */
void Toy::attempt(const OpRef &op)
{
    Node *n = chance(90) ? leader_of(op->p.shard) : nullptr;
    if (n == nullptr) {
        n = any_holder(op->p.shard);
    }
    op->tries++;
    if (n->alive()) {
        op->p.done = [this, op](enum err status, const std::string &result) {
            OpRef mine = op;
            mine->p.done = nullptr;
            answered(mine, status, result);
        };
        n->submit(op->p);
    } else {
        answered(op, ERR_CLOSED, "");
    }
}

void Toy::upload_answered(const OpRef &op, Upload *u, enum err status, const std::string &result)
{
    u->busy = false;
    if (op->p.staged_index == 0) {
        u->index = status == OK ? get_be64(reinterpret_cast<const uint8_t *>(result.data())) : 0;
        u->have = 0;
    } else if (status == OK) {
        u->have = op->p.staged_offset + op->p.body.size();
        u->pieces_left--;
    } else {
        u->index = 0; /* abandoned */
    }
}

void Toy::answered(const OpRef &op, enum err status, const std::string &result)
{
    auto upload = upload_of_.find(op->id);
    bool final = status == OK || status == ERR_INVAL || status == ERR_STALE || status == ERR_NOTFOUND;
    if (!final && !quiet() && op->tries < TRIES_MAX) {
        counts.unknown++;
        retries_.emplace(now() + 50 + below(1000), op);
        return;
    }
    if (upload != upload_of_.end()) {
        upload_answered(op, &uploads_[op->p.shard], status, result);
        upload_of_.erase(upload);
    }
    if (status != OK) {
        counts.refused++;
        return;
    }
    counts.acks++;
    if (op->p.staged_index != 0) {
        return;
    }
    ASSERT_EQ(result.size(), 16u);
    uint64_t index = get_be64(reinterpret_cast<const uint8_t *>(result.data()));
    acked_[op->p.shard][op->id] = result;
    floors_[op->p.shard] = std::max(floors_[op->p.shard], index);
}

void Toy::check_rows(Node *n, struct kv_txn *t, bool)
{
    for (auto &[shard, m] : machines_[n->id - 1]) {
        m.check_entries(t);
        m.check_bodies(t);
    }
}

void Toy::check_end()
{
    for (uint32_t s = 0; s < options.shards; s++) {
        std::map<uint64_t, uint64_t> where;
        for (const auto &[index, what] : seen[s]) {
            EXPECT_TRUE(where.emplace(what.id, index).second) << "operation " << what.id << " happened twice";
        }
        for (const auto &[id, answer] : acked_[s]) {
            const uint8_t *said = reinterpret_cast<const uint8_t *>(answer.data());
            auto found = where.find(id);
            ASSERT_NE(found, where.end()) << "acknowledged operation " << id << " of shard " << s << " is lost";
            EXPECT_EQ(found->second, get_be64(said));
            EXPECT_EQ(seen[s][found->second].result, get_be64(said + 8))
                << "operation " << id << " of shard " << s << " was acknowledged with another result than it has";
        }
        Node *leader = leader_of(s);
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(leader->kv, false, &t), OK);
        machines_[leader->id - 1][s].check_complete(t);
        kv_abort(t);
    }
}

enum err Toy::scrub_row(struct kv_txn *t, const uint8_t *prefix, struct slice key, struct slice row)
{
    return scrub_body(t, prefix, key, row);
}

Options bad_disks(uint64_t seed)
{
    Options o;
    o.ms = 40000;
    o.converge_ms = 90000;
    o.nodes = o.voters = seed % 5 == 0 ? 5 : 3;
    o.shards = 1 + seed % 2;
    o.damage_per_min = 60;
    o.damage = seed % 3 == 0 ? DAMAGE_SEEN_BY_READS : DAMAGE_ALL;
    o.scrub_ms = seed % 4 == 0 ? 1000 : 100;
    o.log_entries_max = seed % 7 < 3 ? 40 : 100000;
    o.log_bytes_max = 1 << 30;
    o.crash_per_min = static_cast<int>(seed % 3) * 2;
    o.partition_per_min = static_cast<int>(seed % 4 / 2);
    o.full_per_min = seed % 4 == 1 ? 10 : 0;
    o.dead_ms = 2000;
    o.delay_ms = seed % 5 == 2 ? 60 : 5;
    o.ops_per_s = 30;
    o.reads_per_s = 30;
    o.body_max = seed % 4 == 3 ? 9000 : 1500;
    o.staged_percent = 5;
    return o;
}

Options rollbacks(uint64_t seed)
{
    Options o = bad_disks(seed);
    o.damage_per_min = 0;
    o.rollback_percent = 70;
    o.crash_per_min = 6;
    o.partition_per_min = 1 + static_cast<int>(seed % 3);
    o.dead_ms = seed % 2 == 0 ? 500 : 5000;
    o.body_max = 300;
    return o;
}

Options uneven(uint64_t seed)
{
    Options o;
    o.nodes = 4 + static_cast<unsigned>(seed % 4);
    o.shards = 10;
    o.ms = 25000;
    o.converge_ms = 150000;
    o.planner_from_ms = seed % 3 == 0 ? 15000 : 0;
    o.table_per_min = seed % 2 == 0 ? 40 : 5;
    o.quiet_ms = 3000;
    o.log_entries_max = 20;
    o.crash_per_min = 2;
    o.cut_per_min = o.partition_per_min = o.full_per_min = 1;
    o.transfer_per_min = 12;
    o.ops_per_s = o.reads_per_s = 10;
    o.body_max = 300;
    return o;
}

Options broken_copies(uint64_t seed)
{
    Options o;
    o.ms = 60000;
    o.converge_ms = 180000;
    o.shards = 1;
    o.nodes = o.voters = seed % 2 == 0 ? 3 : 5;
    o.log_entries_max = 30;
    o.crash_per_min = 4;
    o.dead_ms = 3000;
    o.partition_per_min = 1;
    o.transfer_per_min = 6;
    o.squeeze_per_min = seed % 3 == 0 ? 3 : 0;
    o.delay_ms = 120;
    o.ops_per_s = 20;
    o.reads_per_s = 5;
    o.body_max = seed % 4 == 1 ? 6000 : 100;
    o.staged_percent = seed % 4 == 1 ? 20 : 0;
    o.copy_bytes_per_s = seed % 4 == 1 ? 200000 : 12000;
    return o;
}

} // namespace cluster
