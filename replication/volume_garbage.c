/* Replicas whose rows are to be deleted: what a copy replaced, or left when it broke off.
 *
 * LMDB reads every page that it frees. So a deletion costs the disk and the page cache as much as a copy does, and both
 * share the rate of copies. The rate does not apply while space is short. */
#include "proto/base/minmax.h"
#include "replication/log/replica_load.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

#define GARBAGE_STEP_MS 125  /* A step deletes at most what the rate allows in this time. */
#define GARBAGE_ROW_BYTES 16 /* what LMDB adds to a row */

/* What a step may still delete. */
struct garbage_budget {
    size_t rows;
    size_t bytes;
    size_t deleted_bytes; /* so far */
};

struct garbage_prefetch {
    struct repl_prefetch job;
    struct garbage_budget budget;
};

/* Deletes rows of a replica, of any letter. ERR_NOTFOUND when none is left. */
static enum err delete_rows(struct kv_cursor *c, uint32_t replica, struct garbage_budget *left, bool *out_changed)
{
    uint8_t from[4];
    struct slice key;
    struct slice row;
    put_be32(from, replica);
    TRY(kv_cursor_seek(c, slice_make(from, sizeof(from)), &key, &row));
    while (left->rows > 0 && left->bytes > 0) {
        if (key.n < 4 || get_be32(key.p) != replica) {
            return ERR_NOTFOUND;
        }
        const size_t bytes = key.n + row.n + GARBAGE_ROW_BYTES;
        left->rows--;
        left->bytes = u64_minus(left->bytes, bytes);
        left->deleted_bytes += bytes;
        *out_changed = true;
        TRY(kv_cursor_del(c));
        TRY(kv_cursor_next(c, &key, &row));
    }
    return OK;
}

/* The load begins at the first row that is left, because the store's pages may still have those of the last steps. A
 * step also reads the row behind the last one that it deletes. */
static enum err delete_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    const struct garbage_budget *budget = &((struct garbage_prefetch *)(void *)job)->budget;
    (void)fsm;
    job->rows = budget->rows;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct replica_rows first = {.c = c, .replica = job->replica};
    TRY(replica_rows_seek(&first, slice_make("", 0)));
    if (first.more) {
        replica_load(t, job->replica, first.rest, budget->rows + 1, budget->bytes + KV_CHUNK_BYTES);
    }
    return OK;
}

/* A copy that is under way writes there, or the next one goes on from there. */
static bool in_use(struct volume *v, uint32_t replica, struct slice row)
{
    struct shard_id shard;
    if (!replicas_copy_shard(row, &shard)) {
        return false;
    }
    const struct group *g = volume_group(v, shard);
    return g != NULL && (copy_in_replica(g) == replica || g->partial == replica);
}

/* The first replica at or after *next whose rows may go. ERR_NOTFOUND. */
static enum err next_garbage(struct volume *v, struct kv_cursor *c, uint32_t *next)
{
    struct repl_key from = key_garbage(*next);
    struct row_walk w = {.c = c, .letter = 'G'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && w.key.n == KEY_HEAD_BYTES + 4) {
        *next = get_be32(w.key.p + KEY_HEAD_BYTES);
        if (!in_use(v, *next, w.row)) {
            return OK;
        }
        TRY(row_walk_next(&w));
    }
    return ERR_NOTFOUND;
}

/* Limits the step to the rows that a dry run has loaded. Without one it starts one, and the step gets no rows. */
static void garbage_load(struct volume *v, uint32_t replica, struct garbage_budget *left)
{
    const struct garbage_prefetch ahead = {{.replica = replica, .is_scan = true, .run = delete_dry_run}, *left};
    struct prefetch_gate *gate = &v->garbage_gate;
    if (gate->job == NULL && (gate->rows == 0 || v->garbage_replica != replica)) {
        gate->rows = 0;
        v->garbage_replica = replica;
        v->garbage_bytes = left->bytes;
    }
    left->rows = u64_min(left->rows, prefetch_pass(gate, &v->prefetcher, &ahead.job, sizeof(ahead)));
    if (left->rows > 0) {
        left->bytes = u64_min(left->bytes, v->garbage_bytes);
    }
}

static enum err delete_garbage(struct volume *v, struct kv_txn *t, struct turn *turn, struct garbage_budget *left)
{
    uint32_t replica = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    while (left->rows > 0 && left->bytes > 0) {
        enum err e = next_garbage(v, c, &replica);
        if (e == ERR_NOTFOUND) {
            turn->cleaned = true;
            return OK;
        }
        if (e != OK) {
            return e;
        }
        garbage_load(v, replica, left);
        if (left->rows == 0) {
            return OK;
        }
        e = delete_rows(c, replica, left, &turn->changed);
        if (e != ERR_NOTFOUND) {
            return e; /* also OK: the budget ended before the rows did */
        }
        turn->changed = true;
        TRY(replicas_garbage_del(t, replica));
    }
    return OK;
}

/* While this node sends copies, the deletion takes half of the rate. A step that was late lets the next one come
 * earlier. */
static void garbage_charge(struct volume *v, uint64_t now_ms, size_t bytes)
{
    struct copy_rate *rate = &v->copies.rate;
    const uint64_t share = v->copies.sending > 0 || !list_empty(&v->windows) ? 2 : 1;
    (void)copy_rate_open(rate, now_ms);
    copy_rate_take(rate, bytes);
    v->garbage_at_ms = u64_max(v->garbage_at_ms, u64_minus(now_ms, GARBAGE_STEP_MS)) +
                       (share * bytes * 1000 + rate->bytes_per_s - 1) / rate->bytes_per_s;
}

enum err volume_garbage_step(struct volume *v, struct kv_txn *t, struct turn *turn, size_t rows)
{
    const uint64_t bytes_per_s = v->copies.rate.bytes_per_s;
    struct garbage_budget left = {.rows = rows, .bytes = SIZE_MAX / 2};
    if (bytes_per_s == 0 || v->stats.logs_cut || v->above_watermark) {
        return delete_garbage(v, t, turn, &left);
    }
    if (turn->now_ms < v->garbage_at_ms) {
        return OK;
    }
    left.bytes = u64_max(bytes_per_s * GARBAGE_STEP_MS / 1000, 1);
    TRY(delete_garbage(v, t, turn, &left));
    garbage_charge(v, turn->now_ms, left.deleted_bytes);
    return OK;
}
