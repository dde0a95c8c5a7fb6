/* Repairs the fields of a submitted header that may occur only once (RFC 5322, 3.6), since large providers refuse
 * repeats. It removes identical repeats and empty Date fields, and merges several To or Cc fields. It also
 * gives an address to a From field that has none. Fields that a signature covers stay as they are. Pure; the time is
 * linear in the header. */
#pragma once

#include "proto/base/buf.h"

#define SMTP_REPAIR_BYTES_MAX (64 * 1024) /* A larger header is not repaired. */

/* Appends the repaired `text`, which begins with a whole header, to `out`. `author` is the address for
 * From, or NULL if From is to stay as it is. Errors are those of the buffer. */
MUST_CHECK enum err smtp_repair_header(struct slice text, const char *author, struct buf *out);
