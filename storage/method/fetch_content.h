/* Which octets of a message go with its row of a ReadFetch. The caller reads all others by ReadBody, so none is right
 * whenever there is a doubt. */
#pragma once

#include "proto/pack/packed_reply.h"
#include "proto/message/section_range.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/email.h"

/* record: NULL if it was not asked for. The range lies within the message, and before its archived parts. */
struct msg_range fetch_content_range(const Pb__ReadFetch *req, const struct email_row *email,
                                     const struct msg_record *record);

/* Returns the value for a reply's field `packed`: NULL if the attachment contains no frames, or else `storage`, which
 * then points into `packed`. */
Pb__PackedAttachment *fetch_content_describe(const struct packed_reply *packed, const struct buf *attachment,
                                             Pb__PackedAttachment *storage);
