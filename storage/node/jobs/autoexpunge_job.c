#include "storage/node/jobs/autoexpunge_job.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/driver/autoexpunge.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define TURNS_PER_INTERVAL 128
#define CATCH_UP_TURNS 3
#define TURN_MS_MIN 100
#define TURN_VISITS_MAX 20   /* After this many visits in one shard, the next shard has its turn. */
#define VISIT_FAILURES_MAX 5 /* A visit ends after this many consecutive steps have failed. */
#define VISIT_ARENA_BYTES (16 * 1024 * 1024)

METRIC_COUNTER(metric_autoexpunged, "pillarbox_autoexpunged_messages_total",
               "Number of messages that this node has expunged because of an autoexpunge rule.");
METRIC_COUNTER(metric_visits_failed, "pillarbox_autoexpunge_failures_total",
               "Number of accounts that this node has skipped in an autoexpunge run because of an error.");

struct shard_round {
    uint64_t term;
    struct autoexpunge_round round;
};

struct autoexpunge_job {
    struct worker worker;
    struct job job;
    struct autoexpunge_limits cfg;
    uint64_t catch_up_end_ms; /* A term that is first seen before this time begins with a visit to every account. */
    struct shard_round rounds[SHARDS_MAX + 1];
};

/* ERR_UNAVAILABLE: this node must not work on the shard now. */
static enum err visit_snapshot_begin(const struct autoexpunge_job *j, struct shard_id shard, struct kv_txn **out_txn,
                                     struct store *out)
{
    if (conditions_doubts_clock(j->worker.cluster->conditions)) {
        return ERR_UNAVAILABLE;
    }
    TRY(worker_led_prefix(&j->worker, shard, out->prefix));
    TRY(kv_begin(j->worker.node->kv, false, out_txn));
    out->t = *out_txn;
    return OK;
}

static enum err visit_rules_read(const struct autoexpunge_job *j, const Pb__ReadAutoexpunge *req, struct arena *arena,
                                 const Pb__ReadAutoexpungeResult **out)
{
    return worker_read(&j->worker, (struct shard_id){0}, rpc_autoexpunge(req, out), arena);
}

/* --- one account --- */

static enum err visit_user_read(const struct autoexpunge_job *j, struct shard_id shard, struct account_id account,
                                struct arena *arena, char **out)
{
    struct store s;
    SCOPED_TXN(t);
    TRY(visit_snapshot_begin(j, shard, &t, &s));
    return autoexpunge_user(&s, account, clock_wall_ms(j->worker.node->clock), arena, out);
}

static enum err visit_request_make(const struct autoexpunge_job *j, struct shard_id shard,
                                   const struct autoexpunge_visit *visit, struct arena *arena,
                                   struct autoexpunge_request *out)
{
    Pb__ReadAutoexpunge req = PB__READ_AUTOEXPUNGE__INIT;
    const Pb__ReadAutoexpungeResult *rules = NULL;
    struct store s;
    SCOPED_TXN(t);
    req.account = visit->account.v;
    TRY(visit_user_read(j, shard, visit->account, arena, &req.user));
    TRY(visit_rules_read(j, &req, arena, &rules));
    TRY(visit_snapshot_begin(j, shard, &t, &s));
    return autoexpunge_step(&s, visit, rules, clock_wall_ms(j->worker.node->clock), arena, out);
}

/* ERR_NOTFOUND: the visit is over. */
static enum err visit_step(struct autoexpunge_job *j, struct shard_id shard, struct autoexpunge_visit *io)
{
    struct autoexpunge_request request = {.after = *io};
    SCOPED_ARENA(arena, VISIT_ARENA_BYTES);
    const enum err e = visit_request_make(j, shard, io, &arena, &request);
    if (e == ERR_CORRUPT) { /* A damaged mailbox must not hide those that follow it. */
        *io = (struct autoexpunge_visit){.account = io->account, .mailbox = request.after.mailbox + 1};
    }
    TRY(e);
    if (request.method != 0) {
        struct proposal_spec spec = {
            .shard = shard, .account = io->account, .method = request.method, .op = request.op};
        TRY(propose_and_wait(&j->worker, &spec, NULL));
    }
    *io = request.after;
    if (request.messages == 0) {
        if (job_stopping(&j->job)) {
            return ERR_SHUTDOWN;
        }
        return OK;
    }
    metric_add(&metric_autoexpunged, request.messages);
    log_info("autoexpunge.removed", "old messages were expunged because of an autoexpunge rule",
             LOG_U64("account", io->account.v), LOG_U64("messages", request.messages));
    return job_sleep(&j->job, request.messages * UINT64_C(1000) / j->cfg.messages_per_s);
}

