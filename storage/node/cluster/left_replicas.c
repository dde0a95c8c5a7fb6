#include "storage/node/cluster/left_replicas.h"

#include <pthread.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"

#define QUIET_MS 3000 /* without a leader, before another node is asked */
#define LEVEL_LEFT_REPLICAS 2
#define CHECK_MS 500
#define QUERY_MS 2000
#define VALID_MS 4000 /* an answer, from the moment it was asked for */
#define QUERIES_MAX 64
#define EMPTIED_MAX 32 /* in one look: each is a commit */
#define ARENA_BYTES ((size_t)1 << 20)

/* Of a shard. */
struct left_replica {
    bool quiet; /* for QUIET_MS */
    bool gone;  /* the answer: this node is no member */
    uint64_t gone_term;
    uint64_t asked_ms;
};

/* A call to a shard's leader, or a free place for one. */
struct query {
    struct left_replicas *all;
    bool busy;
    uint32_t shard;
    uint64_t asked_ms;
    uint8_t meta[16];
    struct rpc_call call;
};

struct left_replicas {
    const struct node_common *node;
    struct node_table *table;
    struct node_rpc *rpc;
    struct leaders *leaders;
    uint64_t next_ms;     /* the volume's thread: of its next look */
    uint32_t last_shard;  /* The shard that was checked last. Only the cluster thread uses it. */
    pthread_mutex_t lock; /* asks[].busy, rows */
    struct query queries[QUERIES_MAX];
    struct left_replica rows[];
};

enum err left_replicas_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                           struct leaders *leaders, struct left_replicas **out)
{
    struct left_replicas *l = mem_sparse(1, sizeof(*l) + (SHARDS_MAX + 1) * sizeof(l->rows[0]));
    TRY_ALLOC(l);
    l->node = n;
    l->table = table;
    l->rpc = rpc;
    l->leaders = leaders;
    ASSERT(pthread_mutex_init(&l->lock, NULL) == 0);
    *out = l;
    return OK;
}

void left_replicas_free(struct left_replicas *l)
{
    if (l == NULL) {
        return;
    }
    for (size_t i = 0; i < QUERIES_MAX; i++) {
        ASSERT(!l->queries[i].busy);
    }
    ASSERT(pthread_mutex_destroy(&l->lock) == 0);
    mem_sparse_free(l);
}

/* --- asking --- */

/* Whether the answer is of a settled group without this node. */
static bool says_gone(const struct query *a, const Pb__ReadShardResult *s)
{
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->node == a->all->node->self.v) {
            return false;
        }
    }
    return s->settled && s->n_servers > 0 && s->shard == a->shard;
}

/* answer NULL: none has come. */
static void query_end(struct query *a, const Pb__ReadShardResult *answer)
{
    struct left_replicas *l = a->all;
    struct left_replica *o = &l->rows[a->shard];
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    o->gone = answer != NULL && says_gone(a, answer);
    if (o->gone) {
        o->gone_term = answer->term;
    }
    o->asked_ms = a->asked_ms;
    a->busy = false;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
}

static void shard_answered(struct rpc_call *call)
{
    ProtobufCMessage *reply;
    SCOPED_ARENA(arena, ARENA_BYTES);
    bool good = node_rpc_result(call) == OK &&
                pb_unpack(&pb__read_shard_result__descriptor, call->reply.meta, &arena, &reply) == OK;
    rpc_reply_fini(&call->reply);
    query_end(call->user, good ? (const Pb__ReadShardResult *)(const void *)reply : NULL);
}

static void query_send(struct query *a, struct node_id leader)
{
    const struct node_common *n = a->all->node;
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = a->shard;
    a->asked_ms = clock_mono_ms(n->clock);
    a->call = (struct rpc_call){.head = {.method = METHOD_SHARD,
                                         .shard = {a->shard},
                                         .request_id = rng_u128(n->rng),
                                         .issue_ms = clock_wall_ms(n->clock),
                                         .budget_ms = QUERY_MS},
                                .meta = slice_make(a->meta, pb__read_shard__pack(&req, a->meta)),
                                .timeout_ms = QUERY_MS,
                                .done = shard_answered,
                                .user = a};
    if (node_rpc_send_to(a->all->rpc, leader, &a->call) != OK) {
        query_end(a, NULL);
    }
}

static bool is_quiet(struct left_replicas *l, uint32_t shard)
{
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    const bool quiet = l->rows[shard].quiet && !l->rows[shard].gone;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return quiet;
}

/* The first free place from *io_at on; NULL: none. */
static struct query *query_take(struct left_replicas *l, size_t *io_at)
{
    struct query *a = NULL;
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    for (; *io_at < QUERIES_MAX && a == NULL; (*io_at)++) {
        if (!l->queries[*io_at].busy) {
            a = &l->queries[*io_at];
            a->busy = true;
        }
    }
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return a;
}

void left_replicas_tick(struct left_replicas *l)
{
    const uint32_t n_shards = node_n_shards(l->node);
    size_t at = 0;
    for (uint32_t i = 0; i < n_shards && at < QUERIES_MAX; i++) {
        l->last_shard = (l->last_shard + 1) % n_shards;
        if (!is_quiet(l, l->last_shard)) {
            continue;
        }
        const struct node_id leader = leaders_get(l->leaders, (struct shard_id){l->last_shard}, NULL);
        if (leader.v == 0 || leader.v == l->node->self.v) {
            continue;
        }
        struct query *a = query_take(l, &at);
        if (a != NULL) {
            a->all = l;
            a->shard = l->last_shard;
            query_send(a, leader);
        }
    }
}

/* --- throwing away --- */

/* Since when the replica has heard no leader; 0 if it holds nothing. */
static uint64_t silent_ms(const struct node_common *n, struct shard_id shard)
{
    struct volume_status st;
    if (volume_status(n->volume, shard, &st) != OK || (st.log_last == 0 && st.applied == 0)) {
        return 0;
    }
    return st.silent_ms;
}

/* Uses up the answer about a shard. True: it is recent, it says that this node is no member, and no leader was heard
 * since long before it was asked for. */
static bool take_answer(struct left_replicas *l, struct shard_id shard, uint64_t *out_term)
{
    struct left_replica *o = &l->rows[shard.v];
    const uint64_t silent = silent_ms(l->node, shard);
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    const uint64_t age_ms = clock_mono_ms(l->node->clock) - o->asked_ms;
    const bool gone = o->gone && age_ms < VALID_MS && silent >= QUIET_MS + age_ms;
    *out_term = o->gone_term;
    o->quiet = silent >= QUIET_MS && !gone;
    o->gone = false;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return gone;
}

void left_replicas_run(struct left_replicas *l, uint64_t now_ms)
{
    const uint8_t level = node_table_level(l->table);
    unsigned emptied = 0;
    if (now_ms < l->next_ms || level < LEVEL_LEFT_REPLICAS) { /* an older program would not keep the floor in mind */
        return;
    }
    l->next_ms = now_ms + CHECK_MS;
    struct shard_id shard = {level >= LEVEL_MANY_NODES ? 0 : 1};
    for (; shard.v < node_n_shards(l->node) && emptied < EMPTIED_MAX; shard.v++) {
        uint64_t term;
        if (take_answer(l, shard, &term)) {
            emptied += volume_replica_empty(l->node->volume, shard, term) == OK; /* else it is asked about again */
        }
    }
}
