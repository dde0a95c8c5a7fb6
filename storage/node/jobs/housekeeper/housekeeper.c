#include "storage/node/jobs/housekeeper/housekeeper.h"

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/handoff/handoff_gauges.h"
#include "storage/node/jobs/handoff/handoff_receipts.h"
#include "storage/node/jobs/housekeeper/cold_backup_gauge.h"
#include "storage/node/jobs/housekeeper/copy_detection.h"
#include "storage/node/jobs/housekeeper/outbox_collect.h"
#include "storage/node/jobs/housekeeper/ownership_gauges.h"
#include "storage/node/jobs/housekeeper/purge_due.h"
#include "storage/node/jobs/housekeeper/referrers_fill.h"
#include "storage/node/jobs/housekeeper/retention.h"
#include "storage/node/jobs/housekeeper/summaries.h"
#include "storage/node/jobs/housekeeper/trace_prune.h"
#include "storage/node/jobs/housekeeper/webhook_gauges.h"

#define REST_MS 1000
/* After an outage below LEVEL_HANDOFF_RECEIPTS only expired dedupe records show which handoffs were delivered. Purges
 * wait so long after the start, while the handoffs are compared with them. */
#define OLDER_RECORDS_MS 10000

struct housekeeper {
    struct worker worker;
    struct job job;
    struct purge_walk *purge;               /* by shard */
    struct summaries_pass *summaries;       /* by shard */
    struct outbox_sent *outbox;             /* by shard */
    struct handoff_receipts_walk *receipts; /* by shard */
    struct kept_survey kept;
    uint64_t purge_from_ms;     /* monotonic */
    uint64_t handoff_gauges_ms; /* when they are due */
};

static enum err purge_one(struct housekeeper *h, struct shard_id shard)
{
    TRY(purge_due_run(&h->worker, shard, &h->purge[shard.v]));
    return handoff_receipts_run(&h->worker, shard, &h->receipts[shard.v]);
}

static void purge_all(struct housekeeper *h)
{
    if (clock_mono_ms(h->worker.node->clock) < h->purge_from_ms) {
        return;
    }
    for (uint32_t i = 0; i < node_n_shards(h->worker.node) && !job_stopping(&h->job); i++) {
        enum err e = purge_one(h, (struct shard_id){i});
        if (e != OK && e != ERR_UNAVAILABLE) {
            log_warn("courier.purge", "housekeeping failed and will be retried", LOG_U64("shard", i), LOG_ERR(e));
        }
    }
}

static void housekeeper_run(void *arg)
{
    struct housekeeper *h = arg;
    uint64_t webhooks_logged_ms = clock_wall_ms(h->worker.node->clock);
    struct copy_detection copies = {0};
    do {
        copy_detection_tick(&h->worker, &copies, &h->job);
        handoff_gauges_tick(&h->worker, &h->handoff_gauges_ms, &h->job.stopping);
        outbox_collect_tick(&h->worker, h->outbox, &h->job.stopping);
        webhook_gauges_tick(&h->worker, &webhooks_logged_ms);
        ownership_gauges_tick(&h->worker);
        cold_backup_gauge_tick(&h->worker);
        if (!conditions_doubts_clock(h->worker.cluster->conditions)) {
            purge_all(h);
            retention_tick(&h->worker, &h->kept, &h->job.stopping);
            trace_prune_tick(&h->worker, &h->job.stopping);
        }
        summaries_tick(&h->worker, h->summaries);
        referrers_fill_tick(&h->worker);
    } while (job_sleep(&h->job, REST_MS) == OK);
    for (uint32_t i = 0; i < node_n_shards(h->worker.node); i++) {
        handoff_receipts_walk_fini(&h->receipts[i]);
    }
}

static void housekeeper_free(struct housekeeper *h)
{
    mem_sparse_free(h->purge);
    mem_sparse_free(h->summaries);
    mem_sparse_free(h->outbox);
    mem_sparse_free(h->receipts);
    mem_free(h);
}

enum err housekeeper_open(const struct worker *by, struct housekeeper **out)
{
    struct housekeeper *h = mem_zalloc(sizeof(*h));
    TRY_ALLOC(h);
    h->worker = *by;
    h->purge = mem_sparse(SHARDS_MAX + 1, sizeof(*h->purge));
    h->summaries = mem_sparse(SHARDS_MAX + 1, sizeof(*h->summaries));
    h->outbox = mem_sparse(SHARDS_MAX + 1, sizeof(*h->outbox));
    h->receipts = mem_sparse(SHARDS_MAX + 1, sizeof(*h->receipts));
    const uint8_t level = node_table_level(by->cluster->table);
    if (level > LEVEL_FIRST && level < LEVEL_HANDOFF_RECEIPTS) { /* a new node has the first */
        h->purge_from_ms = clock_mono_ms(by->node->clock) + OLDER_RECORDS_MS;
    }
    if (h->purge == NULL || h->summaries == NULL || h->outbox == NULL || h->receipts == NULL ||
        job_start(&h->job, "pb-housekeeper", housekeeper_run, h) != OK) {
        housekeeper_free(h);
        return ERR_NOMEM;
    }
    *out = h;
    return OK;
}

void housekeeper_close(struct housekeeper *h)
{
    if (h == NULL) {
        return;
    }
    job_stop(&h->job);
    housekeeper_free(h);
}
