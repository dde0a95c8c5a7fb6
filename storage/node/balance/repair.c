#include "storage/node/balance/repair.h"

#include "proto/base/minmax.h"

/* Criteria, the weightiest first. Less is better. */
#define RANK_N 7
struct rank {
    double by[RANK_N];
};

static bool rank_less(const struct rank *a, const struct rank *b)
{
    size_t i = 0;
    while (i < RANK_N - 1 && !(a->by[i] < b->by[i]) && !(a->by[i] > b->by[i])) {
        i++;
    }
    return a->by[i] < b->by[i];
}

/* How full a node is with (1) or without (-1) a further replica: by count for a small shard, else by bytes. The
 * directory keeps to the oldest nodes. */
static double fullness(const struct model_shard *s, const struct model_node *n, int by)
{
    if (s->id == 0) {
        return (double)n->at->id.v;
    }
    if (s->bytes <= MODEL_SMALL_BYTES) {
        return (n->count + by * 0.5) / n->share;
    }
    return (n->bytes + by * 0.5 * s->bytes) / n->capacity;
}

static double repair_cost_change(const struct model *m, const struct model_shard *s, const struct model_node *n, int by)
{
    if (s->id == 0) {
        return 0;
    }
    return model_cost(m, n, by * s->bytes, 0.5) - model_cost(m, n, 0, 0.5);
}

/* --- where a replica goes --- */

/* A node that so many splits write to gets another new shard only when the other nodes have as many. Otherwise the
 * emptiest node would receive the mail of all the cluster's splits at once. */
#define FILLING_STEP 8

struct choice {
    struct model_node *node; /* NULL: there is none */
    size_t overlap;
    size_t full_node_overlap; /* the least of a node that was left out for want of room; SIZE_MAX: none was */
};

static struct rank rank_arrival(const struct model *m, const struct model_shard *s, const struct model_node *n,
                                size_t overlap)
{
    const uint32_t busy = n->filling / FILLING_STEP;
    return (struct rank){{(double)overlap, !n->ready, busy, !model_holds(s, n->at->id.v),
                          repair_cost_change(m, s, n, 1), fullness(s, n, 1), model_draw(s, n)}};
}

/* A node that is not ready is chosen if it alone spreads the shard best. The shard then waits for it, and is not copied
 * twice. */
static struct choice choose(const struct model *m, const struct model_replica *r, bool ready_only)
{
    struct choice best = {NULL, SIZE_MAX, SIZE_MAX};
    struct rank best_rank = {{0}};
    for (struct model_node *n = m->nodes; n < m->nodes + m->n_nodes; n++) {
        if (!n->takes || (ready_only && !n->ready) || model_place(r->shard, n->at->id.v) != NULL) {
            continue;
        }
        const size_t overlap = model_overlap(r->shard, r, n);
        if (n->load != NULL && !model_has_room(n, r->shard)) {
            best.full_node_overlap = size_min(overlap, best.full_node_overlap);
        } else if (overlap <= best.overlap) {
            const struct rank rank = rank_arrival(m, r->shard, n, overlap);
            if (best.node == NULL || rank_less(&rank, &best_rank)) {
                best.node = n;
                best.overlap = overlap;
                best_rank = rank;
            }
        }
    }
    return best;
}

/* Gives the place to the best node that overlaps less than this. False: there is none now. */
static bool place_fill(struct model *m, struct model_replica *r, size_t overlap_limit, Pb__MoveReason reason)
{
    if (m->n_moves == MODEL_MOVES_MAX) {
        m->waits = true;
        return false;
    }
    const struct choice c = choose(m, r, false);
    if (c.overlap < overlap_limit && c.node->ready) {
        model_move(m, r, c.node, reason);
        return true;
    }
    if (c.overlap >= overlap_limit && c.full_node_overlap < overlap_limit) {
        model_obstacle(m, PB__OBSTACLE__OBSTACLE_NO_ROOM, 0, r->shard->id);
    }
    return false;
}

/* --- which replica goes --- */

/* Why a replica cannot stay; MOVE_ADOPTED: it can. A copy is given up when its node has filled up meanwhile. */
static Pb__MoveReason fault_of(const struct model_replica *r)
{
    const struct model_node *n = r->node;
    if (n == NULL) {
        return PB__MOVE_REASON__MOVE_REMOVED;
    }
    if (n->at->draining) {
        return PB__MOVE_REASON__MOVE_DRAINING;
    }
    if (n->at->away) {
        return PB__MOVE_REASON__MOVE_AWAY;
    }
    const bool full = n->load != NULL && n->load->free_bytes < n->load->reserve_bytes;
    if (full && !model_holds(r->shard, r->id) && !model_is_pinned(r)) {
        return PB__MOVE_REASON__MOVE_REPLICAS;
    }
    return PB__MOVE_REASON__MOVE_ADOPTED;
}

static struct rank rank_departure(const struct model *m, const struct model_replica *r)
{
    const struct model_shard *s = r->shard;
    const struct model_node *n = r->node;
    if (n == NULL) {
        return (struct rank){{-3}};
    }
    if (!n->takes) {
        return (struct rank){{-1 - n->at->draining}};
    }
    return (struct rank){{model_is_pinned(r), -(double)model_overlap(s, r, n), n->at->up && model_holds(s, r->id),
                          repair_cost_change(m, s, n, -1), -fullness(s, n, -1), model_draw(s, n)}};
}

