#include "storage/apply/cross_cause.h"

#define CAUSE_KEY_BYTES (1 + 8 + 4)

enum err cross_cause_put(struct op_context *ox, const Pb__EntryPosition *cause)
{
    struct key k;
    uint64_t known = 0;
    if (cause == NULL || cause->shard == ox->head.shard.v || cause->shard > SHARDS_MAX) {
        return OK;
    }
    cross_copy_list_key(&k, &ox->store, (struct account_id){0});
    key_u32(&k, cause->shard);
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
