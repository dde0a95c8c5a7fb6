/* Where each shard's log ends in a restore to a time. The clocks of leaders differ, so by its time alone an account
 * could have left one shard before it has arrived in the other. The source then ends before the account leaves.
 * Likewise a log ends before a step of a cross copy whose cause is cut off. */
#ifndef STORAGE_BACKUP_BACKUP_CUTS_H
#define STORAGE_BACKUP_BACKUP_CUTS_H

#include "storage/backup/backup_input.h"

#ifdef __cplusplus
extern "C" {
#endif

/* *out: for backup_input.cuts; the caller frees it (mem_free). It reads the logs around that time. It also finds out
 * whether the backup reaches the time in every shard. Errors as backup_input_read. */
MUST_CHECK enum err backup_cuts_find(const struct backup_input *in, uint64_t **out, struct buf *why);
/* A base cannot be cut. ERR_INVAL: one has a step whose cause in->cuts leaves out. It reads the bases that end shortly
 * before the time. Other errors as backup_input_read. */
MUST_CHECK enum err backup_cuts_check(const struct backup_input *in, struct buf *why);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_BACKUP_BACKUP_CUTS_H */
