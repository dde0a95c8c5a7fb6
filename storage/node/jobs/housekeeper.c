#include "storage/node/jobs/housekeeper.h"

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "storage/node/jobs/audit_collect.h"
#include "storage/node/jobs/purge_due.h"
#include "storage/node/jobs/retention.h"
#include "storage/node/jobs/summaries.h"
#include "storage/node/jobs/trace_prune.h"

#define REST_MS 1000

struct housekeeper {
    struct worker worker;
    struct job job;
    struct purge_walk *purge;         /* by shard */
    struct summaries_pass *summaries; /* by shard */
    struct audit_sent *audit;         /* by shard */
};

static void purge_all(struct housekeeper *h)
{
    for (uint32_t i = 0; i < node_n_shards(h->worker.node) && !job_stopping(&h->job); i++) {
        enum err e = purge_due_run(&h->worker, (struct shard_id){i}, &h->purge[i]);
        if (e != OK && e != ERR_UNAVAILABLE) {
            log_warn("courier.purge", "housekeeping will be tried again", LOG_U64("shard", i), LOG_ERR(e));
        }
    }
}

static void housekeeper_run(void *arg)
{
    struct housekeeper *h = arg;
    do {
        audit_collect_tick(&h->worker, h->audit, &h->job.stopping);
        purge_all(h);
        retention_tick(&h->worker, &h->job.stopping);
        trace_prune_tick(&h->worker, &h->job.stopping);
        summaries_tick(&h->worker, h->summaries);
    } while (job_sleep(&h->job, REST_MS) == OK);
}

static void housekeeper_free(struct housekeeper *h)
{
    mem_sparse_free(h->purge);
    mem_sparse_free(h->summaries);
    mem_sparse_free(h->audit);
    mem_free(h);
}

enum err housekeeper_open(const struct worker *by, struct housekeeper **out)
{
    struct housekeeper *h = mem_zalloc(sizeof(*h));
    if (h == NULL) {
        return ERR_NOMEM;
    }
    h->worker = *by;
    h->purge = mem_sparse(SHARDS_MAX + 1, sizeof(*h->purge));
    h->summaries = mem_sparse(SHARDS_MAX + 1, sizeof(*h->summaries));
    h->audit = mem_sparse(SHARDS_MAX + 1, sizeof(*h->audit));
    if (h->purge == NULL || h->summaries == NULL || h->audit == NULL ||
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
