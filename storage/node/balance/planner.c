#include "storage/node/balance/planner.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/node/balance/even_leaders.h"
#include "storage/node/balance/even_load.h"
#include "storage/node/balance/even_replicas.h"
#include "storage/node/balance/repair.h"
#include "storage/node/balance/standbys.h"

#define ARENA_BYTES ((size_t)64 << 20)
#define LOAD_STATS_WAIT_MS 5000 /* that a new planner, or one with a new member, waits for load statistics */
#define JOINS_MS 2000           /* without a new member before replicas are evened out: nodes often come in numbers */

struct planner {
    struct arena arena; /* the last round's */
    struct round round;
    struct node_id newest; /* member */
    size_t members;
    uint64_t joined_ms; /* when a member was last seen for the first time */
    bool active;        /* even_replicas.h */
    struct loads loads;
};

enum err planner_new(struct planner **out)
{
    struct planner *p = mem_sparse(1, sizeof(*p));
    TRY_ALLOC(p);
    arena_init(&p->arena, ARENA_BYTES);
    *out = p;
    return OK;
}

void planner_free(struct planner *p)
{
    if (p != NULL) {
        arena_fini(&p->arena);
        mem_sparse_free(p);
    }
}

enum err planner_take_stats(struct planner *p, const Pb__ReadLoadReport *load_stats)
{
    return loads_take(&p->loads, load_stats);
}

const struct shard_load *planner_shard(const struct planner *p, struct shard_id shard)
{
    return &p->loads.shards[shard.v];
}

/* --- a round --- */

/* Nodes that are down, and the shards that they have led, may never send statistics. */
static bool expects_stats(const struct planner *p, const struct model *m)
{
    bool all_up = true;
    bool unheard = false;
    for (const struct model_node *n = m->nodes; n < m->nodes + m->n_nodes; n++) {
        all_up = all_up && n->at->up;
        unheard = unheard || (n->at->up && n->load == NULL);
    }
    return m->in->now_ms - p->joined_ms < LOAD_STATS_WAIT_MS && (unheard || (all_up && !m->complete));
}

/* Whether some shard could lie on other nodes. */
static bool has_choice(const struct model *m)
{
    return m->n_eligible > m->in->table.replicas;
}

static enum err replicas_plan(struct planner *p, struct model *m)
{
    if (expects_stats(p, m)) {
        m->waits = true;
        return OK;
    }
    repair_shards(m);
    if (m->in->stopped || !m->complete) {
        return OK;
    }
    if (has_choice(m) && m->in->now_ms - p->joined_ms < JOINS_MS) {
        m->waits = true;
        return OK;
    }
    return even_replicas(m, &p->active);
}

static enum err leaders_plan(struct model *m)
{
    model_leaders_count(m);
    even_leaders_fill(m);
    if (m->in->stopped) {
        return OK;
    }
    TRY(even_leaders(m));
    if (m->complete && m->n_changed == 0) {
        return even_load(m);
    }
    return OK;
}

static enum err moves_plan(struct planner *p, struct model *m)
{
    const struct node_id newest = m->nodes[m->n_nodes - 1].at->id;
    if (newest.v > p->newest.v || m->n_nodes > p->members) {
        p->joined_ms = m->in->now_ms;
    }
    p->newest = newest;
    p->members = m->n_nodes;
    if (m->in->stopped) {
        model_obstacle(m, PB__OBSTACLE__OBSTACLE_STOPPED, 0, 0);
    }
    TRY(replicas_plan(p, m));
    standbys_choose(m);
    return leaders_plan(m);
}

enum err planner_run(struct planner *p, const struct model_input *in, const struct round **out)
{
    struct model m;
    arena_reset(&p->arena);
    loads_age(&p->loads, &in->table, in->n_shards, in->now_ms);
    TRY(model_build(&m, in, &p->loads, 0, &p->arena));
    if (!in->alone) {
        TRY(moves_plan(p, &m));
    }
    TRY(round_finish(&m, &p->round));
    *out = &p->round;
    return OK;
}

/* --- new shards --- */

static void places_take(const struct model *m, struct model_shard *s, const struct node_table_plan *plan)
{
    struct model_node *leader = model_node(m, plan->leader);
    for (size_t i = 0; i < plan->n && i < DIR_REPLICAS_MAX; i++) {
        model_put(&s->places[i], model_node(m, plan->nodes[i]));
    }
    if (leader != NULL) {
        model_lead(s, leader);
    }
}

/* The node that leads least comes first. */
static void places_give(struct model_shard *s, struct node_table_plan *out)
{
    size_t first = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (s->places[i].node->weight < s->places[first].node->weight) {
            first = i;
        }
    }
    model_lead(s, s->places[first].node);
    *out = (struct node_table_plan){.n = s->n, .leader = s->row.leader};
    for (size_t i = 0; i < s->n; i++) {
        out->nodes[i] = s->places[(first + i) % s->n].id;
    }
}

/* A new shard will get its part of the mail, so it counts as that large. */
static double bytes_to_expect(const struct model *m, size_t extra)
{
    double bytes = 0;
    for (uint32_t i = 1; i < m->in->n_shards; i++) {
        bytes += m->shards[i].bytes;
    }
    return bytes / (double)(m->in->n_shards + extra);
}

/* A shard that several splits write to counts for each of them. */
static void filling_count(const struct dir_growth *growth, const struct model_shard *s, size_t id)
{
    for (uint32_t i = 0; i < growth->n_splits; i++) {
        for (size_t k = 0; growth->splits[i].to.v == id && k < DIR_REPLICAS_MAX; k++) {
            if (s->places[k].node != NULL) {
                s->places[k].node->filling++;
            }
        }
    }
}

enum err planner_place_new(struct planner *p, const struct model_input *in, const struct dir_growth *growth,
                           size_t n_new, struct node_table_plan *io, size_t n_founding)
{
    struct model m;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(model_build(&m, in, &p->loads, (uint32_t)(n_founding + n_new), &arena));
    model_leaders_count(&m);
    const double bytes = bytes_to_expect(&m, n_founding + n_new);
    for (size_t i = 1; i < in->n_shards; i++) {
        filling_count(growth, &m.shards[i], i);
    }
    for (size_t i = 0; i < n_founding + n_new; i++) {
        struct model_shard *s = &m.shards[in->n_shards + i];
        s->bytes = bytes;
        if (i < n_founding) {
            places_take(&m, s, &io[i]);
        } else {
            repair_place_new(&m, s);
            places_give(s, &io[i]);
        }
        filling_count(growth, s, in->n_shards + i);
    }
    return OK;
}
