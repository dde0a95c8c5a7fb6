#include "replication/copy/copy_load.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_ranges.h"
#include "replication/copy/copy_row.h"
#include "replication/log/body_load.h"
#include "replication/log/replica_load.h"

#define PARTS_BYTES_MAX ((size_t)1 << 20)
#define LISTED_RANGE_ROWS_MAX 64

/* Dead bodies are not sent. So the walk needs only the keys of bodies, and lists the live ones for a second load. */
struct load_walk {
    struct copy_walk walk;
    size_t rows_left;
    size_t bytes_left;
    uint8_t letter;  /* whose rows were loaded last */
    uint64_t listed; /* the index of the last body in `bodies` */
    struct buf *bodies;
};

static enum err load_walk_list(struct load_walk *l)
{
    const struct replica_rows *at = &l->walk.at;
    const bool is_in_leaf = at->row.p == at->rest.p + at->rest.n;
    if (at->rest.p[0] != 'B' || is_in_leaf || l->walk.index == l->listed || l->walk.index == 0) {
        return OK;
    }
    l->listed = l->walk.index;
    return body_parts_add(l->bodies, (struct body_part){.index = l->listed, .ordinal = get_be16(at->rest.p + 9)});
}

/* Goes over the rows from `from` up to `end`, which is empty for no bound. */
static enum err load_walk_rows(struct load_walk *l, struct slice from, struct slice end)
{
    struct copy_walk *w = &l->walk;
    TRY(copy_walk_seek(w, from));
    for (; w->at.more && l->rows_left > 0 && l->bytes_left > 0; l->rows_left--) {
        if (end.n > 0 && slice_cmp(w->at.rest, end) >= 0) {
            return OK;
        }
        if (w->at.rest.p[0] != l->letter) {
            l->letter = w->at.rest.p[0];
            /* A small row takes a little more in the store than in a batch. */
            replica_load_letter(w->t, w->at.replica, w->at.rest, l->rows_left, l->bytes_left + l->bytes_left / 4);
        }
        if (!w->dead) {
            l->bytes_left = u64_minus(l->bytes_left, COPY_ROW_HEAD_BYTES + w->at.rest.n + w->at.row.n);
            TRY(load_walk_list(l));
        }
        TRY(copy_walk_next(w));
    }
    return OK;
}

static struct slice load_list(const struct copy_load *load)
{
    return slice_make(load + 1, load->list_bytes);
}

static enum err load_walk_all(struct load_walk *l, const struct copy_load *load)
{
    return load_walk_rows(l, key_rest_slice(&load->from), slice_make("", 0));
}

static enum err load_walk_ranges(struct load_walk *l, const struct copy_load *load)
{
    struct reader r = reader_make(load_list(load));
    struct slice from = key_rest_slice(&load->from);
    replica_load_letter(l->walk.t, load->job.replica, from, COPY_RANGES_ROWS_MAX, 0);
    while (reader_left(&r) > 0 && l->rows_left > 0 && l->bytes_left > 0) {
        struct copy_range range;
        bool is_equal;
        TRY(copy_range_get(&r, from, &range));
        TRY(copy_walk_seek(&l->walk, from));
        TRY(copy_range_compare(&l->walk, load->copy, &range, &is_equal));
        if (!is_equal) {
            TRY(load_walk_rows(l, from, range.end));
        }
        from = range.end;
    }
    return OK;
}

/* A listed key is its length(2) and its bytes. Two of them are a range. */
static enum err list_key_put(struct buf *list, uint32_t replica, struct slice rest, size_t zeros)
{
    const size_t n = KEY_REPLICA_BYTES + rest.n + zeros;
    uint8_t *p;
    TRY(buf_reserve(list, 2 + n, &p));
    memset(p, 0, 2 + n);
    put_le16(p, (uint16_t)n);
    put_be32(p + 2, replica);
    memcpy(p + 2 + KEY_REPLICA_BYTES, rest.p, rest.n);
    buf_commit(list, 2 + n);
    return OK;
}

enum err copy_load_key_put(struct buf *list, uint32_t replica, struct slice rest)
{
    TRY(list_key_put(list, replica, rest, 0));
    return list_key_put(list, replica, rest, 1);
}

