#include "storage/node/chores/founding.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/chores/propose_wait.h"
#include "storage/node/cluster/node_table.h"

METRIC_GAUGE(metric_adding, "pillarbox_shards_adding", "Added shards that do not serve yet, at the directory's leader");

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

static void led_ones_report(const struct worker *by, const struct dir_cluster *c)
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
        log_info("shard.founded", "the groups of added shards have a leader", LOG_U64("first", op.groups[0].shard),
                 LOG_U64("shards", op.n));
    }
}

/* Whether the shard has no voters yet, or all were removed from the cluster. */
static bool needs_voters(const struct worker *by, const struct dir_founding *f)
{
    for (uint32_t i = 0; i < f->n_voters; i++) {
        struct node_table_row row;
        const bool listed = node_table_get(by->cluster->table, (struct node_id){f->voters[i]}, &row) == OK;
        if (listed ? !row.removed : f->voters[i] == by->node->self.v) {
            return false;
        }
    }
    return true;
}

/* An odd number of the plan's nodes, ascending. */
static struct dir_founding voters_of(const struct node_table_plan *plan)
{
    struct dir_founding f = {.n_voters = 0};
    for (; f.n_voters < plan->n - (plan->n + 1) % 2; f.n_voters++) {
        uint32_t at = f.n_voters;
        for (; at > 0 && f.voters[at - 1] > plan->nodes[f.n_voters]; at--) {
            f.voters[at] = f.voters[at - 1];
        }
        f.voters[at] = plan->nodes[f.n_voters];
    }
    return f;
}

/* Nodes that are up, in turn. */
static enum err voters_choose(const struct worker *by, const struct dir_cluster *c, uint32_t shard,
                              struct node_table_plan *out)
{
    uint64_t up[DIR_NODES_LIVE_MAX] = {by->node->self.v};
    size_t n = 0;
    for (struct node_table_row r = {.id = {0}}; node_table_next(by->cluster->table, &r) && n < DIR_NODES_LIVE_MAX;) {
        if (r.claimed && !r.removed && !r.draining && !conditions_get(by->cluster->conditions, r.id).down) {
            up[n++] = r.id.v;
        }
    }
    n = size_max(n, 1);
    for (out->n = 0; out->n < u64_min(n, c->replicas); out->n++) {
        out->nodes[out->n] = up[((size_t)shard * c->replicas + out->n) % n];
    }
    return OK;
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
    (void)balancer;
    for (size_t i = 0; i < n_new; i++) {
        (void)voters_choose(by, c, shards[i], &plans[n_named + i]);
    }
    for (size_t i = 0; i < n_new && plans[n_named + i].n > 0; i++) {
        op_add(&op, shards[i], voters_of(&plans[n_named + i]));
    }
    if (op_propose(by, &op)) {
        log_info("shard.add", "added shards have their first voters", LOG_U64("first", shards[0]),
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
    led_ones_report(by, c);
}
