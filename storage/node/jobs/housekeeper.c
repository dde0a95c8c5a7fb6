#include "storage/node/jobs/housekeeper.h"

#include "proto/base/cond.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "storage/node/jobs/purge_due.h"
#include "storage/node/jobs/retention.h"
#include "storage/node/jobs/summaries.h"
#include "storage/node/jobs/trace_prune.h"

#define REST_MS 1000

struct housekeeper {
    struct worker worker;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool stop;                        /* atomic */
    struct purge_walk *purge;         /* by shard */
    struct summaries_pass *summaries; /* by shard */
};

static void purge_all(struct housekeeper *h)
{
    for (uint32_t i = 0; i < node_n_shards(h->worker.node) && !__atomic_load_n(&h->stop, __ATOMIC_RELAXED); i++) {
        enum err e = purge_due_run(&h->worker, (struct shard_id){i}, &h->purge[i]);
        if (e != OK && e != ERR_UNAVAILABLE) {
            log_warn("courier.purge", "housekeeping will be tried again", LOG_U64("shard", i), LOG_ERR(e));
        }
    }
}

/* False: the thread is to end. */
static bool rest_a_second(struct housekeeper *h)
{
    pthread_mutex_lock(&h->lock);
    if (!h->stop) {
        cond_wait_ms(&h->wake, &h->lock, REST_MS);
    }
    bool goes_on = !h->stop;
    pthread_mutex_unlock(&h->lock);
    return goes_on;
}

static void *housekeeper_run(void *arg)
{
    struct housekeeper *h = arg;
    do {
        purge_all(h);
        retention_tick(&h->worker, &h->stop);
        trace_prune_tick(&h->worker, &h->stop);
        summaries_tick(&h->worker, h->summaries);
    } while (rest_a_second(h));
    return NULL;
}

static void housekeeper_free(struct housekeeper *h)
{
    mem_sparse_free(h->purge);
    mem_sparse_free(h->summaries);
    pthread_cond_destroy(&h->wake);
    pthread_mutex_destroy(&h->lock);
    mem_free(h);
}

enum err housekeeper_open(const struct worker *by, struct housekeeper **out)
{
    struct housekeeper *h = mem_zalloc(sizeof(*h));
    if (h == NULL) {
        return ERR_NOMEM;
    }
    h->worker = *by;
    pthread_mutex_init(&h->lock, NULL);
    pthread_cond_init(&h->wake, NULL);
    h->purge = mem_sparse(SHARDS_MAX + 1, sizeof(*h->purge));
    h->summaries = mem_sparse(SHARDS_MAX + 1, sizeof(*h->summaries));
    if (h->purge == NULL || h->summaries == NULL || pthread_create(&h->thread, NULL, housekeeper_run, h) != 0) {
        housekeeper_free(h);
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(h->thread, "pb-housekeeper"); /* for operators' eyes only */
    *out = h;
    return OK;
}

void housekeeper_close(struct housekeeper *h)
{
    if (h == NULL) {
        return;
    }
    pthread_mutex_lock(&h->lock);
    __atomic_store_n(&h->stop, true, __ATOMIC_RELAXED);
    pthread_cond_signal(&h->wake);
    pthread_mutex_unlock(&h->lock);
    pthread_join(h->thread, NULL);
    housekeeper_free(h);
}
