#include "storage/node/writer/groups.h"

#include <pthread.h>

#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/writer/placement_source.h"
#include "storage/node/writer/restores.h"

#define RUN_MS 500
#define UP_MS 1000      /* a link that came up just now may go again */
#define STEADY_MS 10000 /* a node that flaps should not get leaderships each time */
/* The same while its name does not lead to it. That is longer than DNS caches keep an old address, which is all that
 * older frontends know. */
#define STEADY_BY_IP_MS 60000
#define SILENT_MS 1000 /* an election timeout: a leader that is silent for so long may be replaced */
#define TRANSFER_MS 10000
#define NEW_LEADER_MS 2000 /* the leader before may be stopping, and must not get the shard back */
#define TRANSFERS_MAX 8    /* a run */

_Static_assert(DIR_NODES_FEW_MAX <= RAFT_SERVERS_MAX && DIR_DIRECTORY_REPLICAS_MAX <= RAFT_SERVERS_MAX,
               "the directory's replicas fit into a group");

METRIC_GAUGE(metric_settled, "pillarbox_shards_settled",
             "Number of shards led by this node whose intended replicas all exist, are up and have caught up.");
METRIC_GAUGE(metric_voters, "pillarbox_shards_voters",
             "Total number of voting replicas in the shards that this node leads.");
METRIC_GAUGE(metric_one_host, "pillarbox_shards_sharing_host",
             "Number of shards led by this node that have two replicas on one host.");

/* What the last run found of a shard, for other threads. */
struct seen {
    bool settled;
    struct volume_status st;
};

struct reached {
    struct node_id id;
    uint64_t since_ms;       /* UINT64_MAX: it is not */
    uint64_t answered_ms;    /* in this run: its last answer as a voter of any group led here; 0: it is none */
    uint64_t steady_from_ms; /* after it was silent */
};

struct groups {
    const struct node_common *node;
    const struct cluster *cluster;
    uint64_t next_ms;
    uint64_t planner_rests; /* atomic: see groups_planner_rests */
    size_t n_reached;
    struct reached reached[DIR_NODES_ROWS_MAX]; /* of source.nodes[i] */
    struct reached before[DIR_NODES_ROWS_MAX];  /* while the table changes */
    struct placement_source source;
    /* In this run: */
    unsigned transfers;
    unsigned changes;
    int64_t settled;
    int64_t voters;
    int64_t sharing_host;
    /* By shard: */
    uint64_t transfer_ms[SHARDS_MAX + 1]; /* from when on leadership may be handed over */
    bool led[SHARDS_MAX + 1];             /* atomic: in the last run; `seen` was set before */
    pthread_mutex_t mutex;                /* seen */
    struct seen seen[SHARDS_MAX + 1];
};

enum err groups_new(const struct node_common *n, const struct cluster *c, struct groups **out)
{
    struct groups *g = mem_sparse(1, sizeof(*g));
    TRY_ALLOC(g);
    g->node = n;
    g->cluster = c;
    g->planner_rests = UINT64_MAX;
    ASSERT(pthread_mutex_init(&g->mutex, NULL) == 0);
    *out = g;
    return OK;
}

void groups_free(struct groups *g)
{
    if (g == NULL) {
        return;
    }
    ASSERT(pthread_mutex_destroy(&g->mutex) == 0);
    mem_sparse_free(g);
}

static void seen_set(struct groups *g, struct shard_id shard, const struct volume_status *st, bool settled)
{
    ASSERT(pthread_mutex_lock(&g->mutex) == 0);
    g->seen[shard.v] = (struct seen){settled, *st};
    ASSERT(pthread_mutex_unlock(&g->mutex) == 0);
    __atomic_store_n(&g->led[shard.v], true, __ATOMIC_RELEASE);
}

bool groups_seen(struct groups *g, struct shard_id shard, struct volume_status *out, bool *out_settled)
{
    if (shard.v > SHARDS_MAX || !__atomic_load_n(&g->led[shard.v], __ATOMIC_ACQUIRE)) {
        return false;
    }
    ASSERT(pthread_mutex_lock(&g->mutex) == 0);
    *out = g->seen[shard.v].st;
    *out_settled = g->seen[shard.v].settled;
    ASSERT(pthread_mutex_unlock(&g->mutex) == 0);
    return true;
}

