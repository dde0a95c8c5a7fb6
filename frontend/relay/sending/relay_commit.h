/* Commits results and lease renewals to storage. Each shard has one call under way, and what gathers meanwhile goes
 * into the next. A result is sent again until storage gives a receipt for it. */
#pragma once

#include "frontend/relay/client/relay_session.h"
#include "frontend/relay/state/relay_parcel.h"

MUST_CHECK enum err relay_shard_get(struct relay *r, uint32_t id, struct relay_shard **out);
void relay_shards_free(struct relay *r);
/* Whether the last call to the shard had no answer. */
bool relay_shard_fails(const struct relay_shard *s);

/* Commits p->result, and frees the parcel after that. */
void relay_commit_result(struct relay_parcel *p);
/* Sends the renewal that is due, or the result that storage has put off. */
void relay_commit_tick(struct relay_parcel *p);
/* Waits until the rules of queue_lease.h allow the final dot. False: the session is cancelled. */
bool relay_commit_await_dot(struct relay_parcel *p, struct relay_session *session);
/* The job of the counting pool: counts a parcel's failed recipients against the sending limits, and frees it. */
void relay_commit_count_failed(struct list *job);
