#include "storage/node/requests/readers.h"

#include "proto/base/arena.h"
#include "proto/base/cpus.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "proto/base/verified.h"
#include "proto/rpc/method.h"
#include "storage/method/abuse_sums.h"
#include "storage/method/activity.h"
#include "storage/method/directory_replica.h"
#include "storage/method/method.h"
#include "storage/method/session_table.h"
#include "storage/node/archive/cold_reads.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/indexer/indexer.h"
#include "storage/node/requests/account_queue.h"
#include "storage/node/requests/backup_pulls.h"
#include "storage/node/requests/damage.h"
#include "storage/node/requests/facts.h"
#include "storage/node/requests/log_pins.h"
#include "storage/node/requests/node_calls.h"
#include "storage/node/requests/spare_buffers.h"
#include "storage/search/search_cache.h"
#include "storage/search/search_pauses.h"

#define QUEUE_MAX 8192
#define LOGINS_MAX 1000000                         /* passwords and addresses: 120 MB */
#define LOGINS_MS (UINT64_C(7) * 24 * 3600 * 1000) /* the most of auth.cache_lifetime; frontends look at the age */
#define SUMS_ROWS 8192                             /* 16 MiB */
#define SEARCH_CACHE_BYTES ((size_t)32 * 1024 * 1024)
#define SEARCHES_A_CPU 2 /* one may wait for the disk */
#define COLD_WAITS_MAX 8 /* of one request; one for damaged bytes counts twice */
#define ARENA_BYTES (64 * 1024 * 1024)
#define META_BYTES_MAX (RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES)

METRIC_HISTOGRAM(metric_read, "pillarbox_storage_read_seconds",
                 "Time to answer a read request, excluding the time spent in the queue.");
METRIC_GAUGE(metric_queue, "pillarbox_storage_read_queue", "Number of read requests waiting for a reader thread.");

METRIC_COUNTER(metric_cold, "pillarbox_archive_read_failures_total",
               "Number of reads that failed to fetch an archived attachment.");

METRIC_COUNTER_L(
    metric_replica_answered, "pillarbox_directory_replica_reads_total",
    "Number of reads of the directory shard that were sent to this node's replica instead of the leader, by result.",
    "result=\"answered\"");
METRIC_COUNTER_L(
    metric_replica_declined, "pillarbox_directory_replica_reads_total",
    "Number of reads of the directory shard that were sent to this node's replica instead of the leader, by result.",
    "result=\"declined\"");

struct readers {
    const struct node_common *node;
    const struct cluster *cluster;
    struct writer *writer;
    struct indexer *indexer;
    struct proposer *proposer;
    struct log_pins log_pins;
    struct facts facts;
    struct node_info info;
    struct verified_table *logins;
    struct session_table *sessions;
    struct abuse_sums *sums;
    struct search_cache *search_cache;
    struct search_pauses *search_pauses;
    struct spare_buffers spare_buffers;
    struct pool *threads;
    /* Under its lock. */
    struct queue_node *head; /* oldest first; searches and chunks wait apart */
    struct queue_node *tail;
    struct account_queue chunks; /* of staged bodies: they must be proposed in their order */
    struct account_queue searches;
    uint32_t n_searching;
    uint32_t searching_max; /* some readers are always left to others */
    bool searched;          /* the last request taken was a search: a read is next, if any waits */
    uint32_t n_queued;
};

/* One thread's reusable memory. */
struct reader_thread {
    struct readers *all;
    struct arena arena;
    struct buf meta;
    struct buf attach;
    struct archive_reader archive;
};

/* The methods that use the full-text index borrow it. */
static enum err method_run(struct reader_thread *rd, const struct rpc_request *r, struct read_context *rc)
{
    struct text_use text;
    if (r->head.method != METHOD_SEARCH && r->head.method != METHOD_INDEX_STATUS) {
        return storage_method_run(rc, r->head.method, r->meta, &rd->meta, &rd->attach);
    }
    indexer_use_begin(rd->all->indexer, &text);
    rc->text = &text;
    enum err e = storage_method_run(rc, r->head.method, r->meta, &rd->meta, &rd->attach);
    rc->text = NULL;
    indexer_use_end(rd->all->indexer, r->head.shard, r->head.account, &text);
    return e;
}

