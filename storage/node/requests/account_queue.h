/* Requests that wait for a reader, and of which an account has one at a time, in the order of arrival. Accounts are
 * served round robin. Not thread-safe: the reader pool's lock. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/rpc/server.h"

struct account_queue {
    struct hmap accounts;
    struct list ready_accounts; /* accounts whose next request may begin */
};

void account_queue_init(struct account_queue *s);
/* Nothing waits any more. */
void account_queue_fini(struct account_queue *s);
/* ERR_NOMEM */
MUST_CHECK enum err account_queue_add(struct account_queue *s, struct rpc_request *r);
/* The next request of an account for which none runs; NULL: none. */
struct rpc_request *account_queue_take(struct account_queue *s);
/* The request that runs for the account has ended. */
void account_queue_done(struct account_queue *s, struct account_id a);