void groups_planner_rests(struct groups *g, uint64_t generation)
{
    __atomic_store_n(&g->planner_rests, generation, __ATOMIC_RELAXED);
}

bool groups_planning(struct groups *g)
{
    struct node_table *t = g->cluster->table;
    return node_table_level(t) >= LEVEL_PLANS &&
           __atomic_load_n(&g->planner_rests, __ATOMIC_RELAXED) != node_table_generation(t) && !node_table_is_alone(t);
}

static bool up_for(uint64_t since_ms, uint64_t now_ms, uint64_t ms)
{
    return since_ms != UINT64_MAX && now_ms - since_ms >= ms;
}

/* Since when a node has been reached; UINT64_MAX: it is not. A node always reaches itself. */
static uint64_t reached_since(const struct groups *g, const struct reached *r, uint64_t now_ms)
{
    if (r->id.v == g->node->self.v) {
        return 0;
    }
    if (!conditions_reaches(g->cluster->conditions, r->id)) {
        return UINT64_MAX;
    }
    return u64_min(r->since_ms, now_ms);
}

static uint64_t steady_ms(const struct groups *g, struct node_id id)
{
    return node_rpc_name_fails(g->cluster->rpc, id) ? STEADY_BY_IP_MS : STEADY_MS;
}

/* Both lists ascend by id. */
static void reached_follow_table(struct groups *g)
{
    const size_t n_before = g->n_reached;
    size_t at = 0;
    memcpy(g->before, g->reached, n_before * sizeof(g->reached[0]));
    g->n_reached = g->source.table.n;
    for (size_t i = 0; i < g->n_reached; i++) {
        const struct node_id id = g->source.nodes[i].id;
        while (at < n_before && g->before[at].id.v < id.v) {
            at++;
        }
        g->reached[i] = (struct reached){.id = id, .since_ms = UINT64_MAX};
        if (at < n_before && g->before[at].id.v == id.v) {
            g->reached[i] = g->before[at];
        }
    }
}

static void check_nodes(struct groups *g, uint64_t now_ms)
{
    if (placement_source_refresh(&g->source, g->cluster->table)) {
        reached_follow_table(g);
    }
    for (size_t i = 0; i < g->n_reached; i++) {
        struct placement_node *n = &g->source.nodes[i];
        const uint64_t since_ms = g->reached[i].since_ms = reached_since(g, &g->reached[i], now_ms);
        n->up = up_for(since_ms, now_ms, UP_MS);
        n->steady = now_ms >= g->reached[i].steady_from_ms &&
                    (up_for(since_ms, now_ms, STEADY_BY_IP_MS) || up_for(since_ms, now_ms, steady_ms(g, n->id)));
        n->ailing = conditions_get(g->cluster->conditions, n->id).ailing;
    }
}

static void note_answers(struct groups *g, struct shard_id shard, const struct volume_status *st)
{
    for (size_t i = 0; i < st->n_servers; i++) {
        const struct placement_node *n = placement_node_find(&g->source.table, st->servers[i].node);
        if (n != NULL && n->id.v != g->node->self.v && st->servers[i].role == RAFT_ROLE_VOTER) {
            struct reached *r = &g->reached[n - g->source.nodes];
            r->answered_ms = u64_max(r->answered_ms, volume_answered_ms(g->node->volume, shard, n->id));
        }
    }
}

/* A node that answers in none of its groups waits like one whose link was down, from the next run on. Silence counts
 * until the run was due: if this thread is late, answers may be waiting for it. */
static void check_silence(struct groups *g, uint64_t due_ms, uint64_t now_ms)
{
    for (size_t i = 0; i < g->n_reached; i++) {
        struct reached *r = &g->reached[i];
        if (r->answered_ms != 0 && r->answered_ms + SILENT_MS <= due_ms) {
            r->steady_from_ms = now_ms + RUN_MS + STEADY_MS;
        }
        r->answered_ms = 0;
    }
}

static bool all_answer(const struct groups *g, const struct volume_status *st)
{
    for (size_t i = 0; i < st->n_servers; i++) {
        if (conditions_get(g->cluster->conditions, st->servers[i].node).down) {
            return false;
        }
    }
    return true;
}

