/* The scrub. Its own thread reads every row of a replica, and so waits for the disk. The volume's thread follows, and
 * adds up the digests of the state's rows. Writes to rows that it has passed change that sum as they change the digest,
 * so at the end the two must be equal: otherwise the disk has lost a write, though every row is sound. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "replication/log/body_load.h"
#include "replication/log/replica_load.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

#define PAGE_BYTES 4096
#define ROW_COST_BYTES 16  /* what LMDB adds to a row */
#define LOAD_BYTES 2097152 /* The rows are brought into memory in pieces of this size. */
#define SUM_ROWS 512       /* a step of the volume's thread, */
#define SUM_MS 2           /* and the pause after it */
#define GAP_MS_MAX 2000    /* that count as a stall between two steps: the process may have been stopped */

/* --- the scrub's thread --- */

struct walk {
    struct volume_scrub *s;
    struct kv_txn *t;
    uint8_t prefix[5];
    struct slice before; /* the last sound row's key */
};

/* Going from row to row does not use the keys of branch pages, by which a search finds a page. A wrong one hides a
 * page's first or last rows. */
static enum err check_search(struct walk *w, struct slice key)
{
    struct slice row;
    enum err e = kv_get(checked_txn_of(w->t)->inner, key, &row);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return checked_fail(checked_txn_of(w->t), DAMAGE_ROW, key, key);
    }
    return e;
}

static enum err scrub_row(struct walk *w, struct slice key, struct slice row)
{
    struct volume_scrub *s = w->s;
    struct slice data;
    bool sound = true;
    if (row_is_chunk(key)) { /* also of a dead body: a follower or a backup may still need its entry */
        sound = body_chunk_read(w->t, key, row, &data) == OK;
        if (sound && !body_chunk_follows(w->before, key)) {
            kv_checked_report(w->t, DAMAGE_ROW, key);
        }
    } else if (key.p[4] == 'S' && s->state_row != NULL) {
        enum err e = s->state_row(s->ctx, w->t, w->prefix, key, row);
        if (e != ERR_CORRUPT) {
            TRY(e);
        }
    }
    s->bytes += key.n + row.n + ROW_COST_BYTES;
    if (!sound) {
        return OK; /* its key may be wrong too */
    }
    if (w->before.n > 0 && ((uintptr_t)key.p ^ (uintptr_t)w->before.p) >= PAGE_BYTES) {
        TRY(check_search(w, w->before));
        TRY(check_search(w, key));
    }
    w->before = key;
    return OK;
}

static enum err walk_rows(struct walk *w, size_t bytes_max)
{
    struct volume_scrub *s = w->s;
    const uint64_t until = s->bytes + bytes_max;
    const struct slice from = slice_make(s->at, s->at_n);
    struct slice key;
    struct slice row;
    bool more;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(w->t, &c));
    TRY(row_optional(kv_cursor_seek(c, from, &key, &row), &more));
    if (more && slice_eq(key, from)) {
        w->before = key;
        TRY(row_optional(kv_cursor_next(c, &key, &row), &more));
    }
    for (; more && key.n >= KEY_HEAD_BYTES && get_be32(key.p) == s->replica;) {
        TRY(scrub_row(w, key, row));
        if (s->bytes >= until && w->before.p == key.p) {
            return OK;
        }
        TRY(row_optional(kv_cursor_next(c, &key, &row), &more));
    }
    s->walked = true;
    return OK;
}

/* Lists the bodies that the next rows name. It reads below the checks, so that walk_rows is the one to note damage. */
static enum err named_bodies_list(const struct walk *w, size_t bytes_max, struct buf *out)
{
    const struct checked_txn *t = checked_txn_of(w->t);
    struct slice key;
    struct slice row;
    struct body_part part;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t->inner, &c));
    TRY(kv_cursor_seek(c, slice_make(w->s->at, w->s->at_n), &key, &row));
    for (size_t bytes = 0;
         bytes <= bytes_max + PAGE_BYTES && key.n >= KEY_HEAD_BYTES && get_be32(key.p) == w->s->replica;) {
        if (checked_has_trailer(t, key)) {
            row.n = u64_minus(row.n, ROW_TRAILER_BYTES);
        }
        bytes += key.n + row.n + ROW_COST_BYTES;
        if (key.p[4] == 'S' && w->s->state_body(key, row, &part)) {
            TRY(body_parts_add(out, part));
        }
        TRY(kv_cursor_next(c, &key, &row));
    }
    return OK;
}

