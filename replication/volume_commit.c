/* The transactions of a turn: which groups are in them, what they write, and what follows their success or failure. */
#include "proto/base/fault.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "replication/volume_run.h"

#define CLEANUP_ROWS_BASE 512      /* rows trimmed or purged a turn, */
#define CLEANUP_ROWS_PER_ENTRY 3   /* and for each entry of it: cleanup keeps pace with the load */
#define CLEANUP_BYTES_PER_ROW 2048 /* and with its bytes, twice over */
#define CLEANUP_ROWS_HURRIED 4096  /* more when room is short, and of old replicas when nobody waits */
#define CLEANUP_READING_MAX 4      /* groups whose pages are read ahead: more would push each other's out of memory */
#define PEERS_RETRY_MS 100         /* after a failed transaction of a group of several servers */
#define REPAIR_RETRY_MS 20
#define LARGE_BYTES 4096     /* a group with more for the disk waits twice as long */
#define SLOT_KEEP_BYTES 4096 /* result buffers larger than this are given back */

static enum err grow_slots(struct volume *v, size_t n)
{
    if (n <= v->n_slots && v->slots != NULL) { /* a batch without answers points there too */
        return OK;
    }
    size_t bigger_n = v->n_slots == 0 ? 64 : v->n_slots;
    while (bigger_n < n) {
        bigger_n *= 2;
    }
    struct group_slot *bigger = mem_realloc(v->slots, bigger_n * sizeof(*bigger));
    TRY_ALLOC(bigger);
    for (size_t i = v->n_slots; i < bigger_n; i++) {
        buf_init(&bigger[i].result, REPL_RESULT_BYTES_MAX);
    }
    v->slots = bigger;
    v->n_slots = bigger_n;
    return OK;
}

/* Takes what the group has for the transaction. A group of several servers writes all that waits or nothing; one that
 * is alone in the transaction may exceed its bounds. */
static bool collect_group(struct volume *v, struct turn *turn, struct group *g, size_t *out_bytes)
{
    size_t entries_left = u64_minus(v->entries_max, turn->entries); /* the first group may have exceeded both */
    size_t bytes_left = u64_minus(VOLUME_TURN_BYTES_MAX, turn->bytes);
    if (group_is_alone(g)) {
        *out_bytes = group_collect(g, entries_left, bytes_left);
        return g->taken > 0;
    }
    if (list_empty(&v->batch)) {
        return group_peers_collect(g, VOLUME_TURN_ENTRIES_MAX, SIZE_MAX / 2, out_bytes);
    }
    return group_peers_collect(g, entries_left, bytes_left, out_bytes);
}

static void add_to_batch(struct volume *v, struct turn *turn, struct group *g, size_t bytes)
{
    g->slot = turn->entries;
    turn->entries += g->taken;
    turn->bytes += bytes;
    list_push_back(&v->batch, &g->batch);
}

static void collect_batch(struct volume *v, struct turn *turn)
{
    LIST_FOREACH_SAFE (it, &v->active) {
        struct group *g = LIST_ENTRY(it, struct group, active);
        size_t bytes = 0;
        if (!group_has_work(g)) {
            list_remove(&g->active);
            continue;
        }
        if (turn->now_ms < g->retry_at_ms) {
            continue;
        }
        if (!collect_group(v, turn, g, &bytes)) {
            break; /* the transaction is full: this group is first next time */
        }
        add_to_batch(v, turn, g, bytes);
    }
}

static void collect_awaited(struct volume *v, struct turn *turn)
{
    LIST_FOREACH (it, &v->active) {
        struct group *g = LIST_ENTRY(it, struct group, active);
        size_t bytes = 0;
        if (!group_is_alone(g) && turn->now_ms >= g->retry_at_ms &&
            group_peers_collect_awaited(g, v->entries_max - turn->entries, VOLUME_TURN_BYTES_MAX - turn->bytes,
                                        &bytes)) {
            add_to_batch(v, turn, g, bytes);
        }
    }
}

static enum err write_group(struct volume *v, struct kv_txn *t, struct group *g, const struct turn *turn)
{
    struct kv_tracker tracker;
    struct kv_txn *watched = volume_watch(g, &tracker, t);
    struct group_slot *slots = &v->slots[g->slot];
    if (group_is_alone(g)) {
        TRY(group_write(g, watched, slots));
    } else {
        if (!turn->only_applies) {
            TRY(group_peers_write(g, watched));
        }
        TRY(group_peers_apply(g, watched, slots, &v->spare, &v->scratch));
    }
    size_t appended = group_is_alone(g) ? g->appended : g->written;
    if (appended > 0) {
        TRY(group_timestamp_appended(g, t, g->next.log_last + 1 - appended, turn->wall_ms));
    }
    TRY(group_stats_write(g, t));
    if (g->copied > 0) {
        TRY(copy_in_write(g, t, &v->next_replica));
    }
    return OK;
}

