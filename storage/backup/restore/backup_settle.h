/* Makes restored shards agree, which were saved at different moments (deploy/docs/adr/0008):
 *
 * - An account lives in the shard that has its latest whole copy, and the directory says so. No move goes on.
 * - A handoff whose mail the other shard has received is dropped. The record of that request would expire after fifteen
 *   minutes, and the mail would be delivered again.
 *
 * The shards are asked by OpRestore (storage/apply/restoring_settle.h). A run may be broken off and repeated, also
 * beside another one: each comes to the same decisions. It keeps 40 bytes for each account in memory. */
#pragma once

#include "proto/schema/restore.pb-c.h"
#include "storage/backup/backup_connection.h"
#include "storage/backup/restore/backup_shard.h"

/* directory: restored, in a store of this process; its names are corrected there. Adds to totals->settled and
 * totals->lost. */
MUST_CHECK enum err backup_settle(const struct backup_connection *l, uint64_t attempt, uint32_t shards,
                                  struct backup_shard *directory, struct backup_restored *totals, struct buf *why);

/* Sends one step. *out is valid until the connection's next call. */
MUST_CHECK enum err backup_step_send(const struct backup_connection *l, struct shard_id shard,
                                     const Pb__OpRestore *step, const Pb__OpRestoreResult **out, struct buf *why);