static struct model_replica *least_needed(const struct model *m, struct model_shard *s)
{
    struct model_replica *best = NULL;
    struct rank best_rank = {{0}};
    for (struct model_replica *r = s->places; r < s->places + DIR_REPLICAS_MAX; r++) {
        if (r->id == 0) {
            continue;
        }
        const struct rank rank = rank_departure(m, r);
        if (best == NULL || rank_less(&rank, &best_rank)) {
            best = r;
            best_rank = rank;
        }
    }
    return best;
}

/* --- the steps --- */

/* A node that a shard is pinned to. A pinned leader may have lost its replica while it was away or draining. */
static void pinned_enter(struct model *m, struct model_shard *s, uint64_t id)
{
    struct model_node *n = model_node(m, id);
    if (n == NULL || !n->takes || model_place(s, id) != NULL || m->n_moves == MODEL_MOVES_MAX) {
        return;
    }
    if (s->pin->n > 0 || (n->ready && model_has_room(n, s))) {
        model_move(m, s->n < s->target ? model_place(s, 0) : least_needed(m, s), n, PB__MOVE_REASON__MOVE_PINNED);
    }
}

static void pins_follow(struct model *m, struct model_shard *s)
{
    for (size_t i = 0; i < s->pin->n; i++) {
        pinned_enter(m, s, s->pin->nodes[i]);
    }
    if (s->pin->n == 0 && s->pin->leader != 0) {
        pinned_enter(m, s, s->pin->leader);
    }
}

static void surplus_drop(struct model *m, struct model_shard *s)
{
    while (s->n > s->target && m->n_moves < MODEL_MOVES_MAX) {
        struct model_replica *r = least_needed(m, s);
        const Pb__MoveReason fault = fault_of(r);
        model_move(m, r, NULL, fault == PB__MOVE_REASON__MOVE_ADOPTED ? PB__MOVE_REASON__MOVE_REPLICAS : fault);
    }
}

/* False: some replica is still to be replaced or added. */
static bool lacking_fill(struct model *m, struct model_shard *s)
{
    bool whole = true;
    for (struct model_replica *r = s->places; r < s->places + DIR_REPLICAS_MAX; r++) {
        if (r->id != 0 && fault_of(r) != PB__MOVE_REASON__MOVE_ADOPTED) {
            whole = place_fill(m, r, SIZE_MAX, fault_of(r)) && whole;
        }
    }
    while (s->n < s->target) {
        if (!place_fill(m, model_place(s, 0), SIZE_MAX, PB__MOVE_REASON__MOVE_REPLICAS)) {
            return false;
        }
    }
    return whole;
}

static size_t overlap_sum(const struct model_shard *s)
{
    size_t twice = 0;
    for (const struct model_replica *r = s->places; r < s->places + DIR_REPLICAS_MAX; r++) {
        if (r->node != NULL) {
            twice += model_overlap(s, r, r->node);
        }
    }
    return twice / 2;
}

static void spread(struct model *m, struct model_shard *s, const size_t *least_overlap)
{
    bool moved = true;
    while (moved && overlap_sum(s) > least_overlap[s->n]) {
        struct model_replica *r = least_needed(m, s);
        moved = !model_is_pinned(r) && place_fill(m, r, model_overlap(s, r, r->node), PB__MOVE_REASON__MOVE_SPREAD);
    }
}

/* The overlap that a shard cannot avoid, by its number of replicas. Most shards have no more, and need no search. */
static void least_overlap_find(const struct model *m, size_t out[DIR_REPLICAS_MAX + 1])
{
    struct model_shard trial = {.id = 0};
    out[0] = 0;
    for (size_t k = 0; k < DIR_REPLICAS_MAX; k++) {
        struct model_replica *r = &trial.places[k];
        size_t least = 0;
        for (struct model_node *n = m->nodes; n < m->nodes + m->n_nodes; n++) {
            const bool is_free = n->takes && model_place(&trial, n->at->id.v) == NULL;
            if (is_free && (r->node == NULL || model_overlap(&trial, r, n) < least)) {
                least = model_overlap(&trial, r, n);
                r->node = n;
                r->id = n->at->id.v;
            }
        }
        out[k + 1] = out[k] + least;
    }
}

static bool is_known(const struct model_shard *s)
{
    return s->row.n > 0 && s->target > 0 && s->load->leader.v != 0;
}

/* Shards that lack a replica are served before those that are only badly spread. */
void repair_shards(struct model *m)
{
    size_t least_overlap[DIR_REPLICAS_MAX + 1];
    least_overlap_find(m, least_overlap);
    for (struct model_shard *s = m->shards; s < m->shards + m->in->n_shards; s++) {
        if (is_known(s)) {
            pins_follow(m, s);
            surplus_drop(m, s);
            s->whole = lacking_fill(m, s);
        }
    }
    for (struct model_shard *s = m->shards; s < m->shards + m->in->n_shards; s++) {
        if (s->whole) {
            spread(m, s, least_overlap);
        }
    }
}

void repair_place_new(struct model *m, struct model_shard *s)
{
    const size_t target = placement_target(&m->in->table, s->pin);
    while (s->n < target) {
        struct model_replica *r = model_place(s, 0);
        struct model_node *n = choose(m, r, true).node;
        if (n == NULL) {
            return;
        }
        model_put(r, n);
    }
}
