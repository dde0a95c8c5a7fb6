#include "storage/node/requests/linear.h"

#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "replication/reads/reads.h"
#include "replication/reads/reads_frame.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/requests/propose.h"
#include "storage/node/requests/readers.h"

#define WAITING_MAX 8192

METRIC_GAUGE(metric_waiting, "pillarbox_storage_reads_asking",
             "Number of reads waiting for a majority to confirm that this node is still the leader.");

struct linear {
    struct propose_unconfirmed unconfirmed; /* first */
    const struct node_common *node;
    const struct cluster *cluster;
    struct readers *readers;
    struct repl_reads *rounds;
    uint32_t waiting; /* atomic */
};

struct linear_read {
    struct repl_read read; /* first */
    struct linear *linear;
    struct rpc_request *request;
};

static void refuse(struct rpc_request *r, enum err e, uint64_t hint)
{
    rpc_request_reply(r, e, hint, slice_str(""), slice_str(""));
}

static void frame_send(void *ctx, struct node_id to, struct slice frame)
{
    const struct linear *l = ctx;
    peers_send_read_frame(l->cluster->peers, to, frame);
}

static void refusal_confirm(struct propose_unconfirmed *u, struct rpc_request *r)
{
    linear_submit((struct linear *)(void *)u, r);
}

enum err linear_new(const struct cluster *c, struct readers *readers, struct linear **out)
{
    struct linear *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    l->unconfirmed.confirm = refusal_confirm;
    l->node = c->node;
    l->cluster = c;
    l->readers = readers;
    const struct repl_reads_config cfg = {
        .volume = c->node->volume, .self = c->node->self, .life = rng_u64(c->node->rng), .ctx = l, .send = frame_send};
    enum err e = repl_reads_new(&cfg, &l->rounds);
    if (e != OK) {
        mem_free(l);
        return e;
    }
    *out = l;
    return OK;
}

void linear_stop(struct linear *l)
{
    if (l != NULL) {
        repl_reads_stop(l->rounds);
    }
}

void linear_free(struct linear *l)
{
    if (l != NULL) {
        repl_reads_free(l->rounds);
        mem_free(l);
    }
}

static void read_done(struct repl_read *read, enum err status)
{
    struct linear_read *lr = (struct linear_read *)(void *)read; /* read is the first member */
    struct linear *l = lr->linear;
    struct rpc_request *r = lr->request;
    mem_free(lr);
    __atomic_sub_fetch(&l->waiting, 1, __ATOMIC_RELAXED);
    metric_add(&metric_waiting, -1);
    if (status == OK) {
        readers_submit(l->readers, r);
    } else if (status == ERR_NOT_LEADER) {
        forward_or_refuse(l->cluster, r);
    } else {
        refuse(r, status, 0);
    }
}

/* Counts in l->waiting, also when it fails. ERR_OVERLOAD, ERR_NOMEM. */
static enum err read_new(struct linear *l, struct rpc_request *r, struct linear_read **out)
{
    if (__atomic_add_fetch(&l->waiting, 1, __ATOMIC_RELAXED) > WAITING_MAX) {
        return ERR_OVERLOAD;
    }
    struct linear_read *lr = mem_zalloc(sizeof(*lr));
    TRY_ALLOC(lr);
    lr->linear = l;
    lr->request = r;
    lr->read.shard = r->head.shard;
    lr->read.deadline_ms = r->deadline_ms;
    lr->read.done = read_done;
    *out = lr;
    return OK;
}

/* Asks a majority whether this node still leads the shard. */
static void query_majority(struct linear *l, struct rpc_request *r)
{
    struct linear_read *lr;
    enum err e = read_new(l, r, &lr);
    if (e != OK) {
        __atomic_sub_fetch(&l->waiting, 1, __ATOMIC_RELAXED);
        refuse(r, e, 0);
        return;
    }
    metric_add(&metric_waiting, 1);
    repl_reads_begin(l->rounds, &lr->read, clock_mono_ms(l->node->clock));
}

void linear_submit(struct linear *l, struct rpc_request *r)
{
    struct volume_read at;
    if (!volume_read_begin(l->node->volume, r->head.shard, &at)) {
        forward_or_refuse(l->cluster, r);
    } else if (at.alone) { /* what it has committed it has applied */
        readers_submit(l->readers, r);
    } else {
        query_majority(l, r);
    }
}

void linear_submit_unconfirmed(struct linear *l, struct rpc_request *r)
{
    r->user = &l->unconfirmed;
    readers_submit(l->readers, r);
}

void linear_frame(struct linear *l, struct node_id from, struct slice frame)
{
    if (frame.n > 0 && frame.p[0] == READS_FRAME_PING) {
        repl_reads_ping(l->rounds, from, frame);
    } else {
        repl_reads_pong(l->rounds, from, frame, clock_mono_ms(l->node->clock));
    }
}

uint64_t linear_tick(struct linear *l, uint64_t now_ms)
{
    return repl_reads_tick(l->rounds, now_ms);
}

uint32_t linear_waiting(const struct linear *l)
{
    return __atomic_load_n(&l->waiting, __ATOMIC_RELAXED);
}
