#include "storage/node/balance/report.h"

#include "proto/base/minmax.h"
#include "storage/node/writer/placement.h"

#define SIZE_STEP_BYTES (1024 * 1024)

enum news { NEWS_NONE, NEWS_LITTLE, NEWS_MUCH, NEWS_GROUP };

static const uint64_t due_ms[] = {
    [NEWS_NONE] = 120000, [NEWS_LITTLE] = REPORT_WINDOW_MS, [NEWS_MUCH] = 2000, [NEWS_GROUP] = 0};

enum standing { STANDING_VOTES, STANDING_CAUGHT_UP, STANDING_COPYING };

static enum standing standing_of(const struct volume_status *st, size_t server)
{
    if (st->servers[server].role == RAFT_ROLE_VOTER) {
        return STANDING_VOTES;
    }
    if (placement_caught_up(st, server)) {
        return STANDING_CAUGHT_UP;
    }
    return STANDING_COPYING;
}

static uint32_t members_add(Pb__ShardLoad *out, const struct volume_status *st, enum standing standing)
{
    uint32_t n = 0;
    for (size_t i = 0; i < st->n_servers; i++) {
        if (standing_of(st, i) == standing) {
            out->members[out->n_members++] = st->servers[i].node.v;
            n++;
        }
    }
    return n;
}

Pb__ShardLoad *report_shard(struct arena *a, struct shard_id shard, const struct volume_status *st, uint64_t bytes,
                            uint32_t requests)
{
    Pb__ShardLoad *out = arena_alloc(a, sizeof(*out));
    uint64_t *members = arena_calloc(a, st->n_servers + 1, sizeof(*members));
    if (out == NULL || members == NULL) {
        return NULL;
    }
    pb__shard_load__init(out);
    out->shard = shard.v;
    out->term = st->term;
    out->bytes = bytes;
    out->requests = requests;
    out->members = members;
    out->voters = members_add(out, st, STANDING_VOTES);
    (void)members_add(out, st, STANDING_CAUGHT_UP);
    out->copying = members_add(out, st, STANDING_COPYING);
    return out;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
    return u64_max(a, b) - u64_min(a, b);
}

static enum news shard_news(const Pb__ShardLoad *a, const Pb__ShardLoad *b)
{
    if (a->shard != b->shard || a->term != b->term || a->voters != b->voters || a->copying != b->copying ||
        a->counting != b->counting || a->n_members != b->n_members ||
        memcmp(a->members, b->members, a->n_members * sizeof(a->members[0])) != 0) {
        return NEWS_GROUP;
    }
    if (distance(a->bytes, b->bytes) > u64_max(a->bytes / 8, SIZE_STEP_BYTES)) {
        return NEWS_MUCH;
    }
    if (a->bytes != b->bytes || a->requests != b->requests) {
        return NEWS_LITTLE;
    }
    return NEWS_NONE;
}

/* Free bytes also change by what others write to the disk, so a little of that is no news. */
static enum news store_news(const Pb__ReadLoadReport *a, const Pb__ReadLoadReport *b)
{
    const uint64_t step = (a->used_bytes + a->free_bytes) / 200;
    if (distance(a->used_bytes, b->used_bytes) > step || distance(a->free_bytes, b->free_bytes) > step ||
        (a->free_bytes < a->reserve_bytes) != (b->free_bytes < b->reserve_bytes)) {
        return NEWS_MUCH;
    }
    if (a->used_bytes != b->used_bytes) {
        return NEWS_LITTLE;
    }
    return NEWS_NONE;
}

bool report_is_due(const Pb__ReadLoadReport *sent, const Pb__ReadLoadReport *fresh, uint64_t elapsed_ms)
{
    bool due = sent->n_shards != fresh->n_shards || elapsed_ms >= due_ms[store_news(sent, fresh)];
    for (size_t i = 0; i < fresh->n_shards && !due; i++) {
        due = elapsed_ms >= due_ms[shard_news(sent->shards[i], fresh->shards[i])];
    }
    return due;
}
