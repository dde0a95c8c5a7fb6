#include "deploy/admin/backup/transfer_client.h"

#include "frontend/s3/s3.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/backup_transfer.h"
#include "storage/mailbox/pb.h"

#define POLL_TIMEOUT_MS 5000
#define SILENCE_MS_MAX 10000 /* After this time without a reply, ctl does the work itself. */
#define STALL_MS_MAX 30000   /* The same if a job of an increment makes no progress for this long. */
#define POLL_RETRY_MS 200
#define RATE_PAUSE_MS_MAX 1000
#define LOGS_RETRY_MS_MAX 10000 /* The longest time that a node retries an increment's upload. */

struct polling {
    struct backup_client *client;
    struct transfer *transfer;
    Pb__ReadBackupTransfer request;
    Pb__TransferAnswer answer;
    struct buf answer_data;
    uint64_t progress;
    uint64_t due_us; /* --rate allows the next answer at this time. */
    bool has_ended;
    struct buf *why;
};

static void polling_fini(struct polling *p)
{
    buf_wipe(&p->answer_data);
}

static enum err transfer_request_send(struct polling *p, const Pb__ReadBackupTransferResult **out)
{
    const struct verb_exchange x = {.shard = transfer_shard(&p->transfer->job),
                                    .call = rpc_backup_transfer(&p->request, out),
                                    .once = true,
                                    .timeout_ms = POLL_TIMEOUT_MS};
    arena_reset(&p->client->verb.arena);
    return verb_exchange(&p->client->verb, &x);
}

/* The first request is not repeated, because a node that is down should cost no time. */
static enum err node_poll(struct polling *p, const Pb__ReadBackupTransferResult **out)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + SILENCE_MS_MAX;
    enum err e = transfer_request_send(p, out);
    while (p->request.job == NULL && backup_call_may_recover(e) && clock_mono_ms(clock_system()) < until_ms) {
        backend_pause(POLL_RETRY_MS);
        e = transfer_request_send(p, out);
    }
    return e;
}

static void progress_accept(struct polling *p, uint64_t progress)
{
    const uint64_t bytes = u64_minus(progress, p->progress);
    if (bytes > 0) {
        p->progress = progress;
        p->due_us = backup_client_rate_add(p->client, bytes);
        backup_set_progress(p->transfer->like, bytes);
    }
}

/* A job that waits for its answer transfers nothing, which is how --rate is enforced. */
static void question_answer(struct polling *p, const Pb__TransferQuestion *question)
{
    const uint64_t early_ms = u64_minus(p->due_us, clock_perf_us()) / 1000;
    if (early_ms > 0) {
        backend_pause((uint32_t)u64_min(early_ms, RATE_PAUSE_MS_MAX));
    }
    if (early_ms > RATE_PAUSE_MS_MAX) {
        return;
    }
    buf_reset(&p->answer_data);
    p->answer.number = question->number;
    p->answer.status = transfer_answer(p->transfer, question, &p->answer_data, p->why);
    p->answer.data = pb_bytes(buf_slice(&p->answer_data));
    p->request.answer = &p->answer;
}

static enum err result_accept(struct polling *p, const Pb__ReadBackupTransferResult *reply)
{
    p->has_ended = true;
    if (reply->status == OK) {
        return transfer_result_accept(p->transfer, reply->result);
    }
    if (p->why->len > 0 || reply->reason.len == 0) {
        return err_from_wire(reply->status);
    }
    const char *reason = arena_slice_str(&p->client->verb.arena, pb_slice(reply->reason));
    TRY_ALLOC(reason);
    return EXPLAIN(p->why, err_from_wire(reply->status), "node %llu: %s", (unsigned long long)p->transfer->node,
                   verb_safe(&p->client->verb.arena, reason));
}

static enum err job_follow(struct polling *p)
{
    uint64_t active_ms = clock_mono_ms(clock_system());
    while (!backup_client_is_cancelled(p->client)) {
        const Pb__ReadBackupTransferResult *reply = NULL;
        TRY(node_poll(p, &reply));
        if (reply->progress > p->progress || reply->question != NULL || reply->result != NULL) {
            active_ms = clock_mono_ms(clock_system());
        }
        p->request.job = NULL;
        p->request.bucket = NULL;
        p->request.answer = NULL;
        progress_accept(p, reply->progress);
        if (reply->result != NULL) {
            return result_accept(p, reply);
        }
        if (reply->question != NULL) {
            question_answer(p, reply->question);
        } else if (p->transfer->job.is_impatient && clock_mono_ms(clock_system()) >= active_ms + STALL_MS_MAX) {
            return ERR_TIMEOUT;
        }
    }
    return ERR_SHUTDOWN;
}

