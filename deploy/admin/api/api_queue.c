#include "deploy/admin/api/api_queue.h"

#include "proto/base/hmap.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"

#define NICENESS 10
#define SMALL_BYTES ((uint64_t)1 << 20)   /* work that takes less is not counted: the threads bound that */
#define CLIENT_BYTES ((uint64_t)32 << 20) /* a client's work together; one piece alone may take more */
#define BUDGET_BYTES (API_QUEUE_WORK_BYTES_MAX + CLIENT_BYTES)

METRIC_GAUGE(metric_waiting, "pillarbox_api_waiting", "Number of API requests and jobs that are waiting for a thread.");

/* It exists while its client has work. */
struct api_client_queue {
    struct hmap_node node;
    struct list turn; /* while work waits */
    struct list work;
    uint32_t waiting;
    uint32_t running;
    uint64_t bytes; /* of the work that runs */
    bool stranger;
};

struct api_queue {
    struct pool *pool;
    struct hmap clients;
    struct list turns;
    uint32_t half;
    uint32_t idle; /* threads */
    uint32_t strangers_running;
    uint64_t bytes; /* of the work that runs */
};

/* The more threads a client has, the more it leaves idle. So two clients with long work do not hold them all. */
static bool client_may_run(const struct api_queue *q, const struct api_client_queue *c)
{
    return c->running < u32_min(q->half, q->idle) && !(c->stranger && q->strangers_running == q->half);
}

static uint64_t counted_bytes(const struct api_work *w)
{
    return w->bytes < SMALL_BYTES ? 0 : w->bytes;
}

/* Work that lacks room in the budget keeps later turns from taking what becomes free. */
static bool memory_take(struct api_queue *q, struct api_client_queue *c, bool *io_awaited)
{
    const uint64_t bytes = counted_bytes(LIST_ENTRY(c->work.next, struct api_work, node));
    if (bytes == 0) {
        return true;
    }
    if (c->bytes > 0 && c->bytes + bytes > CLIENT_BYTES) {
        return false;
    }
    *io_awaited = *io_awaited || q->bytes + bytes > BUDGET_BYTES;
    if (*io_awaited) {
        return false;
    }
    c->bytes += bytes;
    q->bytes += bytes;
    return true;
}

static void *turn_take(void *owner)
{
    struct api_queue *q = owner;
    bool is_memory_awaited = false;
    LIST_FOREACH (it, &q->turns) {
        struct api_client_queue *c = LIST_ENTRY(it, struct api_client_queue, turn);
        if (!client_may_run(q, c) || !memory_take(q, c, &is_memory_awaited)) {
            continue;
        }
        q->idle--;
        c->running++;
        q->strangers_running += c->stranger;
        list_remove(&c->turn);
        if (--c->waiting > 0) {
            list_push_back(&q->turns, &c->turn);
        }
        if (!list_empty(&q->turns)) { /* the end of one piece of work can make room for several */
            pool_wake(q->pool);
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
    const uint64_t bytes = counted_bytes(w);
    (void)memory;
    w->run(w);
    if (bytes > 0) { /* or each thread's heap would keep as much */
        mem_trim();
    }
    pool_lock(q->pool);
    c->bytes -= bytes;
    q->bytes -= bytes;
    q->idle++;
    q->strangers_running -= c->stranger;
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
    TRY_ALLOC(q);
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
