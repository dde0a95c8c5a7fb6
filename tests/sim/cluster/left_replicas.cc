/* What storage/node/cluster/left_replicas.c does, on simulated time: a replica that has heard no leader for long asks
 * who is in its group, and is thrown away if a leader answers without it. The answer may be from a deposed leader, half
 * a second old when it is given, and come late. */
#include "cluster.h"
#include "node.h"

namespace cluster
{

namespace
{

constexpr uint64_t CHECKED_MS = 500; /* a leader answers from a list that is at most this old */
constexpr uint64_t VALID_MS = 4000;

bool has(const struct volume_status &st, uint64_t id)
{
    for (size_t i = 0; i < st.n_servers; i++) {
        if (st.servers[i].node.v == id) {
            return true;
        }
    }
    return false;
}

} // namespace

/* Asks any node that believes it leads. Its present answer is used up to CHECKED_MS later. */
void World::query_members(Node *n, uint32_t shard, LeftReplica *o)
{
    Node *other = any_holder(shard);
    struct volume_status st;
    if (other == n || !other->status(shard, &st) || !st.serves) {
        return;
    }
    o->answer_at = now_ + below(CHECKED_MS + VALID_MS);
    o->gone = !st.changing && !has(st, n->id);
    o->term = st.term;
}

void World::left_replicas(Node *n)
{
    for (uint32_t s : n->shards) {
        LeftReplica *o = &left_replicas_[{n->id, s}];
        struct volume_status st;
        if (!n->status(s, &st) || st.silent_ms < 1000 || (st.log_last == 0 && st.applied == 0)) {
            *o = {};
            continue;
        }
        o->quiet_since = o->quiet_since == 0 ? now_ : o->quiet_since;
        if (now_ - o->quiet_since < options.quiet_ms) {
            continue;
        }
        if (o->answer_at == 0) {
            query_members(n, s, o);
        } else if (now_ >= o->answer_at) {
            if (o->gone && volume_replica_empty(n->volume, shard_id{s}, o->term) == OK) {
                counts.emptied++;
                n->wake_at = 0;
            }
            *o = {o->quiet_since, 0, 0, false};
        }
    }
}

} // namespace cluster
