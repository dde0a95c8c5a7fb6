/* One replica of a replaced site, whose late mail is being read. For the files late*.c. */
#pragma once

#include "proto/base/arena.h"
#include "storage/backup/failover/late.h"
#include "storage/mailbox/cut.h"

struct late_search {
    const struct backup_connection *connection;
    const struct late_config *cfg;
    struct u128 ancestor; /* whose cuts count: the old site, or a cluster from which both sites were promoted */
    struct buf matches;   /* struct match, in order */
    struct buf inherited; /* digests, in order */
    struct shard_id asked;
    struct buf *why;
};

struct late_shard {
    struct late_search *search;
    const struct late_config *cfg;
    struct store store;
    struct arena *arena; /* each walk resets it */
};

static inline bool late_is_wanted(const struct late_config *cfg, struct account_id a)
{
    return cfg->only.v == 0 || cfg->only.v == a.v;
}

/* --- late_match.c --- */

/* Asks the new site for its cuts and what it has inherited. followed: the cluster that the old site has replaced, or
 * zeros. ERR_INVAL: the sites have nothing to do with each other. */
MUST_CHECK enum err late_matches_read(struct late_search *x, struct u128 followed);
/* Without a cut all that the account has is late. */
MUST_CHECK enum err late_cut_find(const struct late_shard *s, struct shard_id shard, struct account_id a,
                                  struct cut *out);

/* --- late_message.c --- */

/* A message, once for all its items. */
struct late_message {
    struct body_ref body;
    struct u128 digest;
    struct email_row email; /* It replaces `body` if it is archived. Of a handoff, only its `fields` can be set. */
    enum err status;        /* OK, ERR_CORRUPT or ERR_COLD */
};
MUST_CHECK enum err late_message_read(const struct late_shard *s, struct body_ref body, struct late_message *out);
MUST_CHECK enum err late_email_read(const struct late_shard *s, const struct email_row *email,
                                    struct late_message *out);
/* Sets what late_item_read needs. */
void late_message_attach(const struct late_shard *s, const struct late_message *m, struct late_item *io);

/* --- items (late_match.c) --- */

/* Copies in Sent are numbered apart from the others: mail to oneself may be there while its delivery waits. */
#define LATE_FIRST_NUMBERS                                                                                             \
    {                                                                                                                  \
        0, UINT32_C(1) << 31                                                                                           \
    }

/* The caller has set the item's account and name, and what its `op` is to do. number: of the copy among the account's
 * copies of this message. Nothing happens if the new site has inherited the message. */
MUST_CHECK enum err late_item_give(const struct late_shard *s, const struct late_message *m, uint32_t number,
                                   struct late_item *item);

/* --- the walks --- */

/* The account's emails from cut->next_email on: those in its folders (late_folders.c), and those in its queue. */
MUST_CHECK enum err late_folders_read(const struct late_shard *s, const struct cut *cut, const char *name);
MUST_CHECK enum err late_queue_read(const struct late_shard *s, const struct cut *cut, const char *name);
/* The handoffs that entries after this one have made (late_queue.c). */
MUST_CHECK enum err late_handoffs_read(const struct late_shard *s, uint64_t index);
