#include "storage/node/jobs/archive_job.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/cluster/level.h"
#include "storage/archive/archive_schedule.h"
#include "storage/node/archive/node_archive.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define GAUGES_MS 2000
#define OFF_MS 10000

METRIC_GAUGE(metric_buckets, "pillarbox_archive_buckets", "Number of archive buckets configured on this node.");
METRIC_GAUGE(metric_unreachable, "pillarbox_archive_unreachable",
             "1 while this node's requests to an archive bucket are failing.");
METRIC_GAUGE(metric_unclaimed, "pillarbox_archive_unclaimed",
             "1 while this cluster has not claimed its archive buckets with `ctl archive claim`.");
METRIC_GAUGE(metric_archive_doubt, "pillarbox_archive_owner_in_doubt",
             "1 while deletion of archive packs is suspended, because this cluster runs on copied data directories or "
             "because a copy of this cluster has used the archive.");
METRIC_GAUGE(metric_wrong_buckets, "pillarbox_archive_wrong_buckets",
             "1 while this node's archive buckets differ from the buckets that the cluster uses, or while a spot check "
             "finds an archive pack missing from them.");
METRIC_GAUGE(metric_messages, "pillarbox_archive_messages",
             "Number of archived messages in the shards that this node leads.");
METRIC_GAUGE(metric_archive_job_bytes, "pillarbox_archive_bytes",
             "Total size of the archive packs of the shards that this node leads.");
METRIC_GAUGE(metric_dead, "pillarbox_archive_dead_bytes",
             "Total size of the archive packs that no message needs any more, in the shards that this node leads.");
METRIC_GAUGE(metric_single, "pillarbox_archive_single_packs",
             "Number of archive packs with only one intact copy, in the shards that this node leads.");
METRIC_GAUGE(metric_lost, "pillarbox_archive_lost_packs",
             "Number of archive packs with no intact copy, in the shards that this node leads.");
METRIC_COUNTER(metric_uploaded, "pillarbox_archive_packed_bytes_total",
               "Total size of the archive packs that this node has created.");
METRIC_COUNTER(metric_repaired, "pillarbox_archive_repaired_total",
               "Number of archive packs repaired by copying them from one archive bucket to the other.");
METRIC_COUNTER(metric_failures, "pillarbox_archive_failures_total",
               "Number of failures while archiving mail, or while checking, deleting or copying back archived mail.");

struct archive_job {
    struct worker worker;
    struct job job;
    struct archiver archiver;
    struct archive_schedule schedule;
};

/* --- the archiver's host --- */

static uint32_t host_shards(void *ctx)
{
    const struct archive_job *j = ctx;
    return node_n_shards(j->worker.node) - 1;
}

/* worker_read does not ask a majority whether this node still leads. An entry about no account does, and changes
 * nothing. */
static enum err leadership_confirm(const struct worker *w, struct shard_id shard)
{
    struct proposal_spec spec = {.shard = shard, .method = METHOD_ARCHIVE_EMAIL, .op = slice_str("")};
    if (shard.v >= node_n_shards(w->node) || worker_term(w, shard) == 0) {
        return OK;
    }
    return store_optional(propose_and_wait(w, &spec, NULL));
}

static enum err host_read(void *ctx, struct shard_id shard, struct method_call call, struct arena *arena)
{
    const struct archive_job *j = ctx;
    if (job_stopping(&j->job)) {
        return ERR_SHUTDOWN;
    }
    if (call.method == METHOD_ARCHIVE_USE) { /* a deletion rests on it */
        TRY(leadership_confirm(&j->worker, shard));
    }
    return worker_read(&j->worker, shard, call, arena);
}

/* Returns 0 unless this node leads the shard. A standby site runs no other background job, but checks its archive. */
static uint64_t archive_term(const struct worker *w, struct shard_id shard)
{
    uint64_t term;
    if (node_table_restoring(w->cluster->table) && volume_leads(w->node->volume, shard, &term)) {
        return term;
    }
    return worker_term(w, shard);
}

/* The term is looked at twice, since a copy may replace the replica of a node that has stopped leading. */
static enum err host_snapshot(void *ctx, struct shard_id shard, struct store *out)
{
    const struct archive_job *j = ctx;
    const struct worker *w = &j->worker;
    const uint64_t term = archive_term(w, shard);
    if (job_stopping(&j->job)) {
        return ERR_SHUTDOWN;
    }
    if (conditions_doubts_clock(w->cluster->conditions) || term == 0 ||
        volume_state_prefix(w->node->volume, shard, out->prefix) != OK) {
        return ERR_NOT_LEADER;
    }
    TRY(volume_snapshot(w->node->volume, shard, &out->t));
    if (archive_term(w, shard) != term) {
        return ERR_NOT_LEADER;
    }
    return OK;
}

static enum err host_write(void *ctx, const struct archive_write *w, struct buf *result)
{
    const struct archive_job *j = ctx;
    struct proposal_spec spec = {.shard = w->shard,
                                 .account = w->account,
                                 .method = w->method,
                                 .op = w->op,
                                 .body = w->body,
                                 .staged_index = w->staged_index,
                                 .staged_offset = w->staged_offset,
                                 .staged_raw_bytes = w->staged_raw_bytes};
    return propose_and_wait(&j->worker, &spec, result);
}

static bool host_has_room(void *ctx)
{
    const struct archive_job *j = ctx;
    return node_archive_has_room(j->worker.node->volume);
}

