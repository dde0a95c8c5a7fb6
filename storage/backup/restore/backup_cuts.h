/* Where each shard's log ends in a restore to a time. The clocks of leaders differ, so by its time alone one shard
 * could have an effect whose cause another lacks: an account could have left it before it has arrived in the other. The
 * log then ends before the effect. A full backup cannot be cut, so for an effect in a full backup the other log goes on
 * to the cause.
 */
#pragma once

#include "storage/backup/restore/backup_input.h"

/* *out: for backup_input.cuts; the caller frees it (mem_free). It reads files as backup_causes_read does, and also
 * finds out whether the backup reaches the time in every shard. Errors as backup_input_read; ERR_INVAL also if a cause
 * may lie in a gap or in a damaged file, and `why` then names another time. */
MUST_CHECK enum err backup_cuts_find(const struct backup_input *in, uint64_t **out, struct buf *why);
