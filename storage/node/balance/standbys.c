#include "storage/node/balance/standbys.h"

#include "proto/base/minmax.h"

/* The directory's nodes, then its standbys. */
struct holders {
    struct model_node *at[DIR_DIRECTORY_REPLICAS_MAX + 2 * DIR_REPLICAS_MAX];
    size_t first_standby;
    size_t n;
};

static bool holders_have(const struct holders *h, const struct model_node *n)
{
    for (size_t i = 0; i < h->n; i++) {
        if (h->at[i] == n) {
            return true;
        }
    }
    return false;
}

static void holders_add(const struct model *m, struct holders *h, const uint64_t *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct model_node *n = model_node(m, ids[i]);
        if (n != NULL && !holders_have(h, n)) {
            h->at[h->n++] = n;
        }
    }
}

/* Higher: the node does less for the directory. */
static size_t penalty(const struct holders *h, const struct model_node *n)
{
    size_t sum = n->takes ? 0 : SIZE_MAX / 2;
    for (size_t i = 0; i < h->n; i++) {
        if (h->at[i] != n) {
            sum += placement_overlap(h->at[i]->at, n->at);
        }
    }
    return sum;
}

/* Of equals the newest goes. */
static struct model_node *worst_remove(struct holders *h)
{
    size_t worst = h->first_standby;
    for (size_t i = worst + 1; i < h->n; i++) {
        const size_t of_this = penalty(h, h->at[i]);
        const size_t of_worst = penalty(h, h->at[worst]);
        if (of_this > of_worst || (of_this == of_worst && h->at[i] > h->at[worst])) {
            worst = i;
        }
    }
    struct model_node *n = h->at[worst];
    for (h->n--; worst < h->n; worst++) {
        h->at[worst] = h->at[worst + 1];
    }
    return n;
}

/* Of equals the oldest comes. NULL: there is none. */
static struct model_node *best_find(const struct model *m, const struct holders *h)
{
    struct model_node *best = NULL;
    size_t least = SIZE_MAX;
    for (struct model_node *n = m->nodes; n < m->nodes + m->n_nodes; n++) {
        if (n->takes && !holders_have(h, n) && (n->load == NULL || model_has_room(n, &m->shards[0])) &&
            penalty(h, n) < least) {
            best = n;
            least = penalty(h, n);
        }
    }
    return best;
}

static bool worst_replace(const struct model *m, struct holders *h)
{
    struct holders next = *h;
    const struct model_node *worst = worst_remove(&next);
    struct model_node *best = best_find(m, &next);
    if (best == NULL || penalty(&next, best) >= penalty(&next, worst)) {
        return false;
    }
    next.at[next.n++] = best;
    *h = next;
    return true;
}

static void holders_adjust(const struct model *m, struct holders *h, size_t standbys)
{
    struct model_node *n;
    bool improves = true;
    while (h->n > h->first_standby + standbys) {
        (void)worst_remove(h);
    }
    while (h->n < h->first_standby + standbys && (n = best_find(m, h)) != NULL) {
        h->at[h->n++] = n;
    }
    for (size_t i = h->first_standby; i < h->n && improves; i++) {
        improves = worst_replace(m, h);
    }
}

void standbys_choose(struct model *m)
{
    struct model_shard *s = &m->shards[0];
    const struct node_table_plan *before = &m->in->table.plans[0];
    const size_t most = m->in->directory_replicas != 0 ? m->in->directory_replicas : DIR_DIRECTORY_REPLICAS_MAX;
    struct node_table_standbys next = {.n = 0};
    struct holders h = {.n = 0};
    if (s->row.n == 0) {
        return;
    }
    holders_add(m, &h, s->row.nodes, s->row.n);
    h.first_standby = h.n;
    holders_add(m, &h, m->standbys.nodes, m->standbys.n);
    holders_add(m, &h, before->nodes, before->n); /* a former voter has the data */
    holders_adjust(m, &h, u64_minus(most, s->row.n));
    for (size_t i = h.first_standby; i < h.n; i++) {
        next.nodes[next.n++] = h.at[i]->at->id.v;
    }
    const bool same = next.n == m->standbys.n && memcmp(next.nodes, m->standbys.nodes, next.n * sizeof(uint64_t)) == 0;
    if (!same && model_change(m, s)) {
        m->standbys = next;
    }
}
