#include "storage/archive/archive_window.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/encryption/block.h"

#define FIRST_BYTES (1u << 20)

static bool is_same_pack(const struct archive_range *a, const struct archive_range *b)
{
    return archive_name_eq(&a->pack, &b->pack);
}

static enum err window_copy(void *ctx, const struct archive_range *range, struct buf *out)
{
    const struct archive_window *w = ctx;
    const size_t from = range->offset - w->range.offset;
    if (!is_same_pack(range, &w->range) || range->offset < w->range.offset || from + range->bytes > w->bytes.len) {
        return ERR_COLD;
    }
    return buf_append_slice(out, slice_sub(buf_slice(&w->bytes), from, from + range->bytes));
}

void archive_window_init(struct archive_window *w, const struct archive_buckets *buckets)
{
    *w = (struct archive_window){.reader = {.copy = window_copy, .ctx = w}, .buckets = buckets};
    buf_init(&w->bytes, UINT32_MAX);
}

void archive_window_fini(struct archive_window *w)
{
    archive_hedge_drain(&w->hedge);
    const struct archive_hedge hedge = w->hedge;
    buf_fini(&w->bytes);
    archive_window_init(w, w->buckets);
    w->hedge = hedge;
}

static enum err range_get(struct archive_window *w, struct archive_hedged_get get, struct buf *why)
{
    const struct archive_object object = archive_object_of(&w->range.pack);
    get.buckets = w->buckets;
    get.range = (struct bucket_range){.key = object.key, .offset = w->range.offset, .bytes = w->range.bytes};
    const enum err e = archive_hedge_get(&w->hedge, &get, &w->bytes, why);
    if (!get.exclusive) {
        w->bucket = get.bucket;
    }
    w->fetched_bytes += w->bytes.len;
    if (e != OK) {
        buf_reset(&w->bytes);
    }
    return e;
}

static struct archive_range range_extend(const struct archive_window *w, struct archive_range want)
{
    uint32_t bytes = FIRST_BYTES;
    if (is_same_pack(&want, &w->range) && want.offset > w->range.offset &&
        want.offset <= w->range.offset + w->range.bytes) {
        bytes = u32_min(2 * w->range.bytes, ARCHIVE_RANGE_BYTES_MAX);
    }
    want.bytes = u32_min(u32_max(want.bytes, bytes), want.pack_bytes - want.offset);
    return want;
}

/* The same miss again means that the bytes were damaged or cut. Each bucket gets two tries, since that may have
 * happened on the way. */
enum err archive_window_fetch(struct archive_window *w, struct buf *why)
{
    const struct archive_range *missed = &w->reader.missed;
    const size_t why_bytes = why->len;
    enum err failure = OK;
    if (w->buckets->n == 0 || missed->bytes == 0) {
        return EXPLAIN(why, ERR_COLD, "cannot read an archived attachment, because archive.url is not set");
    }
    if (!is_same_pack(missed, &w->repeat) || missed->offset != w->repeat.offset || missed->bytes != w->repeat.bytes) {
        w->repeat = *missed;
        w->repeats = 0;
        w->bucket = archive_hedge_prefer(&w->hedge, w->bucket);
    }
    w->range = range_extend(w, *missed);
    for (size_t i = 0; i < w->buckets->n && w->repeats < 2 * w->buckets->n; i++) {
        w->bucket = (w->bucket + (w->repeats++ > 0)) % w->buckets->n;
        const size_t before = why->len;
        const enum err e =
            range_get(w, (struct archive_hedged_get){.bucket = w->bucket, .exclusive = w->repeats > 1}, why);
        if (e == OK) {
            buf_truncate(why, why_bytes);
            return OK;
        }
        if (failure != OK) {
            buf_truncate(why, before);
        } else {
            failure = store_optional(e);
        }
    }
    buf_reset(&w->bytes);
    w->repeats = 0;
    TRY(failure);
    return EXPLAIN(why, ERR_COLD, "the archive object %s is missing or damaged", archive_object_of(&missed->pack).key);
}

enum err archive_window_fetch_pack(struct archive_window *w, size_t bucket, const struct archive_pack *pack,
                                   struct buf *why)
{
    uint8_t sha256[ENCRYPTION_SHA256_BYTES];
    w->range = (struct archive_range){pack->name, pack->bytes, 0, pack->bytes + 1}; /* a longer object is damaged too */
    for (int tries = 0; tries < 2; tries++) {
        TRY(range_get(w, (struct archive_hedged_get){.bucket = bucket, .exclusive = true}, why));
        encryption_sha256(buf_slice(&w->bytes), sha256);
        if (memcmp(sha256, pack->sha256, sizeof(sha256)) == 0) {
            return OK;
        }
    }
    return ERR_HERE(ERR_CORRUPT);
}
