#include "storage/node/jobs/handoff/handoff_replies.h"

#include "proto/base/job.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

struct waiting {
    struct list node;
    struct rpc_request *request;
    uint64_t number;
    uint64_t until_ms;
    size_t result_bytes;
    uint8_t result[];
};

struct handoff_replies {
    struct clock *clock;
    struct job job;
    pthread_mutex_t lock;
    struct list waiting; /* the oldest first */
    uint64_t last;       /* the highest number given */
};

/* Takes the oldest reply if its number or its time is reached. The caller holds the lock. */
static struct waiting *take_oldest(struct handoff_replies *h, uint64_t last, uint64_t now_ms)
{
    if (list_empty(&h->waiting)) {
        return NULL;
    }
    struct waiting *w = LIST_ENTRY(h->waiting.next, struct waiting, node);
    if (w->number > last && w->until_ms > now_ms) {
        return NULL;
    }
    list_remove(&w->node);
    return w;
}

void handoff_replies_send(struct handoff_replies *h, uint64_t last)
{
    uint64_t now_ms = clock_mono_ms(h->clock);
    for (;;) {
        pthread_mutex_lock(&h->lock);
        struct waiting *w = take_oldest(h, last, now_ms);
        pthread_mutex_unlock(&h->lock);
        if (w == NULL) {
            return;
        }
        rpc_request_reply(w->request, OK, 0, slice_make(w->result, w->result_bytes), slice_str(""));
        mem_free(w);
    }
}

uint64_t handoff_replies_add(struct handoff_replies *h, struct rpc_request *r, struct slice result)
{
    struct waiting *w = mem_alloc(sizeof(*w) + result.n);
    pthread_mutex_lock(&h->lock);
    uint64_t number = ++h->last;
    bool waits = w != NULL && !job_stopping(&h->job);
    if (waits) {
        w->request = r;
        w->number = number;
        w->until_ms = clock_mono_ms(h->clock) + HANDOFF_REPLY_MS;
        w->result_bytes = result.n;
        if (result.n > 0) {
            memcpy(w->result, result.p, result.n);
        }
        list_push_back(&h->waiting, &w->node);
    }
    pthread_mutex_unlock(&h->lock);
    if (!waits) { /* the mail is committed, and its handoffs are found in the store */
        rpc_request_reply(r, OK, 0, result, slice_str(""));
        mem_free(w);
    }
    return number;
}

/* How long the oldest reply may still wait. A reply that is added meanwhile may wait longer, so it wakes nobody. */
static uint64_t oldest_wait_ms(struct handoff_replies *h)
{
    pthread_mutex_lock(&h->lock);
    uint64_t now_ms = clock_mono_ms(h->clock);
    uint64_t until_ms = now_ms + HANDOFF_REPLY_MS;
    if (!list_empty(&h->waiting)) {
        until_ms = LIST_ENTRY(h->waiting.next, struct waiting, node)->until_ms;
    }
    pthread_mutex_unlock(&h->lock);
    return u64_minus(until_ms, now_ms);
}

static void handoff_replies_run(void *arg)
{
    struct handoff_replies *h = arg;
    while (job_sleep(&h->job, oldest_wait_ms(h)) == OK) {
        handoff_replies_send(h, 0);
    }
    handoff_replies_send(h, UINT64_MAX);
}

enum err handoff_replies_new(struct clock *clock, struct handoff_replies **out)
{
    struct handoff_replies *h = mem_zalloc(sizeof(*h));
    TRY_ALLOC(h);
    h->clock = clock;
    list_init(&h->waiting);
    pthread_mutex_init(&h->lock, NULL);
    if (job_start(&h->job, "pb-replies", handoff_replies_run, h) != OK) {
        handoff_replies_free(h);
        return ERR_NOMEM;
    }
    *out = h;
    return OK;
}

void handoff_replies_stop(struct handoff_replies *h)
{
    job_stop(&h->job);
}

void handoff_replies_free(struct handoff_replies *h)
{
    if (h == NULL) {
        return;
    }
    handoff_replies_stop(h);
    pthread_mutex_destroy(&h->lock);
    mem_free(h);
}
