/* Lazy expunge (deploy/docs/adr/0007): messages that leave a mailbox for good become kept rows (storage/mailbox/kept.h)
 * when the leader says so in the entry, OpUndelete makes them messages again, and OpKeptDrop deletes the old ones. Only
 * in commit, but for lazy_expunge_name. */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/mailbox/kept.h"

/* Kept rows dropped by one entry, at most. */
#define KEPT_DROP_MAX 1000u

/* Makes kept rows of messages that one entry removes from one mailbox. */
struct lazy_expunge {
    struct op_context *ox;
    struct account_id account;
    uint32_t mailbox;
    uint64_t ms;
    uint64_t mark; /* KEPT_FLAG_REMOVED or 0. The caller may set it after lazy_expunge_begin. */
    struct slice name;
    struct keyword_table table;
    uint8_t *packed; /* room for all keywords of the table */
    struct kept_totals kept;
};

/* Records the account's size for the limit on its kept messages. Call it before they leave the account's usage. */
MUST_CHECK enum err lazy_expunge_record_size(struct op_context *ox, const struct op_account *a);
/* The full name of a live mailbox's node, in the arena. */
MUST_CHECK enum err lazy_expunge_name(struct op_context *ox, struct account_id a, uint32_t node, struct slice *out);
/* keywords: rows of the mailbox's keyword table, which is still there. name outlives the keeping. */
MUST_CHECK enum err lazy_expunge_begin(struct lazy_expunge *k, struct op_context *ox, struct account_id a,
                                       uint32_t mailbox, uint32_t keywords, struct slice name, uint64_t ms);
/* The message's reference to its email goes to the kept row: its removal must not drop it. */
MUST_CHECK enum err lazy_expunge_add(struct lazy_expunge *k, uint32_t uid, const struct message_row *row,
                                     const struct flagset *flags);
MUST_CHECK enum err lazy_expunge_end(struct lazy_expunge *k);

/* Marks a kept row as removed, and increments *io_marked. A row that is gone or marked already is skipped. */
MUST_CHECK enum err lazy_expunge_mark_removed(struct op_context *ox, struct account_id a, const struct kept_key *at,
                                              uint32_t *io_marked);

/* Drops the oldest kept rows of an account: up to `max`, and none once the dropped messages have this weight
 * (storage/mailbox/kept_limit.h). */
MUST_CHECK enum err lazy_expunge_drop_oldest(struct op_context *ox, struct account_id a, uint32_t max, uint64_t weight);
/* Drops kept rows of entries before before_ms, the shard's oldest first: up to `max`, and none once the messages
 * dropped have this many bytes. Ends early at an account that is moving between shards. */
MUST_CHECK enum err lazy_expunge_drop_before(struct op_context *ox, uint64_t before_ms, uint32_t max, uint64_t bytes);
/* Drops up to `max` kept rows of an account. out_done: it has none. */
MUST_CHECK enum err lazy_expunge_drop_account(struct op_context *ox, struct account_id a, uint32_t max, bool *out_done);
/* The same of a copy from another shard that was given up: only the rows, as their emails are deleted or never came. */
MUST_CHECK enum err lazy_expunge_forget_account(struct op_context *ox, struct account_id a, uint32_t max,
                                                bool *out_done);
