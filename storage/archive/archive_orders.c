#include "storage/archive/archive_orders.h"

#include <pthread.h>

#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "storage/archive/archive_steps.h"

#define ORDERS_MAX 4096
#define RESULT_MS 600000 /* for which an order that has ended can be asked about */
#define IMPORTS_MAX 256
#define IMPORT_QUIET_MS 10000

struct entry {
    struct list node;
    struct archive_order order;
};

struct import {
    struct shard_id shard;
    struct account_id account;
    uint64_t bytes;
    uint64_t quiet_ms; /* since when no message has come; 0: one has just come */
};

struct archive_orders {
    struct archive_orders_config cfg;
    bool is_packing; /* atomic */
    pthread_mutex_t lock;
    struct list entries; /* in the order of their turns */
    size_t n_entries;
    size_t n_imports;
    struct import imports[IMPORTS_MAX];
};

static void orders_unlock(struct archive_orders **o)
{
    pthread_mutex_unlock(&(*o)->lock);
}

#define ORDERS_LOCK(o)                                                                                                 \
    SCOPED(orders_unlock) struct archive_orders *locked = (o);                                                         \
    pthread_mutex_lock(&locked->lock)

static struct archive_order *order_at(struct list *node)
{
    return &LIST_ENTRY(node, struct entry, node)->order;
}

enum err archive_orders_new(const struct archive_orders_config *cfg, struct archive_orders **out)
{
    struct archive_orders *o = mem_zalloc(sizeof(*o));
    TRY_ALLOC(o);
    o->cfg = *cfg;
    pthread_mutex_init(&o->lock, NULL);
    list_init(&o->entries);
    *out = o;
    return OK;
}

void archive_orders_free(struct archive_orders *o)
{
    if (o == NULL) {
        return;
    }
    LIST_FOREACH_SAFE (it, &o->entries) {
        mem_free(it);
    }
    pthread_mutex_destroy(&o->lock);
    mem_free(o);
}

/* --- orders --- */

static struct archive_order *order_find(struct archive_orders *o, struct shard_id shard, uint64_t id)
{
    LIST_FOREACH (it, &o->entries) {
        if (order_at(it)->asked.id == id && order_at(it)->task.shard.v == shard.v) {
            return order_at(it);
        }
    }
    return NULL;
}

static void ended_remove(struct archive_orders *o, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &o->entries) {
        const struct archive_order *order = order_at(it);
        if (order->state == ARCHIVE_ORDER_DONE && (o->n_entries == ORDERS_MAX || now_ms > order->due_ms + RESULT_MS)) {
            list_remove(it);
            mem_free(it);
            o->n_entries--;
        }
    }
}

static bool is_about_claim(const Pb__ReadArchiveOrder *req)
{
    return req->kind <= PB__READ_ARCHIVE_ORDER__KIND__CLAIM;
}

static enum err order_add(struct archive_orders *o, struct shard_id shard, const Pb__ReadArchiveOrder *req,
                          struct archive_order **out)
{
    if ((unsigned)req->kind > PB__READ_ARCHIVE_ORDER__KIND__VERIFY || (shard.v == 0 && !is_about_claim(req))) {
        return ERR_INVAL;
    }
    if (o->n_entries == ORDERS_MAX) {
        return ERR_OVERLOAD;
    }
    struct entry *entry = mem_zalloc(sizeof(*entry));
    TRY_ALLOC(entry);
    entry->order.asked = *req;
    entry->order.task = (struct archive_task){.shard = shard, .only = {req->account}, .is_order = true};
    if (is_about_claim(req)) {
        list_push_front(&o->entries, &entry->node);
    } else {
        list_push_back(&o->entries, &entry->node);
    }
    o->n_entries++;
    if (o->cfg.added != NULL) {
        o->cfg.added(o->cfg.ctx);
    }
    *out = &entry->order;
    return OK;
}

