/* Which deliveries a restricted caller may ask for. None may pose as a shard that sends a handoff. An MX frontend also
 * speaks for no user, changes nothing that is queued, and marks all its mail with QUEUE_FLAG_MX. */
#pragma once

#include "storage/mailbox/grant.h"

/* The grant's checks of OpDeliver and of OpSend. They list the mails that an MX frontend would queue. */
MUST_CHECK enum err delivery_grant_deliver(struct grant_context *g, const void *request);
MUST_CHECK enum err delivery_grant_send(struct grant_context *g, const void *request);
