/* The full-text index of a node, as the node keeps it up to date (README.md). It lies in a store of its own, apart from
 * the volume, and holds immutable segments, each over a range of one account's emails. SEARCH reads whatever no sound
 * segment covers, so any part of the index may be missing, old or damaged at any time without changing an answer.
 *
 * Work has two phases. text_index_step and text_index_check read a snapshot of the shard and make a change in memory;
 * text_index_commit writes it, after the snapshot has ended. One thread does all of this, one change at a time. Each
 * function begins and ends its own transactions of `index`. Besides the errors named: those of the two stores. */
#pragma once

#include "proto/base/clock.h"
#include "storage/mailbox/key.h"

/* Reading fewer emails than this takes a few milliseconds, and their index would be large beside them. */
#define TEXT_ACCOUNT_EMAILS_MIN 500
/* New emails are worth a segment from this number on. */
#define TEXT_BATCH_EMAILS_MIN 64
/* No transaction deletes more rows of the index. The store's cost of freeing more pages at once grows with its size. */
#define TEXT_DELETES_MAX 200

struct text_status {
    uint64_t indexed; /* emails in segments, including those that have been deleted since */
    uint64_t waiting; /* email numbers that no segment covers; deleted emails count until a step has passed them */
    uint64_t bytes;   /* of the segments */
    uint32_t segments;
};

/* Costs a few rows for each segment; any thread may ask. Errors of account_get_live: the account is not to be indexed
 * here. ERR_NOTFOUND and ERR_MOVED mean that its index can be dropped. */
MUST_CHECK enum err text_index_status(struct kv *index, const struct store *shard, struct account_id a,
                                      struct text_status *out);

struct text_limits {
    uint64_t account_emails_min; /* an account with fewer emails gets no index: TEXT_ACCOUNT_EMAILS_MIN */
    uint64_t batch_emails_min;   /* fewer new emails wait: TEXT_BATCH_EMAILS_MIN; 1 indexes all */
    uint32_t step_emails_max;    /* 0: as many as a segment takes */
    /* A step takes no further email after end_ms (monotonic). It takes at least one; the largest cost about 0.2 s.
     * Steps of 200 ms or more make segments that need few merges. clock may be NULL: no limit of time. */
    struct clock *clock;
    uint64_t end_ms;
};

/* Segments to delete, and one to add. */
struct text_change;

/* The next piece of work for an account: it drops a segment that belongs to other mail or another version, indexes
 * emails that no segment covers, or merges small segments. *out is NULL when there is nothing to do. Up to about 64 MiB
 * of memory. Errors as text_index_status. An email that cannot be read is no error: searches will read it. */
MUST_CHECK enum err text_index_step(struct kv *index, const struct store *shard, struct account_id a,
                                    const struct text_limits *limits, struct text_change **out);

/* Verifies one segment in full, the first that ends at or after email *io_from (begin with 1), and moves *io_from
 * behind it, or to 0 when there is no further one. A segment that is damaged, or is not of this mail, is dropped, so
 * that steps make it anew. One whose emails are mostly gone is rewritten without them. With `erase` that is done when
 * any is gone: until then the words of deleted mail stay in the index. *out is NULL when the segment stays as it is. */
MUST_CHECK enum err text_index_check(struct kv *index, const struct store *shard, struct account_id a, bool erase,
                                     uint64_t *io_from, struct text_change **out);
/* Like text_index_check with `erase`, but reads the segment's words only if one of its emails is gone. */
MUST_CHECK enum err text_index_erase(struct kv *index, const struct store *shard, struct account_id a,
                                     uint64_t *io_from, struct text_change **out);

struct text_change_info {
    uint32_t emails_read; /* that were indexed from their text */
    uint32_t unsound;     /* segments that are dropped as damaged, of other mail or of another version */
    uint64_t bytes;       /* to be written */
};

struct text_change_info text_change_info(const struct text_change *c);
/* Removes the new segment from the change, so that the change only deletes. */
void text_change_omit_segment(struct text_change *c);
/* One write transaction, after whose failure the index is as before. A change that deletes more than TEXT_DELETES_MAX
 * rows takes several. Between them, and after a failure, the old segments may be missing or count as damaged. */
MUST_CHECK enum err text_index_commit(struct kv *index, const struct text_change *c);
void text_change_free(struct text_change *c); /* NULL is allowed */

/* An account in a replica: `prefix` is that of struct store. All keys of the index begin with the prefix, whose last
 * byte is 'S'. Keys of another form are left alone. */
struct text_owner {
    uint8_t prefix[STORE_PREFIX_BYTES];
    struct account_id account;
};

/* The first account after `after` of which the index has rows, by prefix and then account. Begin with zeros.
 * ERR_NOTFOUND at the end. */
MUST_CHECK enum err text_index_next(struct kv *index, const struct text_owner *after, struct text_owner *out);
/* Each deletes up to 4,000 rows. out_done: none is left. */
MUST_CHECK enum err text_index_drop_account(struct kv *index, const struct text_owner *owner, bool *out_done);
MUST_CHECK enum err text_index_drop_replica(struct kv *index, const uint8_t prefix[STORE_PREFIX_BYTES], bool *out_done);
