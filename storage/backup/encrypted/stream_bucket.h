/* An encrypted backup as a stream of its objects, for `ctl backup -`. The receiver needs no key. Little-endian:
 *
 *     "PBOBJECT" name's bytes(4) object's bytes(4) crc(4) name object
 *
 * The crc32c covers all names and objects so far. The last copy of the manifest ends the stream. All functions block.
 */
#pragma once

#include "storage/backup/backup_objects.h"

#define STREAM_BUCKET_MAGIC "PBOBJECT"

/* A bucket that has only put and close. ERR_NOMEM. */
MUST_CHECK enum err stream_bucket_open(backup_write_fn write, void *ctx, struct bucket **out);
/* Stores the objects of a stream. ERR_CORRUPT: it is damaged or incomplete. Errors of `read` and of the bucket. */
MUST_CHECK enum err stream_bucket_receive(backup_read_fn read, void *ctx, const struct backup_objects *to,
                                          uint64_t *out_objects, struct buf *why);
