#include "storage/node/jobs/account_moves.h"

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"
#include "storage/driver/mover.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define TICK_MS 250
#define PAUSE_MS 50
#define FENCED_REMOTE_MS 2000  /* clients wait: a leader that died is asked again elsewhere soon */
#define MOVE_RUN_MS 5000       /* of an account that is only being copied */
#define AT_A_TIME 4            /* accounts, each on a thread */
#define UNKNOWN_SHARD_MS 30000 /* until a destination that this node has not heard of is taken not to exist */
#define BATCH 64
#define BATCH_BYTES (2u * 1024 * 1024)
#define RESULT_BYTES_MAX (64 * 1024)

METRIC_COUNTER_L(metric_done, "pillarbox_account_moves_total",
                 "Number of account moves to another shard that have ended, by result.", "result=\"moved\"");
METRIC_COUNTER_L(metric_aborted, "pillarbox_account_moves_total",
                 "Number of account moves to another shard that have ended, by result.", "result=\"given up\"");
METRIC_COUNTER(metric_bytes, "pillarbox_account_move_bytes_total", "Bytes sent to other shards to move accounts.");
METRIC_HISTOGRAM(metric_fence, "pillarbox_account_move_fence_seconds",
                 "Time for which writes to an account are blocked while it moves to another shard.");

struct account_moves {
    struct worker worker;
    const struct node_common *node;
    struct job job;
    pthread_mutex_t pass_lock;
    struct pass {
        bool only_copying;
        struct shard_id shard; /* it goes on here, */
        uint64_t from;         /* with this account */
    } pass;
    bool busy[]; /* by shard: accounts moved out of it at the last look */
};

/* A request under way. */
struct sent {
    struct mover_request request;
    struct propose_step step;
    struct buf result;
};

/* One run of the account that is being moved now. */
struct move_run {
    struct account_moves *moves;
    struct shard_id shard;
    struct mover mover;
    struct move_row row; /* as last seen */
    uint64_t fenced_ms;  /* wall time of the entry that fenced it; 0: this run has seen none */
    bool told;
    struct propose_wait wait;
    size_t n;
    struct sent at[BATCH];
};

/* Opens the state of a shard that this node leads. ERR_UNAVAILABLE: it does not. */
static enum err state_open(const struct account_moves *m, struct shard_id shard, struct store *out)
{
    TRY(worker_led_prefix(&m->worker, shard, out->prefix));
    return kv_begin(m->node->kv, false, &out->t);
}

static void state_close(struct store *s)
{
    if (s->t != NULL) {
        kv_abort(s->t);
    }
}

/* --- one batch --- */

static void sent_propose(struct move_run *t, struct sent *s)
{
    const struct mover_request *r = &s->request;
    bool chunk = r->staged_index != 0;
    struct account_id none = {0};
    struct proposal_spec spec = {.shard = r->shard,
                                 .account = r->shard.v == 0 ? none : t->mover.account,
                                 .method = r->method,
                                 .request_id = r->own_id ? &r->request_id : NULL,
                                 .op = chunk ? slice_str("") : buf_slice(&r->op),
                                 .body = buf_slice(&r->body),
                                 .staged_index = r->staged_index,
                                 .staged_offset = r->staged_offset,
                                 .staged_raw_bytes = r->staged_raw_bytes,
                                 .remote_ms = t->row.state == MOVE_COPYING ? 0 : FENCED_REMOTE_MS};
    buf_reset(&s->result);
    metric_add(&metric_bytes, (int64_t)(r->op.len + r->body.len));
    propose_wait_add(&t->moves->worker, &spec, &t->wait, &s->step, &s->result);
}

/* The next requests, as many as may be under way together. */
static enum err collect_requests(struct move_run *t, const struct store *s, enum mover_next *next)
{
    size_t bytes = 0;
    uint64_t now = clock_wall_ms(t->moves->node->clock);
    while (t->n < BATCH && bytes < BATCH_BYTES) {
        struct mover_request *r = &t->at[t->n].request;
        TRY(mover_next(&t->mover, s, now, r, next));
        if (*next != MOVER_SEND) {
            return OK;
        }
        bytes += r->op.len + r->body.len;
        t->n++;
        if (r->alone) {
            *next = MOVER_WAIT;
            return OK;
        }
    }
    return OK;
}

static enum err collect_batch(struct move_run *t, enum mover_next *next)
{
    SCOPED(state_close) struct store s = {.t = NULL};
    t->n = 0;
    TRY(state_open(t->moves, t->shard, &s));
    *next = MOVER_SEND;
    TRY(collect_requests(t, &s, next));
    if (*next == MOVER_OVER) {
        return OK;
    }
    return move_get(&s, t->mover.account, &t->row);
}

