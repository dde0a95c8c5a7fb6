/* A shard that is being restored, in a store of this process. backup_restore.c has the functions. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/rpc/method.h"
#include "replication/offline/restore.h"
#include "storage/apply/fsm.h"
#include "storage/backup/restore/backup_input.h"
#include "storage/backup/restore/backup_restore.h"

struct backup_shard {
    const struct backup_restore_config *cfg;
    struct shard_id shard;
    struct restore *r;
    struct storage_fsm *fsm;
    struct backup_restored *out;
    struct buf *why;
};

static inline uint64_t backup_restore_wall_ms(const struct backup_restore_config *cfg)
{
    return clock_wall_ms(cfg->clock != NULL ? cfg->clock : clock_system());
}

/* Writes and commits the shard's rows and entries. The caller has set cfg, shard, out and why; the rest is 0. */
MUST_CHECK enum err backup_shard_fill(struct backup_shard *x);
/* The same from another input than cfg's. `read` gives it to the visitor. */
MUST_CHECK enum err backup_shard_fill_by(struct backup_shard *x,
                                         enum err (*read)(void *ctx, const struct backup_visitor *v), void *ctx);
/* Takes over the replica that cfg's store has, and changes nothing yet. ERR_NOTFOUND, without a reason. */
MUST_CHECK enum err backup_shard_adopt(struct backup_shard *x);
/* Its state, in a transaction that restore_commit ends. */
MUST_CHECK enum err backup_shard_store(struct backup_shard *x, struct store *out);
/* Applies an entry in that transaction, as if a node had proposed it now. */
MUST_CHECK enum err backup_shard_apply(struct backup_shard *x, enum method method, uint8_t level,
                                       const ProtobufCMessage *op);
/* Moves the accounts of a new cluster ahead of what clients may have seen (storage/mailbox/ahead.h). */
MUST_CHECK enum err backup_shard_ahead(struct backup_shard *x);
/* Makes the replica a group. */
MUST_CHECK enum err backup_shard_end(struct backup_shard *x);
void backup_shard_fini(struct backup_shard *x);
