#include "storage/archive/archive_strays.h"

#include <stdlib.h>

#include "proto/base/compare.h"

struct stray_search {
    const struct buf *known;
    struct buf *strays;
};

static enum err shard_ids_read(const struct archive_cluster *c, uint32_t shard, bool dead, struct buf *out)
{
    Pb__ReadArchivePacks req = PB__READ_ARCHIVE_PACKS__INIT;
    SCOPED_BUF(from, sizeof(struct archive_name));
    req.dead = dead;
    do {
        const Pb__ReadArchivePacksResult *page = NULL;
        SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
        req.from = pb_bytes(buf_slice(&from));
        TRY(c->read(c->ctx, (struct shard_id){shard}, rpc_archive_packs(&req, &page), &arena));
        TRY(buf_append_slice(out, pb_slice(page->ids)));
        buf_reset(&from);
        TRY(buf_append_slice(&from, pb_slice(page->next)));
    } while (from.len > 0);
    return OK;
}

static enum err ids_read(const struct archive_cluster *c, struct buf *out)
{
    buf_reset(out);
    for (uint32_t shard = 1; shard <= c->shards(c->ctx); shard++) {
        TRY(shard_ids_read(c, shard, false, out));
        TRY(shard_ids_read(c, shard, true, out));
    }
    if (out->len > 0) {
        qsort(out->base, out->len / sizeof(uint64_t), sizeof(uint64_t), compare_u64s);
    }
    return OK;
}

static bool is_known(const struct buf *ids, const struct archive_name *name)
{
    const uint64_t id = get_le64(name->id.b);
    return ids->len > 0 && bsearch(&id, ids->base, ids->len / sizeof(id), sizeof(id), compare_u64s) != NULL;
}

static enum err item_check(void *ctx, const struct bucket_item *item)
{
    const struct stray_search *search = ctx;
    struct archive_stray stray = {.bytes = item->bytes};
    if (!archive_object_parse(item->key, &stray.name) || is_known(search->known, &stray.name) ||
        search->strays->len == ARCHIVE_STRAYS_MAX * sizeof(stray)) {
        return OK;
    }
    return buf_append(search->strays, &stray, sizeof(stray));
}

static int by_name(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct archive_name));
}

/* Drops the packs that were made during the listing, and the second bucket's duplicates. */
static void strays_filter(const struct buf *known, struct buf *io)
{
    struct archive_stray *all = (struct archive_stray *)(void *)io->base;
    const size_t n = io->len / sizeof(*all);
    size_t kept = 0;
    qsort(all, n, sizeof(*all), by_name);
    for (size_t i = 0; i < n; i++) {
        if (!is_known(known, &all[i].name) && (kept == 0 || by_name(&all[kept - 1], &all[i]) != 0)) {
            all[kept++] = all[i];
        }
    }
    buf_truncate(io, kept * sizeof(*all));
}

enum err archive_strays_find(const struct archive_cluster *c, const struct archive_buckets *b, struct buf *out,
                             struct buf *why)
{
    SCOPED_BUF(known, SIZE_MAX / 2);
    struct stray_search search = {&known, out};
    const struct bucket_listing listing = {.prefix = ARCHIVE_PACKS_PREFIX, .visit = item_check, .ctx = &search};
    TRY(ids_read(c, &known));
    for (size_t i = 0; i < b->n; i++) {
        TRY(b->at[i]->list(b->at[i], &listing, why));
    }
    if (out->len > 0) {
        TRY(ids_read(c, &known));
        strays_filter(&known, out);
    }
    return OK;
}