/* bucket: NULL if the job needs none, or is to get its objects through ctl. */
static enum err job_run(struct backup_client *l, struct transfer *t, Pb__BucketAddress *bucket, struct buf *why)
{
    SCOPED(polling_fini)
    struct polling p = {.client = l,
                        .transfer = t,
                        .request = PB__READ_BACKUP_TRANSFER__INIT,
                        .answer = PB__TRANSFER_ANSWER__INIT,
                        .answer_data.limit_bytes = TRANSFER_CONTENT_BYTES_MAX,
                        .why = why};
    const Pb__ReadBackupTransferResult *ignored = NULL;
    p.request.node = t->node;
    p.request.id = rng_u64(rng_system()) | 1;
    p.request.job = &t->job;
    p.request.bucket = bucket;
    const enum err e = job_follow(&p);
    if (!p.has_ended && p.request.job == NULL) {
        p.request.answer = NULL;
        p.request.cancels = true;
        (void)transfer_request_send(&p, &ignored); /* Otherwise the node cancels the job after 30 seconds. */
    }
    return e;
}

static enum err direct_job_run(struct backup_client *l, struct transfer *t, struct buf *why)
{
    Pb__BucketAddress bucket = PB__BUCKET_ADDRESS__INIT;
    struct s3_address address;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(s3_address_get(t->like->objects.bucket, &arena, &address, why));
    bucket.url = (char *)(uintptr_t)address.url;
    bucket.proxy_url = (char *)(uintptr_t)address.proxy_url;
    bucket.virtual_host = address.virtual_host;
    bucket.authorities = pb_bytes(address.authorities);
    bucket.storage_class = (char *)(uintptr_t)address.storage_class;
    bucket.retry_ms = t->job.is_impatient ? u64_min(address.retry_ms, LOGS_RETRY_MS_MAX) : address.retry_ms;
    return job_run(l, t, &bucket, why);
}

/* On a sole node, ctl's own process keeps the work away from the server. Only a download must happen on the node. */
static bool is_job_for_node(const struct backup_client *l, const struct transfer *t)
{
    const struct bucket *bucket = t->like->objects.bucket;
    return bucket != NULL && bucket->sign != NULL &&
           (t->job.kind == PB__TRANSFER_JOB__KIND__STAGE || l->shared->has_several_nodes);
}

static const char *fallback_cause(enum err e)
{
    if (e == ERR_PERM) {
        return "it has recently failed to reach the bucket";
    }
    return e == ERR_UNSUPPORTED ? "the cluster's level is too low" : err_text(e);
}

/* A command reports only its first fallback, because one cause usually affects many jobs. */
static void fallback_tell(const struct backup_connection *connection, const struct transfer *t, enum err e,
                          struct slice reason)
{
    struct backup_client *l = connection->ctx;
    const bool uploads = t->job.kind == PB__TRANSFER_JOB__KIND__BASE || t->job.kind == PB__TRANSFER_JOB__KIND__LOGS;
    if (!is_job_for_node(l, t) || backup_client_is_cancelled(l) ||
        __atomic_exchange_n(&l->shared->has_told_fallback, true, __ATOMIC_RELAXED)) {
        return;
    }
    if (reason.n == 0) {
        reason = slice_str(fallback_cause(e));
    }
    verb_advise(&l->verb, "node %llu could not %s its own data, so ctl does that, which is slower: %.*s",
                (unsigned long long)t->node, uploads ? "upload" : "download", (int)reason.n, (const char *)reason.p);
}

static enum err connection_delegate(const struct backup_connection *connection, struct transfer *t, struct buf *why)
{
    struct backup_client *l = connection->ctx;
    const size_t said = why->len;
    if (t->like->objects.bucket == NULL) {
        return job_run(l, t, NULL, why);
    }
    const enum err e = is_job_for_node(l, t) ? direct_job_run(l, t, why) : ERR_UNSUPPORTED;
    if (t->job.kind != PB__TRANSFER_JOB__KIND__STAGE || e == OK || e == ERR_FULL) {
        return e;
    }
    fallback_tell(connection, t, e, slice_sub(buf_slice(why), said, why->len));
    buf_truncate(why, said);
    return job_run(l, t, NULL, why);
}

enum err transfer_client_open(struct backup_client *l, struct verb *v, uint64_t bytes_per_s)
{
    TRY(backup_client_open(l, v, bytes_per_s));
    l->connection.delegate = connection_delegate;
    l->connection.on_fallback = fallback_tell;
    return OK;
}
