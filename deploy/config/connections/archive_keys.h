/* The buckets that the keys archive.* name. */
#pragma once

#include "deploy/config/config.h"
#include "storage/archive/archive_buckets.h"

/* It reads no file. ERR_INVAL, with a reason. */
MUST_CHECK enum err archive_keys_check(const struct config *c, struct buf *why);
/* It makes no request, and gives no bucket if the archive is off. *out begins as zero, and is to be closed after an
 * error too. ERR_INVAL, with a reason. ERR_NOMEM. */
MUST_CHECK enum err archive_keys_open(const struct config *c, uint64_t retry_ms, struct archive_buckets *out,
                                      struct buf *why);
