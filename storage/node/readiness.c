#include "storage/node/readiness.h"

#include <inttypes.h>

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "replication/volume_health.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/ready_rules.h"
#include "storage/node/writer/placement.h"

#define ROUND_MS 1000
#define ASK_MS 1000
#define QUIET_ROUNDS 16 /* while nothing changes, a shard's leader is asked once in so many */
#define CHANGE_MS 8000  /* after a change of the members or links: until the leaders have noticed it too */
#define WELL_MS 2000    /* before the node is ready: meanwhile frontends find it */
#define LEADERLESS_MS 5000
#define FAULT_MS 10000
#define ARENA_BYTES ((size_t)64 * 1024)
#define WHY_BYTES_MAX 2048

METRIC_GAUGE(metric_ready, "pillarbox_node_ready",
             "1 while this node is ready, which means that it is safe to stop another node, as in a rolling restart.");

static const char *const fault_texts[READY_FAULTS] = {
    [READY_NO_LEADER] = "no leader is known",
    [READY_NO_ANSWER] = "the leader does not answer",
    [READY_NO_REPLICA] = "this node is not among the replicas",
    [READY_NOT_REACHED] = "the leader does not reach this node",
    [READY_BEHIND] = "this node's replica is being copied or is behind",
    [READY_NO_VOTE] = "this node does not vote yet",
    [READY_NO_LINK] = "there is no link with node",
};

struct shard_state {
    bool wanted; /* on this node, by placement */
    size_t wanted_voters;
    bool known; /* `group` is the leader's last answer */
    struct node_group_info group;
    struct ready_progress progress;
    enum ready_fault fault;
    struct node_id other; /* of READY_NO_LINK */
    uint64_t fault_ms;    /* since when it has one fault or another */
};

struct member {
    bool reached;
    bool mute;   /* it has no RPC address */
    bool silent; /* it has not answered in this round */
};

struct readiness {
    struct facts own;
    struct job job;
    pthread_mutex_t lock; /* ready, why */
    bool scaled_away;     /* atomic */
    bool ready;
    struct buf why;
    /* The thread's: */
    bool was_ready;
    uint64_t round;
    uint64_t last_fault_ms; /* when something last was wrong */
    uint64_t changed_ms;    /* when the table or a link last changed */
    uint64_t generation;
    uint32_t n_placed;  /* shards whose `wanted` is of that generation */
    bool has_directory; /* this node is to hold a replica of it */
    bool all_asked;     /* each shard concerns this node */
    size_t n_down;      /* members that are down, and have not been replaced yet */
    struct placement_node nodes[DIR_NODES_LIVE_MAX];
    struct member members[DIR_NODES_LIVE_MAX]; /* of nodes[i] */
    struct node_table_pin *pins;
    struct node_table_plan *plans;
    struct node_table_standbys standbys;
    struct placement_table table;
    struct shard_state shards[];
};

static uint64_t readiness_mono_ms(const struct readiness *r)
{
    return clock_mono_ms(r->own.node->clock);
}

static bool has_leader(const struct cluster *c, struct shard_id shard)
{
    uint64_t term;
    const uint64_t leader = leaders_get(c->leaders, shard, NULL).v;
    return (leader != 0 && leader != c->node->self.v) || volume_leads(c->node->volume, shard, &term);
}

bool readiness_has_leaders(const struct cluster *c)
{
    for (uint32_t i = 0; i < node_n_shards(c->node); i++) {
        if (!has_leader(c, (struct shard_id){i})) {
            return false;
        }
    }
    return true;
}

/* --- the members --- */

/* Asking keeps the link open. So the voters of a group have their links when they need an election. */
static bool is_linked(const struct cluster *c, struct node_id id)
{
    const struct condition other = conditions_get(c->conditions, id);
    return peers_is_up(c->peers, id) && !other.down && !other.misses_us;
}

static void table_check(struct readiness *r)
{
    const struct cluster *c = r->own.cluster;
    size_t n = 0;
    for (struct node_table_row row = {.id = {0}}; n < DIR_NODES_LIVE_MAX && node_table_next(c->table, &row);) {
        if (!row.removed && row.claimed) {
            r->members[n] = (struct member){.mute = row.rpc[0] == '\0'};
            r->nodes[n++] = placement_node_of(&row);
        }
    }
    node_table_pins(c->table, r->pins);
    node_table_plans(c->table, r->plans, &r->standbys);
    r->table = (struct placement_table){
        .nodes = r->nodes, .n = n, .replicas = node_table_cluster(c->table).replicas, .pins = r->pins};
    r->table.plans = node_table_cluster(c->table).level >= LEVEL_PLANS ? r->plans : NULL;
    r->table.standbys = &r->standbys;
    r->has_directory = placement_has_directory(&r->table, c->node->self);
    r->n_placed = 0;
    r->changed_ms = readiness_mono_ms(r);
}