enum err archive_orders_answer(struct archive_orders *o, struct shard_id shard, const Pb__ReadArchiveOrder *req,
                               uint64_t now_ms, struct buf *out)
{
    Pb__ReadArchiveOrderResult answer = PB__READ_ARCHIVE_ORDER_RESULT__INIT;
    ORDERS_LOCK(o);
    struct archive_order *order = order_find(o, shard, req->id);
    if (order == NULL) {
        ended_remove(o, now_ms);
        TRY(order_add(o, shard, req, &order));
    }
    answer.done = order->state == ARCHIVE_ORDER_DONE;
    answer.settling = order->state == ARCHIVE_ORDER_SETTLING;
    answer.failures = order->report.failures;
    answer.reasons = order->report.reasons;
    answer.packs = order->report.packs;
    answer.messages = order->report.messages;
    answer.deleted = order->report.deleted;
    answer.missing = order->report.missing;
    answer.damaged = order->report.damaged;
    answer.repaired = order->report.repaired;
    answer.owner = order->owner;
    answer.adopt_from_ms = order->adopt_from_ms;
    answer.buckets = o->cfg.buckets;
    answer.keep_ms = o->cfg.keep_ms;
    return pb_pack(&answer.base, out);
}

bool archive_orders_next(struct archive_orders *o, uint64_t now_ms, bool any, struct archive_order *out)
{
    ORDERS_LOCK(o);
    LIST_FOREACH (it, &o->entries) {
        const struct archive_order *order = order_at(it);
        if (order->state != ARCHIVE_ORDER_DONE && now_ms >= order->due_ms && (any || is_about_claim(&order->asked))) {
            *out = *order;
            list_remove(it);
            list_push_back(&o->entries, it);
            return true;
        }
    }
    return false;
}

void archive_orders_save(struct archive_orders *o, const struct archive_order *order)
{
    ORDERS_LOCK(o);
    struct archive_order *stored = order_find(o, order->task.shard, order->asked.id);
    ASSERT(stored != NULL); /* only those that have ended are removed */
    *stored = *order;
}

void archive_orders_report(struct archive_orders *o, struct shard_id shard, struct account_id a,
                           const struct archive_report *report)
{
    ORDERS_LOCK(o);
    LIST_FOREACH (it, &o->entries) {
        struct archive_order *order = order_at(it);
        const bool waits = order->state == ARCHIVE_ORDER_RUNNING || order->state == ARCHIVE_ORDER_SETTLING;
        if (waits && order->asked.kind == PB__READ_ARCHIVE_ORDER__KIND__RUN && order->task.shard.v == shard.v &&
            (order->task.only.v == 0 || order->task.only.v == a.v)) {
            archive_report_add(&order->report, report);
        }
    }
}

/* --- imports --- */

bool archive_orders_is_packing(const struct archive_orders *o)
{
    return __atomic_load_n(&o->is_packing, __ATOMIC_RELAXED);
}

void archive_orders_set_packing(struct archive_orders *o, bool is_packing)
{
    __atomic_store_n(&o->is_packing, is_packing, __ATOMIC_RELAXED);
}

void archive_orders_imported(struct archive_orders *o, struct shard_id shard, struct account_id a, uint32_t bytes)
{
    ORDERS_LOCK(o);
    for (size_t i = 0; i < o->n_imports; i++) {
        if (o->imports[i].account.v == a.v) {
            o->imports[i] = (struct import){shard, a, o->imports[i].bytes + bytes, 0};
            return;
        }
    }
    if (o->n_imports < IMPORTS_MAX) {
        o->imports[o->n_imports++] = (struct import){shard, a, bytes, 0};
    }
}

bool archive_orders_take_import(struct archive_orders *o, uint64_t now_ms, struct archive_task *io)
{
    ORDERS_LOCK(o);
    for (size_t i = 0; i < o->n_imports; i++) {
        struct import *import = &o->imports[i];
        if (import->quiet_ms == 0) {
            import->quiet_ms = now_ms;
        }
        if (import->bytes >= ARCHIVE_PACK_BYTES_MAX || now_ms >= import->quiet_ms + IMPORT_QUIET_MS) {
            io->shard = import->shard;
            io->only = import->account;
            memmove(import, import + 1, (--o->n_imports - i) * sizeof(*import));
            return true;
        }
    }
    return false;
}
