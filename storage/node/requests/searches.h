/* SEARCH requests that wait for a reader. A search reads for up to half a second, so an account has one at a time, and
 * accounts are served round robin. Not thread-safe: the reader pool's lock. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/rpc/server.h"

struct searches {
    struct hmap accounts;
    struct list ready_accounts; /* accounts whose next search may begin */
};

void searches_init(struct searches *s);
/* Nothing waits any more. */
void searches_fini(struct searches *s);
/* ERR_NOMEM */
MUST_CHECK enum err searches_add(struct searches *s, struct rpc_request *r);
/* The next request of an account for which no search runs; NULL: none. */
struct rpc_request *searches_take(struct searches *s);
/* The search that runs for the account has ended. */
void searches_done(struct searches *s, struct account_id a);
