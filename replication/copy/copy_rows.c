/* What the source of a copy sends: rows in key order, then the bodies that have come since and the keys that were
 * written behind the cursor, then the end. */
#include "proto/base/assert.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_out_run.h"
#include "replication/copy/copy_ranges.h"
#include "replication/copy/copy_row.h"
#include "replication/log/rows.h"

#define BATCH_BYTES ((size_t)192 * 1024)
#define BATCH_ROWS 4096
#define DIRTY_KEYS_MAX 65536
#define PATCH_KEYS (DIRTY_KEYS_MAX / 4) /* when so many keys were written, they are sent before the walk goes on */
#define BATCHES_PER_S_MIN 4             /* under a low rate they are smaller: a receiver pulls again what is late */
#define LOAD_BATCHES 12                 /* Each read-ahead loads the pages of this many batches. */
#define LOAD_AGAIN_BATCHES 4            /* The next read-ahead starts when this many loaded batches remain. */

/* --- keys written meanwhile --- */

static struct dirty *dirty_find(struct copy_out *c, struct slice key, uint64_t hash)
{
    for (struct hmap_node *n = hmap_first(&c->dirty, hash); n != NULL; n = hmap_next(n)) {
        struct dirty *d = HMAP_ENTRY(n, struct dirty, node);
        if (slice_eq(slice_make(d->key, d->n), key)) {
            return d;
        }
    }
    return NULL;
}

static void dirty_add(struct copy_out *c, struct slice key)
{
    uint64_t hash = crc32c(0, key.p, key.n);
    if (c->overflow || dirty_find(c, key, hash) != NULL) {
        return;
    }
    struct dirty *d = c->n_dirty < DIRTY_KEYS_MAX ? mem_alloc(sizeof(*d) + key.n) : NULL;
    if (d == NULL) {
        c->overflow = true;
        return;
    }
    d->n = (uint16_t)key.n;
    memcpy(d->key, key.p, key.n);
    if (hmap_insert(&c->dirty, &d->node, hash) != OK) {
        mem_free(d);
        c->overflow = true;
        return;
    }
    list_push_back(&c->dirty_list, &d->list);
    c->n_dirty++;
}

/* Keys of a batch that is known to have arrived go; those of one that is not are dirty again. */
static void batch_end(struct copy_out *c, struct batch *b, bool again)
{
    for (struct list *it = list_pop_front(&b->keys); it != NULL; it = list_pop_front(&b->keys)) {
        struct dirty *d = LIST_ENTRY(it, struct dirty, list);
        if (again) {
            dirty_add(c, slice_make(d->key, d->n));
        }
        mem_free(d);
    }
}

void copy_out_wrote(struct group *g, struct slice key)
{
    struct slice rest = key_without_replica(key);
    if (!copy_has_letter(rest.p[0]) ||
        (rest.p[0] == 'B' && key.n >= KEY_INDEX_BYTES && get_be64(rest.p + 1) > g->next.applied)) {
        return; /* a body that comes with its entry needs no key: bodies are sent in the order of their entries */
    }
    LIST_FOREACH (it, &g->copies) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, copy.list);
        if (c->at.walked || slice_cmp(rest, key_rest_slice(&c->at.cursor)) < 0) {
            dirty_add(c, rest);
        }
    }
}

/* --- batches --- */

static size_t batch_bytes(const struct copy_out *c)
{
    const uint64_t paced = c->scheduler->rate.bytes_per_s / BATCHES_PER_S_MIN;
    if (paced == 0) {
        return BATCH_BYTES;
    }
    return u64_min(paced, BATCH_BYTES);
}

static bool is_full(const struct copy_out *c)
{
    return c->n_rows >= BATCH_ROWS || c->rows.len > batch_bytes(c);
}

/* A planted bug: the copy lacks the answers to earlier requests. */
static bool is_forgotten(struct slice rest)
{
    return planted(PLANT_DEDUPE_LOST) && rest.n > 10 && rest.p[0] == 'S' && rest.p[1] == 'a' && rest.p[10] == 'D';
}

