#include "storage/node/scrub/old_rows.h"

#include <stdlib.h>

#include "proto/base/scope.h"

/* A record in `reported` is this head, the key and the value. */
struct old_row_head {
    uint32_t value_n;
    uint16_t key_n;
    uint16_t is_absent;
};

void old_rows_init(struct old_rows *o, size_t bytes_max)
{
    *o = (struct old_rows){.bytes_left = bytes_max - bytes_max / 4};
    pthread_mutex_init(&o->lock, NULL);
    buf_init(&o->reported, bytes_max / 4);
    arena_init(&o->kept, SIZE_MAX / 2);
    buf_init(&o->sorted, bytes_max);
}

void old_rows_fini(struct old_rows *o)
{
    pthread_mutex_destroy(&o->lock);
    buf_fini(&o->reported);
    arena_fini(&o->kept);
    buf_fini(&o->sorted);
}

static enum err record_append(struct buf *out, struct slice key, const struct slice *old)
{
    const struct slice value = old != NULL ? *old : slice_str("");
    const struct old_row_head head = {(uint32_t)value.n, (uint16_t)key.n, old == NULL};
    TRY(buf_append(out, &head, sizeof(head)));
    TRY(buf_append_slice(out, key));
    return buf_append_slice(out, value);
}

void old_rows_report(void *ctx, struct slice key, const struct slice *old)
{
    struct old_rows *o = ctx;
    pthread_mutex_lock(&o->lock);
    if (o->failure == OK) {
        o->failure = record_append(&o->reported, key, old);
    }
    pthread_mutex_unlock(&o->lock);
}

/* --- sorting in --- */

static struct overlay_change *changes_in(const struct buf *b)
{
    return (struct overlay_change *)(void *)b->base; /* nothing is consumed from these buffers */
}

static size_t changes_count(const struct buf *b)
{
    return b->len / sizeof(struct overlay_change);
}

/* Of two records with one key, the earlier one comes first. */
static int record_order(const void *a, const void *b)
{
    const struct overlay_change *x = a;
    const struct overlay_change *y = b;
    const int order = slice_cmp(overlay_key(x), overlay_key(y));
    return order != 0 ? order : (x->key > y->key) - (x->key < y->key);
}

static enum err records_sort(struct slice records, struct buf *out)
{
    for (size_t at = 0; at < records.n;) {
        struct old_row_head head;
        memcpy(&head, records.p + at, sizeof(head));
        const struct overlay_change change = {records.p + at + sizeof(head), head.value_n, head.key_n,
                                              head.is_absent != 0};
        TRY(buf_append(out, &change, sizeof(change)));
        at += sizeof(head) + head.key_n + head.value_n;
    }
    qsort(changes_in(out), changes_count(out), sizeof(struct overlay_change), record_order);
    return OK;
}

/* Moves the key and the value into the arena. */
static enum err change_keep(struct old_rows *o, struct overlay_change *io)
{
    const size_t bytes = (size_t)io->key_n + io->value_n;
    const size_t cost = bytes + 3 * sizeof(*io); /* with the arena's alignment and the array's spare capacity */
    if (cost > o->bytes_left) {
        return ERR_LIMIT;
    }
    o->bytes_left -= cost;
    uint8_t *copy = arena_alloc(&o->kept, bytes);
    TRY_ALLOC(copy);
    io->key = memcpy(copy, io->key, bytes);
    return OK;
}

/* Leaves only the first change of each key that is not known yet. */
static enum err changes_keep_new(struct old_rows *o, struct buf *io_changes)
{
    struct overlay_change *changes = changes_in(io_changes);
    size_t n = 0;
    for (size_t i = 0; i < changes_count(io_changes); i++) {
        const struct slice key = overlay_key(&changes[i]);
        bool is_known = n > 0 && slice_eq(overlay_key(&changes[n - 1]), key);
        if (!is_known) {
            (void)overlay_search(changes_in(&o->sorted), changes_count(&o->sorted), key, &is_known);
        }
        if (!is_known) {
            changes[n] = changes[i];
            TRY(change_keep(o, &changes[n++]));
        }
    }
    buf_truncate(io_changes, n * sizeof(*changes));
    return OK;
}

/* Merges from the end, so that each change moves once. */
static enum err changes_merge(struct old_rows *o, const struct buf *added)
{
    size_t end = changes_count(&o->sorted);
    TRY(buf_append_slice(&o->sorted, buf_slice(added)));
    struct overlay_change *all = changes_in(&o->sorted);
    for (size_t left = changes_count(added); left > 0; left--) {
        const struct overlay_change *change = &changes_in(added)[left - 1];
        bool found;
        const size_t at = overlay_search(all, end, overlay_key(change), &found);
        memmove(all + at + left, all + at, (end - at) * sizeof(*all));
        all[at + left - 1] = *change;
        end = at;
    }
    return OK;
}

enum err old_rows_collect(struct old_rows *o, struct overlay *out)
{
    SCOPED_BUF(changes, SIZE_MAX / 2);
    pthread_mutex_lock(&o->lock);
    SCOPED(buf_fini) struct buf records = o->reported;
    const enum err failure = o->failure;
    buf_init(&o->reported, records.limit_bytes);
    pthread_mutex_unlock(&o->lock);
    TRY(failure);
    if (records.len > 0) {
        TRY(records_sort(buf_slice(&records), &changes));
        TRY(changes_keep_new(o, &changes));
        TRY(changes_merge(o, &changes));
    }
    out->changes = changes_in(&o->sorted);
    out->n = changes_count(&o->sorted);
    return OK;
}
