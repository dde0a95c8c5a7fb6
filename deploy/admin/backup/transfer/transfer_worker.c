#include "deploy/admin/backup/transfer/transfer_worker.h"

#include <stdio.h>

#include "deploy/admin/backup/backup_client.h"
#include "deploy/admin/verbs/quiet.h"
#include "frontend/s3/s3.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/restore/backup_staging.h"
#include "storage/backup/restore/backup_upload.h"
#include "storage/backup/take/backup_upload_job.h"
#include "storage/mailbox/pb.h"

#define STAGING_NAME "downloads"
#define ANSWER_POLL_MS 1000

struct transfer_worker {
    struct bucket relay; /* First. It gets objects through ctl. */
    struct transfer_worker_config cfg;
    struct job thread;
    struct arena arena;
    const Pb__ReadBackupTransfer *request;
    char staging[BACKUP_PATH_BYTES_MAX];
    struct backup_key_source keys;
    struct backup_set like;
    struct transfer transfer;
    struct verb_quiet quiet;
    uint64_t progress; /* Atomic. */
    struct buf why;

    pthread_mutex_t lock; /* For the rest. */
    enum transfer_state state;
    Pb__TransferQuestion question;
    struct buf *answer;
    enum err status; /* Of the answer, and in the end of the job. */
    struct bucket *s3;
    struct backup_client *client;
    bool is_unreached;
};

/* --- questions --- */

static void state_enter(struct transfer_worker *w, enum transfer_state state, enum err status)
{
    pthread_mutex_lock(&w->lock);
    w->state = state;
    w->status = status;
    pthread_mutex_unlock(&w->lock);
    job_wake(w->cfg.listener);
}

enum transfer_state transfer_worker_state(struct transfer_worker *w)
{
    pthread_mutex_lock(&w->lock);
    const enum transfer_state state = w->state;
    pthread_mutex_unlock(&w->lock);
    return state;
}

/* Appends the answer's data to `out`. */
static enum err question_ask(struct transfer_worker *w, Pb__TransferQuestion question, struct buf *out)
{
    pthread_mutex_lock(&w->lock);
    question.number = w->question.number + 1;
    w->question = question;
    w->answer = out;
    pthread_mutex_unlock(&w->lock);
    state_enter(w, TRANSFER_ASKS, ERR_SHUTDOWN);
    while (transfer_worker_state(w) == TRANSFER_ASKS && job_sleep(&w->thread, ANSWER_POLL_MS) == OK) {
    }
    pthread_mutex_lock(&w->lock);
    const enum err e = w->status;
    w->state = TRANSFER_RUNS;
    pthread_mutex_unlock(&w->lock);
    return e;
}

void transfer_worker_answer(struct transfer_worker *w, const Pb__TransferAnswer *answer)
{
    pthread_mutex_lock(&w->lock);
    if (w->state == TRANSFER_ASKS && answer->number == w->question.number) {
        w->state = TRANSFER_RUNS;
        w->status =
            answer->status != OK ? err_from_wire(answer->status) : buf_append_slice(w->answer, pb_slice(answer->data));
    }
    pthread_mutex_unlock(&w->lock);
    job_wake(&w->thread);
}

static Pb__TransferQuestion question_of(Pb__TransferQuestion__Kind kind, const char *name)
{
    Pb__TransferQuestion question = PB__TRANSFER_QUESTION__INIT;
    question.kind = kind;
    question.name = (char *)(uintptr_t)name;
    return question;
}

