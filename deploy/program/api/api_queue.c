#include "deploy/program/api/api_queue.h"

#include "proto/base/hmap.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"

#define NICENESS 10

METRIC_GAUGE(metric_waiting, "pillarbox_api_waiting", "Requests and jobs of the API that wait for a thread");

/* It exists while its client has work. */
struct api_client_queue {
    struct hmap_node node;
    struct list turn; /* while work waits */
    struct list work;
    uint32_t waiting;
    uint32_t running;
    bool stranger;
};

struct api_queue {
    struct pool *pool;
    struct hmap clients;
    struct list turns;
    uint32_t half;
    uint32_t idle; /* threads */
    uint32_t strangers_running;
};

/* The more threads a client has, the more it leaves idle. So two clients with long work do not hold them all. */
static bool client_may_run(const struct api_queue *q, const struct api_client_queue *c)
{
    return c->running < u32_min(q->half, q->idle) && !(c->stranger && q->strangers_running == q->half);
}

static void *turn_take(void *owner)
{
    struct api_queue *q = owner;
    LIST_FOREACH (it, &q->turns) {
        struct api_client_queue *c = LIST_ENTRY(it, struct api_client_queue, turn);
        if (!client_may_run(q, c)) {
            continue;
        }
        q->idle--;
        c->running++;
        q->strangers_running += c->stranger;
        list_remove(&c->turn);
        if (--c->waiting > 0) {
            list_push_back(&q->turns, &c->turn);
        }
        metric_add(&metric_waiting, -1);
        return LIST_ENTRY(list_pop_front(&c->work), struct api_work, node);
    }
    return NULL;
}

static void turn_work(void *owner, void *memory, void *work)
{
    struct api_queue *q = owner;
    struct api_work *w = work;
    struct api_client_queue *c = w->queue;
    (void)memory;
    w->run(w);
    pool_lock(q->pool);
    q->idle++;
    q->strangers_running -= c->stranger;
    if (c->waiting > 0) { /* this thread may go to another client */
        pool_wake(q->pool);
    }
    if (--c->running == 0 && c->waiting == 0) {
        hmap_remove(&q->clients, &c->node);
        mem_free(c);
    }
    pool_unlock(q->pool);
}

static enum err client_queue_get(struct api_queue *q, const struct api_work *w, struct api_client_queue **out)
{
    struct hmap_node *known = hmap_first(&q->clients, w->client);
    if (known != NULL) {
        *out = HMAP_ENTRY(known, struct api_client_queue, node);
        return OK;
    }
    struct api_client_queue *c = mem_zalloc(sizeof(*c));
    if (c == NULL || hmap_insert(&q->clients, &c->node, w->client) != OK) {
        mem_free(c);
        return ERR_NOMEM;
    }
    list_init(&c->work);
    c->stranger = w->stranger;
    *out = c;
    return OK;
}

static enum err work_enqueue(struct api_queue *q, struct api_work *w)
{
    TRY(client_queue_get(q, w, &w->queue));
    if (w->queue->waiting == API_QUEUE_WAITING_MAX) {
        return ERR_THROTTLED;
    }
    if (w->queue->waiting++ == 0) {
        list_push_back(&q->turns, &w->queue->turn);
    }
    list_push_back(&w->queue->work, &w->node);
    metric_add(&metric_waiting, 1);
    pool_wake(q->pool);
    return OK;
}

enum err api_queue_add(struct api_queue *q, struct api_work *w)
{
    pool_lock(q->pool);
    enum err e = work_enqueue(q, w);
    pool_unlock(q->pool);
    return e;
}

enum err api_queue_open(const char *name, uint32_t threads, struct api_queue **out)
{
    struct api_queue *q = mem_zalloc(sizeof(*q));
    const struct pool_config cfg = {
        .name = name, .threads = threads, .niceness = NICENESS, .owner = q, .take = turn_take, .run = turn_work};
    if (q == NULL) {
        return ERR_NOMEM;
    }
    hmap_init(&q->clients);
    list_init(&q->turns);
    q->half = u32_max(threads / 2, 1);
    q->idle = threads;
    metric_register(&metric_waiting);
    enum err e = pool_open(&cfg, &q->pool);
    if (e != OK) {
        mem_free(q);
        return e;
    }
    *out = q;
    return OK;
}

void api_queue_close(struct api_queue *q)
{
    if (q != NULL) {
        pool_close(q->pool);
        hmap_fini(&q->clients);
        mem_free(q);
    }
}