static void members_check(struct readiness *r)
{
    const struct cluster *c = r->own.cluster;
    const uint64_t generation = node_table_generation(c->table);
    if (generation != r->generation || r->table.nodes == NULL) {
        r->generation = generation;
        table_check(r);
    }
    r->n_down = 0;
    for (size_t i = 0; i < r->table.n; i++) {
        const struct condition other = conditions_get(c->conditions, r->nodes[i].id);
        const bool reached = conditions_reaches(c->conditions, r->nodes[i].id) && !other.down && !other.misses_us;
        if (reached != r->members[i].reached) {
            r->changed_ms = readiness_mono_ms(r);
        }
        r->members[i].reached = reached;
        r->members[i].silent = false;
        r->n_down += other.down && !r->nodes[i].away;
    }
}

/* NULL: the table has no such member. */
static struct member *member_of(struct readiness *r, struct node_id id)
{
    const struct placement_node *node = placement_node_find(&r->table, id);
    if (node == NULL) {
        return NULL;
    }
    return &r->members[node - r->nodes];
}

/* --- one shard --- */

static void group_take(const Pb__ReadShardResult *from, struct node_group_info *out)
{
    *out = (struct node_group_info){.log_last = from->log_last, .n = size_min(from->n_servers, NODE_GROUP_SERVERS_MAX)};
    for (size_t i = 0; i < out->n; i++) {
        out->servers[i].node.v = from->servers[i]->node;
        out->servers[i].voter = from->servers[i]->voter;
        out->servers[i].down = from->servers[i]->down;
        out->servers[i].behind = from->servers[i]->behind;
    }
}

static enum err group_query(const struct cluster *c, struct node_id leader, struct shard_id shard,
                            struct node_group_info *out)
{
    uint8_t meta[16];
    ProtobufCMessage *answer;
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = shard.v;
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct rpc_call call = {.head = {.method = METHOD_SHARD,
                                     .shard = shard,
                                     .request_id = rng_u128(c->node->rng),
                                     .issue_ms = conditions_wall_ms(c->conditions),
                                     .budget_ms = ASK_MS},
                            .meta = slice_make(meta, pb__read_shard__pack(&req, meta)),
                            .timeout_ms = ASK_MS};
    enum err e = node_rpc_call(c->rpc, leader, &call);
    if (e == OK && (e = pb_unpack(&pb__read_shard_result__descriptor, call.reply.meta, &arena, &answer)) == OK) {
        group_take((const Pb__ReadShardResult *)(const void *)answer, out);
    }
    rpc_reply_fini(&call.reply);
    return e;
}

/* A leader that does not answer costs one timeout a round, however many shards it has. */
static bool group_get(struct readiness *r, struct node_id leader, struct shard_id shard, struct node_group_info *out)
{
    if (leader.v == r->own.node->self.v) {
        return facts_info(&r->own).group(&r->own, shard, out);
    }
    struct member *m = member_of(r, leader);
    if (m == NULL || m->silent) {
        return false;
    }
    enum err e = group_query(r->own.cluster, leader, shard, out);
    m->silent = e == ERR_TIMEOUT;
    return e == OK;
}

static bool is_due(const struct readiness *r, struct shard_id shard)
{
    const struct shard_state *s = &r->shards[shard.v];
    return !r->ready || !s->known || s->fault != READY_FINE || readiness_mono_ms(r) - r->changed_ms < CHANGE_MS ||
           (r->round + shard.v) % QUIET_ROUNDS == 0;
}

static enum ready_fault group_evaluate(struct readiness *r, struct shard_id shard, struct shard_state *s)
{
    const struct node_common *n = r->own.node;
    struct ready_shard in = {.group = &s->group,
                             .self = n->self,
                             .directory = shard.v == 0 && r->has_directory,
                             .wanted = s->wanted,
                             .wanted_voters = s->wanted_voters,
                             .hears_leader = volume_leader(n->volume, shard).v != 0,
                             .caught_up = s->progress.caught_up,
                             .was_ready = r->was_ready};
    for (size_t i = 0; i < s->group.n; i++) {
        const struct node_id id = s->group.servers[i].node;
        in.linked[i] = s->group.servers[i].voter && member_of(r, id) != NULL && is_linked(r->own.cluster, id);
    }
    return ready_evaluate(&in, &s->other);
}

