/* The queue of what OpPurge has to delete: hidden mailboxes and whole accounts. A row each: SHARD_PURGE account
 * mailbox; mailbox 0 is the whole account. */
#pragma once

#include "storage/mailbox/key.h"

struct purge_queued {
    uint64_t entry_ms;    /* when it was hidden; its messages count as expunged then */
    struct slice keep_as; /* the mailbox's name under which its messages are kept; empty: they are not kept */
    /* For a whole account, keep_as holds the position of queue_removed_step instead. */
};
MUST_CHECK enum err purge_queue_put(const struct store *s, struct account_id a, uint32_t mailbox,
                                    const struct purge_queued *q);
/* keep_as is valid until the next write. ERR_NOTFOUND. */
MUST_CHECK enum err purge_queue_get(const struct store *s, struct account_id a, uint32_t mailbox,
                                    struct purge_queued *out);
MUST_CHECK enum err purge_queue_del(const struct store *s, struct account_id a, uint32_t mailbox);
