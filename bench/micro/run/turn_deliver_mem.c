#include "bench/micro/micro.h"
#include "bench/micro/turn.h"

static void *turn_deliver_open_mem(void)
{
    return turn_open(SHARD_KV_MEM);
}

MICRO(turn_deliver_mem) = {
    .name = "turn_deliver_mem",
    .op = "a turn of 16 x DELIVER, store in memory",
    .iterations = 20,
    .open = turn_deliver_open_mem,
    .run = turn_deliver,
    .close = turn_close,
};
