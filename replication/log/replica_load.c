#include "replication/log/replica_load.h"

#include "replication/log/key.h"

static void load_upto_letter(struct kv_txn *t, uint32_t replica, struct slice from, char end, struct kv_load load)
{
    uint8_t scratch[KV_KEY_BYTES_MAX];
    const struct repl_key end_key = key_head(replica, end);
    const struct kv_range range = {key_with_replica(replica, from, scratch), repl_key_slice(&end_key)};
    load.ranges = &range;
    load.n_ranges = 1;
    kv_load(t, &load);
}

void replica_load(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max)
{
    load_upto_letter(t, replica, from, '~', (struct kv_load){.rows_max = rows_max, .bytes_max = bytes_max});
}

void replica_load_letter(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max)
{
    const enum kv_load_what what = from.p[0] == 'B' ? KV_LOAD_KEYS : KV_LOAD_VALUES;
    load_upto_letter(t, replica, from, (char)(from.p[0] + 1),
                     (struct kv_load){.rows_max = rows_max, .bytes_max = bytes_max, .what = what});
}
