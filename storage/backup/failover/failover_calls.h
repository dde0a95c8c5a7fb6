/* The calls that the parts of a failover share (README.md). All functions block, and have the connection's errors. */
#pragma once

#include "proto/schema/failover.pb-c.h"
#include "storage/apply/failover/failover_row.h"
#include "storage/backup/restore/backup_phases.h"

/* Where a shard stands. */
struct failover_status {
    struct failover_row row;
    struct failover_origin origin; /* Only failover_status_get fills it, for a promoted shard. */
    uint32_t phase;
    uint64_t attempt;
    uint64_t full;  /* names the full backup that its state follows from; 0: it has none */
    uint64_t index; /* the saved entry at which it stands; 0: that full backup is not all there */
    uint64_t floor;
    bool empty;
};

MUST_CHECK enum err failover_status_get(const struct backup_connection *l, struct shard_id shard,
                                        struct failover_status *out, struct buf *why);

/* A step from FOLLOW on. The caller sets its fields but for `attempt`. */
struct failover_step {
    Pb__OpRestore op;
    Pb__FailoverStep failover;
};
struct failover_step failover_step_of(Pb__OpRestore__Step step);
MUST_CHECK enum err failover_step_send(const struct backup_connection *l, struct backup_phases *x,
                                       struct shard_id shard, struct failover_step *step, struct failover_status *out,
                                       struct buf *why);

/* Gives each page of a ReadFailover to `take`, which may use the connection. */
struct failover_read {
    Pb__ReadFailover__What what;
    struct u128 cluster;
    size_t item_bytes; /* 1 for rows */
    enum err (*take)(void *ctx, struct slice items);
    void *ctx;
};
MUST_CHECK enum err failover_read(const struct backup_connection *l, struct shard_id shard,
                                  const struct failover_read *read, struct buf *why);

/* Closes a replaced cluster for good. Its directory goes first, which stops all queues. */
MUST_CHECK enum err failover_replace(const struct backup_connection *l, struct buf *why);
