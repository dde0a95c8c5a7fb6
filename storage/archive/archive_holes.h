/* The parts of an email that are archived, or will be when it is old. */
#pragma once

#include "proto/message/attachments.h"
#include "storage/mailbox/row.h"

/* ERR_CORRUPT. */
MUST_CHECK enum err archive_holes_find(const struct store *s, const struct email_row *email,
                                       struct msg_attachments *out);
