/* One replica of a replaced site, whose late mail is being read. For the files late*.c. */
#pragma once

#include "proto/base/arena.h"
#include "storage/backup/failover/late.h"
#include "storage/mailbox/cut.h"

struct late_search;

struct late_shard {
    struct late_search *search;
    const struct late_config *cfg;
    struct store store;
    struct arena *arena; /* each walk resets it */
};

/* A message, once for all its items. */
struct late_message {
    struct body_ref body;
    struct u128 digest;
    bool is_damaged;
};
MUST_CHECK enum err late_message_read(const struct late_shard *s, struct body_ref body, struct late_message *out);

/* The caller has set the item's account and name, and what its `op` is to do. number: of the copy among the account's
 * copies of this message. Nothing happens if the new site has inherited the message. */
MUST_CHECK enum err late_item_give(const struct late_shard *s, const struct late_message *m, uint32_t number,
                                   struct late_item *item);

/* The account's emails from cut->next_email on: those in its folders (late_folders.c), and those in its queue. */
MUST_CHECK enum err late_folders_read(const struct late_shard *s, const struct cut *cut, const char *name);
MUST_CHECK enum err late_queue_read(const struct late_shard *s, const struct cut *cut, const char *name);
/* The handoffs that entries after this one have made (late_queue.c). */
MUST_CHECK enum err late_handoffs_read(const struct late_shard *s, uint64_t index);
