/* How mailboxes from before LEVEL_SUMMARIES get their summaries (storage/mailbox/summary.h). A shard's leader looks
 * through the mailboxes in a snapshot, and proposes OpSummarize for the first one that needs it. All progress is in the
 * mailboxes' rows, so a leader may begin anywhere. Budgets count rows. */
#pragma once

#include "storage/mailbox/row.h"

/* The budget of one OpSummarize, and what a mailbox takes of it for the page that it dirties. Replicas must agree on
 * both, so other values need a new level. */
#define SUMMARIZE_ROWS_MAX 4000
#define SUMMARIZE_MAILBOX_ROWS 16

/* A place among the mailboxes of a shard, which are ordered by account and number. All zero is the beginning. */
struct summarizing_place {
    struct account_id account;
    uint32_t mailbox;
};

/* Goes on to the first mailbox at or after *io_at whose summary is not whole. Deleted mailboxes are passed over, and so
 * are accounts that must not change or are being purged. ERR_NOTFOUND: the shard has no more. ERR_LIMIT: the budget is
 * spent; go on from *io_at. */
MUST_CHECK enum err summarizing_find(const struct store *s, struct summarizing_place *io_at, uint32_t *io_budget);
/* Extends the summary of that mailbox over as many messages as the budget allows, and over one at least. */
MUST_CHECK enum err summarizing_extend(const struct store *s, struct summarizing_place at, uint32_t *io_budget);
