#include "deploy/admin/backup/restore/restore_fit.h"

#include "deploy/admin/verbs/cluster/nodes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/placement.pb-c.h"
#include "storage/directory/cluster.h"

#define ARENA_BYTES (64 * 1024 * 1024)
#define REST_PAUSES_MAX 120 /* for the planner to hear of all nodes and shards, and to come to rest */
#define PAGES_SHARE 16      /* a store's pages take at least so much more than its rows: a sixteenth */
#define FILL_GAP 0.1        /* between two nodes, from which on a shard is moved */
#define FILL_TIGHT 0.8      /* of a node, from which on any move is made that helps */
#define PLANS_AN_ENTRY 500

struct fit_node {
    uint64_t id;
    uint64_t zone, host; /* hashes; 0: it has none */
    bool takes;          /* further replicas */
    uint64_t room;       /* 0: it has not reported */
    uint64_t bytes;      /* of its share */
};

struct fit_shard {
    uint64_t bytes;
    struct fit_node *nodes[DIR_REPLICAS_MAX];
    size_t n;
    uint64_t leader;
    bool pinned;
    bool changed;
};

struct fit {
    struct backup_client *connection;
    struct arena arena;
    uint32_t replicas;
    struct fit_node *nodes;
    size_t n_nodes;
    struct fit_shard *shards; /* from 1 on */
    uint32_t n_shards;
    bool unplanned; /* some shard of the cluster has no plan yet */
};

static void fit_fini(struct fit *f)
{
    arena_fini(&f->arena);
}

/* --- what the cluster says --- */

static uint64_t name_hash(const char *name)
{
    if (name[0] == '\0') {
        return 0;
    }
    return hash_stable(name, strlen(name));
}

static struct fit_node *fit_node_find(const struct fit *f, uint64_t id)
{
    for (size_t i = 0; i < f->n_nodes; i++) {
        if (f->nodes[i].id == id) {
            return &f->nodes[i];
        }
    }
    return NULL;
}

static enum err fit_nodes_read(struct fit *f)
{
    const Pb__ReadMapResult *map;
    TRY(backup_client_map(f->connection, &map));
    f->replicas = verb_replicas(map);
    f->n_nodes = 0;
    f->nodes = arena_calloc(&f->arena, map->n_nodes + 1, sizeof(*f->nodes));
    TRY_ALLOC(f->nodes);
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        struct fit_node n = {.id = row->node, .zone = name_hash(row->zone), .takes = !row->draining && !row->away};
        if (row->location != NULL) {
            n.host = name_hash(row->location->host);
        }
        if (row->location != NULL && n.zone == 0) {
            n.zone = name_hash(row->location->zone);
        }
        n.takes = n.takes && !verb_node_is_down(map, row);
        if (!row->removed && row->claim.len > 0) {
            f->nodes[f->n_nodes++] = n;
        }
    }
    if (f->n_nodes == 0) { /* a node that nobody can join has no row */
        f->nodes[f->n_nodes++] = (struct fit_node){.id = map->node, .takes = true};
    }
    return OK;
}

static enum err balance_read(const struct fit *f, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out)
{
    const struct backup_connection *l = &f->connection->connection;
    return l->call(l, (struct shard_id){0}, rpc_balance(req, out), NULL);
}

/* What a node holds now does not count: it is deleted, or it is a part of the backup. */
static enum err rooms_read(struct fit *f, bool *out_at_rest)
{
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *all;
    TRY(balance_read(f, &req, &all));
    *out_at_rest = !all->busy;
    for (size_t i = 0; i < all->n_nodes; i++) {
        struct fit_node *n = fit_node_find(f, all->nodes[i]->node);
        if (n != NULL && all->nodes[i]->reported) {
            n->room = u64_max(u64_minus(all->nodes[i]->capacity_bytes, all->nodes[i]->reserve_bytes), 1);
        }
    }
    for (size_t i = 0; i < f->n_nodes; i++) {
        *out_at_rest = *out_at_rest && (f->nodes[i].room != 0 || !f->nodes[i].takes);
        f->nodes[i].takes = f->nodes[i].takes && f->nodes[i].room != 0;
    }
    return OK;
}

