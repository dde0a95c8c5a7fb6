/* This module queues requests that wait for a reader thread and must run one at a time per account, such as searches
 * and the chunks of an upload.
 *
 * Guarantees: An account's requests are returned in order of arrival, and only after its previous request has ended.
 * Accounts are served round robin.
 *
 * Threads: The queue is not thread-safe. The reader pool protects it with its lock.
 *
 * Failures: Only account_queue_add can fail. The caller must then reply to the request itself. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/rpc/server.h"

struct account_queue {
    struct hmap accounts;
    struct list ready_accounts; /* The accounts whose next request may begin. */
};

void account_queue_init(struct account_queue *s);
/* Frees the queue's memory. No request may be waiting or running. */
void account_queue_fini(struct account_queue *s);
/* Appends the request to the queue of the account r->head.account. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err account_queue_add(struct account_queue *s, struct rpc_request *r);
/* Removes and returns the next request of an account that has no request running, or returns NULL if there is none.
 * Call account_queue_done when the request has ended. */
struct rpc_request *account_queue_take(struct account_queue *s);
/* Records that the running request of account `a` has ended, so that its next request can be taken. */
void account_queue_done(struct account_queue *s, struct account_id a);
