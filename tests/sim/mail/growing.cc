/* Shards that are added and split: the operator, the directory's leader that names first voters, the nodes that found
 * groups (storage/node/jobs/growth/founding.c, writer/shards.c), and the leaders that drive splits
 * (jobs/growth/splits.c).
 *
 * A node takes the cluster's settings from any replica of the directory, so they are stale and go back and forth. Any
 * node may name voters, again and again, as deposed leaders would. */
#include <algorithm>
#include <numeric>

extern "C" {
#include "proto/schema/growth.pb-c.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

constexpr uint64_t LOOK_MS = 100;

namespace
{

/* The state of a shard on a node, while this lives. */
struct Snapshot {
    Snapshot(cluster::Node *n, uint32_t shard)
    {
        open = n != nullptr && n->alive() && !kv_mem_crashed(n->disk) &&
               volume_state_prefix(n->volume, shard_id{shard}, store.prefix) == OK &&
               kv_begin(n->kv, false, &store.t) == OK;
    }
    ~Snapshot()
    {
        if (open) {
            kv_abort(store.t);
        }
    }
    Snapshot(const Snapshot &) = delete;
    struct store store = {};
    bool open;
};

std::string found_op(uint32_t shard, std::vector<uint64_t> voters, bool led)
{
    Pb__OpShardFound op = PB__OP_SHARD_FOUND__INIT;
    Pb__Founding group = PB__FOUNDING__INIT;
    Pb__Founding *list = &group;
    group.shard = shard;
    group.voters = voters.data();
    group.n_voters = voters.size();
    group.led = led;
    op.groups = &list;
    op.n_groups = 1;
    return mail::pack(&op.base);
}

} // namespace

void Post::tell_directory(cluster::Node *n, enum method m, const std::string &op)
{
    send_own(own_call(n, 0, m, 0, op), [](const Answer &) {});
}

void Post::list_nodes()
{
    for (size_t id = 2; id <= nodes.size(); id++) {
        Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
        std::string peer = "tcp://n" + std::to_string(id) + ":1";
        op.peer = mail::text(peer);
        tell_directory(nodes[0].get(), METHOD_NODE_SET, mail::pack(&op.base));
    }
}

bool Post::settings_at(cluster::Node *n, struct dir_cluster *out)
{
    Snapshot s(n, 0);
    struct arena arena;
    arena_init(&arena, 1 << 20);
    const bool read = s.open && dir_cluster_get(&s.store, &arena, out) == OK;
    arena_fini(&arena);
    return read;
}

void Post::ask_for_growth()
{
    const uint32_t from = 1 + static_cast<uint32_t>(below(options.shards - 1));
    Snapshot s(leader_of(from), from);
    struct shard_size size;
    struct dir_split half;
    const bool halved =
        s.open && shard_size_get(&s.store, &size) == OK && splitter_halve(&s.store, {from}, &size, &half) == OK;
    const bool only_splits = post.only_splits || has_long_time(); /* Long runs add few shards, and need splits. */
    if (only_splits && !halved) {
        return;
    }
    asked_shards_++;
    if ((!only_splits && chance(30)) || !halved) {
        Pb__OpShardAdd add = PB__OP_SHARD_ADD__INIT;
        add.shards = first_shards - 1;
        add.more = 1;
        tell_directory(nodes[0].get(), METHOD_SHARD_ADD, mail::pack(&add.base));
        return;
    }
    Pb__OpSplitStart op = PB__OP_SPLIT_START__INIT;
    Pb__Split split;
    Pb__Split *list = &split;
    dir_split_to(&half, &split);
    op.shards = first_shards - 1;
    op.splits = &list;
    op.n_splits = 1;
    tell_directory(nodes[0].get(), METHOD_SPLIT_START, mail::pack(&op.base));
}

void Post::name_voters(cluster::Node *n, const struct dir_cluster &c)
{
    for (uint32_t shard = c.shards + 1; shard <= c.growth.wanted; shard++) {
        std::vector<uint64_t> voters(nodes.size());
        std::iota(voters.begin(), voters.end(), 1);
        for (const size_t count = chance(30) ? 1 : 3; voters.size() > count;) {
            voters.erase(voters.begin() + static_cast<long>(below(voters.size())));
        }
        tell_directory(n, METHOD_SHARD_FOUND, found_op(shard, voters, false));
    }
}

void Post::found_groups(cluster::Node *n, const struct dir_cluster &c)
{
    for (uint32_t i = 0; i < c.growth.n_founding; i++) {
        const struct dir_founding &f = c.growth.founding[i];
        const std::vector<uint64_t> voters(f.voters, f.voters + f.n_voters);
        const uint32_t shard = c.shards + 1 + i;
        uint64_t term;
        if (!dir_founding_has(&f, n->nid())) {
            continue;
        }
        if (n->shards.count(shard) == 0) {
            n->open_replica(shard, voters);
            n->wake_at = 0;
            happened["replicas founded"]++;
            happened["replicas founded after their shard began to serve"] += shard < options.shards;
        } else if (f.led == 0 && volume_leads(n->volume, shard_id{shard}, &term)) {
            tell_directory(n, METHOD_SHARD_FOUND, found_op(shard, voters, true));
        }
    }
}

void Post::drive_split(cluster::Node *n, const struct dir_split &split)
{
    Snapshot s(n, split.from.v);
    struct splitter_step step;
    auto [at, fresh] = machine(n, split.from.v).splitters.try_emplace(split.to.v);
    if (fresh) {
        splitter_init(&at->second, &split);
    }
    if (!s.open || splitter_next(&at->second, &s.store, n->clock.mono_ms, &step) != OK) {
        return;
    }
    for (size_t i = 0; i < step.n; i++) {
        Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
        op.account = step.accounts[i].v;
        op.to = split.to.v;
        send_own(own_call(n, split.from.v, METHOD_MOVE_START, op.account, mail::pack(&op.base)),
                 [this](const Answer &a) { happened["moves begun by splits"] += a.status == OK; });
    }
    if (step.state == SPLITTER_OVER) {
        struct shard_remaining remaining;
        ASSERT_EQ(shard_size_remaining(&s.store, split.first, split.last, split.stays, &remaining), OK);
        EXPECT_EQ(remaining.movable, 0u);
        happened["accounts left behind by splits"] += remaining.n_left_behind;
        Pb__OpSplitSet op = PB__OP_SPLIT_SET__INIT;
        Pb__Split ended;
        dir_split_to(&split, &ended);
        op.ended = &ended;
        tell_directory(n, METHOD_SPLIT_SET, mail::pack(&op.base));
    }
}

void Post::growth()
{
    if (post.grow_per_min == 0) {
        return;
    }
    if (!quiet() && asked_shards_ < options.added_max && per_min(post.grow_per_min)) {
        ask_for_growth();
    }
    if (now() % LOOK_MS != 0) {
        return;
    }
    struct dir_cluster c;
    growing_ = !settings_at(leader_of(0), &c) || c.growth.wanted >= options.shards || c.growth.n_splits > 0;
    for (auto &n : nodes) {
        cluster::Node *source = quiet() ? leader_of(0) : nodes[below(nodes.size())].get();
        if (!n->alive() || kv_mem_crashed(n->disk) || chance(50) || !settings_at(source, &c)) {
            continue;
        }
        for (; options.shards <= c.shards; options.shards++) {
            happened["shards added"]++;
        }
        found_groups(n.get(), c);
        if (chance(30)) {
            name_voters(n.get(), c);
        }
        for (uint32_t i = 0; i < c.growth.n_splits; i++) {
            const struct dir_split &split = c.growth.splits[i];
            uint64_t term;
            if (split.to.v <= c.shards && volume_leads(n->volume, split.from, &term)) {
                drive_split(n.get(), split);
            }
        }
    }
}

} // namespace post
