/* An incremental run at LEVEL_ROLLING_BACKUPS. It takes an increment at once. If bases or a merge are due, it does
 * that work while another thread goes on taking increments. It ends when no work remains, or when a shard has not
 * answered for five minutes. */
#pragma once

#include "deploy/admin/backup/backup.h"

/* As backup_make, whose checks and lock it needs. b->set receives the set of the last manifest. */
MUST_CHECK enum err rolling_run(struct backup *b, struct buf *why);
