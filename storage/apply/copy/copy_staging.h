/* Makes a COPY of any size atomic (RFC 9051, 6.4.7), although each log entry does a bounded amount of work.
 *
 * 1. Each step copies up to 1,000 messages into a staging mailbox of the destination's account. That mailbox has no
 *    name and counts towards no quota.
 * 2. The commit gives all copies their UIDs and one MODSEQ, and adds them to the destination's counters and the quota.
 * 3. The commit and further entries fill the destination: each moves up to COPY_FILL_MAX rows there. This cannot be
 *    refused. Until the last row has arrived, reads of the destination's messages get ERR_UNAVAILABLE, which frontends
 *    retry. Deliveries and STATUS do not wait.
 *
 * If the frontend dies, OpPurge settles the COPY: it continues the filling at once, and discards a COPY that is not
 * committed after COPY_IDLE_MS. The COPY's record (copy_record.h) names both mailboxes. */
#pragma once

#include "storage/apply/copy/copy_record.h"
#include "storage/apply/copy/copying.h"

#define COPY_FILL_MAX 10000u

/* Prepares a step. `io` is already planned for the destination, and its keywords are planned again for the staging
 * mailbox. `table` is as for op_copying_plan_keywords. ERR_STALE, ERR_QUOTA, ERR_LIMIT, ERR_INVAL. */
MUST_CHECK enum err copy_staging_plan(struct op_context *ox, const struct copy_step *step,
                                      const struct keyword_table *table, struct op_copying *io,
                                      struct op_mailbox **out_staging);
/* Stores the step's copies in the staging mailbox, which the first step creates. */
MUST_CHECK enum err copy_staging_add(struct op_context *ox, struct copy_step *step, const struct op_copying *c,
                                     struct op_mailbox *staging);

struct copy_commit {
    struct op_mailbox *to; /* Set by the caller. */
    struct op_mailbox *staging;
    struct op_keywords keywords;
};

/* Prepares the commit. ERR_STALE, ERR_QUOTA, ERR_LIMIT, ERR_INVAL. */
MUST_CHECK enum err copy_staging_plan_commit(struct op_context *ox, const struct copy_step *step,
                                             struct copy_commit *io);
/* Commits the COPY and settles it once. out_first is the UID of the first copy, or 0 if there are no copies. */
MUST_CHECK enum err copy_staging_commit(struct op_context *ox, struct copy_step *step, const struct copy_commit *c,
                                        uint32_t *out_first);

/* Does the next part of the filling, or discards a COPY that is not committed. Unless copy_record_is_filling is true
 * afterwards, the record is deleted and the staging mailbox is queued for a purge. */
MUST_CHECK enum err copy_staging_settle(struct op_context *ox, struct op_account *a, const uint8_t id[16],
                                        struct copy_record *io);
/* Returns whether a staging mailbox of the account has copies that may still appear in their destination. */
MUST_CHECK enum err copy_staging_is_open(const struct store *s, struct account_id account, bool *out);
/* Completes the account's committed copies in a temporary store that has no leader, so that it can be read. */
MUST_CHECK enum err copy_staging_fill_all(const struct store *s, struct account_id account);