/* Brings into memory what walk_rows will read. Of a named body that is its keys and its first chunk. */
static void slice_load(const struct walk *w, size_t bytes_max)
{
    struct volume_scrub *s = w->s;
    struct checked_txn *t = checked_txn_of(w->t);
    SCOPED_BUF(bodies, SIZE_MAX / 2);
    if (s->bytes + bytes_max + 2 * PAGE_BYTES > s->loaded_bytes) {
        const size_t bytes = u64_max(bytes_max + 2 * PAGE_BYTES, LOAD_BYTES);
        replica_load(w->t, s->replica, key_without_replica(slice_make(s->at, s->at_n)), 0, bytes);
        s->loaded_bytes = s->bytes + bytes;
    }
    if (s->state_body != NULL) {
        (void)!named_bodies_list(w, bytes_max, &bodies);
        body_parts_load(t->inner, s->replica, &bodies, KV_LOAD_FIRST_VALUE);
        t->is_noted = false; /* The errors of these reads were dropped. */
    }
}

/* The volume's own rows are few, and most of them are otherwise read only at a start. */
static enum err check_own_rows(struct kv_txn *t)
{
    struct slice key;
    struct slice row;
    bool more;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    kv_cursor_within(c, slice_make("\0\0\0", KEY_REPLICA_BYTES));
    do {
        TRY(row_optional(kv_cursor_next(c, &key, &row), &more));
    } while (more && key.n >= KEY_HEAD_BYTES && get_be32(key.p) == 0);
    return OK;
}

/* ERR_LOCKED: damage is being repaired, and the walk goes on from before it. */
static enum err read_slice(struct volume *v, const struct group *g, struct volume_scrub *s, size_t bytes_max)
{
    SCOPED_TXN(t);
    TRY(volume_snapshot(v, s->shard, &t));
    if (__atomic_load_n(&g->replica, __ATOMIC_ACQUIRE) != s->replica) {
        return ERR_LOCKED;
    }
    struct walk w = {.s = s, .t = t, .before = slice_make("", 0)};
    key_state_prefix(s->replica, w.prefix);
    (void)kv_checked_skip(t, DAMAGE_WAITING);
    enum err e = s->bytes == 0 ? check_own_rows(t) : OK;
    if (e == OK) {
        slice_load(&w, bytes_max);
        e = walk_rows(&w, bytes_max);
    }
    s->damaged += checked_txn_of(t)->noted;
    s->obstacle = e;
    if (w.before.n <= sizeof(s->at) && slice_cmp(w.before, slice_make(s->at, s->at_n)) > 0) {
        s->stalled_ms = 0;
        s->at_n = (uint16_t)w.before.n;
        memcpy(s->at, w.before.p, w.before.n);
    }
    if (e == ERR_CORRUPT && volume_is_repairing(v, s->shard)) {
        return ERR_LOCKED;
    }
    return e;
}

static bool is_before_state(struct slice key)
{
    return key.n >= KEY_HEAD_BYTES && key.p[4] < 'S';
}

void volume_scrub_resume(struct volume_scrub *s, struct slice at, uint64_t bytes)
{
    if (is_before_state(at) && at.n <= sizeof(s->at)) {
        memcpy(s->at, at.p, at.n);
        s->at_n = (uint16_t)at.n;
        s->bytes = bytes;
    }
}

struct slice volume_scrub_position(const struct volume_scrub *s)
{
    const struct slice at = slice_make(s->at, s->at_n);
    return is_before_state(at) ? at : slice_str("");
}

