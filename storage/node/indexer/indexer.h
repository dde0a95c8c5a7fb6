/* Keeps the node's full-text index up to date, on a thread of its own (README.md). Nothing that happens to the index
 * stops the node or changes an answer: searches read what it does not cover. */
#pragma once

#include "storage/method/node_info.h"
#include "storage/node/indexer/index_host.h"
#include "storage/text/indexing/text_index.h"
#include "storage/text/text_query.h"

/* The index does not grow when less than this is free above the volume's watermark, and is deleted at half of it. The
 * free pages in the store's file count as free. */
#define INDEXER_MARGIN_BYTES ((uint64_t)64 << 20)
/* The index also needs this much for a segment: on the disk, or in its own free pages. */
#define INDEXER_SEGMENT_BYTES ((uint64_t)8 << 20)
#define INDEXER_RETRY_MS 10000               /* between two attempts to open the file */
#define INDEXER_NO_ROOM_MS (10 * 60 * 1000)  /* it does not try to grow for so long after it has lacked room */
#define INDEXER_SWEEP_MS (24u * 3600 * 1000) /* between sweeps, which erase deleted mail */

struct indexer;

/* The host is copied. Touches no file yet. */
MUST_CHECK enum err indexer_new(const struct index_host *host, struct indexer **out);
MUST_CHECK enum err indexer_start(struct indexer *x);
/* Waits for the step that is under way. Both allow NULL. */
void indexer_stop(struct indexer *x);
void indexer_free(struct indexer *x);
/* What the thread repeats; tests call it instead of indexer_start. Returns how many milliseconds it may sleep. */
uint64_t indexer_turn(struct indexer *x);

/* --- any thread; none of them blocks --- */

/* A log entry about the account is being applied. deleted_email is the number of an email that it deletes, or 0. With
 * account 0, it says that any account of the shard may lose mail. */
void indexer_account_changed(struct indexer *x, struct shard_id shard, struct account_id account,
                             uint64_t deleted_email);
/* Lends the index to a read, until indexer_use_end. That records what a search of the account has found. */
void indexer_use_begin(struct indexer *x, struct text_use *out);
void indexer_use_end(struct indexer *x, struct shard_id shard, struct account_id account, const struct text_use *use);
/* An operator wants the account checked and indexed now; with account 0, all of them. ERR_NOMEM. */
MUST_CHECK enum err indexer_build(struct indexer *x, struct shard_id shard, struct account_id account);
void indexer_info(struct indexer *x, struct node_index_info *out);
