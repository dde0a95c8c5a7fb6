#include "storage/node/jobs/balancer/balancer.h"

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/node/balance/planner.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/jobs/balancer/balance_log.h"
#include "storage/node/jobs/balancer/load_sender.h"
#include "storage/node/jobs/balancer/risk_gauges.h"
#include "storage/node/jobs/own_location.h"
#include "storage/node/jobs/propose_wait.h"
#include "storage/node/writer/placement_source.h"

#define TICK_MS 500
#define BUSY_TICK_MS 100 /* while this node's planner has moves */
#define IDLE_MS 5000     /* between rounds when nothing is new */
#define ARENA_BYTES ((size_t)16 << 20)
#define PAGE_SHARDS 2048

static const struct shard_id directory = {0};

struct balancer {
    struct worker by;
    struct writer *writer;
    struct own_location *location;
    struct job job;
    struct queue inbox; /* requests */
    /* The thread's: */
    struct load_sender *sender;
    struct balance_log log;
    uint64_t term;             /* of the directory, in which the planner runs */
    const struct round *round; /* the last one; NULL: there was none */
    uint64_t round_ms;
    bool news;     /* since then */
    bool proposed; /* its change, which the tables may not show yet */
    /* The thread changes these under `planning`, and others read them under it: */
    pthread_mutex_t planning;
    struct planner *planner;  /* NULL: this node does not lead the directory */
    struct model_input input; /* of the last round; no shards: there was none */
    struct placement_source source;
};

/* --- the planner's life --- */

static void planner_follow_lead(struct balancer *b)
{
    uint64_t term = 0;
    if (!volume_leads(b->by.node->volume, directory, &term)) {
        term = 0;
    }
    if (term == b->term && (term == 0 || b->planner != NULL)) {
        return;
    }
    pthread_mutex_lock(&b->planning);
    planner_free(b->planner);
    b->planner = NULL;
    b->input.n_shards = 0;
    if (term != 0 && planner_new(&b->planner) != OK) {
        log_warn("balance.failed", "the balance planner could not be started; it will be retried", LOG_ERR(ERR_NOMEM));
    }
    pthread_mutex_unlock(&b->planning);
    b->term = term;
    b->round = NULL;
    b->proposed = false;
    writer_planner_rests(b->writer, WRITER_PLANNER_BUSY);
    balance_log_reset(&b->log);
    risk_gauges_clear();
}

static enum err load_stats_take(struct balancer *b, const Pb__ReadLoadReport *load_stats)
{
    pthread_mutex_lock(&b->planning);
    enum err e = planner_take_stats(b->planner, load_stats);
    pthread_mutex_unlock(&b->planning);
    b->news = true;
    return e;
}

/* --- the shards' voters --- */

/* The plan stands in for a report that has not come. */
static enum err voters_find(const struct balancer *b, struct shard_id shard, struct arena *a, uint64_t **out,
                            size_t *out_n)
{
    const struct shard_load *load = planner_shard(b->planner, shard);
    struct placement_wanted wanted = {.voters = 0};
    if (load->voters == 0) {
        placement_wanted(&b->input.table, shard, &wanted);
    }
    const size_t n = size_max(load->voters, wanted.voters);
    uint64_t *nodes = arena_calloc(a, n + 1, sizeof(*nodes));
    TRY_ALLOC(nodes);
    for (size_t i = 0; i < n; i++) {
        nodes[i] = load->voters > 0 ? load->members[i] : wanted.nodes[i].v;
    }
    *out = nodes;
    *out_n = n;
    return OK;
}

static enum err risk_show(const struct balancer *b)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct shard_voters *shards = arena_calloc(&arena, b->input.n_shards, sizeof(*shards));
    TRY_ALLOC(shards);
    for (uint32_t i = 0; i < b->input.n_shards; i++) {
        uint64_t *nodes;
        TRY(voters_find(b, (struct shard_id){i}, &arena, &nodes, &shards[i].n));
        shards[i].nodes = nodes;
    }
    return risk_gauges_set(b->by.cluster, shards, b->input.n_shards, &arena);
}

/* --- rounds --- */

static void input_make(struct balancer *b, uint64_t now_ms)
{
    const struct node_common *n = b->by.node;
    struct conditions *conditions = b->by.cluster->conditions;
    struct placement_source *s = &b->source;
    const uint32_t n_shards = node_n_shards(n); /* first: the tables then have all that there is of them */
    (void)placement_source_refresh(s, b->by.cluster->table);
    b->input = (struct model_input){.table = s->table,
                                    .n_shards = n_shards,
                                    .directory_replicas = s->settings.directory_replicas,
                                    .stopped = s->settings.balance_stopped || dir_cluster_is_loading(&s->settings),
                                    .now_ms = now_ms,
                                    .wall_ms = conditions_wall_ms(conditions)};
    if (s->table.plans == NULL) { /* the node knows the level before its tables have it */
        b->input.table.plans = s->plans;
    }
    if (s->table.n == 0) { /* a node without a peer address has no row */
        b->input.alone = true;
        s->nodes[b->input.table.n++] = (struct placement_node){.id = n->self};
    }
    for (struct placement_node *p = s->nodes; p < s->nodes + b->input.table.n; p++) {
        const struct condition c = conditions_get(conditions, p->id);
        p->up = !c.down;
        p->ailing = c.ailing;
    }
}