static void verdict_publish(const struct archive_job *j)
{
    const struct archiver *x = &j->archiver;
    const enum err sampled = x->claim_status == ERR_AUTHZ ? j->schedule.sampler.status : OK;
    metric_set(&metric_unclaimed, x->verdict == ARCHIVE_UNCLAIMED || x->verdict == ARCHIVE_OTHER_OWNER);
    metric_set(&metric_unreachable, x->verdict == ARCHIVE_UNREACHABLE || store_optional(sampled) != OK);
    metric_set(&metric_archive_doubt, x->is_disputed || x->verdict == ARCHIVE_COPIED);
    metric_set(&metric_wrong_buckets, archive_buckets_differ(x->verdict) || sampled == ERR_NOTFOUND);
}

static void step_log(void *ctx, const struct archiver *x)
{
    const struct archive_job *j = ctx;
    if (job_stopping(&j->job)) {
        return;
    }
    metric_add(&metric_uploaded, (int64_t)x->moved_bytes);
    metric_add(&metric_repaired, (int64_t)x->report.repaired);
    metric_add(&metric_failures, (int64_t)x->report.failures);
    verdict_publish(j);
    if (x->report.reasons[0] != '\0' && (!x->reads_only || j->schedule.sampler.status != OK)) {
        log_warn("archive.problem", "an archive operation failed",
                 LOG_SLICE("why", slice_trim(slice_str(x->report.reasons))));
    }
}

/* --- the thread --- */

static enum err gauges_publish(const struct archive_job *j)
{
    struct archive_totals sum = {.packs = 0};
    SCOPED_TXN(txn);
    TRY(kv_begin(j->worker.node->kv, false, &txn));
    for (uint32_t shard = 1; shard < node_n_shards(j->worker.node); shard++) {
        struct store s = {.t = txn};
        struct archive_totals t;
        if (archive_term(&j->worker, (struct shard_id){shard}) != 0 &&
            volume_state_prefix(j->worker.node->volume, (struct shard_id){shard}, s.prefix) == OK &&
            archive_totals_get(&s, &t) == OK) {
            sum.messages += t.messages;
            sum.bytes += t.bytes;
            sum.dead_bytes += t.dead_bytes;
            sum.single += t.single;
            sum.lost += t.lost;
        }
    }
    metric_set(&metric_buckets, (int64_t)j->archiver.buckets.n);
    metric_set(&metric_messages, (int64_t)sum.messages);
    metric_set(&metric_archive_job_bytes, (int64_t)sum.bytes);
    metric_set(&metric_dead, (int64_t)sum.dead_bytes);
    metric_set(&metric_single, (int64_t)sum.single);
    metric_set(&metric_lost, (int64_t)sum.lost);
    return OK;
}

static void archive_job_run(void *arg)
{
    struct archive_job *j = arg;
    struct node_table *table = j->worker.cluster->table;
    uint64_t gauges_ms = 0;
    uint64_t rest_ms = OFF_MS;
    do {
        if (clock_mono_ms(j->worker.node->clock) >= gauges_ms && gauges_publish(j) == OK) {
            gauges_ms = clock_mono_ms(j->worker.node->clock) + GAUGES_MS;
        }
        if (j->archiver.buckets.n > 0) {
            j->archiver.reads_only = node_table_restoring(table) || node_table_is_drill(table) ||
                                     j->worker.node->origin->is_copy || node_table_level(table) < LEVEL_ARCHIVE;
            j->archiver.has_records = node_table_level(table) >= LEVEL_OWNERSHIP;
            rest_ms = archive_schedule_turn(&j->schedule);
        }
    } while (!job_stopping(&j->job) && (rest_ms == 0 || job_sleep(&j->job, rest_ms) == OK));
}

static void order_added(void *ctx)
{
    struct archive_job *j = ctx;
    job_wake(&j->job);
}

enum err archive_job_new(const struct node_archive *cfg, struct archive_job **out, struct archive_orders **out_orders)
{
    struct archive_job *j = *out = mem_zalloc(sizeof(*j));
    TRY_ALLOC(j);
    if (cfg == NULL) {
        return OK;
    }
    const struct archive_orders_config orders = {(uint32_t)cfg->buckets.n, cfg->times.keep_ms, order_added, j};
    j->archiver.cfg = cfg->times;
    j->archiver.buckets = cfg->buckets;
    TRY(archiver_init(&j->archiver));
    TRY(archive_orders_new(&orders, out_orders));
    j->schedule =
        (struct archive_schedule){.archiver = &j->archiver, .orders = *out_orders, .stepped = step_log, .ctx = j};
    return OK;
}

enum err archive_job_start(struct archive_job *j, const struct worker *by)
{
    j->worker = *by;
    j->archiver.host = (struct archive_host){.cluster = {j, host_shards, host_read},
                                             .cluster_id = by->node->cluster,
                                             .origin = by->node->origin,
                                             .clock = by->node->clock,
                                             .rng = by->node->rng,
                                             .snapshot = host_snapshot,
                                             .write = host_write,
                                             .has_room = host_has_room};
    return job_start(&j->job, "pb-archive", archive_job_run, j);
}

void archive_job_stop(struct archive_job *j)
{
    if (j != NULL) {
        job_cancel(&j->job);
        archive_buckets_cancel(&j->archiver.buckets);
        job_stop(&j->job);
    }
}

void archive_job_free(struct archive_job *j)
{
    if (j != NULL) {
        archive_orders_free(j->schedule.orders);
        archiver_fini(&j->archiver);
        mem_free(j);
    }
}
