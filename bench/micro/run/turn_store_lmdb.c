#include "bench/micro/micro.h"
#include "bench/micro/turn.h"

static void *turn_store_open_lmdb(void)
{
    return turn_open(SHARD_KV_LMDB);
}

MICRO(turn_store_lmdb) = {
    .name = "turn_store_lmdb",
    .op = "a turn of 16 x STORE, store on LMDB",
    .iterations = 20,
    .open = turn_store_open_lmdb,
    .run = turn_store,
    .close = turn_close,
};
