#include "storage/node/balance/even_load.h"

#include "storage/node/balance/load_stats.h"

#define OVERLOAD 1.25                                /* of the mean */
#define OVERLOAD_MIN 10.0                            /* requests a second on top of that */
#define TIMEOUT_MS (3 * LOAD_STATS_WINDOW_MS + 5000) /* for so long; a burst is over by then */
#define REST_MS 3600000                              /* of a shard that has moved for load */
#define GAIN_MIN 0.05                                /* of the node's load */
#define HOP_COST 0.01                                /* requests a second: of equal chains the shorter one wins */
#define PASSES 4
#define SEARCHES_MAX 16 /* a round */

/* How a node can give a shard that leads back to the overloaded node. */
struct hop {
    struct model_shard *shard; /* NULL: it cannot */
    struct model_node *to;
    double cost; /* of the whole chain */
};

struct even_load_search {
    struct model *m;
    struct model_node *source;
    struct hop *hops; /* by node */
};

static struct hop *hop_of(const struct even_load_search *x, const struct model_node *n)
{
    return &x->hops[n - x->m->nodes];
}

static bool may_move(const struct model *m, const struct model_shard *s, const struct model_node *to)
{
    const uint64_t moved_ms = s->row.load_moved_ms;
    const uint64_t now_ms = m->in->wall_ms;
    const bool rests = moved_ms != 0 && moved_ms + REST_MS > now_ms && now_ms + REST_MS > moved_ms;
    return s->leader != NULL && s->leader != to && !s->moving && !rests && !to->at->ailing;
}

static void hop_improve(struct even_load_search *x, struct model_shard *s, struct model_node *to)
{
    if (!may_move(x->m, s, to) || s->leader == x->source || (to != x->source && hop_of(x, to)->shard == NULL)) {
        return;
    }
    struct hop *hop = hop_of(x, s->leader);
    const double cost = hop_of(x, to)->cost + s->load->average + HOP_COST;
    if (hop->shard == NULL || cost < hop->cost) {
        *hop = (struct hop){s, to, cost};
    }
}

/* Bellman-Ford, cut short: the chains back to the source that carry least load. */
static void hops_find(struct even_load_search *x)
{
    const struct model *m = x->m;
    memset(x->hops, 0, m->n_nodes * sizeof(x->hops[0]));
    for (int pass = 0; pass < PASSES; pass++) {
        for (struct model_shard *s = m->shards + 1; s < m->shards + m->in->n_shards; s++) {
            for (size_t i = 0; i < s->n_electable; i++) {
                hop_improve(x, s, s->electable[i]);
            }
        }
    }
}

/* Of the loads in a circle of nodes. */
struct effect {
    double peak;
    double gain; /* by how much the sum of their squares falls */
};

static void effect_add(struct effect *e, const struct model_node *n, double gets, double gives)
{
    const double load = n->average + gets - gives;
    e->peak = model_max(e->peak, load);
    e->gain += n->average * n->average - load * load;
}

/* If `to` got the shard. */
static struct effect effect_of(const struct even_load_search *x, const struct model_shard *s,
                               const struct model_node *to)
{
    struct effect e = {0, 0};
    double gets = s->load->average;
    for (const struct model_node *n = to; n != x->source; n = hop_of(x, n)->to) {
        const double gives = hop_of(x, n)->shard->load->average;
        effect_add(&e, n, gets, gives);
        gets = gives;
    }
    effect_add(&e, x->source, gets, s->load->average);
    return e;
}

static void even_load_hand_over(struct model *m, struct model_shard *s, struct model_node *to)
{
    if (model_change(m, s)) {
        model_lead(s, to);
        s->row.load_moved_ms = m->in->wall_ms;
        m->evens = true;
    }
}

/* False: no exchange helps. */
static bool exchange(struct even_load_search *x)
{
    struct model_shard *best = NULL;
    struct model_node *best_to = NULL;
    double most = 0;
    hops_find(x);
    for (struct model_shard *s = x->source->led; s != NULL; s = s->next_led) {
        for (size_t i = 0; i < s->n_electable; i++) {
            struct model_node *to = s->electable[i];
            if (!may_move(x->m, s, to) || hop_of(x, to)->shard == NULL) {
                continue;
            }
            const struct effect e = effect_of(x, s, to);
            if (e.peak < (1 - GAIN_MIN) * x->source->average && e.gain > most) {
                most = e.gain;
                best = s;
                best_to = to;
            }
        }
    }
    if (best == NULL) {
        return false;
    }
    even_load_hand_over(x->m, best, best_to);
    for (const struct model_node *n = best_to; n != x->source; n = hop_of(x, n)->to) {
        even_load_hand_over(x->m, hop_of(x, n)->shard, hop_of(x, n)->to);
    }
    return true;
}

struct mean {
    double recent;
    double average;
};

static bool is_overloaded(const struct model_node *n, const struct mean *mean)
{
    return n->recent > OVERLOAD * mean->recent + OVERLOAD_MIN && n->average > OVERLOAD * mean->average;
}

/* Whether the node has been overloaded for long enough. */
static bool overload_watch(const struct model *m, const struct model_node *n, const struct mean *mean)
{
    if (!is_overloaded(n, mean)) {
        n->load->overloaded_ms = 0;
        return false;
    }
    if (n->load->overloaded_ms == 0) {
        n->load->overloaded_ms = m->in->now_ms;
    }
    return m->in->now_ms - n->load->overloaded_ms >= TIMEOUT_MS;
}

enum err even_load(struct model *m)
{
    struct even_load_search x = {.m = m, .hops = arena_calloc(m->arena, m->n_nodes, sizeof(*x.hops))};
    struct mean mean = {0, 0};
    unsigned searches = 0;
    TRY_ALLOC(x.hops);
    for (size_t i = 0; i < m->n_eligible; i++) {
        mean.recent += m->eligible[i]->recent / (double)m->n_eligible;
        mean.average += m->eligible[i]->average / (double)m->n_eligible;
    }
    /* Another node begins each time, so that hopeless ones do not use up the searches for good. */
    for (size_t i = 0; i < m->n_eligible; i++) {
        x.source = m->eligible[(i + m->in->now_ms) % m->n_eligible];
        bool due = overload_watch(m, x.source, &mean);
        while (due && searches++ < SEARCHES_MAX) {
            if (!exchange(&x)) {
                model_obstacle(m, PB__OBSTACLE__OBSTACLE_LOAD, x.source->at->id.v, 0);
                break;
            }
            due = is_overloaded(x.source, &mean);
        }
    }
    return OK;
}