static enum err write_batch(struct volume *v, struct kv_txn *t, struct turn *turn)
{
    LIST_FOREACH (it, &v->batch) {
        turn->bad = LIST_ENTRY(it, struct group, batch);
        TRY(write_group(v, t, turn->bad, turn));
        turn->changed = true;
    }
    turn->bad = NULL;
    return OK;
}

static enum err cleanup_groups(struct volume *v, struct kv_txn *t, struct turn *turn, size_t *rows_left)
{
    size_t reading = 0;
    LIST_FOREACH (it, &v->cleanup) {
        struct group *g = LIST_ENTRY(it, struct group, cleanup);
        struct kv_tracker tracker;
        bool changed = false;
        if (*rows_left == 0 || reading == CLEANUP_READING_MAX) {
            break;
        }
        size_t rows = group_cleanup_rows(g, &v->prefetcher, turn->now_ms, turn->wall_ms, *rows_left);
        if (rows == 0) {
            reading++;
            continue;
        }
        if (list_empty(&g->batch)) {
            list_push_back(&v->batch, &g->batch);
        }
        turn->bad = g;
        *rows_left -= rows;
        TRY(group_cleanup(g, volume_watch(g, &tracker, t), turn->now_ms, turn->wall_ms, &rows, &changed));
        *rows_left += rows;
        turn->changed = turn->changed || changed;
    }
    turn->bad = NULL;
    return OK;
}

static enum err write_cleanup(struct volume *v, struct kv_txn *t, struct turn *turn)
{
    size_t rows_left = CLEANUP_ROWS_BASE + CLEANUP_ROWS_PER_ENTRY * turn->entries + turn->bytes / CLEANUP_BYTES_PER_ROW;
    if (v->stats.logs_cut) {
        rows_left += CLEANUP_ROWS_HURRIED;
    }
    TRY(cleanup_groups(v, t, turn, &rows_left));
    if (turn->entries == 0) {
        rows_left += CLEANUP_ROWS_HURRIED;
    }
    if (v->garbage && rows_left > 0) {
        TRY(volume_garbage_step(v, t, turn, rows_left));
    }
    return fault_hit(FAULT_CLEANUP_AFTER);
}

static enum err write_all(struct volume *v, struct kv_txn *t, struct turn *turn)
{
    TRY(write_batch(v, t, turn));
    if (turn->cleanup) {
        turn->in_cleanup = true;
        TRY(write_cleanup(v, t, turn));
    }
    if (!turn->changed) {
        return OK;
    }
    return fault_hit(FAULT_COMMIT_BEFORE);
}

/* Whether the transaction only applies entries that a majority has on disk, or trims behind them. Nothing then rests on
 * its being durable here: after a crash the entries are applied again, with the same results. A configuration counts as
 * applied only when that is durable. */
static bool may_defer_flush(const struct volume *v)
{
    LIST_FOREACH (it, &v->batch) {
        const struct group *g = LIST_ENTRY(it, const struct group, batch);
        const bool wrote_raft_state = g->wrote_state && (!group_is_durable(g) || g->cut_from != 0);
        if (g->appended > 0 || wrote_raft_state || g->copied > 0 || g->change_index != 0) {
            return false;
        }
    }
    return true;
}

/* The groups get the commit's number first. Once one reader has seen the commit, no later one may do without it. */
static enum err commit_turn(struct volume *v, const struct turn *turn, struct kv_txn *t)
{
    const uint64_t number = kv_last_commit(v->cfg.kv) + 1;
    LIST_FOREACH (it, &v->batch) {
        __atomic_store_n(&LIST_ENTRY(it, struct group, batch)->last_commit, number, __ATOMIC_RELEASE);
    }
    if (turn->entries > 0 && may_defer_flush(v)) {
        return kv_commit_deferred(t);
    }
    uint64_t from_us = clock_perf_us();
    TRY(kv_commit_durable(t));
    volume_count(&v->stats.commits, 1);
    volume_count(&v->stats.commit_us_total, clock_perf_us() - from_us);
    return OK;
}

