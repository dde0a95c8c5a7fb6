#include "storage/node/jobs/propose_wait.h"

#include <pthread.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/cluster/node_rpc.h"

#define REMOTE_MS 10000
#define OP_BYTES_MAX 4096

void propose_wait_init(struct propose_wait *w)
{
    w->pending = 0;
    w->wakes = NULL;
    pthread_mutex_init(&w->lock, NULL);
    pthread_cond_init(&w->done, NULL);
}

void propose_wait_fini(struct propose_wait *w)
{
    pthread_cond_destroy(&w->done);
    pthread_mutex_destroy(&w->lock);
}

void propose_wait_all(struct propose_wait *w)
{
    pthread_mutex_lock(&w->lock);
    while (w->pending > 0) {
        pthread_cond_wait(&w->done, &w->lock);
    }
    pthread_mutex_unlock(&w->lock);
}

bool propose_wait_is_over(struct propose_wait *w)
{
    pthread_mutex_lock(&w->lock);
    const bool over = w->pending == 0;
    pthread_mutex_unlock(&w->lock);
    return over;
}

static void step_end(struct propose_step *s, enum err status, struct slice result)
{
    struct propose_wait *wait = s->wait;
    s->status = status;
    if (s->result != NULL && buf_append_slice(s->result, result) != OK) {
        s->status = ERR_NOMEM;
    }
    pthread_mutex_lock(&wait->lock);
    if (--wait->pending == 0) {
        pthread_cond_signal(&wait->done);
    }
    if (wait->pending == 0 && wait->wakes != NULL) {
        job_wake(wait->wakes);
    }
    pthread_mutex_unlock(&wait->lock);
}

static void own_done(void *user, enum err status, struct slice result)
{
    step_end(user, status, result);
}

/* --- to a shard that another node leads --- */

struct remote_step {
    struct rpc_call call;
    struct propose_step *step;
};

static void remote_done(struct rpc_call *call)
{
    struct remote_step *r = call->user;
    const enum err status = node_rpc_result(call);
    uint8_t shard[4];
    put_le32(shard, (uint32_t)call->reply.head.hint);
    step_end(r->step, status, status == ERR_MOVED ? slice_make(shard, sizeof(shard)) : call->reply.meta);
    rpc_reply_fini(&call->reply);
    mem_free(r);
}

/* Another node gets a chunk of a staged body as a request, and makes the entry of it. */
static enum err chunk_pack(const struct proposal_spec *spec, uint8_t out[64], struct slice *meta)
{
    Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
    op.account = spec->account.v;
    op.staged_index = spec->staged_index;
    op.offset = (uint32_t)spec->staged_offset;
    op.raw_bytes = spec->staged_raw_bytes;
    size_t n = pb__op_stage_chunk__get_packed_size(&op);
    if (n > 64) {
        return ERR_LIMIT;
    }
    *meta = slice_make(out, pb__op_stage_chunk__pack(&op, out));
    return OK;
}

static enum err remote_send(const struct worker *by, const struct proposal_spec *spec, struct slice meta,
                            struct propose_step *s)
{
    const uint32_t remote_ms = spec->remote_ms != 0 ? spec->remote_ms : REMOTE_MS;
    struct remote_step *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->step = s;
    r->call = (struct rpc_call){
        .head = {.method = (uint16_t)spec->method,
                 .shard = spec->shard,
                 .account = spec->account,
                 .issue_ms = conditions_wall_ms(by->cluster->conditions),
                 .budget_ms = remote_ms,
                 .request_id = spec->request_id != NULL ? *spec->request_id : rng_u128(by->node->rng)},
        .meta = meta,
        .attach = spec->body,
        .timeout_ms = remote_ms,
        .done = remote_done,
        .user = r};
    enum err e = forward_call(by->cluster, spec->shard, &r->call);
    if (e != OK) {
        mem_free(r);
    }
    return e;
}

static enum err propose_remote(const struct worker *by, const struct proposal_spec *spec, struct propose_step *s)
{
    uint8_t chunk[64];
    struct slice meta = spec->op;
    if (spec->staged_index != 0) {
        TRY(chunk_pack(spec, chunk, &meta));
    }
    return remote_send(by, spec, meta, s);
}

static enum err propose_somewhere(const struct worker *by, struct proposal_spec *spec, struct propose_step *s)
{
    uint64_t term;
    if (volume_leads(by->node->volume, spec->shard, &term)) {
        return propose_own(by->proposer, spec);
    }
    return propose_remote(by, spec, s);
}

void propose_wait_add(const struct worker *by, struct proposal_spec *spec, struct propose_wait *wait,
                      struct propose_step *s, struct buf *result)
{
    *s = (struct propose_step){.wait = wait, .result = result};
    spec->done = own_done;
    spec->user = s;
    pthread_mutex_lock(&wait->lock);
    wait->pending++;
    pthread_mutex_unlock(&wait->lock);
    enum err e = propose_somewhere(by, spec, s);
    if (e != OK) {
        s->status = e;
        pthread_mutex_lock(&wait->lock);
        wait->pending--;
        pthread_mutex_unlock(&wait->lock);
    }
}

enum err propose_and_wait(const struct worker *by, struct proposal_spec *spec, struct buf *result)
{
    struct propose_wait w;
    struct propose_step s;
    propose_wait_init(&w);
    propose_wait_add(by, spec, &w, &s, result);
    propose_wait_all(&w);
    propose_wait_fini(&w);
    return ERR_RECEIVED(s.status);
}

enum err propose_op_and_wait(const struct worker *by, struct proposal_spec *spec, const ProtobufCMessage *op)
{
    SCOPED_BUF(packed, OP_BYTES_MAX);
    TRY(pb_pack(op, &packed));
    spec->op = buf_slice(&packed);
    return propose_and_wait(by, spec, NULL);
}
