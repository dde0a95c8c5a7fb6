/* The writes that wait for their dry runs, or have them. Those of an account go one at a time, in the order of arrival.
 * Its bulk writes have an order of their own, so that new mail does not wait for them. Not thread-safe. */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"

#define WRITE_QUEUE_BUCKETS 256

struct account_write {
    struct proposal proposal; /* first */
    struct account_id account;
    unsigned method;
    struct list in_bucket; /* the queue's */
    struct list in_ready;
};

struct write_queue {
    struct list buckets[WRITE_QUEUE_BUCKETS]; /* all writes, in the order of arrival */
    struct list ready;                        /* those that wait for no other, until they are taken */
};

void write_queue_init(struct write_queue *q);
/* Both return whether one more write can be taken. */
bool write_queue_add(struct write_queue *q, struct account_write *w);
bool write_queue_done(struct write_queue *q, struct account_write *taken);
/* NULL: none may begin. */
struct account_write *write_queue_take(struct write_queue *q);
