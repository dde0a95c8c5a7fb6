/* Applies QueueFilter.senders, which selects the mail that a tenant's users have sent. */
#pragma once

#include "proto/schema/queue_admin.pb-c.h"
#include "storage/method/read.h"

/* Matches the sender's present name, because a rename does not change queued messages. If this shard has no such user,
 * the message's originator is matched instead. The name that was matched becomes the originator of *io_message.
 * All mail matches unchanged if `senders` is NULL. */
MUST_CHECK enum err queue_senders_match(const struct store *s, const Pb__QueueScope *senders, struct account_id sender,
                                        Pb__QueueMessage *io_message, struct arena *arena, bool *out);
/* Returns whether senders->with_forwards is set and the tenant or one of its listed domains forwards the message. */
bool queue_senders_match_forward(const Pb__QueueScope *senders, const Pb__QueueMessage *m);
