/* This module keeps the node's full-text index up to date in the background (README.md). It indexes new mail,
 * removes the words of deleted mail in a daily sweep, and slows down while the node is busy.
 *
 * Guarantees: The state of the index never changes a search result, because searches read any mail that the index
 * does not cover. The index is deleted when mail needs its disk space.
 *
 * Threads: The pb-indexer thread does all the indexing. Other threads only queue jobs or borrow the index, and never
 * wait for indexing.
 *
 * Failures: No failure of the index stops the node. A damaged index is deleted and rebuilt, and a failed job is
 * retried by the next daily sweep at the latest. Queued jobs are lost at a restart, so the indexer then scans all
 * shards for outstanding work. */
#pragma once

#include "storage/method/node_info.h"
#include "storage/node/indexer/index_host.h"
#include "storage/text/indexing/text_index.h"
#include "storage/text/text_query.h"

/* The index stops growing when the node's free space exceeds its reserve (index_host.reserve_bytes) by less than
 * this margin. The index is deleted when less than half of the margin is left. Free pages in the store's file count
 * as free space. */
#define INDEXER_MARGIN_BYTES ((uint64_t)64 << 20)
/* The full-text index may grow only if this much space is available for a new index segment, on the disk or in the
 * index file's free pages. */
#define INDEXER_SEGMENT_BYTES ((uint64_t)8 << 20)
#define INDEXER_RETRY_MS 10000 /* Interval between attempts to open the index file. */
/* How long the indexer waits before it tries to grow the index again after it has run out of space. */
#define INDEXER_NO_ROOM_MS (10 * 60 * 1000)
/* Interval between the sweeps that erase the words of deleted mail from the index. */
#define INDEXER_SWEEP_MS (24u * 3600 * 1000)

struct indexer;

/* Creates the indexer without opening any file or starting its thread. `host` is copied. */
MUST_CHECK enum err indexer_new(const struct index_host *host, struct indexer **out);
MUST_CHECK enum err indexer_start(struct indexer *x);
/* Stops the indexer thread, and waits for its current step to finish. `x` may be NULL, here and in indexer_free. */
void indexer_stop(struct indexer *x);
void indexer_free(struct indexer *x);
/* Runs one iteration of the indexer thread's loop, and returns the number of milliseconds to sleep before the next
 * one. Tests call it directly instead of indexer_start. */
uint64_t indexer_turn(struct indexer *x);

/* --- Any thread may call the following functions, and none of them blocks. --- */

/* Notifies the indexer that a log entry which affects `account` is being applied. deleted_email is the number of an
 * email that the entry deletes, or 0. If `account` is 0 and deleted_email is not, the entry may delete mail from any
 * account in the shard. */
void indexer_account_changed(struct indexer *x, struct shard_id shard, struct account_id account,
                             uint64_t deleted_email);
/* Lends the index to a read request until indexer_use_end is called. out->index is NULL if there is no index now. */
void indexer_use_begin(struct indexer *x, struct text_use *out);
/* Releases the index that indexer_use_begin lent to a search. Queues an urgent indexing job for the account if the
 * search found much unindexed mail or a damaged index segment. */
void indexer_use_end(struct indexer *x, struct shard_id shard, struct account_id account, const struct text_use *use);
/* Queues an operator's request to verify and complete the index of `account`, or of all accounts on the node if
 * `account` is 0. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err indexer_build(struct indexer *x, struct shard_id shard, struct account_id account);
void indexer_info(struct indexer *x, struct node_index_info *out);