static void scrub_begin(struct volume_scrub_shared *shared, struct volume_scrub *s, uint32_t replica)
{
    if (s->id != 0 || s->at_n == 0 || get_be32(s->at) != replica) {
        s->bytes = 0;
        s->at_n = KEY_REPLICA_BYTES;
        put_be32(s->at, replica);
    }
    s->id = ++shared->id;
    s->replica = shared->replica = replica;
    s->walked = shared->walked = shared->done = shared->differs = false;
    s->stalled_ms = 0;
    shared->obstacle = OK;
    shared->shard = s->shard;
    s->loaded_bytes = 0;
    shared->read.n = 0;
}

/* Tells the volume's thread how far the rows are read, and hears whether it is done. */
static void scrub_exchange(struct volume_scrub_shared *shared, struct volume_scrub *s, uint32_t replica)
{
    pthread_mutex_lock(&shared->lock);
    if (s->id == 0 || s->id != shared->id || s->replica != replica) {
        scrub_begin(shared, s, replica);
    }
    key_rest_set(&shared->read, key_without_replica(slice_make(s->at, s->at_n)));
    shared->walked = s->walked;
    if (s->walked) {
        s->obstacle = ERR_RECEIVED(shared->obstacle);
        if (shared->has_summed) {
            s->stalled_ms = 0;
        }
    }
    shared->has_summed = false;
    s->done = shared->done;
    s->differs = shared->differs;
    __atomic_store_n(&shared->has_work, !s->done && (s->walked || (s->at_n > 4 && s->at[4] >= 'S')), __ATOMIC_RELEASE);
    pthread_mutex_unlock(&shared->lock);
}

static enum err scrub_step(struct volume *v, const struct group *g, struct volume_scrub *s, size_t bytes_max)
{
    const uint32_t replica = __atomic_load_n(&g->replica, __ATOMIC_ACQUIRE);
    scrub_exchange(&v->health.scrub, s, replica);
    if (s->walked) {
        if (s->done) {
            return OK;
        }
        return ERR_LOCKED;
    }
    TRY(read_slice(v, g, s, bytes_max));
    scrub_exchange(&v->health.scrub, s, replica);
    return OK;
}

/* Progress is a greater key than any before, or after the last one a step of the sum. */
enum err volume_scrub_step(struct volume *v, struct volume_scrub *s, size_t bytes_max)
{
    const struct group *g = volume_group(v, s->shard);
    if (g == NULL || v->health.store == NULL || __atomic_load_n(&g->health.is_stopped, __ATOMIC_ACQUIRE)) {
        return ERR_NOTFOUND;
    }
    const uint64_t now_ms = clock_mono_ms(v->cfg.clock);
    s->stalled_ms += u64_min(u64_minus(now_ms, s->stepped_ms), GAP_MS_MAX);
    s->stepped_ms = now_ms;
    const enum err e = scrub_step(v, g, s, bytes_max);
    if (e != OK && e != ERR_LOCKED) {
        s->obstacle = e;
    }
    if (!s->done && e != ERR_CORRUPT && s->stall_ms_max != 0 && s->stalled_ms >= s->stall_ms_max) {
        return ERR_TIMEOUT;
    }
    return e;
}

/* --- the volume's thread --- */

enum sum_progress { SUM_GOES_ON, SUM_CAUGHT_UP, SUM_ENDED };