static enum err write_turn(struct volume *v, struct turn *turn)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, true, &t));
    TRY(write_all(v, t, turn));
    if (!turn->changed) {
        v->garbage = v->garbage && !turn->cleaned;
        return OK;
    }
    TRY(commit_turn(v, turn, kv_txn_take(&t)));
    fault_pass(FAULT_COMMIT_AFTER);
    return OK;
}

static void answer_group(struct volume *v, struct group *g, size_t n, bool alone, uint64_t now_ms)
{
    for (size_t i = 0; i < n; i++) {
        struct group_slot *slot = &v->slots[g->slot + i];
        struct proposal *p = alone ? group_pop(g) : group_land(g);
        volume_count(&v->stats.entries, p->staged_index == 0);
        volume_count(&v->stats.body_bytes, slot->status == OK ? p->body.n : 0);
        fault_pass(FAULT_REPLY_BEFORE);
        if (alone || !volume_digest_hold(v, g, p, slot, now_ms)) {
            p->done(p, slot->status, buf_slice(&slot->result));
        }
        fault_pass(FAULT_REPLY_AFTER);
        if (slot->result.cap > SLOT_KEEP_BYTES) {
            buf_reset(&slot->result);
            buf_shrink(&slot->result);
        }
    }
}

/* A group keeps its place until it has used the pages that are read for it. */
static void cleanup_requeue(struct volume *v, struct group *g)
{
    if (!group_wants_cleanup(g) || (g->cleanup_gate.job == NULL && g->cleanup_gate.rows == 0)) {
        list_remove(&g->cleanup);
    }
    volume_cleanup(v, g);
}

/* First raft and the state machines, then the answers: whoever is answered finds everything in place. */
static void turn_committed(struct volume *v, const struct turn *turn)
{
    LIST_FOREACH_SAFE (it, &v->batch) {
        struct group *g = LIST_ENTRY(it, struct group, batch);
        g->was_alone = group_is_alone(g);
        size_t answers = g->was_alone ? g->taken : g->answers;
        group_committed(g, turn->now_ms, turn->wall_ms);
        g->answers = answers; /* still to be given */
        if (!g->counted && g->state == GROUP_RUNNING && list_empty(&g->count)) {
            list_push_back(&v->counting, &g->count);
        }
        v->purge_at_ms = u64_min(v->purge_at_ms, g->purge_at_ms);
        cleanup_requeue(v, g);
    }
    for (struct list *it = list_pop_front(&v->batch); it != NULL; it = list_pop_front(&v->batch)) {
        struct group *g = LIST_ENTRY(it, struct group, batch);
        size_t answers = g->answers;
        g->answers = 0;
        const size_t n_held = g->health.n_held;
        answer_group(v, g, answers, g->was_alone, turn->now_ms);
        list_remove(&g->active);
        if (!g->was_alone) {
            volume_digest_committed(v, g, g->health.n_held > n_held);
            volume_step_committed(v, g, turn->now_ms);
        }
        if (g->state == GROUP_RUNNING && !group_is_alone(g) && g->waiting.first != NULL) {
            volume_step_submit(v, g, turn->now_ms); /* what the bound on uncommitted entries held back */
        }
        volume_activate(v, g);
    }
    v->garbage = v->garbage && !turn->cleaned;
    v->bytes_since_check += turn->bytes;
}

/* The only proposal of the transaction does not fit by itself. Groups of several servers that wait for another try may
 * stand before its group. */
static void refuse_first(struct volume *v, enum err e)
{
    struct group *g = NULL;
    LIST_FOREACH (it, &v->active) {
        struct group *x = LIST_ENTRY(it, struct group, active);
        if (g == NULL && group_is_alone(x) && x->waiting.first != NULL) {
            g = x;
        }
    }
    if (g == NULL) {
        return;
    }
    struct proposal *p = group_pop(g);
    list_remove(&g->active);
    volume_activate(v, g);
    volume_count(&v->stats.full_refusals, e == ERR_FULL);
    volume_answer(p, e == ERR_FULL || e == ERR_CORRUPT ? e : ERR_OVERLOAD);
}

/* Raft has these entries already: they cannot be refused, only tried again. Groups with little to write come first,
 * or their votes would fail each time together with what does not fit. */
static void retry_later(struct volume *v, const struct turn *turn, struct group *only)
{
    LIST_FOREACH (it, &v->active) {
        struct group *g = LIST_ENTRY(it, struct group, active);
        if (!group_is_alone(g) && (only == NULL || only == g)) {
            bool large = g->pending_bytes + g->copied_bytes > LARGE_BYTES;
            g->retry_at_ms = turn->now_ms + ((uint64_t)PEERS_RETRY_MS << large);
        }
    }
}