/* A leader that takes over after the seal knows only the time of the seal. */
static void record_state(struct move_run *t)
{
    uint64_t now = clock_wall_ms(t->moves->node->clock);
    bool sealed = t->row.state == MOVE_SEALED;
    if ((t->row.state == MOVE_FENCED || sealed) && t->fenced_ms == 0) {
        t->fenced_ms = t->row.state_ms;
    }
    if (sealed && t->mover.activated && !t->told) {
        uint64_t ms = u64_minus(now, t->fenced_ms);
        metric_observe_us(&metric_fence, ms * 1000);
        log_info("move.fence", "a moved account is now active in its new shard", LOG_U64("account", t->mover.account.v),
                 LOG_U64("from", t->shard.v), LOG_U64("to", t->row.to), LOG_U64("fence_ms", ms));
        t->told = true;
    }
}

/* Only once the account is fenced: sessions wait for it then. */
static void record_failure(const struct move_run *t, const struct sent *s)
{
    if (s->step.status != OK && t->row.state != MOVE_COPYING) {
        log_info("move.waits", "a step of an account's move to another shard failed and will be retried",
                 LOG_U64("account", t->mover.account.v), LOG_U64("shard", s->request.shard.v),
                 LOG_U64("method", s->request.method), LOG_ERR(ERR_RECEIVED(s->step.status)));
    }
}

/* Hands the answers to the mover. False: the next batch should wait a moment. */
static bool batch_answered(struct move_run *t)
{
    bool good = t->n > 0;
    for (size_t i = 0; i < t->n; i++) {
        struct sent *s = &t->at[i];
        record_failure(t, s);
        good = mover_answered(&t->mover, &s->request, ERR_RECEIVED(s->step.status), buf_slice(&s->result),
                              clock_wall_ms(t->moves->node->clock)) &&
               good;
    }
    return good;
}

/* --- one account --- */

static void log_end(const struct move_run *t)
{
    if (t->row.state == MOVE_SEALED) {
        metric_inc(&metric_done);
        log_info("move.done", "an account has moved to another shard", LOG_U64("account", t->mover.account.v),
                 LOG_U64("from", t->shard.v), LOG_U64("to", t->row.to));
    } else {
        metric_inc(&metric_aborted);
        log_warn("move.given_up",
                 "an account's move to another shard was abandoned because it blocked writes for too long, or because "
                 "the account was removed",
                 LOG_U64("account", t->mover.account.v), LOG_U64("from", t->shard.v), LOG_U64("to", t->row.to));
    }
}

/* Whether the account's run ends here, between two batches. A fenced account is moved to the end, since its clients
 * wait. Nor does a run end inside of a body that is sent in chunks: the next run would send it from its beginning, and
 * one that takes longer than a run would never arrive. Nor while the fence waits for uploads: the next run would begin
 * to count again, and an upload that was abandoned would hold up the move for an hour. */
static bool move_run_over(const struct move_run *t, uint64_t until_ms)
{
    const uint64_t locked_ms = t->mover.locked_ms;
    bool waits =
        locked_ms != 0 && clock_wall_ms(t->moves->node->clock) < locked_ms + MOVER_UPLOADS_MS_MAX + MOVE_RUN_MS;
    bool may_end = t->row.state == MOVE_COPYING && t->mover.staged_index == 0 && !waits;
    return job_stopping(&t->moves->job) || (may_end && clock_mono_ms(t->moves->node->clock) >= until_ms);
}

static enum err drive_account(struct move_run *t)
{
    uint64_t until = clock_mono_ms(t->moves->node->clock) + MOVE_RUN_MS;
    while (!move_run_over(t, until)) {
        enum mover_next next = MOVER_SEND;
        TRY(collect_batch(t, &next));
        for (size_t i = 0; i < t->n; i++) {
            sent_propose(t, &t->at[i]);
        }
        propose_wait_all(&t->wait);
        record_state(t);
        if (next == MOVER_OVER) {
            log_end(t);
            return OK;
        }
        if (!batch_answered(t)) {
            job_wait(&t->moves->job, PAUSE_MS);
        }
    }
    return OK;
}

static struct move_run *move_run_new(struct account_moves *m, struct shard_id shard, struct account_id a,
                                     const struct move_row *row)
{
    struct move_run *t = mem_zalloc(sizeof(*t));
    if (t == NULL) {
        return NULL;
    }
    t->moves = m;
    t->shard = shard;
    t->row.state = MOVE_COPYING;
    const bool young = clock_wall_ms(m->node->clock) < row->started_ms + UNKNOWN_SHARD_MS;
    const bool may_lag = young && !node_table_is_alone(m->worker.cluster->table);
    mover_init(&t->mover, shard, a, may_lag ? 0 : node_n_shards(m->node));
    propose_wait_init(&t->wait);
    for (size_t i = 0; i < BATCH; i++) {
        mover_request_init(&t->at[i].request);
        buf_init(&t->at[i].result, RESULT_BYTES_MAX);
    }
    return t;
}

