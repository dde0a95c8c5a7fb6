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

#define QUIET_MS 15000 /* without a leader, before another node is asked */
#define LEVEL_LEFT_REPLICAS 2
#define LOOK_MS 500
#define SILENT_MS 1000 /* several heartbeats */
#define ASK_MS 2000
#define VALID_MS 4000 /* an answer, from the moment it was asked for */
#define ARENA_BYTES ((size_t)1 << 20)

/* Of a shard. */
struct left_replica {
    uint64_t quiet_since_ms; /* the volume's thread; 0: a leader was heard, or there is nothing */
    bool quiet;              /* for QUIET_MS */
    bool gone;               /* the answer: this node is no member */
    uint64_t gone_term;
    uint64_t asked_ms;
};

struct left_replicas {
    const struct node_common *node;
    struct node_table *table;
    struct node_rpc *rpc;
    struct leaders *leaders;
    uint64_t next_ms;     /* the volume's thread: of its next look */
    pthread_mutex_t lock; /* guards the fields below, and rows[] except quiet_since_ms */
    bool asking;
    uint64_t asked_ms;
    uint32_t asked; /* the shard */
    uint32_t turn;  /* which is looked at next */
    uint8_t meta[16];
    struct rpc_call call;
    struct left_replica rows[];
};

enum err left_replicas_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                           struct leaders *leaders, struct left_replicas **out)
{
    struct left_replicas *l = mem_sparse(1, sizeof(*l) + (SHARDS_MAX + 1) * sizeof(l->rows[0]));
    if (l == NULL) {
        return ERR_NOMEM;
    }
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
    ASSERT(!l->asking);
    ASSERT(pthread_mutex_destroy(&l->lock) == 0);
    mem_sparse_free(l);
}

/* --- asking --- */

/* Whether the answer is of a settled group without this node. *out_term: the term of the leader that says so. */
static bool says_gone(const struct left_replicas *l, const Pb__ReadShardResult *s, uint64_t *out_term)
{
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->node == l->node->self.v) {
            return false;
        }
    }
    *out_term = s->term;
    return s->settled && s->n_servers > 0 && s->shard == l->asked;
}

static void shard_answered(struct rpc_call *call)
{
    struct left_replicas *l = call->user;
    ProtobufCMessage *reply;
    SCOPED_ARENA(arena, ARENA_BYTES);
    bool good = node_rpc_result(call) == OK &&
                pb_unpack(&pb__read_shard_result__descriptor, call->reply.meta, &arena, &reply) == OK;
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    struct left_replica *o = &l->rows[l->asked];
    o->gone = good && says_gone(l, (const Pb__ReadShardResult *)(const void *)reply, &o->gone_term);
    o->asked_ms = l->asked_ms;
    l->asking = false;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    rpc_reply_fini(&call->reply);
}

static void ask_end(struct left_replicas *l)
{
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    l->asking = false;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
}

/* The next quiet one whose leader is known; false: none. Sets l->asked. */
static bool ask_begin(struct left_replicas *l, struct node_id *out_leader)
{
    bool found = false;
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    for (uint32_t i = 0; i < node_n_shards(l->node) && !l->asking && !found; i++) {
        l->turn = (l->turn + 1) % node_n_shards(l->node);
        if (l->rows[l->turn].quiet) {
            *out_leader = leaders_get(l->leaders, (struct shard_id){l->turn}, NULL);
            found = out_leader->v != 0 && out_leader->v != l->node->self.v;
        }
    }
    if (found) {
        l->asking = true;
        l->asked = l->turn;
        l->asked_ms = clock_mono_ms(l->node->clock);
    }
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return found;
}

void left_replicas_tick(struct left_replicas *l)
{
    struct node_id leader;
    if (!ask_begin(l, &leader)) {
        return;
    }
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = l->asked;
    l->call = (struct rpc_call){.head = {.method = METHOD_SHARD,
                                         .shard = {l->asked},
                                         .request_id = rng_u128(l->node->rng),
                                         .issue_ms = clock_wall_ms(l->node->clock),
                                         .budget_ms = ASK_MS},
                                .meta = slice_make(l->meta, pb__read_shard__pack(&req, l->meta)),
                                .timeout_ms = ASK_MS,
                                .done = shard_answered,
                                .user = l};
    if (node_rpc_send_to(l->rpc, leader, &l->call) != OK) {
        ask_end(l);
    }
}

/* --- throwing away --- */

static bool is_quiet(const struct node_common *n, struct shard_id shard)
{
    struct volume_status st;
    return volume_status(n->volume, shard, &st) == OK && st.silent_ms >= SILENT_MS &&
           (st.log_last > 0 || st.applied > 0);
}

/* Uses up the answer about a shard. True: it is recent, and says that this node is no member. */
static bool take_answer(struct left_replicas *l, struct left_replica *o, bool quiet, uint64_t now_ms,
                        uint64_t *out_term)
{
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    o->quiet = quiet;
    bool gone = quiet && o->gone && now_ms - o->asked_ms < VALID_MS;
    *out_term = o->gone_term;
    o->gone = false;
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return gone;
}

void left_replicas_run(struct left_replicas *l, uint64_t now_ms)
{
    const struct node_common *n = l->node;
    if (now_ms < l->next_ms) {
        return;
    }
    l->next_ms = now_ms + LOOK_MS;
    if (node_table_level(l->table) < LEVEL_LEFT_REPLICAS) { /* an older program would not keep the floor in mind */
        return;
    }
    for (uint32_t i = 1; i < node_n_shards(n); i++) {
        struct left_replica *o = &l->rows[i];
        uint64_t term;
        if (!is_quiet(n, (struct shard_id){i})) {
            o->quiet_since_ms = 0;
        } else if (o->quiet_since_ms == 0) {
            o->quiet_since_ms = now_ms;
        }
        bool quiet = o->quiet_since_ms != 0 && now_ms - o->quiet_since_ms >= QUIET_MS;
        if (take_answer(l, o, quiet, now_ms, &term)) {
            enum err e = volume_replica_empty(n->volume, (struct shard_id){i}, term);
            (void)e; /* what is locked or full now is asked about again */
        }
    }
}