/* Whether this node has a replica of the shard, or is to take one. Only then is its leader asked. */
static bool is_concerned(struct readiness *r, struct shard_id shard, struct shard_state *s)
{
    const struct node_common *n = r->own.node;
    if (shard.v == r->n_placed) {
        s->wanted = placement_expects(&r->table, shard, n->self, &s->wanted_voters);
        r->n_placed++;
    }
    return s->wanted || (shard.v == 0 && r->has_directory) || volume_applied(n->volume, shard) != 0 ||
           volume_leader(n->volume, shard).v != 0;
}

static enum ready_fault shard_check(struct readiness *r, struct shard_id shard, struct shard_state *s)
{
    const struct node_id leader = leaders_get(r->own.cluster->leaders, shard, NULL);
    const struct member *m = member_of(r, leader);
    const bool concerned = is_concerned(r, shard, s);
    r->all_asked = r->all_asked && concerned;
    if (!has_leader(r->own.cluster, shard)) {
        return READY_NO_LEADER;
    }
    if (volume_replica_health(r->own.node->volume, shard) == VOLUME_REPLICA_REBUILDING) {
        return READY_BEHIND; /* in an idle shard its leader sees no difference */
    }
    if (!concerned) {
        s->known = false;
        s->group.n = 0;
        return READY_FINE;
    }
    if (m != NULL && m->mute && leader.v != r->own.node->self.v) {
        s->known = false;
        return is_linked(r->own.cluster, leader) ? READY_FINE
                                                 : READY_NO_ANSWER; /* it cannot be asked: the link has to do */
    }
    if (is_due(r, shard)) {
        s->known = group_get(r, leader, shard, &s->group);
        if (!s->known) {
            return READY_NO_ANSWER;
        }
        ready_progress_update(&s->progress, &s->group, r->own.node->self, readiness_mono_ms(r));
    }
    return group_evaluate(r, shard, s);
}

/* --- all shards --- */

/* True if a fault has lasted too long for a ready node. */
static bool shards_check(struct readiness *r)
{
    bool lasts = false;
    r->all_asked = true;
    for (uint32_t i = 0; i < node_n_shards(r->own.node) && !job_stopping(&r->job); i++) {
        struct shard_state *s = &r->shards[i];
        const enum ready_fault fault = shard_check(r, (struct shard_id){i}, s);
        if (s->fault == READY_FINE || fault == READY_FINE) {
            s->fault_ms = readiness_mono_ms(r);
        }
        s->fault = fault;
        lasts = lasts || readiness_mono_ms(r) - s->fault_ms >= (fault == READY_NO_LEADER ? LEADERLESS_MS : FAULT_MS);
    }
    return lasts;
}

static enum err fault_explain(const struct readiness *r, enum ready_fault fault, struct buf *why)
{
    uint32_t first = 0;
    uint32_t n = 0;
    for (uint32_t i = node_n_shards(r->own.node); i > 0; i--) {
        if (r->shards[i - 1].fault == fault) {
            first = i - 1;
            n++;
        }
    }
    if (n == 0) {
        return OK;
    }
    TRY(buf_printf(why, "shard %u", first));
    if (n > 1) {
        TRY(buf_printf(why, " and %u more", n - 1));
    }
    TRY(buf_printf(why, ": %s", fault_texts[fault]));
    if (fault == READY_NO_LINK) {
        TRY(buf_printf(why, " %" PRIu64, r->shards[first].other.v));
    }
    return buf_append_str(why, "\n");
}

/* Whether some shard has lost as many voters as it can, and a disruption budget may not know: it counts only pods that
 * exist. The nodes that are left must close it then. But every upgrade and repair has one voter down, and must not be
 * held up. So it takes two, or a member that is known to have no pod. */
static bool majority_is_at_stake(const struct readiness *r)
{
    uint64_t one_down = 0;
    bool two_down = !r->all_asked && r->n_down >= 2; /* they probably vote in other shards */
    bool needed = false;
    for (uint32_t i = 0; i < node_n_shards(r->own.node); i++) {
        const struct node_group_info *g = &r->shards[i].group;
        for (size_t k = 0; k < g->n; k++) {
            if (g->servers[k].voter && g->servers[k].down) {
                two_down = two_down || (one_down != 0 && one_down != g->servers[k].node.v);
                one_down = g->servers[k].node.v;
            }
        }
        needed = needed || ready_is_needed(g, r->own.node->self);
    }
    return needed && (two_down || __atomic_load_n(&r->scaled_away, __ATOMIC_RELAXED));
}