static void move_run_free(struct move_run *t)
{
    for (size_t i = 0; i < BATCH; i++) {
        mover_request_fini(&t->at[i].request);
        buf_fini(&t->at[i].result);
    }
    propose_wait_fini(&t->wait);
    mem_free(t);
}

/* --- all of them --- */

static enum err find_next(const struct account_moves *m, struct shard_id shard, uint64_t from, struct account_id *out,
                          struct move_row *row)
{
    SCOPED(state_close) struct store s = {.t = NULL};
    TRY(state_open(m, shard, &s));
    return move_next(&s, from, out, row);
}

static enum err account_pass(struct account_moves *m, struct shard_id shard, struct account_id a,
                             const struct move_row *row)
{
    struct move_run *t = move_run_new(m, shard, a, row);
    TRY_ALLOC(t);
    enum err e = drive_account(t);
    move_run_free(t);
    return store_optional(e); /* the move has ended meanwhile */
}

static void retry_log(struct shard_id shard, enum err e)
{
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOTFOUND) {
        log_warn("move.retry", "moves of accounts to other shards failed and will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
}

/* The next account of the pass, which no other thread gets. False: there is none. */
static bool pass_next(struct account_moves *m, struct shard_id *out_shard, struct account_id *out,
                      struct move_row *out_row)
{
    struct pass *p = &m->pass;
    bool found = false;
    pthread_mutex_lock(&m->pass_lock);
    while (!found && p->shard.v < node_n_shards(m->node) && !job_stopping(&m->job)) {
        enum err e = m->busy[p->shard.v] ? find_next(m, p->shard, p->from, out, out_row) : ERR_NOTFOUND;
        retry_log(p->shard, e);
        *out_shard = p->shard;
        found = e == OK && (out_row->state == MOVE_COPYING) == p->only_copying;
        if (e == OK) {
            p->from = out->v + 1;
        } else {
            p->from = 0;
            p->shard.v++;
        }
    }
    pthread_mutex_unlock(&m->pass_lock);
    return found;
}

static void *pass_run(void *arg)
{
    struct account_moves *m = arg;
    struct shard_id shard;
    struct account_id a;
    struct move_row row;
    while (pass_next(m, &shard, &a, &row)) {
        retry_log(shard, account_pass(m, shard, a, &row));
    }
    return NULL;
}

/* Whether accounts move out of any shard. One snapshot for all shards: most of the time there is nothing, and an idle
 * node should cost nothing. */
static bool anything_moves(struct account_moves *m)
{
    struct store s;
    struct account_id a;
    struct move_row row;
    bool any = false;
    if (kv_begin(m->node->kv, false, &s.t) != OK) {
        return false; /* looked at again with the next tick */
    }
    for (uint32_t i = 1; i < node_n_shards(m->node); i++) {
        m->busy[i] =
            worker_led_prefix(&m->worker, (struct shard_id){i}, s.prefix) == OK && move_next(&s, 0, &a, &row) == OK;
        any = any || m->busy[i];
    }
    kv_abort(s.t);
    return any;
}

/* Gives each account a run: either those that are only being copied, or the others. The further threads last for the
 * pass. */
static void moves_pass(struct account_moves *m, bool only_copying)
{
    pthread_t further[AT_A_TIME - 1];
    size_t n = 0;
    m->pass = (struct pass){.only_copying = only_copying, .shard = {1}};
    while (n < AT_A_TIME - 1 && thread_create("pb-moves", pass_run, m, &further[n]) == OK) {
        n++;
    }
    pass_run(m);
    while (n > 0) {
        pthread_join(further[--n], NULL);
    }
}

static void moves_main(void *arg)
{
    struct account_moves *m = arg;
    do {
        if (anything_moves(m)) {
            /* First accounts that an earlier leader has left fenced: clients wait for them. */
            moves_pass(m, false);
            moves_pass(m, true);
        }
    } while (job_sleep(&m->job, TICK_MS) == OK);
}

static void moves_free(struct account_moves *m)
{
    pthread_mutex_destroy(&m->pass_lock);
    mem_sparse_free(m);
}

enum err account_moves_start(const struct worker *w, struct account_moves **out)
{
    struct account_moves *m = mem_sparse(1, sizeof(*m) + (SHARDS_MAX + 1) * sizeof(m->busy[0]));
    TRY_ALLOC(m);
    m->worker = *w;
    m->node = w->node;
    pthread_mutex_init(&m->pass_lock, NULL);
    if (job_start(&m->job, "pb-moves", moves_main, m) != OK) {
        moves_free(m);
        return ERR_NOMEM;
    }
    *out = m;
    return OK;
}

void account_moves_stop(struct account_moves *m)
{
    if (m == NULL) {
        return;
    }
    job_stop(&m->job);
    moves_free(m);
}