static void plan_take(struct fit *f, const Pb__BalanceShard *from)
{
    const Pb__ShardPlan *plan = from->plan;
    if (plan == NULL || plan->shard == 0 || plan->shard > f->n_shards) {
        return;
    }
    struct fit_shard *s = &f->shards[plan->shard];
    *s = (struct fit_shard){.bytes = s->bytes, .leader = plan->leader, .pinned = from->pinned};
    for (size_t i = 0; i < plan->n_nodes && i < DIR_REPLICAS_MAX; i++) {
        s->nodes[s->n] = fit_node_find(f, plan->nodes[i]);
        s->n += s->nodes[s->n] != NULL;
    }
    f->unplanned = f->unplanned || (s->n == 0 && f->n_nodes > 1);
}

static enum err plans_read(struct fit *f)
{
    Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    req.shards = true;
    f->unplanned = false;
    for (;;) {
        const Pb__ReadBalanceResult *page;
        TRY(balance_read(f, &req, &page));
        for (size_t i = 0; i < page->n_shards; i++) {
            plan_take(f, page->shards[i]);
        }
        if (page->next <= req.from) {
            return OK;
        }
        req.from = page->next;
    }
}

static bool any_is_down(const struct fit *f)
{
    for (size_t i = 0; i < f->n_nodes; i++) {
        if (!f->nodes[i].takes) {
            return true;
        }
    }
    return false;
}

static enum err cluster_read(struct fit *f, const struct restore_sizes *sizes)
{
    for (int pauses = 0;; pauses++) {
        bool at_rest;
        arena_reset(&f->arena);
        f->n_shards = sizes->shards;
        f->shards = arena_calloc(&f->arena, f->n_shards + 1, sizeof(*f->shards));
        TRY_ALLOC(f->shards);
        for (uint32_t i = 0; i <= f->n_shards; i++) {
            f->shards[i].bytes = sizes->bytes[i] + sizes->bytes[i] / PAGES_SHARE;
        }
        TRY(fit_nodes_read(f));
        TRY(rooms_read(f, &at_rest));
        TRY(plans_read(f));
        if ((at_rest && !f->unplanned) || pauses >= REST_PAUSES_MAX / (any_is_down(f) ? 4 : 1)) {
            return OK;
        }
        f->connection->connection.pause(&f->connection->connection);
    }
}

/* --- shares --- */

static double fill_with(const struct fit_node *n, uint64_t more)
{
    if (n->room == 0) {
        return 0;
    }
    return (double)(n->bytes + more) / (double)n->room;
}

/* Whether the node may take the place of `from` (NULL: a further place) without a loss of zones or hosts. */
static bool may_take(const struct fit_shard *s, const struct fit_node *from, const struct fit_node *to)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct fit_node *other = s->nodes[i];
        bool zone_lost = from != NULL && to->zone != from->zone && (to->zone == 0 || to->zone == other->zone);
        bool host_lost = from != NULL && to->host != from->host && (to->host == 0 || to->host == other->host);
        if (other == to || (other != from && (zone_lost || host_lost))) {
            return false;
        }
    }
    return to->takes;
}

static struct fit_node *emptiest_for(const struct fit *f, const struct fit_shard *s, const struct fit_node *from)
{
    struct fit_node *best = NULL;
    for (struct fit_node *n = f->nodes; n < f->nodes + f->n_nodes; n++) {
        if (may_take(s, from, n) && (best == NULL || fill_with(n, s->bytes) < fill_with(best, s->bytes))) {
            best = n;
        }
    }
    return best;
}

/* A shard that the cluster is yet to get is counted where there is most room. */
static void shares_count(struct fit *f)
{
    for (size_t i = 0; i < f->n_nodes; i++) {
        f->nodes[i].bytes = f->shards[0].bytes;
    }
    for (struct fit_shard *s = f->shards + 1; s <= f->shards + f->n_shards; s++) {
        const size_t wanted = s->n == 0 ? f->replicas : s->n;
        for (size_t i = 0; i < wanted; i++) {
            struct fit_node *n = i < s->n ? s->nodes[i] : emptiest_for(f, s, NULL);
            if (n != NULL && i >= s->n) {
                s->nodes[s->n++] = n;
            }
            if (n != NULL) {
                n->bytes += s->bytes;
            }
        }
    }
}

static struct fit_node *fullest_of(const struct fit *f)
{
    struct fit_node *fullest = f->nodes;
    for (struct fit_node *n = f->nodes; n < f->nodes + f->n_nodes; n++) {
        if (fill_with(n, 0) > fill_with(fullest, 0)) {
            fullest = n;
        }
    }
    return fullest;
}

static struct fit_node **place_of(struct fit_shard *s, const struct fit_node *n)
{
    for (size_t i = 0; i < s->n && !s->pinned && s->bytes > 0; i++) {
        if (s->nodes[i] == n) {
            return &s->nodes[i];
        }
    }
    return NULL;
}

