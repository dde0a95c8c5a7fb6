/* Turns of a volume with SHARD_BATCH writes each: entries made, logged, applied, committed and answered. */
#pragma once

#include "bench/micro/shard.h"

void *turn_open(enum shard_kv kind);
void turn_deliver(void *state);
void turn_append(void *state);
void turn_store(void *state);
void turn_store_same(void *state);
void turn_close(void *state);
