/* Stores ranges of many shards' logs. The ranges of one node go into one transfer, whose small files share objects. */
#pragma once

#include "storage/backup/backup_transfer.h"

/* Adds to `out` a file for each range that could be read, and the gaps. The ranges must belong to different shards. The
 * files go to the objects or the directory of `set`, which is not changed otherwise. It blocks. Errors of the bucket.
 */
MUST_CHECK enum err log_ranges_store(const struct backup_connection *l, struct backup_set *set, const char *dir,
                                     struct buf *orders, struct transfer_done *out, struct buf *why);
/* Appends to the array that log_ranges_store takes. ERR_NOMEM. */
MUST_CHECK enum err log_ranges_add(struct buf *orders, const struct backup_entry *before, uint64_t last,
                                   uint64_t wall_ms, uint64_t bytes);
