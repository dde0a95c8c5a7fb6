/* Replies and notices as the queue stores them. For commit: only the store can fail. */
#pragma once

#include "storage/apply/queue/queue_work.h"

#define QUEUE_NOTICE_LIFETIME_MS (24u * 3600 * 1000)

/* Copies a text from a request: cut to bytes_max between two characters, with spaces for control codes. */
MUST_CHECK enum err queue_text(struct op_context *ox, const char *text, size_t bytes_max, char **out);
/* A reply of our own. */
MUST_CHECK enum err queue_reply_new(struct op_context *ox, const char *status, const char *text, Pb__QueueReply **out);
/* A reply from a request, cut to what a row takes. `status` stands in where it has none, or is NULL. */
MUST_CHECK enum err queue_reply_copy(struct op_context *ox, const Pb__QueueReply *reply, const char *status,
                                     Pb__QueueReply **out);

/* Whether the sender wants to hear of this action. notify: of the recipient. */
bool queue_notice_wanted(const Pb__QueueMessage *message, uint32_t notify, Pb__QueueAction action);
/* Adds a notice to the message. It waits a little for more outcomes, so that they share a DSN. */
MUST_CHECK enum err queue_notice_add(struct queue_mail *m, const Pb__QueueParcel *content);
