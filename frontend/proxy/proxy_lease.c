#include "frontend/proxy/proxy_lease.h"

#include <pthread.h>

#include "frontend/net/fiber.h"
#include "frontend/net/fiber_job.h"
#include "proto/base/clock.h"
#include "proto/base/hmap.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/proxy.h"
#include "proto/schema/proxy.pb-c.h"

#define RENEW_MS 1000
#define ENDING_MS 200 /* between rounds while a refused session ends: a switch waits for it */
#define TAKE_MS (PROXY_LEASE_MS / 2)
#define ARENA_BYTES (1024 * 1024)

/* The job frees it, once it is released. */
struct proxy_lease {
    struct list node;
    struct conn_handle *conn;
    Pb__ProxyLease row;
    struct shard_id shard;
    uint64_t until_ms; /* atomic, like the next two */
    bool refused;
    bool released;
};

/* The leases of one shard. Only its fiber removes any. */
struct lease_shard {
    struct hmap_node node;
    struct proxy_leases *all;
    struct shard_id id;
    struct list leases;
    bool ending; /* the last round has left a refused lease */
};

struct proxy_leases {
    struct backend *backend;
    struct fiber_job job;
    struct hmap shards;   /* the job's */
    pthread_mutex_t lock; /* of `fresh` */
    struct list fresh;    /* leases that are in no shard's list yet */
};

/* One call. */
struct lease_page {
    Pb__ReadProxyLeases request;
    struct proxy_lease **wanted;
    struct list ended;
};

/* --- one lease --- */

static void proxy_lease_free(struct proxy_lease *lease)
{
    list_remove(&lease->node);
    conn_handle_unref(lease->conn);
    mem_free(lease);
}

static void proxy_lease_free_all(struct list *leases)
{
    LIST_FOREACH_SAFE (it, leases) {
        proxy_lease_free(LIST_ENTRY(it, struct proxy_lease, node));
    }
}

static void lease_hand_to_job(struct proxy_leases *all, struct proxy_lease *lease)
{
    list_remove(&lease->node);
    (void)pthread_mutex_lock(&all->lock);
    list_push_back(&all->fresh, &lease->node);
    (void)pthread_mutex_unlock(&all->lock);
    fiber_job_wake(&all->job);
}

static enum err lease_ask(struct backend *b, struct proxy_lease *lease)
{
    Pb__ProxyLease *rows[] = {&lease->row};
    Pb__ReadProxyLeases req = PB__READ_PROXY_LEASES__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    const Pb__ReadProxyLeasesResult *r = NULL;
    SCOPED_REPLY(reply);
    req.wanted = rows;
    req.n_wanted = 1;
    const struct backend_request call = {
        .shard = lease->shard, .call = rpc_proxy_leases(&req, &r), .timeout_ms = TAKE_MS};
    lease->until_ms = clock_mono_ms(clock_system()) + PROXY_LEASE_MS;
    TRY(backend_call(b, &call, &arena, &reply));
    if (r->n_verdicts != 1 || r->verdicts[0] == PB__READ_PROXY_LEASES_RESULT__VERDICT__UNKNOWN) {
        return ERR_UNAVAILABLE;
    }
    if (r->verdicts[0] != PB__READ_PROXY_LEASES_RESULT__VERDICT__GRANTED) {
        return ERR_STALE;
    }
    return OK;
}

enum err proxy_lease_take(struct proxy_leases *all, const struct account_ref *account, struct conn *c,
                          struct proxy_lease **out)
{
    struct proxy_lease *lease = mem_zalloc(sizeof(*lease));
    TRY_ALLOC(lease);
    list_init(&lease->node);
    pb__proxy_lease__init(&lease->row);
    lease->row.account = account->id.v;
    lease->row.id = rng_u64(rng_system()) | 1;
    lease->shard = account->shard;
    lease->conn = conn_handle_ref(c);
    enum err e = ERR_NOMEM;
    if (lease->conn != NULL) {
        e = lease_ask(all->backend, lease);
    }
    if (e != OK) {
        proxy_lease_free(lease);
        return e;
    }
    lease_hand_to_job(all, lease);
    *out = lease;
    return OK;
}

struct splice_permit proxy_lease_permit(const struct proxy_lease *lease)
{
    return (struct splice_permit){.until_ms = __atomic_load_n(&lease->until_ms, __ATOMIC_RELAXED),
                                  .ending = __atomic_load_n(&lease->refused, __ATOMIC_RELAXED)};
}

void proxy_lease_release(struct proxy_lease *lease)
{
    if (lease != NULL) {
        __atomic_store_n(&lease->released, true, __ATOMIC_RELEASE);
    }
}

/* --- a round of one shard --- */

static void lease_page_add(struct lease_shard *shard, struct lease_page *page, struct proxy_lease *lease)
{
    Pb__ReadProxyLeases *req = &page->request;
    list_remove(&lease->node);
    if (__atomic_load_n(&lease->released, __ATOMIC_ACQUIRE)) {
        list_push_back(&page->ended, &lease->node);
        req->ended[req->n_ended++] = &lease->row;
        return;
    }
    list_push_back(&shard->leases, &lease->node);
    if (lease->refused) {
        shard->ending = true;
        return;
    }
    page->wanted[req->n_wanted] = lease;
    req->wanted[req->n_wanted++] = &lease->row;
}