static void change_group(struct groups *g, struct shard_id shard, const struct placement_step *step)
{
    enum err e = volume_change(g->node->volume, shard, step->servers, step->n_servers);
    g->changes += e == OK;
    if (e != OK && e != ERR_LOCKED) {
        log_warn("placement.refused", "cannot change the shard's Raft membership; it will be tried again",
                 LOG_U64("shard", shard.v), LOG_U64("servers", step->n_servers), LOG_ERR(e));
    }
}

static void transfer_lead(struct groups *g, struct shard_id shard, struct node_id to, uint64_t now_ms)
{
    if (g->transfers >= TRANSFERS_MAX || now_ms < g->transfer_ms[shard.v]) {
        return;
    }
    g->transfer_ms[shard.v] = now_ms + TRANSFER_MS;
    g->transfers++;
    enum err e = volume_transfer(g->node->volume, shard, to);
    log_debug("placement.transfer", "transferring leadership of a shard", LOG_U64("shard", shard.v),
              LOG_U64("to", to.v), LOG_ERR(e));
}

static void run_group(struct groups *g, struct shard_id shard, uint64_t now_ms)
{
    const struct placement_table *t = &g->source.table;
    struct placement_step step;
    struct volume_status st;
    uint64_t term;
    if (!volume_leads(g->node->volume, shard, &term) || volume_status(g->node->volume, shard, &st) != OK) {
        __atomic_store_n(&g->led[shard.v], false, __ATOMIC_RELAXED);
        return;
    }
    note_answers(g, shard, &st);
    if (!g->led[shard.v]) {
        g->transfer_ms[shard.v] = u64_max(g->transfer_ms[shard.v], now_ms + NEW_LEADER_MS);
    }
    if (node_table_restoring(g->cluster->table) && restores_skip(g->node, shard)) {
        seen_set(g, shard, &st, false);
        return;
    }
    placement_decide(&st, g->node->self, shard, t, &step);
    seen_set(g, shard, &st, step.settled);
    g->settled += step.settled && all_answer(g, &st) && (shard.v != 0 || !groups_planning(g));
    g->voters += (int64_t)step.voters;
    g->sharing_host += placement_shares_host(&st, shard, t);
    if (step.act == PLACEMENT_CHANGE) {
        change_group(g, shard, &step);
    } else if (step.act == PLACEMENT_TRANSFER) {
        transfer_lead(g, shard, step.to, now_ms);
    }
}

uint64_t groups_run(struct groups *g, uint64_t now_ms)
{
    if (now_ms < g->next_ms) {
        return g->next_ms - now_ms;
    }
    const uint64_t due_ms = g->next_ms;
    g->next_ms = now_ms + RUN_MS;
    g->transfers = 0;
    g->changes = 0;
    g->settled = 0;
    g->voters = 0;
    g->sharing_host = 0;
    check_nodes(g, now_ms);
    restores_set(g->node, g->cluster->table);
    for (uint32_t i = 0; i < node_n_shards(g->node); i++) {
        run_group(g, (struct shard_id){i}, now_ms);
    }
    check_silence(g, due_ms, now_ms);
    if (g->changes > 0) {
        log_info("placement.change", "changing the Raft membership of shards led by this node to match the node table",
                 LOG_U64("groups", g->changes));
    }
    metric_set(&metric_settled, g->settled);
    metric_set(&metric_voters, g->voters);
    metric_set(&metric_one_host, g->sharing_host);
    return RUN_MS;
}

/* True if the shard is led here, and another node can take over. */
static bool hand_over_group(struct groups *g, struct shard_id shard)
{
    const struct placement_table *t = &g->source.table;
    struct volume_status st;
    uint64_t term;
    if (!volume_leads(g->node->volume, shard, &term) || volume_status(g->node->volume, shard, &st) != OK) {
        return false;
    }
    const struct node_id to = placement_successor(&st, g->node->self, shard, t);
    if (to.v == 0) {
        return false;
    }
    enum err e = volume_transfer(g->node->volume, shard, to);
    (void)e; /* it may be under way already */
    return true;
}

bool groups_hand_over(struct groups *g, uint64_t now_ms)
{
    bool leads = false;
    check_nodes(g, now_ms);
    for (size_t i = 0; i < g->n_reached; i++) {
        g->source.nodes[i].up = g->reached[i].since_ms != UINT64_MAX; /* a young link is better than an election */
    }
    for (uint32_t i = 0; i < node_n_shards(g->node); i++) {
        leads = hand_over_group(g, (struct shard_id){i}) || leads;
    }
    return !leads;
}