static bool peers_wait(const struct volume *v, const struct turn *turn)
{
    LIST_FOREACH (it, &v->active) {
        const struct group *g = LIST_ENTRY(it, struct group, active);
        if (!group_is_alone(g) && turn->now_ms >= g->retry_at_ms) {
            return true;
        }
    }
    return false;
}

/* The group's transaction has met damage that is noted. True: it is tried again later. False: the damage stays, and the
 * proposal that meets it is to be found and refused. */
static bool wait_for_repair(struct volume *v, const struct turn *turn, struct group *g)
{
    const bool repairs = damage_any_repairing(volume_damage(v));
    if (turn->in_cleanup) {
        v->pause_until_ms = turn->now_ms + VOLUME_RETRY_MS;
        if (!repairs) {
            g->health.cleanup_stopped = true;
            list_remove(&g->cleanup);
        }
        return true;
    }
    if (repairs || !group_is_alone(g)) {
        g->retry_at_ms = turn->now_ms + (repairs ? REPAIR_RETRY_MS : PEERS_RETRY_MS);
        return true;
    }
    return false;
}

/* A store may withhold the pages of deleted rows, and release them only when a transaction has run out of space. */
static bool store_has_freed_pages(const struct volume *v)
{
    struct kv_stat st;
    kv_stat(v->cfg.kv, &st);
    return st.free_pages > 0;
}

/* Nothing changed on disk. Cleanup is put off first; then the batch is halved until the proposal that does not fit
 * stands alone. */
static void turn_aborted(struct volume *v, const struct turn *turn, enum err e)
{
    volume_abort_batch(v);
    if (e == ERR_IO) {
        v->dead = true;
        return;
    }
    if (e == ERR_CORRUPT && turn->bad != NULL) {
        if (v->health.store == NULL || v->health.store->refused == turn->refused) {
            volume_quarantine(v, turn->bad, e);
            return;
        }
        if (wait_for_repair(v, turn, turn->bad)) {
            return;
        }
    }
    if (turn->cleanup) {
        v->pause_until_ms = turn->now_ms + VOLUME_RETRY_MS;
    } else if (turn->bad != NULL && !group_is_alone(turn->bad)) {
        retry_later(v, turn, turn->bad);
    } else if (peers_wait(v, turn)) {
        retry_later(v, turn, NULL);
    } else if (turn->entries > 1) {
        v->entries_max = turn->entries / 2;
    } else if (e == ERR_FULL && !v->has_retried_full && store_has_freed_pages(v)) {
        v->has_retried_full = true;
    } else {
        v->has_retried_full = false;
        refuse_first(v, e);
    }
}

static enum err turn_write(struct volume *v, struct turn *turn)
{
    TRY(grow_slots(v, turn->entries));
    return write_turn(v, turn);
}

bool volume_turn_needs_flush(const struct volume *v, uint64_t now_ms)
{
    LIST_FOREACH (it, &v->active) {
        const struct group *g = LIST_ENTRY(it, const struct group, active);
        const bool has_rows = group_is_alone(g) ? g->waiting.first != NULL : !group_is_durable(g) || g->copied > 0;
        if (has_rows && now_ms >= g->retry_at_ms) {
            return true;
        }
    }
    return false;
}

void volume_turn_apply_awaited(struct volume *v, const struct turn *turn)
{
    struct turn early = {.now_ms = turn->now_ms, .wall_ms = turn->wall_ms, .only_applies = true};
    collect_awaited(v, &early);
    if (list_empty(&v->batch)) {
        return;
    }
    enum err e = turn_write(v, &early);
    if (e == OK) {
        turn_committed(v, &early);
        return;
    }
    volume_abort_batch(v); /* The turn's main transaction applies the same entries, and handles their failure. */
    v->dead = v->dead || e == ERR_IO;
}

void volume_turn_commit(struct volume *v, struct turn *turn)
{
    turn->cleanup = (!list_empty(&v->cleanup) || v->garbage) && turn->now_ms >= v->pause_until_ms;
    collect_batch(v, turn);
    if (list_empty(&v->batch) && !turn->cleanup) {
        return;
    }
    turn->refused = v->health.store != NULL ? v->health.store->refused : 0;
    enum err e = turn_write(v, turn);
    if (e != OK) {
        turn_aborted(v, turn, e);
        return;
    }
    turn_committed(v, turn);
    v->has_retried_full = false;
    if (turn->entries > 0) {
        v->entries_max = u64_min(2 * v->entries_max, VOLUME_TURN_ENTRIES_MAX);
    }
}
