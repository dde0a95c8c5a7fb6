/* The large parts of a message that no search, preview or message list reads. The archive may take them. */
#pragma once

#include "proto/message/message.h"

#define MSG_ATTACHMENT_BYTES_MIN (32u * 1024)
#define MSG_ATTACHMENTS_MAX 64

struct msg_attachments {
    uint32_t n;
    uint32_t bytes;                           /* of all */
    uint32_t ranges[2 * MSG_ATTACHMENTS_MAX]; /* offset and length of each part's body, ascending */
};

/* Finds the largest ones. A message whose record is incomplete has none, since its readers parse it again. Nor has one
 * with a report or XHTML, which the record does not tell from other parts. ERR_CORRUPT. */
MUST_CHECK enum err msg_attachments_find(const struct msg_record *r, struct msg_attachments *out);
