#include "storage/apply/restoring.h"

#include "proto/base/plant.h"
#include "proto/rpc/method.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/row.h"

static enum err restoring_row_get(const struct store *s, const struct key *k, struct restoring_row *out)
{
    struct restoring_row row = {.version = ROW_VERSION};
    TRY(store_optional(store_get_row(s, k, &row, sizeof(row))));
    if (row.version != ROW_VERSION || row.phase > RESTORING_OPEN) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = row;
    return OK;
}

enum err restoring_get(const struct store *s, struct restoring_row *out)
{
    struct key k;
    key_shard(&k, s, SHARD_RESTORE);
    return restoring_row_get(s, &k, out);
}

enum err restoring_put(const struct store *s, const struct restoring_row *row)
{
    struct key k;
    key_shard(&k, s, SHARD_RESTORE);
    return store_put_row(s, &k, row, sizeof(*row));
}

void restoring_replayed_key(struct key *k, const struct store *s)
{
    key_shard(k, s, SHARD_RESTORE);
    key_u8(k, 'j');
}

enum err restoring_replayed_get(const struct store *s, struct restoring_row *out)
{
    struct key k;
    restoring_replayed_key(&k, s);
    return restoring_row_get(s, &k, out);
}

enum err restoring_replayed_put(const struct store *s, const struct restoring_row *row)
{
    struct key k;
    restoring_replayed_key(&k, s);
    return store_put_row(s, &k, row, sizeof(*row));
}

enum err restoring_replayed_drop(const struct store *s)
{
    struct key k;
    uint32_t budget = UINT32_MAX;
    bool done;
    restoring_replayed_key(&k, s);
    return store_del_range(s, &k, &budget, &done);
}

void restoring_carry_key(struct key *k, const struct store *s)
{
    key_shard(k, s, SHARD_RESTORE);
    key_u8(k, 'e');
}

enum err restoring_gate(const struct store *s, unsigned method)
{
    struct restoring_row row;
    TRY(restoring_get(s, &row));
    if (planted(PLANT_RESTORE_SERVES) && row.phase >= RESTORING_LOADED) {
        return OK;
    }
    if (restoring_is_closed(&row) && !method_has(method, METHOD_TRAIT_DURING_RESTORE)) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

static bool is_cluster_table(uint8_t table)
{
    return table == DIRECTORY_NODES || table == DIRECTORY_PINS || table == DIRECTORY_PLANS ||
           table == DIRECTORY_CLUSTER;
}

/* The directory's account 0 has the records of requests about nodes and shards, which go on during a restore. */
bool restoring_keeps(struct shard_id shard, struct slice key)
{
    static const uint8_t account_0[9] = {SHARD_ACCOUNTS};
    if (key.n > 0 && key.p[0] == SHARD_RESTORE) {
        return true;
    }
    if (shard.v != 0 || key.n < 2) {
        return false;
    }
    if (key.p[0] == SHARD_DIRECTORY) {
        return is_cluster_table(key.p[1]);
    }
    return key.n >= sizeof(account_0) && memcmp(key.p, account_0, sizeof(account_0)) == 0;
}
