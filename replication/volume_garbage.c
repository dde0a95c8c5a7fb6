/* Replicas whose rows are to be deleted: what a copy replaced, or left when it broke off. */
#include "proto/base/minmax.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

/* Deletes rows of a replica, of any letter. ERR_NOTFOUND when none is left. */
static enum err delete_rows(struct kv_cursor *c, uint32_t replica, size_t *rows_left, bool *out_changed)
{
    uint8_t from[4];
    struct slice key;
    struct slice row;
    put_be32(from, replica);
    TRY(kv_cursor_seek(c, slice_make(from, sizeof(from)), &key, &row));
    while (*rows_left > 0) {
        if (key.n < 4 || get_be32(key.p) != replica) {
            return ERR_NOTFOUND;
        }
        (*rows_left)--;
        *out_changed = true;
        TRY(kv_cursor_del(c));
        TRY(kv_cursor_next(c, &key, &row));
    }
    return OK;
}

struct garbage_prefetch {
    struct repl_prefetch job;
    size_t rows_max;
};

static enum err delete_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    size_t rows_left = ((struct garbage_prefetch *)(void *)job)->rows_max;
    bool changed;
    (void)fsm;
    job->rows = rows_left;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    return delete_rows(c, job->replica, &rows_left, &changed);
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

enum err volume_garbage_step(struct volume *v, struct kv_txn *t, size_t *rows_left, bool *out_changed, bool *out_done)
{
    uint32_t replica = 0;
    *out_done = false;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    while (*rows_left > 0) {
        enum err e = next_garbage(v, c, &replica);
        if (e == ERR_NOTFOUND) {
            *out_done = true;
            return OK;
        }
        if (e != OK) {
            return e;
        }
        const struct garbage_prefetch ahead = {{.replica = replica, .run = delete_dry_run}, *rows_left};
        *rows_left = u64_min(*rows_left, prefetch_pass(&v->garbage_gate, &v->prefetcher, &ahead.job, sizeof(ahead)));
        e = *rows_left == 0 ? OK : delete_rows(c, replica, rows_left, out_changed);
        if (e != ERR_NOTFOUND) {
            return e; /* also OK: the budget ended before the rows did */
        }
        *out_changed = true;
        TRY(replicas_garbage_del(t, replica));
    }
    return OK;
}