/* Large clusters send statistics all the time, and their rounds take longer. */
static bool round_is_due(const struct balancer *b, uint64_t now_ms)
{
    const uint64_t elapsed_ms = now_ms - b->round_ms;
    if (b->round == NULL || node_table_generation(b->by.cluster->table) != b->source.generation) {
        return true;
    }
    if (!b->proposed && (b->news || b->round->overview.busy)) {
        return elapsed_ms >= TICK_MS / 2 + b->input.n_shards / 4;
    }
    return elapsed_ms >= IDLE_MS;
}

/* Only to this node's own replica: the next leader has a planner of its own. */
static enum err change_propose(const struct balancer *b, const Pb__OpPlacementSet *change)
{
    uint64_t term;
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    TRY(pb_pack(&change->base, &packed));
    if (!volume_leads(b->by.node->volume, directory, &term) || term != b->term) {
        return ERR_NOT_LEADER;
    }
    struct proposal_spec spec = {.shard = directory, .method = METHOD_PLACEMENT_SET, .op = buf_slice(&packed)};
    return propose_and_wait(&b->by, &spec, NULL);
}

static void round_run(struct balancer *b, uint64_t now_ms)
{
    b->round = NULL;
    b->round_ms = now_ms;
    b->news = false;
    pthread_mutex_lock(&b->planning);
    input_make(b, now_ms);
    enum err e = planner_run(b->planner, &b->input, &b->round);
    pthread_mutex_unlock(&b->planning);
    if (e != OK) {
        log_warn("balance.failed", "the balance planner failed; it will be retried", LOG_ERR(e));
        return;
    }
    writer_planner_rests(b->writer, b->round->overview.busy ? WRITER_PLANNER_BUSY : b->source.generation);
    b->proposed = b->round->change.n_plans > 0;
    if (b->proposed && change_propose(b, &b->round->change) == OK) { /* else a later round decides anew */
        balance_log_moves(b->round);
    }
    balance_log_state(&b->log, &b->round->overview);
    (void)!risk_show(b); /* without memory the next round does it */
}

/* The planner gives no replica to a node that has not sent statistics. So a node that starts sends none until the
 * planner can see its zone and host. */
static const Pb__ReadLoadReport *load_stats_send(struct balancer *b)
{
    uint64_t term;
    if (!volume_leads(b->by.node->volume, directory, &term) && own_location_is_pending(b->location, &b->by)) {
        return NULL;
    }
    return load_sender_tick(b->sender);
}

/* Returns the time until the next tick. */
static uint64_t balancer_tick(struct balancer *b)
{
    if (node_table_level(b->by.cluster->table) < LEVEL_PLANS) {
        return TICK_MS;
    }
    const Pb__ReadLoadReport *own = load_stats_send(b);
    planner_follow_lead(b); /* the statistics are for the term that is found now, or for one that has ended */
    if (b->planner == NULL) {
        return TICK_MS;
    }
    const uint64_t now_ms = clock_mono_ms(b->by.node->clock);
    if (own != NULL) {
        (void)!load_stats_take(b, own); /* it is valid */
    }
    if (round_is_due(b, now_ms)) {
        round_run(b, now_ms);
    }
    if (b->round != NULL && b->round->overview.busy) {
        return BUSY_TICK_MS;
    }
    return TICK_MS;
}

/* --- requests --- */

static enum err shard_show(struct balancer *b, struct shard_id shard, struct arena *a, Pb__BalanceShard **out)
{
    const struct shard_load *load = planner_shard(b->planner, shard);
    const struct node_table_pin *pin = &b->source.pins[shard.v];
    Pb__BalanceShard *s = *out = arena_alloc(a, sizeof(*s));
    Pb__ShardPlan *plan = arena_alloc(a, sizeof(*plan));
    if (s == NULL || plan == NULL) {
        return ERR_NOMEM;
    }
    *plan = round_plan_of(shard, &b->source.plans[shard.v]);
    pb__balance_shard__init(s);
    s->plan = plan;
    s->reported = load->leader.v != 0;
    s->bytes = load->bytes;
    s->requests = (uint32_t)(load->recent * 60 + 0.5);
    s->leader = load->leader.v;
    s->pinned = pin->n > 0 || pin->leader != 0;
    return voters_find(b, shard, a, &s->voters, &s->n_voters);
}

static enum err shards_show(struct balancer *b, uint32_t from, struct arena *a, struct buf *out)
{
    Pb__ReadBalanceResult page = PB__READ_BALANCE_RESULT__INIT;
    page.shards = arena_calloc(a, PAGE_SHARDS, sizeof(*page.shards));
    TRY_ALLOC(page.shards);
    for (; from < b->input.n_shards && page.n_shards < PAGE_SHARDS; from++) {
        TRY(shard_show(b, (struct shard_id){from}, a, &page.shards[page.n_shards++]));
    }
    if (from < b->input.n_shards) {
        page.next = from;
    }
    return pb_pack(&page.base, out);
}

