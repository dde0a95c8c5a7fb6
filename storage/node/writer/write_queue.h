/* This module orders the writes that are waiting for, or undergoing, a prefetch dry run (prefetcher.h).
 *
 * Guarantees: The writes of one account in one shard are released one at a time, in order of arrival. An account's
 * bulk writes (STORE, EXPUNGE, COPY, MOVE, MAILBOX_DELETE and PURGE) form a separate sequence, so that new mail does
 * not wait behind them.
 *
 * Threads: The queue is not thread-safe. The prefetcher protects it with its pool's lock.
 *
 * Failures: No function can fail, because the queue allocates no memory. */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"

#define WRITE_QUEUE_BUCKETS 256

struct account_write {
    struct proposal proposal; /* The proposal must be the first member of the structure. */
    struct account_id account;
    unsigned method;
    struct list in_bucket; /* This list node and in_ready are private to the queue. */
    struct list in_ready;
};

struct write_queue {
    /* All queued writes, hashed by account and shard. Each list is in order of arrival. */
    struct list buckets[WRITE_QUEUE_BUCKETS];
    struct list ready; /* The writes that wait for no earlier write and have not been taken yet. */
};

void write_queue_init(struct write_queue *q);
/* Adds the write to the queue. Returns true if it waits for no earlier write, so that write_queue_take can return it
 * at once. */
bool write_queue_add(struct write_queue *q, struct account_write *w);
/* Removes a write that write_queue_take returned. Returns true if a later write of its account can now be taken. */
bool write_queue_done(struct write_queue *q, struct account_write *taken);
/* Returns the next write that may begin, or NULL if there is none. Later writes of its account wait until
 * write_queue_done is called for it. */
struct account_write *write_queue_take(struct write_queue *q);