static enum err read_answer(struct reader_thread *rd, struct rpc_request *r, struct kv_txn *t, uint64_t term)
{
    const struct readers *all = rd->all;
    const struct node_common *n = all->node;
    struct read_context rc = {
        .txn = t,
        .shard = r->head.shard,
        .term = term,
        .applied = volume_applied(n->volume, r->head.shard),
        .now_ms = clock_mono_ms(n->clock),
        .deadline_ms = r->deadline_ms,
        .wall_ms = clock_wall_ms(n->clock),
        .logins = all->logins,
        .sessions = all->sessions,
        .proxies = n->proxies,
        .sums = all->sums,
        .processes = n->processes,
        .activity = n->activity,
        .node = &all->info,
        .arena = &rd->arena,
        .searched = all->search_cache,
        .search_pauses = all->search_pauses,
        .archive = &rd->archive,
        .archive_orders = n->archive_orders,
        .origin = n->origin,
        .carries_large = r->carries_large,
        .is_background = r->is_background,
        .caller = callers_restricted(r),
    };
    uint64_t now;
    if (volume_state_prefix(n->volume, r->head.shard, rc.prefix) != OK) {
        return ERR_NOT_LEADER;
    }
    if (!storage_method_local(r->head.method) && (!volume_leads(n->volume, r->head.shard, &now) || now != term)) {
        return ERR_NOT_LEADER; /* a copy may have replaced the replica since the snapshot: another prefix */
    }
    TRY(method_run(rd, r, &rc));
    r->wants_large = rc.is_large;
    if (!rc.is_large && rd->meta.len + rd->attach.len > META_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Deliveries read the directory, and frontends ask about clients all the time. */
static bool reads_mail(const struct rpc_request *r)
{
    return r->head.shard.v != 0 && !method_has(r->head.method, METHOD_TRAIT_NO_MAIL);
}

static void cold_wait_done(void *readers, void *request, enum err status)
{
    if (status == OK) {
        readers_submit(readers, request);
        return;
    }
    metric_add(&metric_cold, status == ERR_COLD);
    rpc_request_reply(request, status, 0, slice_str(""), slice_str(""));
}

/* The request comes back when its bytes are in memory. It is answered before its caller gives up, and counts its waits
 * in `user`. */
static void cold_wait(struct reader_thread *rd, struct rpc_request *r)
{
    const struct node_common *n = rd->all->node;
    const struct cold_wait wait = {u64_minus(r->deadline_ms, r->head.budget_ms / 4), cold_wait_done, rd->all, r};
    const uintptr_t waits = (uintptr_t)r->user + 1 + rd->archive.damaged;
    enum err e = ERR_COLD;
    r->user = (void *)waits;
    if (waits <= COLD_WAITS_MAX) {
        e = cold_reads_fetch(n->cold_reads, &rd->archive, &wait);
    } else if (rd->archive.damaged) {
        const struct archive_object object = archive_object_of(&rd->archive.missed.pack);
        log_warn("archive.damaged", "an archive pack is damaged; run `pillarbox ctl archive verify --read`",
                 LOG_STR("object", object.key));
    }
    if (e != OK) {
        cold_wait_done(rd->all, r, e);
    }
}

static void reader_answer(struct reader_thread *rd, struct rpc_request *r, struct kv_txn *t, uint64_t term)
{
    uint64_t start = clock_perf_us();
    uint64_t hint = 0;
    enum err e = damage_status(rd->all->node, r->head.shard, read_answer(rd, r, t, term));
    if (e == ERR_COLD) {
        cold_wait(rd, r);
        return;
    }
    if (e != OK) {
        buf_reset(&rd->meta);
        buf_reset(&rd->attach);
    }
    if (e == ERR_MOVED) {
        hint = propose_moved_to(rd->all->node, r, t);
    } else if (e == OK && r->head.shard.v == 0 && storage_method_by_replica(r->head.method)) {
        hint = volume_applied(rd->all->node->volume, r->head.shard); /* for the caller's reads at other replicas */
    }
    if (r->head.method == METHOD_MAP) {
        maps_count_answered(r->meta.n, rd->meta.len);
    }
    const bool of_mail = reads_mail(r) && !storage_method_local(r->head.method);
    r->read_us = (uint32_t)u64_min(clock_perf_us() - start, UINT32_MAX);
    r->reply_bytes = (uint32_t)(rd->meta.len + rd->attach.len);
    rpc_request_reply(r, e, hint, buf_slice(&rd->meta), buf_slice(&rd->attach));
    const uint64_t us = clock_perf_us() - start;
    metric_observe_us(&metric_read, us);
    if (of_mail) {
        activity_count_read(rd->all->node->activity, clock_wall_ms(rd->all->node->clock), us);
    }
}

static void replica_answer(struct reader_thread *rd, struct rpc_request *r)
{
    struct read_context rc = {.arena = &rd->arena, .caller = callers_restricted(r)};
    enum err e = directory_replica_begin(rd->all->node->volume, r->head.hint, &rc);
    if (e == OK) {
        e = method_run(rd, r, &rc);
        kv_abort(rc.txn);
    }
    if (e != OK) {
        metric_inc(&metric_replica_declined);
        rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
        return;
    }
    metric_inc(&metric_replica_answered);
    rpc_request_reply(r, OK, 0, buf_slice(&rd->meta), slice_str(""));
}

static enum err snapshot_begin(const struct readers *p, const struct rpc_request *r, struct kv_txn **out)
{
    const struct node_common *n = p->node;
    if (clock_mono_ms(n->clock) > r->deadline_ms) {
        return ERR_TIMEOUT;
    }
    if (method_is_write(r->head.method) || storage_method_local(r->head.method)) {
        return kv_begin(n->kv, false, out); /* these may look at other shards */
    }
    return volume_snapshot(n->volume, r->head.shard, out);
}

static void reader_handle(struct reader_thread *rd, struct rpc_request *r)
{
    if (storage_method_volume(r->head.method)) {
        backup_pulls_request(rd->all->cluster, rd->all->writer, r);
        return;
    }
    if (directory_replica_asked(&r->head)) {
        replica_answer(rd, r);
        return;
    }
    if (node_calls_pass_on(rd->all->cluster, r)) {
        return;
    }
    const struct node_common *n = rd->all->node;
    uint64_t term = 0;
    struct kv_txn *t;
    if (!volume_leads(n->volume, r->head.shard, &term) && !storage_method_local(r->head.method)) {
        forward_or_refuse(rd->all->cluster, r);
        return;
    }
    enum err e = snapshot_begin(rd->all, r, &t);
    if (e != OK) {
        rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
        return;
    }
    if (method_is_write(r->head.method)) {
        propose_checked(rd->all->proposer, r, t);
    } else {
        reader_answer(rd, r, t, term);
    }
    kv_abort(t);
}

/* Searches and other requests alternate, so that neither waits for ever. Chunks go first: their check is far quicker
 * than the write that their sender then waits for. */
static struct rpc_request *queue_next(struct readers *p)
{
    struct rpc_request *r = account_queue_take(&p->chunks);
    if (r != NULL) {
        return r;
    }
    if (p->n_searching < p->searching_max && (p->head == NULL || !p->searched)) {
        r = account_queue_take(&p->searches);
    }
    p->searched = r != NULL;
    if (r != NULL) {
        p->n_searching++;
    } else if (p->head != NULL) {
        r = (struct rpc_request *)(void *)p->head; /* node is the request's first member */
        p->head = p->head->next;
    }
    return r;
}

static void *reader_take(void *owner)
{
    struct readers *p = owner;
    struct rpc_request *r = queue_next(p);
    p->n_queued -= r != NULL;
    return r;
}

/* Returns the queue in which accounts take turns with such requests, or NULL if the request waits in the common one. */
static struct account_queue *account_queue_for(struct readers *p, const struct rpc_request *r)
{
    if (r->head.method == METHOD_STAGE_CHUNK) {
        return &p->chunks;
    }
    return method_has(r->head.method, METHOD_TRAIT_SEARCHES) ? &p->searches : NULL;
}

/* This reader looks for work by itself. What it may not take now, an idle one may. */
static void account_turn_end(struct readers *p, struct account_queue *queue, struct account_id a)
{
    pool_lock(p->threads);
    account_queue_done(queue, a);
    p->n_searching -= queue == &p->searches;
    if (p->n_queued > 1) {
        pool_wake(p->threads);
    }
    pool_unlock(p->threads);
}

static void reader_run(void *owner, void *memory, void *work)
{
    struct readers *p = owner;
    struct reader_thread *rd = memory;
    struct rpc_request *r = work;
    const struct account_id account = r->head.account; /* the request goes with its answer */
    struct account_queue *queue = account_queue_for(p, r);
    metric_add(&metric_queue, -1);
    if (method_has(r->head.method, METHOD_TRAIT_RETURNS_MAIL)) {
        spare_buffers_take(&p->spare_buffers, &rd->attach);
    }
    reader_handle(rd, r);
    rd->archive.missed.bytes = 0;
    arena_reset(&rd->arena);
    buf_reset(&rd->meta);
    spare_buffers_return(&p->spare_buffers, &rd->attach);
    if (queue != NULL) {
        account_turn_end(p, queue, account);
    }
}

static void reader_begin(void *owner, void *memory)
{
    struct reader_thread *rd = memory;
    rd->all = owner;
    rd->archive = cold_reads_reader(rd->all->node->cold_reads);
    arena_init(&rd->arena, ARENA_BYTES);
    buf_init(&rd->meta, RPC_RECV_BYTES_MAX);
    buf_init(&rd->attach, RPC_LARGE_REPLY_BYTES_MAX);
}

static void reader_end(void *owner, void *memory)
{
    struct reader_thread *rd = memory;
    (void)owner;
    buf_fini(&rd->meta);
    buf_fini(&rd->attach);
    arena_fini(&rd->arena);
}

static enum err shared_open(struct readers *p)
{
    metric_register(&metric_cold);
    TRY(verified_open(LOGINS_MAX, LOGINS_MS, &p->logins));
    TRY(abuse_sums_new(SUMS_ROWS, &p->sums));
    TRY(search_cache_new(SEARCH_CACHE_BYTES, &p->search_cache));
    TRY(search_pauses_new(&p->search_pauses));
    return session_table_new(&p->sessions);
}

static enum err readers_start(struct readers *p, uint32_t threads)
{
    const struct pool_config pc = {.name = "pb-reader",
                                   .threads = threads,
                                   .memory_bytes = sizeof(struct reader_thread),
                                   .owner = p,
                                   .take = reader_take,
                                   .run = reader_run,
                                   .begin = reader_begin,
                                   .end = reader_end};
    TRY(shared_open(p));
    return pool_open(&pc, &p->threads);
}

enum err readers_open(const struct facts *own, struct proposer *proposer, uint32_t threads, struct readers **out)
{
    struct readers *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->node = own->node;
    p->cluster = own->cluster;
    p->writer = own->writer;
    p->indexer = own->indexer;
    p->proposer = proposer;
    log_pins_init(&p->log_pins, own->node);
    p->facts = *own;
    p->facts.log_pins = &p->log_pins;
    p->info = facts_info(&p->facts);
    p->searching_max = u32_min(u32_max(threads * 3 / 4, 1), SEARCHES_A_CPU * cpus_usable());
    account_queue_init(&p->chunks);
    account_queue_init(&p->searches);
    spare_buffers_init(&p->spare_buffers);
    enum err e = readers_start(p, threads);
    if (e != OK) {
        readers_close(p);
        return e;
    }
    *out = p;
    return OK;
}

void readers_close(struct readers *p)
{
    if (p == NULL) {
        return;
    }
    pool_close(p->threads);
    account_queue_fini(&p->chunks);
    account_queue_fini(&p->searches);
    spare_buffers_fini(&p->spare_buffers);
    log_pins_fini(&p->log_pins);
    verified_close(p->logins);
    session_table_free(p->sessions);
    abuse_sums_free(p->sums);
    search_cache_free(p->search_cache);
    search_pauses_free(p->search_pauses);
    mem_free(p);
}

static void reads_push(struct readers *p, struct rpc_request *r)
{
    r->node.next = NULL;
    if (p->head == NULL) {
        p->head = &r->node;
    } else {
        p->tail->next = &r->node;
    }
    p->tail = &r->node;
}

/* With the lock held. */
static enum err readers_add(struct readers *p, struct rpc_request *r)
{
    if (p->n_queued >= QUEUE_MAX) {
        return ERR_OVERLOAD;
    }
    struct account_queue *queue = account_queue_for(p, r);
    if (queue != NULL) {
        TRY(account_queue_add(queue, r));
    } else {
        reads_push(p, r);
    }
    p->n_queued++;
    metric_add(&metric_queue, 1);
    pool_wake(p->threads);
    return OK;
}

void readers_submit(struct readers *p, struct rpc_request *r)
{
    pool_lock(p->threads);
    enum err e = readers_add(p, r);
    pool_unlock(p->threads);
    if (e != OK) {
        rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
    }
}
