/* Watched accounts and what was missed of them: hints (watch.c) and the thread that asks (watch_check.c). */
#pragma once

#include <pthread.h>

#include "frontend/backend/backend_internal.h"
#include "proto/base/clock.h"
#include "proto/base/hmap.h"
#include "proto/base/job.h"
#include "proto/base/list.h"

#define WATCH_STRIPES 64
#define SHARD_BITS (SHARDS_MAX + 64) /* shards beyond share the last */

struct watched_change {
    uint64_t modseq; /* 0: none */
    uint32_t mailbox;
    struct rpc_change change;
};

struct watched {
    struct hmap_node node;
    struct account_id account;
    struct shard_id shard;
    uint64_t modseq; /* atomic */
    bool again;      /* a session could not read: wake it with the next answer */
    struct list watches;
    struct watched_change *changes; /* what the last hints said, each at its MODSEQ modulo n_changes */
    uint32_t n_changes;
};

struct backend_watch {
    struct list node;
    struct watched *account;
    struct conn_handle *conn;
    struct stripe *stripe;
    struct watch_registry *registry;
    bool muted; /* under the stripe's lock */
};

struct stripe {
    pthread_mutex_t lock;
    struct hmap map;
};

/* A node's events, by its slot in the map. */
struct source {
    bool open;
    bool gap;          /* hints of the shards that it leads may have been lost */
    bool leads_more;   /* its epoch has changed: the map may not know all of these shards yet */
    uint64_t epoch;    /* of the publisher */
    uint64_t counted;  /* its account hints, as far as we heard */
    uint64_t heard_ms; /* last hint or heartbeat */
};

struct shard_bits {
    uint64_t bits[SHARD_BITS / 64];
};

struct watch_registry {
    struct backend *backend;
    struct clock *clock;
    /* For each storage node, the token with which this process registers accounts for hints (proto/rpc/hint_filter.h),
     * or 0 if the node has offered none. The index is the node's slot in the cluster map. Access is atomic. */
    uint64_t tokens[NODES_MAX];
    /* For each storage node, true if it still sends this process all hints, because no request has carried its token.
     * The index is the node's slot in the cluster map. Access is atomic. */
    bool is_token_unused[NODES_MAX];
    struct stripe stripes[WATCH_STRIPES];
    struct job job;
    pthread_mutex_t lock;     /* below */
    struct shard_bits missed; /* something was lost there: check */
    bool missed_any;
    unsigned n_sources; /* ever used */
    struct source sources[NODES_MAX];
};

static inline void bits_set(struct shard_bits *b, struct shard_id shard)
{
    uint32_t i = shard.v < SHARD_BITS ? shard.v : SHARD_BITS - 1;
    b->bits[i / 64] |= UINT64_C(1) << (i % 64);
}

static inline bool bits_has(const struct shard_bits *b, struct shard_id shard)
{
    uint32_t i = shard.v < SHARD_BITS ? shard.v : SHARD_BITS - 1;
    return (b->bits[i / 64] >> (i % 64) & 1) != 0;
}

/* The shard has answered for the account. Wakes its sessions also if one could not read (backend_watch_again). */
void watch_account_answered(struct watch_registry *r, struct account_id a, struct shard_id shard, uint64_t modseq);
/* The account has moved: it will be asked for there. */
void watch_account_moved(struct watch_registry *r, struct account_id a, struct shard_id to);
/* With the lock held. */
void watch_missed_shard(struct watch_registry *r, struct shard_id shard);
/* Returns the token for a request to the node in `slot`, which makes that node send the hints of the request's
 * accounts. Returns 0 if the request is not about a watched account, or if the node has offered no token. */
uint64_t watch_token(struct watch_registry *r, unsigned slot, const struct rpc_head *head);
/* Asks for the MODSEQs of the accounts whose hints may have been missed, and registers them at their shards' leaders.
 * The registry's thread calls it twice a second, and whenever the thread is woken. It blocks. */
void watch_check_run(struct watch_registry *r, struct arena *arena);
