/* A checkpoint is a small object that describes a finished base which no manifest may list yet. With it, a run that
 * is killed loses only the copies in progress. All functions block, and have the errors of the bucket. */
#pragma once

#include "storage/backup/backup_set.h"

MUST_CHECK enum err base_checkpoint_put(const struct backup_objects *o, const struct backup_entry *base,
                                        struct buf *why);
/* Adds to `out` the newest checkpointed base of each shard in `shards`, which is sorted. Unreadable checkpoints are
 * ignored. */
MUST_CHECK enum err base_checkpoints_read(const struct backup_set *like, const struct backup_numbers *shards,
                                          struct backup_set *out, struct buf *why);
/* Deletes the objects of a base that no manifest lists as a file. It need not be finished. */
MUST_CHECK enum err base_remove(const struct backup_objects *o, const char *run, struct buf *why);
