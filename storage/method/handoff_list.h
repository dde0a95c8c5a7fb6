/* ReadQueueList with `handoffs`: the handoffs that fit a filter, one item each, a page at a time. The shard that holds
 * them answers, so they are listed also while their recipients' shard has no majority.
 *
 * A customer sees what its users have sent. It also sees the copies for its addresses, but not before their release. */
#pragma once

#include "proto/schema/queue_admin.pb-c.h"
#include "storage/method/read.h"

/* Appends the packed ReadQueueListResult. ERR_INVAL (`after`). */
MUST_CHECK enum err handoff_list_page(const struct read_context *rc, const Pb__ReadQueueList *req, struct buf *meta);
