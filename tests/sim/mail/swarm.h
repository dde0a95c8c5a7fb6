/* Each seed has its own mix of faults, sizes and load. */
#pragma once

extern "C" {
#include "proto/base/rng.h"
}

#include "../env.hh"
#include "post.h"

namespace post
{

using sim::env;

/* Reads under a lease, and clocks that are as bad as the lease allows. */
void lease(PostOptions *o, int drift_percent);

PostOptions swarm(uint64_t seed);

/* Mail that storage has to give up. Handoffs need two shards beside the directory. */
void refusals(PostOptions *o);

/* Shards are added and split, and accounts move to them. */
void growth(PostOptions *o);

/* Outages of minutes, days and weeks, with seconds of the usual faults between them. Each shard has its majority on
 * other nodes. */
void long_time(PostOptions *o);

/* Clients resync while folders and messages come and go. */
void followers(PostOptions *o);

/* A high load and many changes of leaders, for bugs that must be found within a few seeds. */
PostOptions fierce(uint64_t seed);

} // namespace post