static enum err visit_run(struct autoexpunge_job *j, struct shard_id shard, struct account_id account)
{
    struct autoexpunge_visit visit = {.account = account};
    enum err e = OK;
    for (unsigned failures = 0; failures < VISIT_FAILURES_MAX; failures = e == OK ? 0 : failures + 1) {
        e = visit_step(j, shard, &visit);
        if (e != OK && e != ERR_STALE && e != ERR_CORRUPT) {
            break;
        }
    }
    return store_optional(e);
}

/* --- the rounds --- */

static enum err round_account_take(struct autoexpunge_job *j, struct shard_id shard, struct account_id *out)
{
    struct shard_round *r = &j->rounds[shard.v];
    const uint64_t term = worker_term(&j->worker, shard);
    struct store s;
    SCOPED_TXN(t);
    TRY(visit_snapshot_begin(j, shard, &t, &s));
    if (r->term != term) {
        const bool has_just_started = clock_mono_ms(j->worker.node->clock) < j->catch_up_end_ms;
        *r = (struct shard_round){.term = term, .round = {.catches_up = has_just_started}};
    }
    return autoexpunge_round_next(&s, clock_wall_ms(j->worker.node->clock), j->cfg.interval_ms, &r->round, out);
}

/* Returns true if more visits are due in the shard. */
static bool shard_turn(struct autoexpunge_job *j, struct shard_id shard)
{
    for (unsigned visits = 0; visits < TURN_VISITS_MAX; visits++) {
        struct account_id account;
        if (job_stopping(&j->job) || round_account_take(j, shard, &account) != OK) {
            return false;
        }
        const enum err e = visit_run(j, shard, account);
        if (e != OK && !job_stopping(&j->job)) {
            metric_inc(&metric_visits_failed);
            log_info("autoexpunge.skipped", "an account was skipped, and will be visited again in the next interval",
                     LOG_U64("shard", shard.v), LOG_U64("account", account.v), LOG_ERR(e));
        }
        if (e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER || e == ERR_TIMEOUT) {
            return false;
        }
    }
    return true;
}

static bool cluster_has_rules(const struct autoexpunge_job *j)
{
    const Pb__ReadAutoexpunge req = PB__READ_AUTOEXPUNGE__INIT;
    const Pb__ReadAutoexpungeResult *rules = NULL;
    SCOPED_ARENA(arena, VISIT_ARENA_BYTES);
    return node_table_level(j->worker.cluster->table) >= LEVEL_AUTOEXPUNGE &&
           visit_rules_read(j, &req, &arena, &rules) == OK && rules->any;
}

static uint64_t turn_ms(const struct autoexpunge_job *j)
{
    return u64_max(j->cfg.interval_ms / TURNS_PER_INTERVAL, TURN_MS_MIN);
}

static void autoexpunge_job_run(void *arg)
{
    struct autoexpunge_job *j = arg;
    bool more = false;
    while (job_sleep(&j->job, more ? 0 : turn_ms(j)) == OK) {
        const bool has_rules = cluster_has_rules(j);
        more = false;
        for (struct shard_id shard = {1}; has_rules && shard.v < node_n_shards(j->worker.node); shard.v++) {
            more = shard_turn(j, shard) || more;
        }
    }
}

enum err autoexpunge_job_open(const struct worker *by, struct autoexpunge_limits cfg, struct autoexpunge_job **out)
{
    if (cfg.interval_ms == 0) {
        return OK;
    }
    struct autoexpunge_job *j = mem_zalloc(sizeof(*j));
    TRY_ALLOC(j);
    j->worker = *by;
    j->cfg = cfg;
    j->catch_up_end_ms = clock_mono_ms(by->node->clock) + CATCH_UP_TURNS * turn_ms(j);
    if (job_start(&j->job, "pb-autoexpunge", autoexpunge_job_run, j) != OK) {
        mem_free(j);
        return ERR_NOMEM;
    }
    *out = j;
    return OK;
}

void autoexpunge_job_close(struct autoexpunge_job *j)
{
    if (j != NULL) {
        job_stop(&j->job);
        mem_free(j);
    }
}
