/* Merges small log files, so that frequent runs do not leave a restore with countless requests. It blocks. */
#pragma once

#include "storage/backup/backup_set.h"

/* Adds the files of `from` to `to`, in their order, but a shard's consecutive small logs as one file in the place of
 * the last. New files go to the objects of `to`. ERR_CORRUPT: a log is damaged. Errors of the bucket. */
MUST_CHECK enum err merge_logs(const struct backup_set *from, struct backup_set *to, struct buf *why);