enum err copy_load_batch_put(struct buf *list, uint32_t replica, struct slice rows, struct key_rest *io_highest)
{
    struct slice highest = key_rest_slice(io_highest);
    for (struct reader r = reader_make(rows); reader_left(&r) > 0;) {
        const uint8_t *row = r.p;
        struct slice key;
        struct slice value;
        bool gone;
        TRY(copy_row_get_any(&r, &key, &value, &gone));
        const uint8_t flags = row[2];
        if (flags == COPY_ROW_CLEAR) {
            TRY(list_key_put(list, replica, key, 0));
            TRY(list_key_put(list, replica, slice_sub(value, 0, KEY_REST_BYTES_MAX), 0));
        } else if (flags <= COPY_ROW_GONE && slice_cmp(key, highest) <= 0) {
            TRY(copy_load_key_put(list, replica, key));
        } else if (flags <= COPY_ROW_GONE) {
            highest = key;
        }
    }
    if (highest.p != io_highest->b) {
        key_rest_set(io_highest, highest);
    }
    return OK;
}

static enum err load_walk_changes(struct load_walk *l, const struct copy_load *load)
{
    struct reader r = reader_make(load_list(load));
    SCOPED_BUF(ranges, PARTS_BYTES_MAX);
    if (load->from.n > 0) {
        TRY(load_walk_rows(l, key_rest_slice(&load->from), slice_make("C", 1)));
        if (l->bytes_left == 0) {
            return OK;
        }
    }
    while (reader_left(&r) > 0) {
        struct kv_range range;
        range.from = reader_bytes(&r, reader_le16(&r));
        range.end = reader_bytes(&r, reader_le16(&r));
        TRY(buf_append(&ranges, &range, sizeof(range)));
    }
    kv_load(l->walk.t, &(struct kv_load){.ranges = (const void *)buf_slice(&ranges).p,
                                         .n_ranges = ranges.len / sizeof(struct kv_range),
                                         .rows_max = LISTED_RANGE_ROWS_MAX});
    return OK;
}

static enum err load_walk_run(struct repl_prefetch *job, struct kv_txn *t,
                              enum err (*walk)(struct load_walk *l, const struct copy_load *load))
{
    const struct copy_load *load = (const struct copy_load *)(void *)job;
    SCOPED_BUF(bodies, PARTS_BYTES_MAX);
    SCOPED_CURSOR(cursor);
    TRY(kv_cursor_open(t, &cursor));
    struct load_walk l = {.walk = {.at = {.c = cursor, .replica = job->replica}, .t = t, .bodies_upto = UINT64_MAX},
                          .rows_left = load->rows_max,
                          .bytes_left = load->bytes_max,
                          .bodies = &bodies};
    const enum err e = walk(&l, load);
    body_parts_load(t, job->replica, &bodies, KV_LOAD_VALUES); /* also those before a damaged row */
    return e;
}

enum err copy_load_walk(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    (void)fsm;
    return load_walk_run(job, t, load_walk_all);
}

enum err copy_load_compared(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    (void)fsm;
    return load_walk_run(job, t, load_walk_ranges);
}

enum err copy_load_changes(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    (void)fsm;
    return load_walk_run(job, t, load_walk_changes);
}

enum err copy_load_ranges(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    const struct copy_load *c = (const struct copy_load *)(void *)job;
    (void)fsm;
    SCOPED_BUF(ranges, COPY_RANGES_BYTES_MAX);
    replica_load_letter(t, job->replica, key_rest_slice(&c->from), COPY_RANGES_ROWS_MAX, 0);
    return copy_ranges_list(t, job->replica, c->copy, key_rest_slice(&c->from), &ranges);
}

bool copy_load_start(struct prefetch_gate *gate, const struct repl_prefetcher *by, struct copy_load load,
                     struct slice list)
{
    SCOPED_BUF(job, SIZE_MAX / 2);
    load.job.is_scan = true;
    load.list_bytes = list.n;
    return buf_append(&job, &load, sizeof(load)) == OK && buf_append_slice(&job, list) == OK &&
           prefetch_pass(gate, by, (const void *)buf_slice(&job).p, job.len) == 0;
}
