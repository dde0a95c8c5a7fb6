/* Merges small log files, so that frequent runs do not leave a restore with countless requests. */
#pragma once

#include "storage/backup/backup_set.h"

/* Consecutive small logs of one shard. */
struct merge_group {
    const struct backup_entry *first;
    const struct backup_entry *last;
    size_t n_stored; /* How many of them have entries. */
    /* Describes the file that replaces them. If n_stored is above 1, that file has to be stored first. */
    struct backup_entry merged;
};

/* Finds the next group of logs below small_bytes, going back from *io_file, and moves that behind the group. Returns
 * false if there is none. */
bool merge_group_next(const struct backup_set *set, uint64_t small_bytes, const struct backup_entry **io_file,
                      struct merge_group *out);
/* Adds the files of `from` to `to`, in their order. Each file of `merged` replaces the logs that it covers, in the
 * place of the last. One that does not match the logs of `from` is ignored. ERR_NOMEM. */
MUST_CHECK enum err merge_apply(const struct backup_set *from, const struct backup_set *merged, struct backup_set *to);

/* Merges the logs of a backup below LEVEL_ROLLING_BACKUPS, by downloading them. New files go to the objects of `to`.
 * It blocks. ERR_CORRUPT: a log is damaged. Errors of the bucket. */
MUST_CHECK enum err merge_logs(const struct backup_set *from, struct backup_set *to, struct buf *why);
