#include "storage/node/balance/load_stats.h"

#include "proto/base/minmax.h"
#include "storage/node/writer/placement.h"

#define SIZE_STEP_BYTES (1024 * 1024)

enum change { CHANGE_NONE, CHANGE_LITTLE, CHANGE_MUCH, CHANGE_GROUP };

static const uint64_t due_ms[] = {
    [CHANGE_NONE] = 120000, [CHANGE_LITTLE] = LOAD_STATS_WINDOW_MS, [CHANGE_MUCH] = 2000, [CHANGE_GROUP] = 0};

enum member_state { MEMBER_STATE_VOTES, MEMBER_STATE_CAUGHT_UP, MEMBER_STATE_COPYING };

static enum member_state member_state_of(const struct volume_status *st, size_t server)
{
    if (st->servers[server].role == RAFT_ROLE_VOTER) {
        return MEMBER_STATE_VOTES;
    }
    if (placement_caught_up(st, server)) {
        return MEMBER_STATE_CAUGHT_UP;
    }
    return MEMBER_STATE_COPYING;
}

static uint32_t members_add(Pb__ShardLoad *out, const struct volume_status *st, enum member_state member_state)
{
    uint32_t n = 0;
    for (size_t i = 0; i < st->n_servers; i++) {
        if (member_state_of(st, i) == member_state) {
            out->members[out->n_members++] = st->servers[i].node.v;
            n++;
        }
    }
    return n;
}

Pb__ShardLoad *load_stats_shard(struct arena *a, struct shard_id shard, const struct volume_status *st, uint64_t bytes,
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
    out->voters = members_add(out, st, MEMBER_STATE_VOTES);
    (void)members_add(out, st, MEMBER_STATE_CAUGHT_UP);
    out->copying = members_add(out, st, MEMBER_STATE_COPYING);
    return out;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
    return u64_max(a, b) - u64_min(a, b);
}

static enum change shard_change(const Pb__ShardLoad *a, const Pb__ShardLoad *b)
{
    if (a->shard != b->shard || a->term != b->term || a->voters != b->voters || a->copying != b->copying ||
        a->counting != b->counting || a->n_members != b->n_members ||
        memcmp(a->members, b->members, a->n_members * sizeof(a->members[0])) != 0) {
        return CHANGE_GROUP;
    }
    if (distance(a->bytes, b->bytes) > u64_max(a->bytes / 8, SIZE_STEP_BYTES)) {
        return CHANGE_MUCH;
    }
    if (a->bytes != b->bytes || a->requests != b->requests) {
        return CHANGE_LITTLE;
    }
    return CHANGE_NONE;
}

/* Free bytes also change by what others write to the disk, so a little of that is no news. */
static enum change store_change(const Pb__ReadLoadReport *a, const Pb__ReadLoadReport *b)
{
    const uint64_t step = (a->used_bytes + a->free_bytes) / 200;
    if (distance(a->used_bytes, b->used_bytes) > step || distance(a->free_bytes, b->free_bytes) > step ||
        (a->free_bytes < a->reserve_bytes) != (b->free_bytes < b->reserve_bytes)) {
        return CHANGE_MUCH;
    }
    if (a->used_bytes != b->used_bytes) {
        return CHANGE_LITTLE;
    }
    return CHANGE_NONE;
}

bool load_stats_is_due(const Pb__ReadLoadReport *sent, const Pb__ReadLoadReport *fresh, uint64_t elapsed_ms)
{
    bool due = sent->n_shards != fresh->n_shards || elapsed_ms >= due_ms[store_change(sent, fresh)];
    for (size_t i = 0; i < fresh->n_shards && !due; i++) {
        due = elapsed_ms >= due_ms[shard_change(sent->shards[i], fresh->shards[i])];
    }
    return due;
}
