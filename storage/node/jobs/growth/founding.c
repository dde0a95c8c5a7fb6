#include "storage/node/jobs/growth/founding.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/balancer/balancer.h"
#include "storage/node/jobs/propose_wait.h"

METRIC_GAUGE(metric_adding, "pillarbox_shards_adding",
             "Number of newly added shards that are not serving yet. Reported by the directory shard's leader.");

static const struct shard_id directory = {0};

/* An OpShardFound with all that it points to. */
struct found_op {
    size_t n;
    struct dir_founding values[DIR_FOUNDING_MAX];
    Pb__Founding groups[DIR_FOUNDING_MAX];
    Pb__Founding *list[DIR_FOUNDING_MAX];
};

static void op_add(struct found_op *op, uint32_t shard, struct dir_founding f)
{
    Pb__Founding *m = op->list[op->n] = &op->groups[op->n];
    op->values[op->n] = f;
    pb__founding__init(m);
    m->shard = shard;
    m->n_voters = f.n_voters;
    m->voters = op->values[op->n++].voters;
    m->led = f.led != 0;
}

/* False: nothing was written. The next tick tries again. */
static bool op_propose(const struct worker *by, struct found_op *op)
{
    Pb__OpShardFound m = PB__OP_SHARD_FOUND__INIT;
    struct proposal_spec spec = {.shard = directory, .method = METHOD_SHARD_FOUND};
    m.n_groups = op->n;
    m.groups = op->list;
    return op->n > 0 && propose_op_and_wait(by, &spec, &m.base) == OK;
}

static void led_ones_announce(const struct worker *by, const struct dir_cluster *c)
{
    struct found_op op = {.n = 0};
    for (uint32_t i = 0; i < c->growth.n_founding; i++) {
        const struct shard_id shard = {c->shards + 1 + i};
        struct dir_founding f = c->growth.founding[i];
        uint64_t term;
        if (!f.led && dir_founding_has(&f, by->node->self) && volume_leads(by->node->volume, shard, &term)) {
            f.led = true;
            op_add(&op, shard.v, f);
        }
    }
    if (op_propose(by, &op)) {
        log_info("shard.founded", "newly added shards have elected their leaders", LOG_U64("first", op.groups[0].shard),
                 LOG_U64("shards", op.n));
    }
}

/* Whether the shard has no voters yet, or all were removed from the cluster. */
static bool needs_voters(const struct worker *by, const struct dir_founding *f)
{
    for (uint32_t i = 0; i < f->n_voters; i++) {
        struct node_table_row row;
        const bool listed = node_table_get(by->cluster->table, (struct node_id){f->voters[i]}, &row) == OK;
        if ((listed && !row.removed) || (!listed && f->voters[i] == by->node->self.v)) {
            return false;
        }
    }
    return true;
}

static bool plan_has(const struct node_table_plan *plan, struct node_id node)
{
    for (uint32_t i = 0; i < plan->n; i++) {
        if (plan->nodes[i] == node.v) {
            return true;
        }
    }
    return false;
}

/* The planner names only nodes that are up and have room. A group must not take mail with fewer voters than the others
 * have, so other members fill it up. */
static void plan_fill(const struct worker *by, uint32_t replicas, struct node_table_plan *io_plan)
{
    for (struct node_table_row r = {.id = {0}}; io_plan->n < replicas && node_table_next(by->cluster->table, &r);) {
        if (r.claimed && !r.removed && !r.draining && !plan_has(io_plan, r.id)) {
            io_plan->nodes[io_plan->n++] = r.id.v;
        }
    }
}

/* An odd number of nodes, ascending. False: those of the plan are no majority of them. */
static bool voters_of(const struct worker *by, uint32_t replicas, struct node_table_plan plan, struct dir_founding *out)
{
    const uint32_t planned = plan.n;
    plan_fill(by, replicas, &plan);
    *out = (struct dir_founding){.n_voters = 0};
    for (; planned > 0 && out->n_voters < plan.n - (plan.n + 1) % 2; out->n_voters++) {
        uint32_t at = out->n_voters;
        for (; at > 0 && out->voters[at - 1] > plan.nodes[out->n_voters]; at--) {
            out->voters[at] = out->voters[at - 1];
        }
        out->voters[at] = plan.nodes[out->n_voters];
    }
    return planned > out->n_voters / 2;
}

static void voters_name(const struct worker *by, struct balancer *balancer, const struct dir_cluster *c,
                        uint32_t adding)
{
    struct node_table_plan plans[DIR_FOUNDING_MAX] = {{.n = 0}};
    uint32_t shards[DIR_FOUNDING_MAX];
    struct found_op op = {.n = 0};
    size_t n_named = 0;
    size_t n_new = 0;
    for (uint32_t i = 0; i < u32_min(adding, DIR_FOUNDING_MAX); i++) {
        const struct dir_founding *f = &c->growth.founding[i];
        if (needs_voters(by, f)) {
            shards[n_new++] = c->shards + 1 + i;
        } else {
            memcpy(plans[n_named].nodes, f->voters, sizeof(f->voters));
            plans[n_named++].n = f->n_voters;
        }
    }
    if (n_new == 0 || balancer_place_new(balancer, &c->growth, n_new, plans, n_named) != OK) {
        return;
    }
    struct dir_founding f;
    for (size_t i = 0; i < n_new && voters_of(by, c->replicas, plans[n_named + i], &f); i++) {
        op_add(&op, shards[i], f);
    }
    if (op_propose(by, &op)) {
        log_info("shard.add", "the initial voters of newly added shards were assigned", LOG_U64("first", shards[0]),
                 LOG_U64("shards", op.n));
    }
}

void founding_tick(const struct worker *by, struct balancer *balancer, const struct dir_cluster *c)
{
    uint64_t term;
    uint32_t adding = 0;
    if (c->growth.wanted > c->shards && volume_leads(by->node->volume, directory, &term)) {
        adding = c->growth.wanted - c->shards;
        voters_name(by, balancer, c, adding);
    }
    metric_set(&metric_adding, adding);
    led_ones_announce(by, c);
}