static enum err key_ask(struct transfer_worker *w, Pb__TransferQuestion question, struct encryption_key *out)
{
    SCOPED(buf_wipe) struct buf key = {.limit_bytes = sizeof(*out)};
    TRY(question_ask(w, question, &key));
    if (key.len != sizeof(*out)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    memcpy(out, buf_slice(&key).p, sizeof(*out));
    return OK;
}

static enum err worker_key_new(void *ctx, const char *name, struct encryption_key *out)
{
    return key_ask(ctx, question_of(PB__TRANSFER_QUESTION__KIND__NEW_KEY, name), out);
}

static enum err worker_key_find(void *ctx, const char *name, struct encryption_key *io)
{
    Pb__TransferQuestion question = question_of(PB__TRANSFER_QUESTION__KIND__KEY, name);
    question.head = pb_bytes(slice_make(io->head, sizeof(io->head)));
    return key_ask(ctx, question, io);
}

static enum err worker_sign(void *ctx, const struct bucket_signing *request, struct buf *out)
{
    Pb__TransferQuestion question = question_of(PB__TRANSFER_QUESTION__KIND__SIGNATURE, request->range.key);
    char md5[32];
    snprintf(md5, sizeof(md5), "%.*s", (int)request->content_md5.n,
             request->content_md5.n > 0 ? (const char *)request->content_md5.p : "");
    question.md5 = md5;
    question.omits_class = request->omits_class;
    question.offset = request->range.offset;
    question.bytes = request->range.bytes;
    return question_ask(ctx, question, out);
}

/* --- objects through ctl --- */

static enum err relay_get_range(struct bucket *b, struct bucket_range range, struct buf *out, struct buf *why)
{
    Pb__TransferQuestion question = question_of(PB__TRANSFER_QUESTION__KIND__CONTENT, range.key);
    (void)why;
    buf_reset(out);
    for (bool has_more = true; has_more && out->len < range.bytes;) {
        question.offset = range.offset + out->len;
        question.bytes = size_min(range.bytes - out->len, TRANSFER_CONTENT_BYTES_MAX);
        TRY(question_ask((struct transfer_worker *)(void *)b, question, out));
        has_more = range.offset + out->len == question.offset + question.bytes;
    }
    return OK;
}

static enum err relay_get(struct bucket *b, const char *key, struct buf *out, struct buf *why)
{
    return relay_get_range(b, (struct bucket_range){.key = key, .bytes = out->limit_bytes}, out, why);
}

static enum err relay_put(struct bucket *b, const char *key, struct slice bytes, struct buf *why)
{
    (void)b;
    (void)bytes;
    return EXPLAIN(why, ERR_INVAL, "%s: the job names no bucket", key);
}

/* --- the job --- */

static void worker_progress_add(void *ctx, uint64_t bytes)
{
    struct transfer_worker *w = ctx;
    (void)__atomic_add_fetch(&w->progress, bytes, __ATOMIC_RELAXED);
}

static enum err worker_bucket_open(struct transfer_worker *w, struct bucket **out)
{
    const Pb__BucketAddress *a = w->request->bucket;
    if (a == NULL || a->url[0] == '\0') {
        w->like.objects.bucket = &w->relay;
        w->like.objects.url = "the bucket";
        return OK;
    }
    const struct s3_address address = {a->url,           a->proxy_url, a->virtual_host, pb_slice(a->authorities),
                                       a->storage_class, a->retry_ms};
    TRY(s3_open_signed(&address, (struct s3_signer){w, worker_sign}, out, &w->why));
    w->like.objects.bucket = *out;
    w->like.objects.url = a->url;
    return OK;
}

/* While these are published, a cancellation reaches them. */
static void cancellables_publish(struct transfer_worker *w, struct bucket *s3, struct backup_client *client)
{
    pthread_mutex_lock(&w->lock);
    w->s3 = s3;
    w->client = client;
    pthread_mutex_unlock(&w->lock);
}

static transfer_runner runner_of(Pb__TransferJob__Kind kind)
{
    static const transfer_runner runners[] = {
        [PB__TRANSFER_JOB__KIND__LOGS] = backup_upload_job_run, [PB__TRANSFER_JOB__KIND__BASE] = backup_upload_job_run,
        [PB__TRANSFER_JOB__KIND__LOAD] = backup_load_job_run,   [PB__TRANSFER_JOB__KIND__STAGE] = backup_stage_job_run,
        [PB__TRANSFER_JOB__KIND__DROP] = backup_drop_job_run,
    };
    return (size_t)kind < sizeof(runners) / sizeof(runners[0]) ? runners[kind] : NULL;
}

static void s3_bucket_release(struct bucket **b)
{
    if (*b != NULL) {
        (*b)->close(*b);
    }
}

static enum err worker_job_run(struct transfer_worker *w)
{
    SCOPED(s3_bucket_release) struct bucket *s3 = NULL;
    SCOPED(backup_client_close) struct backup_client client = {.shared = NULL};
    TRY(verb_quiet_open(&w->quiet, "restore", ""));
    TRY(worker_bucket_open(w, &s3));
    TRY(backup_client_open_on_node(&client, &w->quiet.verb));
    backup_client_impatient_set(&client, w->transfer.job.is_impatient);
    w->transfer.dir = w->like.objects.url;
    cancellables_publish(w, s3, &client);
    const enum err e = job_stopping(&w->thread)
                           ? ERR_SHUTDOWN
                           : runner_of(w->transfer.job.kind)(&client.connection, &w->transfer, &w->why);
    cancellables_publish(w, NULL, NULL);
    w->is_unreached = s3 != NULL && s3_is_unreached(s3) && !job_stopping(&w->thread);
    return e;
}

static void worker_thread_run(void *arg)
{
    struct transfer_worker *w = arg;
    state_enter(w, TRANSFER_ENDED, worker_job_run(w));
}

/* --- for the service --- */

static enum err worker_init(struct transfer_worker *w, struct slice request)
{
    ProtobufCMessage *m;
    TRY(pb_unpack(&pb__read_backup_transfer__descriptor, request, &w->arena, &m));
    w->request = (const Pb__ReadBackupTransfer *)(const void *)m;
    if (runner_of(w->request->job->kind) == NULL) {
        return ERR_INVAL;
    }
    TRY(transfer_set_init(w->request->job, &w->like));
    snprintf(w->staging, sizeof(w->staging), "%s/" STAGING_NAME, w->cfg.data_dir);
    w->relay = (struct bucket){.put = relay_put, .get = relay_get, .get_range = relay_get_range};
    w->keys = (struct backup_key_source){w, worker_key_new, worker_key_find};
    w->like.objects.key_source = &w->keys;
    w->like.progress = (struct backup_progress){worker_progress_add, w};
    w->transfer = (struct transfer){.job = *w->request->job, .like = &w->like, .staging = w->staging};
    w->quiet.verb.gateways = w->cfg.own_node;
    return job_start(&w->thread, "pb-transfer", worker_thread_run, w);
}

enum err transfer_worker_start(const struct transfer_worker_config *cfg, struct slice request,
                               struct transfer_worker **out)
{
    struct transfer_worker *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->cfg = *cfg;
    pthread_mutex_init(&w->lock, NULL);
    arena_init(&w->arena, TRANSFER_ARENA_BYTES);
    buf_init(&w->why, BACKUP_WHY_BYTES_MAX);
    const enum err e = worker_init(w, request);
    if (e != OK) {
        (void)transfer_worker_end(w);
        return e;
    }
    *out = w;
    return OK;
}

static enum err result_pack(struct transfer_worker *w, Pb__ReadBackupTransferResult reply, struct buf *out)
{
    Pb__TransferResult result;
    SCOPED_ARENA(arena, TRANSFER_ARENA_BYTES);
    TRY(transfer_result_encode(&w->transfer, &arena, &result));
    reply.result = &result;
    reply.status = w->status;
    reply.reason = pb_bytes(buf_slice(&w->why));
    return pb_pack(&reply.base, out);
}

enum err transfer_worker_report(struct transfer_worker *w, enum transfer_state state, struct buf *out)
{
    Pb__ReadBackupTransferResult reply = PB__READ_BACKUP_TRANSFER_RESULT__INIT;
    reply.progress = __atomic_load_n(&w->progress, __ATOMIC_RELAXED);
    if (state == TRANSFER_ENDED) {
        return result_pack(w, reply, out);
    }
    pthread_mutex_lock(&w->lock);
    reply.question = w->state == TRANSFER_ASKS ? &w->question : NULL;
    const enum err e = pb_pack(&reply.base, out);
    pthread_mutex_unlock(&w->lock);
    return e;
}

void transfer_worker_cancel(struct transfer_worker *w)
{
    job_cancel(&w->thread);
    pthread_mutex_lock(&w->lock);
    if (w->s3 != NULL) {
        w->s3->cancel(w->s3);
    }
    if (w->client != NULL) {
        backup_client_cancel(w->client);
    }
    pthread_mutex_unlock(&w->lock);
}

bool transfer_worker_end(struct transfer_worker *w)
{
    job_stop(&w->thread);
    const bool is_unreached = w->is_unreached;
    verb_quiet_close(&w->quiet);
    transfer_fini(&w->transfer);
    backup_set_fini(&w->like);
    buf_fini(&w->why);
    arena_fini(&w->arena);
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
    return is_unreached;
}
