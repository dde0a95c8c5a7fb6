/* The state of one relay, which belongs to the relay's thread. The comments name the file that owns each group. */
#pragma once

#include <pthread.h>

#include "frontend/backend/backend.h"
#include "frontend/relay/client/relay_session.h"
#include "frontend/relay/limits/relay_sender.h"
#include "frontend/relay/limits/relay_throttle.h"
#include "frontend/relay/state/relay_config.h"
#include "frontend/relay/state/relay_fibers.h"
#include "frontend/relay/state/relay_lock.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/mail/queue_orphans.h"

#define RELAY_TICK_MS_MAX 250
#define RELAY_TICKS_PER_LEASE 20
#define RELAY_TROUBLE_RETRY_MS 1000 /* for a parcel that meets a lack of memory, or a router that stops */
#define RELAY_LOCAL_BUCKETS 1024    /* addresses whose hashes collide share a limit */

/* The parcels of one recipient or one sender that are being delivered to our own users, and those that wait. */
struct relay_local_usage {
    uint16_t running, waiting;
};

struct relay_local_limits {
    struct relay_local_usage recipients[RELAY_LOCAL_BUCKETS], senders[RELAY_LOCAL_BUCKETS];
    struct relay_local_usage list_messages[RELAY_LOCAL_BUCKETS], list_domains[RELAY_LOCAL_BUCKETS];
    uint32_t n_lists; /* The number of large lists that are being expanded. */
    struct list waiting;
    uint32_t n_waiting;
};

struct relay {
    /* relay.c */
    struct relay_config config; /* with this thread's share of connections_max */
    struct relay_session_config session_config;
    struct relay_lock_dir *lock_dir; /* NULL but in the process's first relay, which scans it and tells the nodes */
    struct loop *loop;
    pthread_t thread;
    struct loop_task start_task, drain_task;
    struct rng rng;
    struct relay_pool routing, notifying, storing, passing, counting;
    bool draining;
    uint64_t drain_deadline_ms; /* transactions are cancelled then */
    bool abandoned;             /* storage has not answered during the drain, so nothing more is committed */
    struct list sleepers;       /* fibers that a drain wakes */

    /* relay_id.c */
    uint64_t id;
    struct relay_lock lock;

    /* relay_dead.c */
    bool scanning; /* its fiber runs */

    /* relay_poller.c */
    struct hmap pollers; /* for all nodes that were ever seen, since parcels point into them */
    size_t n_nodes;      /* of the cluster */
    unsigned n_polling;
    unsigned n_large_grants; /* open calls that grant the full credit */

    /* relay_intake.c */
    struct queue_orphans orphans;

    /* relay_parcel.c */
    struct list parcels;
    size_t n_parcels, parcel_bytes;

    /* relay_site.c */
    struct hmap sites;
    struct list active_sites, idle_sites; /* the idle ones oldest first */
    size_t n_idle_sites;

    /* relay_connection.c */
    struct list connections;
    uint32_t n_connections;
    struct list idle_fibers; /* of connections that wait for a parcel */

    /* relay_ownership.c */
    uint64_t reached;            /* counts the attempts that reached a server, from 1 */
    uint32_t unreached_sites;    /* since the last of them */
    uint64_t withdrawn_until_ms; /* it reaches no server, and leaves the sites to other relays */

    struct hmap shards;                     /* relay_commit.c */
    struct hmap domains;                    /* relay_domain.c */
    struct relay_senders senders;           /* relay_sender.c */
    struct relay_throttle throttle;         /* relay_slowdown.c */
    struct relay_local_limits local_limits; /* relay_local_limit.c */
};

static inline uint64_t relay_mono_ms(const struct relay *r)
{
    return loop_mono_ms(r->loop);
}

/* The cluster's time, in which the queue's dates are given. */
static inline uint64_t relay_wall_ms(const struct relay *r)
{
    return backend_wall_ms(r->config.backend);
}

/* Storage may then end its leases early: see queue_lease.h. */
static inline bool relay_is_in_pod(const struct relay *r)
{
    return r->config.host.pod_uid[0] != '\0';
}

/* How often leases are checked, and failed calls to storage are repeated. */
static inline uint64_t relay_tick_ms(const struct relay *r)
{
    return u64_min(r->config.lease_ms / RELAY_TICKS_PER_LEASE, RELAY_TICK_MS_MAX);
}