/* upto: the last key that was read; empty: all were. A write transaction sees all commits without publishing them. */
static enum err sum_rows(struct volume *v, struct group *g, struct slice upto, enum sum_progress *out)
{
    struct key_rest *at = g->health.scrub_at;
    uint32_t sum = g->stats.scrub_sum;
    size_t left = SUM_ROWS;
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    TRY(kv_begin(v->cfg.kv, true, &t));
    TRY(kv_cursor_open(t, &c));
    (void)kv_checked_skip(t, DAMAGE_WAITING);
    struct replica_rows w = {.c = c, .replica = g->replica};
    TRY(replica_rows_seek(&w, key_rest_slice(at)));
    for (; w.more && w.rest.p[0] == 'S' && left > 0 && (upto.n == 0 || slice_cmp(w.rest, upto) <= 0); left--) {
        sum += row_digest(w.rest, w.row);
        TRY(replica_rows_next(&w));
    }
    v->health.scrub.has_gaps = kv_checked_skip(t, DAMAGE_REPAIRING) > 0 || v->health.scrub.has_gaps;
    g->stats.scrub_sum = g->next_stats.scrub_sum = sum;
    if (!w.more || w.rest.p[0] != 'S') {
        key_rest_set(at, slice_make("T", 1));
        *out = upto.n == 0 ? SUM_ENDED : SUM_CAUGHT_UP;
        return OK;
    }
    key_rest_set(at, w.rest);
    *out = left == 0 ? SUM_GOES_ON : SUM_CAUGHT_UP;
    return OK;
}

static void sum_end(struct volume *v, struct shard_id shard)
{
    struct group *g = volume_group(v, shard);
    if (g != NULL) {
        mem_free(g->health.scrub_at);
        g->health.scrub_at = NULL;
    }
}

static enum err sum_begin(struct volume *v, struct group *g, uint64_t id)
{
    struct volume_scrub_shared *shared = &v->health.scrub;
    sum_end(v, shared->summing_shard);
    sum_end(v, g->shard);
    g->health.scrub_at = mem_alloc(sizeof(*g->health.scrub_at));
    TRY_ALLOC(g->health.scrub_at);
    key_rest_set(g->health.scrub_at, slice_make("S", 1));
    g->stats.scrub_sum = g->next_stats.scrub_sum = 0;
    shared->summing = id;
    shared->summing_shard = g->shard;
    shared->has_gaps = false;
    return OK;
}

static bool sum_differs(struct volume *v, struct group *g, uint64_t now_ms)
{
    if (v->health.scrub.has_gaps || g->stats.scrub_sum == g->stats.usage.digest || planted(PLANT_SCRUB_UNSUMMED)) {
        return false;
    }
    volume_digest_lost_write(v, g, g->stats.scrub_sum, now_ms);
    return true;
}

/* With the lock held. */
static enum err sum_step(struct volume *v, struct volume_scrub_shared *shared, uint64_t now_ms)
{
    struct group *g = volume_group(v, shared->shard);
    enum sum_progress progress;
    if (g == NULL || g->replica != shared->replica || g->state != GROUP_RUNNING || !g->counted) {
        __atomic_store_n(&shared->has_work, false, __ATOMIC_RELEASE); /* the scrub's thread asks again */
        shared->obstacle = ERR_UNAVAILABLE;
        shared->has_summed = g != NULL && g->state == GROUP_RUNNING && !g->counted && !v->count_fails;
        return OK;
    }
    if (shared->summing != shared->id || g->health.scrub_at == NULL) {
        TRY(sum_begin(v, g, shared->id));
    }
    TRY(sum_rows(v, g, shared->walked ? slice_make("", 0) : key_rest_slice(&shared->read), &progress));
    shared->has_summed = true;
    __atomic_store_n(&shared->has_work, progress == SUM_GOES_ON, __ATOMIC_RELEASE);
    if (progress == SUM_ENDED) {
        shared->differs = sum_differs(v, g, now_ms);
        shared->done = true;
        sum_end(v, g->shard);
    }
    return OK;
}

void volume_scrub_turn(struct volume *v, uint64_t now_ms)
{
    struct volume_scrub_shared *shared = &v->health.scrub;
    if (!__atomic_load_n(&shared->has_work, __ATOMIC_ACQUIRE) || now_ms < shared->due_ms) {
        return;
    }
    volume_end_reader(v);
    pthread_mutex_lock(&shared->lock);
    shared->obstacle = OK;
    enum err e = sum_step(v, shared, now_ms);
    if (e != OK) {
        shared->obstacle = e;
    }
    pthread_mutex_unlock(&shared->lock);
    v->dead = v->dead || e == ERR_IO;
    shared->due_ms = now_ms + (e == OK ? SUM_MS : VOLUME_RETRY_MS);
}
