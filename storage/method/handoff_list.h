/* ReadQueueList with `handoffs`: the handoffs that fit a filter, one item each, a page at a time. The shard that holds
 * them answers, so they are listed also while their recipients' shard has no majority.
 *
 * A customer sees what its users have sent. It also sees the copies for its addresses, but not before their release. */
#pragma once

#include "proto/schema/queue_admin.pb-c.h"
#include "storage/method/read.h"

/* Appends the packed ReadQueueListResult. ERR_INVAL (`after`). */
MUST_CHECK enum err handoff_list_page(const struct read_context *rc, const Pb__ReadQueueList *req, struct buf *meta);

/* Finds a journal copy that was accepted before `before_ms` and waits in one of the shard's oldest handoffs, for
 * example because its local target is full. *out_owner is in rc->arena. ERR_NOTFOUND: there is none. */
MUST_CHECK enum err handoff_find_old_journal(const struct read_context *rc, const struct store *s, uint64_t before_ms,
                                             char **out_owner, uint64_t *out_accepted_ms);
