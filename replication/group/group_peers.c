/* A group of several servers: its part of the turn's transaction. What raft decided (volume_step.c steps it) waits here
 * until then. */
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/group/group_run.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"

/* --- entries that wait for the disk --- */

void group_received_unref(struct repl_received *r)
{
    ASSERT(r->refs > 0);
    if (--r->refs == 0) {
        r->release(r);
    }
}

static size_t pending_bytes(const struct group_pending *p)
{
    return p->entry.head.data.n + p->entry.body.n;
}

static void pending_fini(struct group *g, struct group_pending *p)
{
    g->pending_bytes -= pending_bytes(p);
    if (p->received != NULL) {
        group_received_unref(p->received);
    }
    mem_free(p->own);
}

void group_pending_drop(struct group *g)
{
    while (g->n_pending > 0) {
        pending_fini(g, &g->pending[--g->n_pending]);
    }
}

void group_pending_cut(struct group *g, uint64_t from)
{
    while (g->n_pending > 0 && g->pending[g->n_pending - 1].entry.head.index >= from) {
        pending_fini(g, &g->pending[--g->n_pending]);
    }
    if (from <= g->meta.log_last && (g->cut_from == 0 || from < g->cut_from)) {
        ASSERT(from > g->meta.applied);
        g->cut_from = from;
    }
}

/* The last entry that raft has: one that waits, or the log's once its end is cut off. */
static uint64_t last_index(const struct group *g)
{
    if (g->n_pending > 0) {
        return g->pending[g->n_pending - 1].entry.head.index;
    }
    return g->cut_from != 0 ? g->cut_from - 1 : g->meta.log_last;
}

enum err group_pending_add(struct group *g, const struct group_pending *p)
{
    ASSERT(p->entry.head.index == last_index(g) + 1);
    if (g->n_pending == g->pending_capacity) {
        size_t capacity = g->pending_capacity == 0 ? 32 : 2 * g->pending_capacity;
        struct group_pending *more = mem_realloc(g->pending, capacity * sizeof(*more));
        TRY_ALLOC(more);
        g->pending = more;
        g->pending_capacity = capacity;
    }
    g->pending[g->n_pending++] = *p;
    g->pending_bytes += pending_bytes(p);
    return OK;
}

enum err group_pending_own(struct group *g)
{
    for (size_t i = 0; i < g->n_pending; i++) {
        struct group_pending *p = &g->pending[i];
        size_t data = p->entry.head.data.n;
        if (p->received != NULL || p->own != NULL || data + p->entry.body.n == 0) {
            continue;
        }
        p->own = mem_alloc(data + p->entry.body.n);
        TRY_ALLOC(p->own);
        memcpy(p->own, p->entry.head.data.p, data);
        p->entry.head.data.p = p->own;
        if (p->entry.body.n > 0) {
            memcpy(p->own + data, p->entry.body.p, p->entry.body.n);
            p->entry.body.p = p->own + data;
        }
    }
    return OK;
}

static void pending_written(struct group *g, size_t n)
{
    if (n == 0) {
        return; /* there may never have been any */
    }
    for (size_t i = 0; i < n; i++) {
        pending_fini(g, &g->pending[i]);
    }
    g->n_pending -= n;
    memmove(g->pending, g->pending + n, g->n_pending * sizeof(g->pending[0]));
}

/* --- the transaction --- */

static uint64_t group_target(const struct group *g)
{
    if (g->copy_in != NULL) {
        return g->meta.applied; /* what raft takes for committed is the copy's; the log here may be another one */
    }
    const uint64_t committed = u64_max(raft_driver_commit_index(g->raft), g->health.told_commit);
    return u64_min(committed, u64_min(last_index(g), group_prefetched_index(g)));
}

bool group_has_work(const struct group *g)
{
    if (group_is_alone(g)) {
        return g->waiting.first != NULL;
    }
    return !group_is_durable(g) || group_target(g) > g->meta.applied || g->copied > 0;
}

#define APPLY_ENTRY_BYTES 2048 /* of pages that an entry's apply touches, roughly */

bool group_peers_collect(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes)
{
    size_t bytes = g->pending_bytes + g->n_pending * 512 + g->copied_bytes;
    ASSERT(g->state == GROUP_RUNNING);
    if (bytes > bytes_max || g->n_pending > entries_max) {
        return false;
    }
    uint64_t room = u64_min((bytes_max - bytes) / APPLY_ENTRY_BYTES, entries_max - g->n_pending);
    uint64_t applies = u64_min(u64_minus(group_target(g), g->meta.applied), room);
    g->taken = (size_t)applies;
    *out_bytes = bytes + (size_t)applies * APPLY_ENTRY_BYTES;
    return applies > 0 || !group_is_durable(g) || g->copied > 0;
}

