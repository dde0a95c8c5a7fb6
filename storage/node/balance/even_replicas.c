#include "storage/node/balance/even_replicas.h"

#include "proto/base/plant.h"

#define FILL_APART_MAX 0.10 /* more is told as an obstacle */
#define NEGLIGIBLE 32       /* a shard that is so many times smaller than the usual one of its node moves no fill */

/* How large a difference must be. */
struct limits {
    double fill_part;  /* of the tolerance, beyond which replicas move for fill */
    double count_part; /* of the tolerance, within which they move for count */
    double size;       /* a shard is taken to be so many times as large as it is */
    double replica;    /* and to count as so many replicas */
};

static const struct limits to_start = {.fill_part = 1, .count_part = 0.3, .size = 1.3, .replica = 1.3};
static const struct limits to_go_on = {.fill_part = 0.6, .count_part = 0.6, .size = 1.05, .replica = 1.05};

struct even_replicas_search {
    struct model *m;
    const struct limits *limits;
    double replicas_a_share;
    size_t n;
    struct model_node **order; /* the nodes that take replicas, the emptiest first */
    bool *given_up;            /* by node: none can give it a replica */
};

/* A pair of nodes, and the size of shard that would suit them best. */
struct pair {
    struct model_node *from;
    struct model_node *to;
    double bytes;
};

struct measure {
    Pb__MoveReason reason;
    double (*of)(const struct model_node *n);
    bool (*apart)(const struct even_replicas_search *x, const struct pair *p);
    /* False: no shard is worth a look. */
    bool (*prepare)(const struct even_replicas_search *x, struct pair *p);
    /* 1: the shard is the right one; more: it is less so; 0: it must not move. */
    double (*mismatch)(const struct even_replicas_search *x, const struct pair *p, const struct model_shard *s);
};

static double cost_change(const struct even_replicas_search *x, const struct pair *p, double bytes, double part)
{
    return (model_cost(x->m, p->from, -bytes, part) - model_cost(x->m, p->from, 0, part)) +
           (model_cost(x->m, p->to, bytes, part) - model_cost(x->m, p->to, 0, part));
}

/* --- by fill --- */

static double fill_of(const struct model_node *n)
{
    return n->bytes / n->capacity;
}

static bool fill_apart(const struct even_replicas_search *x, const struct pair *p)
{
    const double above = fill_of(p->from) - x->m->mean_fill;
    const double below = x->m->mean_fill - fill_of(p->to);
    const double of_from = x->limits->fill_part * model_tolerance(x->m, p->from);
    const double of_to = x->limits->fill_part * model_tolerance(x->m, p->to);
    return (above > of_from || below > of_to) && above + below > of_from && above + below > of_to;
}

/* The bytes that would make the two equally full. */
static double levelling_bytes(const struct pair *p)
{
    return (fill_of(p->from) - fill_of(p->to)) / (1 / p->from->capacity + 1 / p->to->capacity);
}

/* A node should reach its share of the bytes and its share of the replicas together, so that it can lead its share. */
static bool fill_prepare(const struct even_replicas_search *x, struct pair *p)
{
    const double lacking_bytes = x->m->mean_fill * p->to->capacity - p->to->bytes;
    const double lacking = x->replicas_a_share * p->to->share - p->to->count;
    const double each = lacking_bytes / model_max(lacking, 1);
    p->bytes = levelling_bytes(p);
    if (each > 0 && each < p->bytes) {
        p->bytes = each;
    }
    return p->from->count > 0;
}

static double fill_mismatch(const struct even_replicas_search *x, const struct pair *p, const struct model_shard *s)
{
    if (planted(PLANT_BALANCE_SWINGS)) {
        return s->bytes > 0;
    }
    if (s->bytes * NEGLIGIBLE * p->from->count <= p->from->bytes ||
        s->bytes * x->limits->size >= 2 * levelling_bytes(p) ||
        cost_change(x, p, s->bytes, x->limits->fill_part) >= 0) {
        return 0;
    }
    return model_max(s->bytes / p->bytes, p->bytes / s->bytes);
}

static const struct measure by_fill = {PB__MOVE_REASON__MOVE_FILL, fill_of, fill_apart, fill_prepare, fill_mismatch};

/* --- by count --- */

static double count_of(const struct model_node *n)
{
    return n->count / n->share;
}

static bool count_apart(const struct even_replicas_search *x, const struct pair *p)
{
    const double half = x->limits->replica / 2;
    return (p->from->count - half) / p->from->share > (p->to->count + half) / p->to->share;
}

static bool count_prepare(const struct even_replicas_search *x, struct pair *p)
{
    (void)x;
    return p->from->small > 0;
}

static double count_mismatch(const struct even_replicas_search *x, const struct pair *p, const struct model_shard *s)
{
    return s->bytes <= MODEL_SMALL_BYTES && cost_change(x, p, s->bytes, x->limits->count_part) <= 0 &&
           cost_change(x, p, s->bytes * x->limits->size, x->limits->count_part) <= 0;
}

static const struct measure by_count = {PB__MOVE_REASON__MOVE_COUNT, count_of, count_apart, count_prepare,
                                        count_mismatch};

/* --- the search --- */

