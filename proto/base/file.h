/* Small files, read whole. */
#pragma once

#include "proto/base/buf.h"

/* Appends the file's bytes to out, whose limit bounds it. ERR_IO; ERR_LIMIT, ERR_NOMEM as from the buf. "path: reason"
 * goes to why (may be NULL). Blocks. */
MUST_CHECK enum err file_read(const char *path, struct buf *out, struct buf *why);