/* The store has checked every row but a chunk. */
static enum err add_row(struct copy_out *c, struct kv_txn *t, struct slice rest, struct slice row)
{
    uint8_t scratch[KV_KEY_BYTES_MAX];
    struct kv_checked *store = c->group->health.store;
    struct slice data;
    if (rest.p[0] != 'B' || planted(PLANT_COPY_UNCHECKED)) {
        return copy_row_put(&c->rows, rest, row, 0);
    }
    const struct slice key = key_with_replica(c->group->replica, rest, scratch);
    if (body_chunk_read(t, key, row, &data) == OK) {
        return copy_row_put(&c->rows, rest, row, 0);
    }
    if (kv_checked_skips(t, key) || (store != NULL && damage_is_at(&store->damage, key, DAMAGE_LOST))) {
        return OK;
    }
    return ERR_HERE(ERR_CORRUPT);
}

/* The end of a backup tells of damage that its walk has passed over or cannot meet. */
static enum err add_damage(const struct group *g, struct copy_out *c)
{
    const struct damage *d;
    for (size_t i = 0; g->health.store != NULL && (d = damage_nth(&g->health.store->damage, i)) != NULL; i++) {
        const struct slice key = damage_key_slice(&d->key);
        if (d->replica != g->replica || d->state == DAMAGE_REPAIRING) {
            continue;
        }
        c->left_out += d->kind == DAMAGE_MISSING;
        if (key.n > KEY_HEAD_BYTES && key_under(key, g->replica, 'S')) {
            TRY(copy_row_put(&c->rows, key_without_replica(key), slice_make("", 0), COPY_ROW_GONE | COPY_ROW_DAMAGED));
        }
    }
    return OK;
}

/* The only voter sends none: no replica has better rows than it has. */
static enum err add_digest(const struct group *g, struct copy_out *c)
{
    uint8_t value[4];
    uint32_t digest;
    if (!c->scheduler->sends_digests || g->view.n_voters == 1 || !group_digest_at(g, g->meta.applied, &digest)) {
        return OK;
    }
    put_le32(value, digest);
    return copy_row_put(&c->rows, slice_make("S", 1), slice_make(value, sizeof(value)), COPY_ROW_DIGEST);
}

/* Adds the walk's rows before `end` (empty: all), and moves *io_cursor behind them. *out_done: the batch took all. */
static enum err add_rows(struct copy_out *c, struct copy_walk *w, struct slice end, struct key_rest *io_cursor,
                         bool *out_done)
{
    *out_done = false;
    TRY(copy_walk_seek(w, key_rest_slice(io_cursor)));
    while (w->at.more && (end.n == 0 || slice_cmp(w->at.rest, end) < 0)) {
        if (is_full(c)) {
            key_rest_set(io_cursor, w->at.rest);
            return OK;
        }
        if (!w->dead && !is_forgotten(w->at.rest)) {
            TRY(add_row(c, w->t, w->at.rest, w->at.row));
        }
        c->n_rows++;
        TRY(copy_walk_next(w));
    }
    *out_done = true;
    return OK;
}

/* Moves the cursor over one of the receiver's ranges, or as far as the batch takes its rows. */
static enum err add_range(struct copy_out *c, struct copy_walk *w, const struct copy_range *range)
{
    bool done;
    TRY(copy_walk_seek(w, key_rest_slice(&c->at.cursor)));
    TRY(copy_range_compare(w, c->id, range, &done));
    if (!done) {
        TRY(copy_range_put_clear(&c->rows, key_rest_slice(&c->at.cursor), range->end));
        TRY(add_rows(c, w, range->end, &c->at.cursor, &done));
    }
    if (done) {
        key_rest_set(&c->at.cursor, range->end);
    }
    return OK;
}

static enum err add_ranges(struct copy_out *c, struct copy_walk *w)
{
    struct reader r = reader_make(buf_slice(&c->ranges));
    while (reader_left(&r) > 0 && !is_full(c)) {
        struct copy_range range;
        TRY(copy_range_get(&r, key_rest_slice(&c->at.cursor), &range));
        TRY(add_range(c, w, &range));
    }
    return OK;
}

/* Adds the row of a key as it is now, or that it is gone. */
static enum err add_current(const struct group *g, struct copy_out *c, struct kv_txn *t, struct slice rest)
{
    uint8_t scratch[KV_KEY_BYTES_MAX];
    struct slice row = {NULL, 0};
    bool found;
    TRY(row_optional(kv_get(t, key_with_replica(g->replica, rest, scratch), &row), &found));
    if (!found) {
        return copy_row_put(&c->rows, rest, row, COPY_ROW_GONE);
    }
    return add_row(c, t, rest, row);
}

