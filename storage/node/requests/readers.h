/* The reader threads: they answer read methods, and check writes that need a look at the state, over short snapshots of
 * the store. What they share (POP3's locks, logins, sessions and counts of frontends) is theirs alone. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/requests/facts.h"
#include "storage/node/requests/propose.h"

struct readers;

/* The facts are copied; their `holds` are the readers' own. */
MUST_CHECK enum err readers_open(const struct facts *own, struct proposer *p, uint32_t threads, struct readers **out);
/* Answers what waits, and ends the threads. */
void readers_close(struct readers *r);
/* Any thread. Answers ERR_OVERLOAD when the queue is full. */
void readers_submit(struct readers *r, struct rpc_request *request);