static bool even_replicas_may_move(const struct model_replica *r, const struct model_node *to)
{
    struct model_shard *s = r->shard;
    return s->whole && model_place(s, to->at->id.v) == NULL && !model_is_pinned(r) &&
           model_overlap(s, r, to) <= model_overlap(s, r, r->node) && model_has_room(to, s);
}

/* Shards that can begin now are preferred. NULL: none may move. */
static struct model_replica *replica_find(const struct even_replicas_search *x, const struct measure *by,
                                          const struct pair *p)
{
    struct model_replica *best = NULL;
    double least = 0;
    for (struct model_replica *r = p->from->replicas; r != NULL; r = r->next) {
        const struct model_shard *s = r->shard;
        const double penalty = (1 + 3 * (s->moving || s->waits)) * (1 + 0.2 * model_draw(s, p->to));
        if ((best != NULL && penalty >= least) || !even_replicas_may_move(r, p->to)) {
            continue;
        }
        const double mismatch = by->mismatch(x, p, s) * penalty * (1 + 0.5 * !model_may_start(x->m, s, p->to));
        if (mismatch > 0 && (best == NULL || mismatch < least)) {
            best = r;
            least = mismatch;
        }
    }
    return best;
}

/* By insertion: after a move only two nodes are out of place. */
static void order_sort(struct even_replicas_search *x, const struct measure *by)
{
    for (size_t i = 1; i < x->n; i++) {
        struct model_node *n = x->order[i];
        size_t at = i;
        for (; at > 0 && by->of(x->order[at - 1]) > by->of(n); at--) {
            x->order[at] = x->order[at - 1];
        }
        x->order[at] = n;
    }
}

/* From the fullest node that has one to give. */
static struct model_replica *source_find(const struct even_replicas_search *x, const struct measure *by, size_t to)
{
    struct model_replica *r = NULL;
    for (size_t from = x->n - 1; from > to && r == NULL; from--) {
        struct pair p = {.from = x->order[from], .to = x->order[to]};
        if (by->apart(x, &p) && by->prepare(x, &p)) {
            r = replica_find(x, by, &p);
        }
    }
    return r;
}

/* A move to the emptiest node that can get one. NULL: there is none. */
static struct model_replica *move_find(struct even_replicas_search *x, const struct measure *by,
                                       struct model_node **out_to)
{
    order_sort(x, by);
    for (size_t to = 0; to < x->n; to++) {
        bool *given_up = &x->given_up[x->order[to] - x->m->nodes];
        if (*given_up) {
            continue;
        }
        struct model_replica *r = source_find(x, by, to);
        if (r != NULL) {
            *out_to = x->order[to];
            return r;
        }
        *given_up = true;
    }
    return NULL;
}

static void search_restart(struct even_replicas_search *x, const struct limits *limits)
{
    x->limits = limits;
    memset(x->given_up, 0, x->m->n_nodes * sizeof(x->given_up[0]));
}

static bool is_uneven(struct even_replicas_search *x, const struct measure *by)
{
    struct model_node *to;
    search_restart(x, &to_start);
    return move_find(x, by, &to) != NULL;
}

static void moves_make(struct even_replicas_search *x, const struct measure *by)
{
    struct model_replica *r;
    struct model_node *to;
    search_restart(x, &to_go_on);
    while (x->m->n_moves < MODEL_MOVES_MAX && (r = move_find(x, by, &to)) != NULL) {
        model_move(x->m, r, to, by->reason);
    }
}

static enum err search_init(struct even_replicas_search *x, struct model *m)
{
    double shares = 0;
    double replicas = 0;
    *x = (struct even_replicas_search){.m = m};
    x->order = arena_calloc(m->arena, m->n_nodes, sizeof(*x->order));
    x->given_up = arena_calloc(m->arena, m->n_nodes, sizeof(*x->given_up));
    if (x->order == NULL || x->given_up == NULL) {
        return ERR_NOMEM;
    }
    for (; x->n < m->n_eligible; x->n++) {
        x->order[x->n] = m->eligible[x->n];
        shares += m->eligible[x->n]->share;
        replicas += m->eligible[x->n]->count;
    }
    x->replicas_a_share = replicas / shares;
    return OK;
}

static void even_replicas_obstacle_add(struct even_replicas_search *x)
{
    order_sort(x, &by_fill);
    const struct model_node *fullest = x->order[x->n - 1];
    if (fill_of(fullest) - fill_of(x->order[0]) > FILL_APART_MAX) {
        model_obstacle(x->m, PB__OBSTACLE__OBSTACLE_FILL, fullest->at->id.v, 0);
    }
}

enum err even_replicas(struct model *m, bool *io_active)
{
    const size_t repairs = m->n_moves;
    struct even_replicas_search x;
    if (m->n_eligible < 2) {
        return OK;
    }
    TRY(search_init(&x, m));
    if (*io_active || is_uneven(&x, &by_fill) || is_uneven(&x, &by_count)) {
        moves_make(&x, &by_fill);
        if (!m->waits) {
            moves_make(&x, &by_count);
        }
        *io_active = m->n_moves > repairs || m->copying || m->waits;
    }
    if (m->n_moves == 0 && !m->copying) {
        even_replicas_obstacle_add(&x);
    }
    return OK;
}
