/* Who leads which shard. The higher term wins. Within a term only the node concerned changes an entry, in a further
 * round: when it is named and does not lead, or leads and is not named. */
#include "storage/node/gossip/gossip_internal.h"

static void leader_set(struct gossip *x, struct leader *l, struct node_id node, uint64_t term, uint32_t round)
{
    l->node = node;
    l->term = term;
    l->round = round;
    change_append(&x->changes, &l->change, CHANGE_LEADER);
}

void leader_see(struct gossip *x, struct node_id observer, uint32_t shard, struct node_id leader, uint64_t term)
{
    if (shard > x->cfg.shards_max) {
        return;
    }
    struct leader *l = &x->leaders[shard];
    const bool leads = leader.v == observer.v;
    const bool named = l->node.v == observer.v;
    if (leader.v != 0 && term > l->term) {
        leader_set(x, l, leader, term, 0);
    } else if (leads && !named && term == l->term) {
        leader_set(x, l, observer, term, l->round + 1);
    } else if (named && !leads) {
        leader_set(x, l, (struct node_id){0}, l->term, l->round + 1);
    }
}

void gossip_see_leader(struct gossip *x, struct shard_id shard, struct node_id leader, uint64_t term)
{
    leader_see(x, x->cfg.self, shard.v, leader, term);
}

static bool is_later(const struct leader *l, uint64_t node, uint64_t term, uint32_t round)
{
    if (term != l->term) {
        return term > l->term;
    }
    return round > l->round || (round == l->round && node > l->node.v);
}

void leaders_take(struct gossip *x, const Pb__MapChanges *from)
{
    const size_t n = from->n_shards;
    for (size_t i = 0; i < n && from->n_leaders == n && from->n_terms == n && from->n_rounds == n; i++) {
        if (from->shards[i] > x->cfg.shards_max) {
            continue;
        }
        struct leader *l = &x->leaders[from->shards[i]];
        if (is_later(l, from->leaders[i], from->terms[i], from->rounds[i])) {
            leader_set(x, l, (struct node_id){from->leaders[i]}, from->terms[i], from->rounds[i]);
        }
    }
}

struct node_id gossip_leader(const struct gossip *x, struct shard_id shard, uint64_t *out_term)
{
    const struct node_id nobody = {0};
    if (shard.v > x->cfg.shards_max) {
        *out_term = 0;
        return nobody;
    }
    const struct leader *l = &x->leaders[shard.v];
    const struct member *m = member_find(x, l->node);
    *out_term = l->term;
    if (m == NULL && l->node.v <= x->highest.v) { /* removed long ago */
        return nobody;
    }
    if (m != NULL && (m->row.removed || m->lost || (m->now.down && !m->now.reached))) {
        return nobody;
    }
    return l->node;
}