/* Adds what was written behind the cursor. The keys move to the batch. */
static enum err add_dirty(const struct group *g, struct copy_out *c, struct batch *b, struct kv_txn *t)
{
    for (; !list_empty(&c->dirty_list) && !is_full(c); c->n_rows++) {
        struct dirty *d = LIST_ENTRY(c->dirty_list.next, struct dirty, list);
        TRY(add_current(g, c, t, slice_make(d->key, d->n)));
        list_remove(&d->list);
        hmap_remove(&c->dirty, &d->node);
        c->n_dirty--;
        list_push_back(&b->keys, &d->list);
    }
    return OK;
}

/* The state's index and the configuration in force there. */
static enum err last_fields(const struct group *g, struct kv_txn *t, struct repl_message *m)
{
    struct repl_key past = key_index(g->replica, 'C', g->meta.applied + 1);
    struct log_change change;
    struct slice key;
    struct slice row;
    m->last = true;
    m->index = g->meta.applied;
    TRY(log_term_of(t, g->replica, &g->meta, m->index, &m->index_term));
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(row_before(c, &past, &key, &row));
    if (!key_under(key, g->replica, 'C')) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(log_configuration_decode(key, row, &change));
    m->configuration_index = change.index;
    m->configuration = change.configuration;
    return OK;
}

/* After the walk: the copy ends with the first batch that takes all that is left. */
static enum err add_rest(const struct group *g, struct copy_out *c, struct batch *b, struct copy_walk *w)
{
    bool done;
    w->bodies_upto = g->meta.applied;
    TRY(add_rows(c, w, slice_make("C", 1), &c->at.later, &done));
    if (!done) {
        return OK;
    }
    copy_walk_bodies_from(g->meta.applied + 1, &c->at.later);
    TRY(add_dirty(g, c, b, w->t));
    c->at.ended = list_empty(&c->dirty_list);
    return OK;
}

static enum err add_next(const struct group *g, struct copy_out *c, struct batch *b, struct kv_txn *t)
{
    if (c->n_dirty >= PATCH_KEYS) {
        return add_dirty(g, c, b, t);
    }
    SCOPED_CURSOR(cursor);
    TRY(kv_cursor_open(t, &cursor));
    struct copy_walk w = {.at = {.c = cursor, .replica = g->replica}, .t = t, .bodies_upto = c->bodies_upto};
    if (c->at.walked) {
        return add_rest(g, c, b, &w);
    }
    if (c->at.compares) {
        return add_ranges(c, &w);
    }
    return add_rows(c, &w, slice_make("", 0), &c->at.cursor, &c->at.walked);
}

bool copy_rows_wait(const struct copy_out *c)
{
    return (c->at.ended && c->done + 1 != c->next) || (c->at.compares && c->next > 1 && c->ranges_for != c->next);
}

/* --- dry runs --- */

/* The one that suits batch c->next, which add_next builds. */
static copy_load_fn *next_load(const struct copy_out *c)
{
    if (c->n_dirty >= PATCH_KEYS || c->at.walked) {
        return copy_load_changes;
    }
    if (c->at.compares && c->ranges.len > 0) {
        return copy_load_compared;
    }
    return copy_load_walk;
}

static enum err load_list_put(const struct copy_out *c, struct buf *out)
{
    size_t n = 0;
    if (c->load == copy_load_compared) {
        return buf_append_slice(out, buf_slice(&c->ranges));
    }
    for (const struct list *it = c->dirty_list.next;
         c->load == copy_load_changes && it != &c->dirty_list && n < BATCH_ROWS; it = it->next, n++) {
        const struct dirty *d = LIST_ENTRY(it, const struct dirty, list);
        TRY(copy_load_key_put(out, c->group->replica, slice_make(d->key, d->n)));
    }
    return OK;
}

