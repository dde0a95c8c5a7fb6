/* A stream of files becomes a directory. It blocks. */
#pragma once

#include "storage/backup/backup_set.h"

/* Writes a backup that comes as a stream (`ctl backup -`) into an empty directory. Files are checked while they are
 * written; the manifest ends the stream and is written last. ERR_CORRUPT: the stream is damaged or incomplete. */
MUST_CHECK enum err backup_receive(const char *dir, backup_read_fn read, void *ctx, struct backup_set *out,
                                   struct buf *why);