static enum err lease_page_send(struct lease_shard *shard, const struct lease_page *page, struct arena *arena)
{
    const Pb__ReadProxyLeasesResult *r = NULL;
    uint64_t until_ms = clock_mono_ms(clock_system()) + PROXY_LEASE_MS;
    TRY(backend_query(shard->all->backend, shard->id, rpc_proxy_leases(&page->request, &r), arena));
    if (r->n_verdicts != page->request.n_wanted || r->n_shards != r->n_verdicts) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < r->n_verdicts; i++) {
        struct proxy_lease *lease = page->wanted[i];
        if (r->verdicts[i] == PB__READ_PROXY_LEASES_RESULT__VERDICT__GRANTED) {
            __atomic_store_n(&lease->until_ms, until_ms, __ATOMIC_RELAXED);
        } else if (r->verdicts[i] == PB__READ_PROXY_LEASES_RESULT__VERDICT__REFUSED) {
            __atomic_store_n(&lease->refused, true, __ATOMIC_RELAXED);
            conn_notify(lease->conn);
            shard->ending = true;
        } else if (r->verdicts[i] == PB__READ_PROXY_LEASES_RESULT__VERDICT__MOVED) {
            lease->shard.v = r->shards[i];
            lease_hand_to_job(shard->all, lease);
        }
    }
    return OK;
}

/* Takes a page off `due`. A release that does not reach the leader expires there. */
static enum err lease_page_renew(struct lease_shard *shard, struct list *due)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    size_t n = 0;
    for (const struct list *it = due->next; it != due && n < PROXY_LEASES_CALL_MAX; it = it->next) {
        n++;
    }
    struct lease_page page = {.request = PB__READ_PROXY_LEASES__INIT};
    page.wanted = arena_alloc(&arena, n * sizeof(*page.wanted));
    page.request.wanted = arena_alloc(&arena, n * sizeof(*page.request.wanted));
    page.request.ended = arena_alloc(&arena, n * sizeof(*page.request.ended));
    if (page.wanted == NULL || page.request.wanted == NULL || page.request.ended == NULL) {
        return ERR_NOMEM;
    }
    list_init(&page.ended);
    for (size_t i = 0; i < n; i++) {
        lease_page_add(shard, &page, LIST_ENTRY(due->next, struct proxy_lease, node));
    }
    enum err e = OK;
    if (page.request.n_wanted + page.request.n_ended > 0) {
        e = lease_page_send(shard, &page, &arena);
    }
    proxy_lease_free_all(&page.ended);
    return e;
}

static void leases_move(struct list *from, struct list *to)
{
    while (!list_empty(from)) {
        list_push_back(to, list_pop_front(from));
    }
}

/* After an error the other pages wait for the next round. */
static void lease_shard_renew(struct lease_shard *shard)
{
    struct list due;
    list_init(&due);
    leases_move(&shard->leases, &due);
    shard->ending = false;
    while (!list_empty(&due) && lease_page_renew(shard, &due) == OK) {
    }
    leases_move(&shard->leases, &due);
    leases_move(&due, &shard->leases);
}

static uint64_t lease_shard_pause_ms(const struct lease_shard *shard)
{
    if (shard->ending) {
        return ENDING_MS;
    }
    return RENEW_MS;
}

static void lease_shard_main(void *arg)
{
    struct lease_shard *shard = arg;
    while (fiber_job_sleep(&shard->all->job, lease_shard_pause_ms(shard)) == OK && !list_empty(&shard->leases)) {
        lease_shard_renew(shard);
    }
    proxy_lease_free_all(&shard->leases);
    hmap_remove(&shard->all->shards, &shard->node);
    mem_free(shard);
}

/* --- the job --- */

/* NULL: there is no memory for it. */
static struct lease_shard *lease_shard_get(struct proxy_leases *all, struct shard_id id)
{
    struct hmap_node *node = hmap_first(&all->shards, id.v);
    if (node != NULL) {
        return HMAP_ENTRY(node, struct lease_shard, node);
    }
    struct lease_shard *shard = mem_zalloc(sizeof(*shard));
    if (shard == NULL || hmap_insert(&all->shards, &shard->node, id.v) != OK) {
        mem_free(shard);
        return NULL;
    }
    shard->all = all;
    shard->id = id;
    list_init(&shard->leases);
    if (fiber_spawn(all->job.loop, lease_shard_main, shard) != OK) {
        hmap_remove(&all->shards, &shard->node);
        mem_free(shard);
        return NULL;
    }
    return shard;
}

/* A lease that finds no shard stays until the next one is taken. Its session ends when it expires. */
static void proxy_leases_main(void *arg)
{
    struct proxy_leases *all = arg;
    while (fiber_job_await(&all->job) == OK) {
        (void)pthread_mutex_lock(&all->lock);
        LIST_FOREACH_SAFE (it, &all->fresh) {
            struct lease_shard *shard = lease_shard_get(all, LIST_ENTRY(it, struct proxy_lease, node)->shard);
            if (shard != NULL) {
                list_remove(it);
                list_push_back(&shard->leases, it);
            }
        }
        (void)pthread_mutex_unlock(&all->lock);
    }
}

enum err proxy_leases_open(struct backend *b, struct proxy_leases **out)
{
    struct proxy_leases *all = mem_zalloc(sizeof(*all));
    TRY_ALLOC(all);
    all->backend = b;
    hmap_init(&all->shards);
    list_init(&all->fresh);
    (void)pthread_mutex_init(&all->lock, NULL);
    enum err e = fiber_job_start(&all->job, "pb-proxy", proxy_leases_main, all);
    if (e != OK) {
        proxy_leases_close(all);
        return e;
    }
    *out = all;
    return OK;
}

void proxy_leases_close(struct proxy_leases *all)
{
    if (all == NULL) {
        return;
    }
    fiber_job_stop(&all->job);
    proxy_lease_free_all(&all->fresh);
    hmap_fini(&all->shards);
    (void)pthread_mutex_destroy(&all->lock);
    mem_free(all);
}