/* Starts c->load for so many batches from the next one on. False: it cannot run. */
static bool load_start(struct copy_out *c, size_t batches)
{
    const struct group *g = c->group;
    struct copy_load load = {.job = {.shard = g->shard, .replica = g->replica, .run = c->load},
                             .from = c->at.cursor,
                             .rows_max = (batches + 1) * BATCH_ROWS, /* One more allows for rows written meanwhile. */
                             .bytes_max = (batches + 1) * batch_bytes(c),
                             .copy = c->id};
    if (c->load == copy_load_changes) {
        key_rest_set(&load.from, slice_make(c->at.later.b, c->n_dirty >= PATCH_KEYS ? 0 : c->at.later.n));
    }
    const struct repl_prefetcher *by = c->scheduler->host.prefetcher;
    SCOPED_BUF(list, SIZE_MAX / 2);
    c->loading = c->next + batches;
    return by->submit != NULL && load_list_put(c, &list) == OK && copy_load_start(&c->gate, by, load, buf_slice(&list));
}

/* Only the walk's batches are known in advance. Their next dry run begins while the last loaded ones are sent. */
bool copy_rows_in_memory(struct copy_out *c)
{
    copy_load_fn *const load = next_load(c);
    const bool is_walk = load == copy_load_walk;
    if (c->at.compares && c->next == 1) {
        return true; /* The batch has only the cursor. */
    }
    if (c->gate.rows != 0) {
        c->gate.rows = 0;
        c->loaded = c->loading;
    }
    if (c->gate.job == NULL && (load != c->load || c->loaded <= c->next + (is_walk ? LOAD_AGAIN_BATCHES : 0))) {
        if (load != c->load) {
            c->loaded = 0;
        }
        c->load = load;
        if (!load_start(c, is_walk ? LOAD_BATCHES : 1)) {
            return true;
        }
    }
    return load == c->load && c->next < c->loaded;
}

/* --- building --- */

enum err copy_rows_build(const struct group *g, struct copy_out *c, struct kv_txn *t, struct repl_message *m)
{
    struct batch *b = &c->batches[c->next % COPY_BATCHES_OPEN];
    buf_reset(&c->rows);
    c->n_rows = 0;
    c->left_out = 0;
    if (c->next == 1) {
        c->bodies_upto = g->meta.applied;
        copy_walk_bodies_from(c->bodies_upto + 1, &c->at.later);
    }
    b->from = c->at;
    c->at.ended = false;
    c->at.compares = c->at.compares && (c->next == 1 || c->ranges.len > 0);
    m->sequence = c->next++; /* before anything fails: copy_rows_undo counts back */
    TRY(add_next(g, c, b, t));
    if (c->at.compares) {
        TRY(copy_ranges_put_cursor(&c->rows, key_rest_slice(&c->at.cursor)));
    }
    if (c->at.ended) {
        TRY(last_fields(g, t, m));
        c->copy.index = m->index;
        TRY(c->to.v == 0 ? add_damage(g, c) : add_digest(g, c));
    }
    m->rows = buf_slice(&c->rows);
    return OK;
}

void copy_rows_undo(struct copy_out *c)
{
    struct batch *b = &c->batches[--c->next % COPY_BATCHES_OPEN];
    c->at = b->from;
    batch_end(c, b, true);
}

void copy_rows_arrived(struct copy_out *c, uint64_t sequence)
{
    batch_end(c, &c->batches[sequence % COPY_BATCHES_OPEN], false);
}

/* --- life --- */

void copy_rows_init(struct copy_out *c)
{
    c->next = 1;
    key_rest_set(&c->at.cursor, slice_make("B", 1));
    buf_init(&c->ranges, COPY_RANGES_BYTES_MAX);
    hmap_init(&c->dirty);
    list_init(&c->dirty_list);
    buf_init(&c->rows, REPL_MESSAGE_BYTES_MAX);
    for (size_t i = 0; i < COPY_BATCHES_OPEN; i++) {
        list_init(&c->batches[i].keys);
    }
}

void copy_rows_fini(struct copy_out *c)
{
    for (size_t i = 0; i < COPY_BATCHES_OPEN; i++) {
        batch_end(c, &c->batches[i], false);
    }
    for (struct list *it = list_pop_front(&c->dirty_list); it != NULL; it = list_pop_front(&c->dirty_list)) {
        mem_free(LIST_ENTRY(it, struct dirty, list));
    }
    prefetch_gate_fini(&c->gate);
    hmap_fini(&c->dirty);
    buf_fini(&c->ranges);
    buf_fini(&c->rows);
}
