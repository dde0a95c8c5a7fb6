#include "storage/apply/copy/cross_cause.h"

#define CAUSE_KEY_BYTES (1 + 8 + 4)

static void cause_key(struct key *k, const struct store *s, uint32_t shard)
{
    cross_copy_list_key(k, s, (struct account_id){0});
    key_u32(k, shard);
}

enum err cross_cause_put(struct op_context *ox, const Pb__EntryPosition *cause)
{
    struct key k;
    uint64_t known = 0;
    if (cause == NULL || cause->shard == ox->head.shard.v || cause->shard > SHARDS_MAX) {
        return OK;
    }
    cause_key(&k, &ox->store, cause->shard);
    TRY(store_optional(store_get_row(&ox->store, &k, &known, sizeof(known))));
    if (cause->index <= known) {
        return OK;
    }
    ox->changed = true;
    return store_put_row(&ox->store, &k, &cause->index, sizeof(cause->index));
}

bool cross_cause_decode(struct slice key, struct slice value, uint32_t *out_shard, uint64_t *out_index)
{
    if (key.n != CAUSE_KEY_BYTES || key.p[0] != SHARD_CROSS_COPIES || value.n != sizeof(*out_index)) {
        return false;
    }
    *out_shard = get_be32(key.p + CAUSE_KEY_BYTES - 4);
    *out_index = get_le64(value.p);
    return *out_shard <= SHARDS_MAX;
}

/* --- accounts that move --- */

enum err cross_cause_fence_put(struct op_context *ox)
{
    struct key k;
    if (ox->head.level < LEVEL_CROSS_COPY) {
        return OK;
    }
    cause_key(&k, &ox->store, ox->head.shard.v);
    return store_put_row(&ox->store, &k, &ox->pos.index, sizeof(ox->pos.index));
}

enum err cross_cause_fence_get(const struct store *s, struct shard_id shard, Pb__EntryPosition *out)
{
    struct key k;
    cause_key(&k, s, shard.v);
    pb__entry_position__init(out);
    out->shard = shard.v;
    return store_get_row(s, &k, &out->index, sizeof(out->index));
}
