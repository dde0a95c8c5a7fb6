/* This module runs the reader threads. They answer read requests from short-lived snapshots of the store, and check
 * the writes that must be validated before they are proposed. The module also owns the in-memory tables that read
 * methods use, such as cached logins, sessions, the search cache and paused searches.
 *
 * Guarantees: The chunks of an account's upload are checked in order of arrival. An account runs one search at a
 * time, and searches never occupy all threads of a pool that has several. The module does not confirm leadership
 * with other nodes, so linearizable reads must go through linear.h.
 *
 * Threads: Any thread may submit a request without blocking. The pb-reader threads share one queue of at most 8,192
 * requests, and block on disk reads. A request that needs an archived attachment waits without occupying a thread.
 *
 * Failures: The module replies with every error itself: ERR_OVERLOAD if the queue is full, ERR_TIMEOUT if the
 * deadline passed in the queue, and ERR_NOT_LEADER if leadership was lost and the request is not forwarded. The
 * in-memory tables are lost at a restart. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/requests/facts.h"
#include "storage/node/requests/propose.h"

struct readers;

/* Starts `threads` reader threads. The structure `own` is copied. In the copy, the log_pins pointer is replaced with
 * a pointer to a struct log_pins that the reader threads own. */
MUST_CHECK enum err readers_open(const struct facts *own, struct proposer *p, uint32_t threads, struct readers **out);
/* Processes the requests that are still queued, joins the threads, and frees `r`, which may be NULL. */
void readers_close(struct readers *r);
/* Takes ownership of the request, and queues it for a reader thread. Replies with ERR_OVERLOAD if the queue is full.
 * Any thread may call it. */
void readers_submit(struct readers *r, struct rpc_request *request);
