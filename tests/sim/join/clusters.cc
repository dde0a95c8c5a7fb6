/* The model of a cluster: the node table's operations, and groups that follow the table while they have a majority. */
#include "world.h"

namespace joining
{

int World::pod_of(int cluster, uint64_t node) const
{
    for (int i = 0; i < PODS; i++) {
        if (pods[i].volume.cluster == cluster && pods[i].volume.node == node) {
            return i;
        }
    }
    return -1;
}

bool World::is_up(int cluster, uint64_t node) const
{
    const int pod = pod_of(cluster, node);
    return pod >= 0 && pods[pod].process.serves && !pods[pod].cut;
}

bool World::has_majority(int cluster, size_t shard, uint64_t without) const
{
    const std::set<uint64_t> &voters = clusters[static_cast<size_t>(cluster)].voters[shard];
    size_t up = 0;
    for (uint64_t node : voters) {
        up += node != without && is_up(cluster, node);
    }
    return up * 2 > voters.size();
}

uint64_t World::holder(int cluster, int pod) const
{
    for (const auto &[node, row] : clusters[static_cast<size_t>(cluster)].rows) {
        if (row.pod == pod && !row.removed) {
            return node;
        }
    }
    return 0;
}

/* The rule of one cluster. A volume counts whether or not its pod runs. Only one that no seed and no pod of the
 * StatefulSet has is beyond anybody's knowledge: an operator who scales it away and loses all others starts anew. */
void World::found(int pod)
{
    for (int i = 0; i < PODS; i++) {
        const bool asked = i < SEEDS || i < pods[pod].process.replicas;
        if (pods[i].volume.disk == JOIN_DISK_MEMBER && asked) {
            fail("a second cluster was founded beside that of pod " + std::to_string(i));
        }
    }
    clusters.push_back({{{1, {pod, 1, false}}}, {{{1}, {1}}}, {}});
    pods[pod].volume = {JOIN_DISK_MEMBER, static_cast<int>(clusters.size()) - 1, 1, pods[pod].volume.token};
}

/* One change: a node that is up becomes a voter, or one that was removed leaves. */
void World::place(int cluster, size_t shard)
{
    Cluster &c = clusters[static_cast<size_t>(cluster)];
    if (!has_majority(cluster, shard)) {
        return;
    }
    for (const auto &[node, row] : c.rows) {
        const bool votes = c.voters[shard].count(node) != 0;
        if (row.removed && votes && c.voters[shard].size() > 1) {
            c.voters[shard].erase(node);
            return;
        }
        if (!row.removed && !votes && is_up(cluster, node)) {
            c.voters[shard].insert(node);
            return;
        }
    }
}

void World::map_fill(int of, int requester, struct join_answer *out) const
{
    const int cluster = pods[of].volume.cluster;
    const Cluster &c = clusters[static_cast<size_t>(cluster)];
    const Volume &own = pods[requester].volume;
    out->state = JOIN_MEMBER;
    out->led = has_majority(cluster, 0);
    for (const auto &[node, row] : c.rows) {
        out->up += !row.removed && is_up(cluster, node);
    }
    out->removed = own.cluster == cluster && c.rows.at(own.node).removed;
    out->holder.v = holder(cluster, requester);
    out->holder_down = out->holder.v != 0 && !is_up(cluster, out->holder.v);
    out->holder_here = true;
}

enum err World::groups_check(int cluster, const struct join_step &step) const
{
    for (size_t shard = 0; shard < 2; shard++) {
        std::vector<struct join_server> servers;
        if (!has_majority(cluster, shard)) {
            return ERR_NOT_LEADER;
        }
        for (uint64_t node : clusters[static_cast<size_t>(cluster)].voters[shard]) {
            servers.push_back({{node}, true, !is_up(cluster, node), 0});
        }
        auto check = step.act == JOIN_CHECK_SPARE ? join_group_spare : join_group_left;
        TRY(check(servers.data(), servers.size(), step.node));
    }
    return OK;
}

enum err World::remove(int cluster, uint64_t node)
{
    Cluster &c = clusters[static_cast<size_t>(cluster)];
    bool other = false;
    for (const auto &[id, row] : c.rows) {
        other = other || (id != node && !row.removed && row.token != 0);
    }
    if (c.rows.count(node) == 0 || c.rows[node].removed) {
        return ERR_NOTFOUND;
    }
    if (!other) {
        return ERR_PERM;
    }
    c.rows[node].removed = true;
    return OK;
}

enum err World::serve_call(int pod, int cluster)
{
    Cluster &c = clusters[static_cast<size_t>(cluster)];
    Process &p = pods[pod].process;
    const uint64_t node = holder(cluster, pod);
    if (!has_majority(cluster, 0)) {
        return ERR_NOT_LEADER;
    }
    if (p.step.act == JOIN_CLAIM) {
        if (node == 0 || (c.rows[node].token != 0 && c.rows[node].token != pods[pod].volume.token)) {
            return node == 0 ? ERR_NOTFOUND : ERR_EXISTS;
        }
        c.rows[node].token = pods[pod].volume.token;
        p.claimed = node;
        p.was_spare = false;
        return OK;
    }
    if (p.step.act == JOIN_ADD) {
        if (node != 0) {
            return ERR_EXISTS;
        }
        c.rows[c.rows.rbegin()->first + 1] = {pod, 0, false};
        return OK;
    }
    if (p.step.act != JOIN_REMOVE) {
        p.was_spare = has_majority(cluster, 0, p.step.node.v) && has_majority(cluster, 1, p.step.node.v);
        return groups_check(cluster, p.step);
    }
    if (pod_of(cluster, p.step.node.v) >= 0 || c.zombies.count(p.step.node.v) != 0) {
        fail("a node was replaced that is alive");
    }
    if (!p.was_spare && !has_majority(cluster, 1, p.step.node.v)) {
        fail("a node was replaced without which a shard has no majority");
    }
    note("replaced", pod);
    return remove(cluster, p.step.node.v);
}

} // namespace joining