/* Returns true if a proposer waits for an entry up to `last`, or if the leader waits for this replica's digest. */
static bool has_waiting_caller(const struct group *g, uint64_t last)
{
    if (g->flights.first != NULL) {
        return g->flights.first->index <= last;
    }
    return g->health.questions[1].from.v != 0;
}

bool group_peers_collect_awaited(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes)
{
    const uint64_t last = u64_min(group_target(g), g->meta.log_last);
    if (g->hard_state || g->cut_from != 0 || g->copied > 0 || !has_waiting_caller(g, last)) {
        return false;
    }
    g->taken = (size_t)u64_min(u64_minus(last, g->meta.applied), u64_min(bytes_max / APPLY_ENTRY_BYTES, entries_max));
    *out_bytes = g->taken * APPLY_ENTRY_BYTES;
    return g->taken > 0;
}

/* A planted bug: entries are applied before they are in the log. */
static bool puts_off_log(const struct group *g)
{
    if (!planted(PLANT_EARLY_APPLY) || g->n_pending == 0 || g->cut_from != 0) {
        return false;
    }
    for (size_t i = 0; i < g->n_pending; i++) {
        const struct repl_entry *e = &g->pending[i].entry;
        if (e->body.n != 0 || e->head.type != REPL_ENTRY_COMMAND || e->head.index > group_target(g)) {
            return false;
        }
    }
    return true;
}

enum err group_peers_write(struct group *g, struct kv_txn *t)
{
    struct repl_meta *m = &g->next;
    if (g->hard_state) {
        m->term = raft_driver_term(g->raft);
        m->vote = raft_driver_vote(g->raft);
    }
    if (g->hard_state && g->health.store != NULL && g->health.store->begun) {
        TRY(replicas_vote_put(t, g->shard, m->term, m->vote));
    }
    if (g->cut_from != 0) {
        TRY(log_truncate(t, g->replica, m, g->cut_from));
    }
    size_t n = puts_off_log(g) ? 0 : g->n_pending;
    for (size_t i = 0; i < n; i++) {
        TRY(group_append(g, t, &g->pending[i].entry));
    }
    g->written = n;
    g->wrote_state = true;
    return OK;
}

/* The entry to apply next: a waiting proposal's bytes, or the log's. */
static enum err next_entry(struct group *g, struct kv_txn *t, const struct proposal *flight, struct log_entry *out,
                           struct buf *scratch)
{
    uint64_t index = g->next.applied + 1;
    if (flight != NULL && flight->index == index) {
        struct repl_entry entry;
        group_entry_of((struct proposal *)(uintptr_t)flight, index, raft_driver_term(g->raft), &entry);
        *out = entry.head;
        return OK;
    }
    if (planted(PLANT_EARLY_APPLY) && g->n_pending > 0 && index >= g->pending[0].entry.head.index) {
        *out = g->pending[index - g->pending[0].entry.head.index].entry.head;
        return OK;
    }
    return row_required(log_entry_get(t, g->replica, index, out, scratch));
}

/* What the library must hear after the commit. */
static enum err record_change(struct group *g, const struct log_entry *entry)
{
    if (entry->type != REPL_ENTRY_CHANGE) {
        return OK;
    }
    buf_reset(&g->change);
    g->change_index = entry->index;
    return buf_append_slice(&g->change, entry->data);
}

static enum err apply_committed(struct group *g, struct kv_txn *t, struct group_slot *slots, struct group_slot *spare,
                                struct buf *scratch)
{
    const struct proposal *flight = g->flights.first;
    uint64_t target = group_target(g);
    while (g->applied_now < g->taken && g->next.applied < target) {
        bool mine = flight != NULL && flight->index == g->next.applied + 1;
        struct log_entry entry;
        TRY(next_entry(g, t, flight, &entry, scratch));
        TRY(group_apply(g, t, &entry, mine ? &slots[g->answers] : spare));
        TRY(record_change(g, &entry));
        g->applied_now++;
        if (mine) {
            g->answers++;
            flight = proposal_next(flight);
        }
    }
    return OK;
}

enum err group_peers_apply(struct group *g, struct kv_txn *t, struct group_slot *slots, struct group_slot *spare,
                           struct buf *scratch)
{
    g->applied_now = 0;
    g->answers = 0;
    TRY(apply_committed(g, t, slots, spare, scratch));
    return log_meta_put(t, g->replica, &g->next);
}

void group_peers_written(struct group *g)
{
    pending_written(g, g->written);
    g->written = 0;
    g->wrote_state = false;
    g->hard_state = false;
    g->cut_from = 0;
}
