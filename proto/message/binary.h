/* Takes the transfer encoding "binary" out of a message (RFC 3030, 3; RFC 2045, 6). A leaf part that has it is encoded
 * in base64, and a multipart or message that has it is labelled 8bit. All other bytes pass as they are, also a CR or LF
 * that stands alone. Parts begin and end where msg_parser finds them.
 *
 * Pure, and resumable at every byte. It keeps the header of one part, and the boundaries around that part. */
#pragma once

#include "proto/base/buf.h"

struct msg_binary;

MUST_CHECK enum err msg_binary_new(struct msg_binary **out);
/* Takes NULL. */
void msg_binary_free(struct msg_binary *b);
/* These two append to out, and fail as it does. ERR_LIMIT also means that a header is longer, or the nesting deeper,
 * than msg_limits_default allows. After an error, and after the finish, only free may follow. */
MUST_CHECK enum err msg_binary_feed(struct msg_binary *b, struct slice in, struct buf *out);
MUST_CHECK enum err msg_binary_finish(struct msg_binary *b, struct buf *out);
/* What it takes of memory now. */
size_t msg_binary_memory(const struct msg_binary *b);