/* Moves the replica off the fullest node after which the fuller of both nodes is emptiest. False: none helps. */
static bool fullest_relieve(struct fit *f)
{
    struct fit_node *from = fullest_of(f);
    const double fill = fill_with(from, 0);
    double least = fill;
    struct fit_shard *best = NULL;
    struct fit_node *best_to = NULL;
    for (struct fit_shard *s = f->shards + 1; s <= f->shards + f->n_shards; s++) {
        struct fit_node *to = place_of(s, from) == NULL ? NULL : emptiest_for(f, s, from);
        if (to == NULL || (fill < FILL_TIGHT && fill - fill_with(to, 0) < FILL_GAP)) {
            continue;
        }
        const double left = fill - (double)s->bytes / (double)from->room;
        const double after = left > fill_with(to, s->bytes) ? left : fill_with(to, s->bytes);
        if (after < least) {
            least = after;
            best = s;
            best_to = to;
        }
    }
    if (best == NULL) {
        return false;
    }
    *place_of(best, from) = best_to;
    if (best->leader == from->id) {
        best->leader = best_to->id;
    }
    best->changed = true;
    from->bytes -= best->bytes;
    best_to->bytes += best->bytes;
    return true;
}

static enum err fit_check(struct fit *f, const struct restore_sizes *sizes, struct buf *why)
{
    uint64_t needed = 0;
    uint64_t room = 0;
    TRY(cluster_read(f, sizes));
    shares_count(f);
    for (uint32_t moves = 0; moves < DIR_REPLICAS_MAX * f->n_shards && fullest_relieve(f);) {
        moves++;
    }
    const struct fit_node *fullest = fullest_of(f);
    if (fill_with(fullest, 0) <= 1 || sizes->force) {
        return OK;
    }
    for (size_t i = 0; i < f->n_nodes; i++) {
        needed += f->nodes[i].bytes;
        room += f->nodes[i].room;
    }
    return EXPLAIN(why, ERR_FULL,
                   "the cluster is too small: the backup needs %llu bytes with all replicas, and the nodes have room "
                   "for %llu. Node %llu would get %llu bytes, and has room for %llu. Add nodes or disk space, or keep "
                   "fewer replicas. The estimate may be too high, because it counts mail that was deleted after the "
                   "full backup; use --force to try anyway",
                   (unsigned long long)needed, (unsigned long long)room, (unsigned long long)fullest->id,
                   (unsigned long long)fullest->bytes, (unsigned long long)fullest->room);
}

enum err restore_fit_check(struct backup_client *l, const struct restore_sizes *sizes, struct buf *why)
{
    SCOPED(fit_fini) struct fit f = {.connection = l};
    arena_init(&f.arena, ARENA_BYTES);
    return fit_check(&f, sizes, why);
}

/* --- plans --- */

static enum err plan_make(struct fit *f, uint32_t shard, Pb__ShardPlan **out)
{
    const struct fit_shard *s = &f->shards[shard];
    Pb__ShardPlan *plan = arena_alloc(&f->arena, sizeof(*plan));
    uint64_t *nodes = arena_calloc(&f->arena, s->n, sizeof(*nodes));
    if (plan == NULL || nodes == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < s->n; i++) {
        nodes[i] = s->nodes[i]->id;
    }
    pb__shard_plan__init(plan);
    plan->shard = shard;
    plan->nodes = nodes;
    plan->n_nodes = s->n;
    plan->leader = s->leader;
    plan->reason = PB__MOVE_REASON__MOVE_FILL;
    *out = plan;
    return OK;
}

enum err restore_fit_place(struct backup_client *l, const struct restore_sizes *sizes, struct buf *why)
{
    Pb__ShardPlan *plans[PLANS_AN_ENTRY];
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    SCOPED(fit_fini) struct fit f = {.connection = l};
    arena_init(&f.arena, ARENA_BYTES);
    TRY(fit_check(&f, sizes, why));
    op.plans = plans;
    for (uint32_t shard = 1; shard <= f.n_shards; shard++) {
        if (f.shards[shard].changed) {
            TRY(plan_make(&f, shard, &plans[op.n_plans++]));
        }
        if (op.n_plans == PLANS_AN_ENTRY || (op.n_plans > 0 && shard == f.n_shards)) {
            TRY(l->connection.call(&l->connection, (struct shard_id){0}, rpc_placement_set(&op), NULL));
            op.n_plans = 0;
        }
    }
    return OK;
}
