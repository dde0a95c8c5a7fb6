#include "storage/node/balance/even_leaders.h"

#include "proto/base/minmax.h"

#define OFF_MAX 0.25 /* of the mean; more is told as an obstacle */

/* --- shards without a leader --- */

/* The one that leads now, or else the one that leads least. */
static struct model_node *leader_choose(const struct model_shard *s)
{
    struct model_node *best = s->electable[0];
    for (size_t i = 0; i < s->n_electable; i++) {
        if (s->electable[i]->at->id.v == s->load->leader.v) {
            return s->electable[i];
        }
        if (s->electable[i]->weight < best->weight) {
            best = s->electable[i];
        }
    }
    return best;
}

/* Where all nodes have all shards, taking them in turn is even at once. */
void even_leaders_fill(struct model *m)
{
    for (struct model_shard *s = m->shards + 1; s < m->shards + m->in->n_shards; s++) {
        if (s->n_electable == 0) {
            continue;
        }
        if (s->grown && s->n_electable == m->n_eligible && !m->in->stopped) {
            model_lead(s, s->electable[s->id % s->n_electable]);
        } else if (s->leader == NULL && model_change(m, s)) {
            model_lead(s, leader_choose(s));
        }
    }
}

/* --- evening out ---
 * A node can hand a shard only to a node that has a replica of it. So a surplus may have to travel along a chain, in
 * which each node takes one shard and gives another. A search by breadth finds the shortest one. */

struct visit {
    struct model_node *from; /* NULL: not reached */
    bool done;               /* all that it reaches lead about as much as it does */
};

struct search {
    struct model *m;
    double mean;
    struct visit *visits; /* by node */
    struct model_node **queue;
    size_t n_queued;
};

static struct visit *visit_of(const struct search *x, const struct model_node *n)
{
    return &x->visits[n - x->m->nodes];
}

static void neighbours_queue(struct search *x, struct model_node *n)
{
    for (const struct model_shard *s = n->led; s != NULL; s = s->next_led) {
        for (size_t i = 0; i < s->n_electable; i++) {
            struct visit *v = visit_of(x, s->electable[i]);
            if (v->from == NULL && !v->done) {
                v->from = n;
                x->queue[x->n_queued++] = s->electable[i];
            }
        }
    }
}

/* The node that leads least among those reached. The search ends at the first that leads clearly too little. */
static struct model_node *lightest_reach(struct search *x, struct model_node *source)
{
    struct model_node *best = source;
    for (size_t i = 0; i < x->n_queued; i++) {
        visit_of(x, x->queue[i])->from = NULL;
    }
    x->queue[0] = visit_of(x, source)->from = source;
    x->n_queued = 1;
    for (size_t next = 0, seen = 0; next < x->n_queued; next++) {
        neighbours_queue(x, x->queue[next]);
        for (; seen < x->n_queued; seen++) {
            if (x->queue[seen]->weight < best->weight) {
                best = x->queue[seen];
            }
        }
        if (best->weight + MODEL_LEADER_WEIGHT <= x->mean && best->weight + MODEL_LEADER_WEIGHT < source->weight) {
            break;
        }
    }
    return best;
}

/* Lower: the better one to hand over. It costs nothing if `to` leads it already, and a quiet one moves least load. */
static double weight_on(const struct model_shard *s, const struct model_node *to)
{
    if (s->load->leader.v == model_id(to)) {
        return -1;
    }
    return s->load->average + 1e-3 * !s->changed;
}

static void hand_over(struct model *m, const struct model_node *from, struct model_node *to)
{
    struct model_shard *best = NULL;
    for (struct model_shard *s = from->led; s != NULL; s = s->next_led) {
        for (size_t i = 0; i < s->n_electable; i++) {
            if (s->electable[i] == to && (best == NULL || weight_on(s, to) < weight_on(best, to))) {
                best = s;
            }
        }
    }
    if (best != NULL && model_change(m, best)) {
        model_lead(best, to);
        m->evens = true;
    }
}

/* Of the nodes that may still give a shard; NULL: the leaders are as even as can be. */
static struct model_node *heaviest_find(const struct search *x)
{
    struct model_node *heaviest = NULL;
    uint32_t least = UINT32_MAX;
    for (size_t i = 0; i < x->m->n_eligible; i++) {
        struct model_node *n = x->m->eligible[i];
        if (visit_of(x, n)->done) {
            continue;
        }
        least = u32_min(least, n->weight);
        if (heaviest == NULL || n->weight > heaviest->weight) {
            heaviest = n;
        }
    }
    if (heaviest == NULL || heaviest->weight <= least + MODEL_LEADER_WEIGHT) {
        return NULL;
    }
    return heaviest;
}

static void surplus_pass_on(struct search *x, struct model_node *source)
{
    struct model_node *n = lightest_reach(x, source);
    if (n->weight + MODEL_LEADER_WEIGHT >= source->weight) {
        for (size_t i = 0; i < x->n_queued; i++) {
            visit_of(x, x->queue[i])->done = true;
        }
        return;
    }
    for (; n != source; n = visit_of(x, n)->from) {
        hand_over(x->m, visit_of(x, n)->from, n);
    }
}

static void obstacle_add(struct model *m, double mean)
{
    for (const struct model_node *n = m->nodes; n < m->nodes + m->n_nodes; n++) {
        const double off = model_max(n->weight - mean, mean - n->weight);
        if (n->takes && off > OFF_MAX * mean && off > MODEL_LEADER_WEIGHT) {
            model_obstacle(m, PB__OBSTACLE__OBSTACLE_LEADERS, n->at->id.v, 0);
            return;
        }
    }
}

enum err even_leaders(struct model *m)
{
    struct search x = {.m = m};
    struct model_node *source;
    x.visits = arena_calloc(m->arena, m->n_nodes, sizeof(*x.visits));
    x.queue = arena_calloc(m->arena, m->n_nodes, sizeof(*x.queue));
    if (x.visits == NULL || x.queue == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < m->n_eligible; i++) {
        x.mean += (double)m->eligible[i]->weight / (double)m->n_eligible;
    }
    while (m->n_changed < MODEL_ROWS_MAX && (source = heaviest_find(&x)) != NULL) {
        surplus_pass_on(&x, source);
    }
    if (m->complete && m->n_changed == 0 && m->n_moves == 0) {
        obstacle_add(m, x.mean);
    }
    return OK;
}