static enum err request_run(struct balancer *b, const struct rpc_request *r, struct buf *out)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(pb_unpack(method_info(r->head.method)->request, r->meta, &arena, &m));
    if (r->head.method == METHOD_LOAD_REPORT) {
        return load_stats_take(b, (const Pb__ReadLoadReport *)(const void *)m);
    }
    const Pb__ReadBalance *req = (const Pb__ReadBalance *)(const void *)m;
    if (b->round == NULL) {
        return ERR_UNAVAILABLE;
    }
    if (req->shards) {
        return shards_show(b, req->from, &arena, out);
    }
    return pb_pack(&b->round->overview.base, out);
}

static void request_answer(struct balancer *b, struct rpc_request *r)
{
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
    if (b->planner == NULL) {
        forward_or_refuse(b->by.cluster, r);
        return;
    }
    enum err e = request_run(b, r, &meta);
    if (e != OK) {
        buf_reset(&meta);
    }
    rpc_request_reply(r, e, 0, buf_slice(&meta), slice_str(""));
}

/* An operator who has just changed something must not be told of the time before: the answer waits for a round. */
static bool needs_round(const struct balancer *b, const struct rpc_request *r)
{
    return r->head.method == METHOD_BALANCE &&
           (b->round == NULL || node_table_generation(b->by.cluster->table) != b->source.generation);
}

static void requests_answer(struct balancer *b)
{
    struct queue_node *next;
    for (struct queue_node *q = queue_take(&b->inbox); q != NULL; q = next) {
        struct rpc_request *r = (struct rpc_request *)(void *)q;
        next = q->next;
        planner_follow_lead(b);
        if (needs_round(b, r)) {
            (void)balancer_tick(b);
        }
        request_answer(b, r);
    }
}

void balancer_take(struct balancer *b, struct rpc_request *r)
{
    uint64_t term;
    if (r->head.shard.v != directory.v) {
        rpc_request_reply(r, ERR_INVAL, 0, slice_str(""), slice_str(""));
    } else if (!volume_leads(b->by.node->volume, directory, &term)) {
        forward_or_refuse(b->by.cluster, r);
    } else if (node_table_level(b->by.cluster->table) < LEVEL_PLANS) {
        rpc_request_reply(r, ERR_UNSUPPORTED, 0, slice_str(""), slice_str(""));
    } else if (queue_push(&b->inbox, &r->node)) {
        job_wake(&b->job);
    }
}

/* --- other threads --- */

/* The last round must have seen all shards, or those that were added since would not count. */
enum err balancer_place_new(struct balancer *b, const struct dir_growth *growth, size_t n_new,
                            struct node_table_plan *io, size_t n_founding)
{
    enum err e = ERR_UNAVAILABLE;
    pthread_mutex_lock(&b->planning);
    if (b->input.n_shards == node_n_shards(b->by.node)) {
        e = planner_place_new(b->planner, &b->input, growth, n_new, io, n_founding);
    }
    pthread_mutex_unlock(&b->planning);
    return e;
}

/* --- the thread --- */

static void balancer_run(void *arg)
{
    struct balancer *b = arg;
    uint64_t tick_ms = 0;
    while (job_sleep(&b->job, u64_minus(tick_ms, clock_mono_ms(b->by.node->clock))) == OK) {
        requests_answer(b);
        if (clock_mono_ms(b->by.node->clock) >= tick_ms) {
            const uint64_t pause_ms = balancer_tick(b);
            tick_ms = clock_mono_ms(b->by.node->clock) + pause_ms;
        }
    }
}

enum err balancer_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                      struct own_location *location, struct balancer **out)
{
    struct balancer *b = mem_sparse(1, sizeof(*b));
    TRY_ALLOC(b);
    b->by = *by;
    b->writer = writer;
    b->location = location;
    pthread_mutex_init(&b->planning, NULL);
    balance_log_reset(&b->log);
    enum err e = load_sender_new(by, writer, requests, &b->sender);
    if (e != OK) {
        balancer_free(b);
        return e;
    }
    *out = b;
    return OK;
}

enum err balancer_start(struct balancer *b)
{
    return job_start(&b->job, "pb-balancer", balancer_run, b);
}

void balancer_stop(struct balancer *b)
{
    struct queue_node *next;
    if (b == NULL) {
        return;
    }
    job_stop(&b->job);
    for (struct queue_node *q = queue_take(&b->inbox); q != NULL; q = next) {
        next = q->next;
        rpc_request_reply((struct rpc_request *)(void *)q, ERR_UNAVAILABLE, 0, slice_str(""), slice_str(""));
    }
}

void balancer_free(struct balancer *b)
{
    if (b == NULL) {
        return;
    }
    planner_free(b->planner);
    load_sender_free(b->sender);
    pthread_mutex_destroy(&b->planning);
    mem_sparse_free(b);
}