/* Appends the reasons against readiness. True: they count at once. */
static bool reasons_find(struct readiness *r, struct buf *why)
{
    const struct cluster *c = r->own.cluster;
    struct node_table_row row;
    if (r->table.n == 0) {
        (void)!buf_append_str(why, "this node has no node table yet\n");
    }
    if (maps_say_removed(c->maps) || (node_table_get(c->table, c->node->self, &row) == OK && row.removed)) {
        (void)!buf_append_str(why, "this node was removed from the cluster\n"); /* it has the room */
        return true;
    }
    const bool lasts = shards_check(r);
    const bool at_stake = majority_is_at_stake(r);
    if (at_stake) {
        (void)!buf_append_str(why, "too many nodes are gone: without this one, shards would have no majority\n");
    }
    for (int fault = READY_FINE + 1; fault < READY_FAULTS; fault++) {
        (void)!fault_explain(r, (enum ready_fault)fault, why);
    }
    return lasts || at_stake;
}

/* --- the verdict --- */

/* Such a node has nobody to wait for. */
static bool is_alone(const struct readiness *r)
{
    return node_table_is_alone(r->own.cluster->table);
}

static bool members_evaluate(struct readiness *r, struct buf *why)
{
    members_check(r);
    const bool serious = reasons_find(r, why);
    if (serious || why->len > 0) {
        r->last_fault_ms = readiness_mono_ms(r);
    }
    const bool ready = r->ready ? !serious : readiness_mono_ms(r) - r->last_fault_ms >= WELL_MS;
    if (ready && !r->ready) {
        log_info("node.ready", "this node is fully participating in all its shards; it is safe to stop the next node "
                               "in a rolling restart");
    } else if (!ready && r->ready) {
        log_warn("node.unready", "this node is no longer ready; do not stop any other node",
                 LOG_SLICE("why", buf_slice(why)));
    }
    return ready;
}

static void round_run(struct readiness *r)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const bool ready = is_alone(r) ? readiness_has_leaders(r->own.cluster) : members_evaluate(r, &why);
    r->round++;
    r->was_ready = r->was_ready || ready;
    metric_set(&metric_ready, ready);
    pthread_mutex_lock(&r->lock);
    r->ready = ready;
    buf_reset(&r->why);
    (void)!buf_append_slice(&r->why, buf_slice(&why)); /* a courtesy */
    pthread_mutex_unlock(&r->lock);
}

void readiness_set_scaled_away(struct readiness *r, bool any)
{
    __atomic_store_n(&r->scaled_away, any, __ATOMIC_RELAXED);
}

bool readiness_is_ready(struct readiness *r, struct buf *why)
{
    if (is_alone(r)) {
        const bool ready = readiness_has_leaders(r->own.cluster);
        (void)!buf_append_str(why, ready ? "" : "some shard has no leader\n");
        return ready;
    }
    pthread_mutex_lock(&r->lock);
    const bool ready = r->ready;
    if (!ready) {
        (void)!buf_append_slice(why,
                                r->why.len > 0 ? buf_slice(&r->why) : slice_str("this node has only just come up\n"));
    }
    pthread_mutex_unlock(&r->lock);
    return ready;
}

/* --- life --- */

static void readiness_run(void *arg)
{
    struct readiness *r = arg;
    do {
        round_run(r);
    } while (job_sleep(&r->job, ROUND_MS) == OK);
}

static void readiness_free(struct readiness *r)
{
    buf_fini(&r->why);
    mem_sparse_free(r->pins);
    mem_sparse_free(r->plans);
    pthread_mutex_destroy(&r->lock);
    mem_sparse_free(r);
}

enum err readiness_open(const struct facts *own, struct readiness **out)
{
    struct readiness *r = mem_sparse(1, sizeof(*r) + (SHARDS_MAX + 1) * sizeof(r->shards[0]));
    TRY_ALLOC(r);
    r->own = *own;
    r->last_fault_ms = readiness_mono_ms(r);
    buf_init(&r->why, WHY_BYTES_MAX);
    pthread_mutex_init(&r->lock, NULL);
    r->pins = mem_sparse(SHARDS_MAX + 1, sizeof(*r->pins));
    r->plans = mem_sparse(SHARDS_MAX + 1, sizeof(*r->plans));
    if (r->pins == NULL || r->plans == NULL || job_start(&r->job, "pb-readiness", readiness_run, r) != OK) {
        readiness_free(r);
        return ERR_NOMEM;
    }
    *out = r;
    return OK;
}

void readiness_close(struct readiness *r)
{
    if (r == NULL) {
        return;
    }
    job_stop(&r->job);
    readiness_free(r);
}
