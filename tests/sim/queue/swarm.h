/* Mixes of load and faults for the queue. */
#pragma once

#include "../mail/swarm.h"
#include "sending.h"

namespace sending
{

inline Options on_cluster(const post::PostOptions &cluster)
{
    Options o;
    static_cast<post::PostOptions &>(o) = cluster;
    o.ms = post::env("PB_SIM_MS", 40000);
    o.converge_ms = 240000;
    o.shards = std::max(o.shards, 3u);
    o.devices = 2;
    o.pause_ms = 1000;
    o.handoffs = true;
    o.silence_ms = 500; /* leases are short here, and a relay must get many tries within one */
    return o;
}

/* Three nodes without faults. */
inline Options calm(uint64_t seed)
{
    Options o = on_cluster(post::fierce(seed));
    o.call_loss_percent = o.call_late_percent = o.call_partition_per_min = o.backup_per_min = 0;
    o.skew_ms = 0;
    return o;
}

/* The faults of sim_mail, and those of relays and remote servers. */
inline Options swarm(uint64_t seed)
{
    Options o = on_cluster(post::swarm(seed));
    struct rng r;
    rng_seeded_init(&r, seed * 7000003);
    auto some = [&](std::initializer_list<int> list) { return *(list.begin() + rng_below(&r, list.size())); };
    /* Leases end only in a shard that works for a while, so two seeds of three have fewer faults of storage. */
    int rarer = some({1, 4, 12});
    for (int *rate : {&o.crash_per_min, &o.blackout_per_min, &o.partition_per_min, &o.full_per_min, &o.stall_per_min,
                      &o.transfer_per_min}) {
        *rate /= rarer;
    }
    o.move_per_min = some({0, 10, 60});
    o.relays = static_cast<unsigned>(some({1, 2, 3}));
    o.messages_hour = static_cast<uint32_t>(some({0, 20, 1000}));
    o.forward_percent = some({0, 30});
    o.short_lived_percent = some({0, 20});
    o.dsn_percent = some({0, 20});
    o.defer_percent = some({0, 10, 50});
    o.refuse_percent = some({0, 5, 30});
    o.slow_percent = some({0, 3, 20});
    o.lost_reply_percent = some({0, 0, 3});
    o.relay_death_per_min = some({0, 1, 4});
    o.relay_stall_per_min = some({0, 0, 2});
    o.relay_cut_per_min = some({0, 0, 2});
    o.hang_per_min = some({0, 0, 1});
    o.drain_per_min = some({0, 3});
    o.command_per_min = some({0, 300});
    o.backlogs_max = static_cast<uint32_t>(some({0, 0, 6}));
    o.fence_loss_percent = some({0, 30});
    o.unproven_percent = some({0, 50, 50});
    o.delivery_percent = some({0, 20, 20});
    o.proof_percent = some({0, 70, 100});
    return o;
}

} // namespace sending
