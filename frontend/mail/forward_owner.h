/* The owners of private forwards. A forward is private if a mailbox on the way keeps a copy. Its failures are reported
 * to its owner, because a report to the sender would reveal its target. */
#pragma once

#include "frontend/mail/submit_rcpt.h"

/* Returns the user whose private forward leads to `t`, a local target of `answer`. Returns all zero if the address also
 * reaches the mailbox without a private forward. */
struct submit_owner forward_owner_of_mailbox(const Pb__ReadResolveResult *answer, const Pb__ResolvedTarget *t);

/* What the trace records of a forward (TraceEvent.forward_account and forward_named). */
struct forward_trace {
    uint64_t account; /* 0: no other user's forward leads to the target. */
    bool named;
};

/* Returns the user whose forward leads to `t`, a target of `answer`. Of several, it prefers one who names the target.
 */
struct forward_trace forward_trace_of(const Pb__ReadResolveResult *answer, const Pb__ResolvedTarget *t);

/* Returns the owner of a queued parcel's recipients, or all zero if they are not private. */
struct submit_owner forward_owner_of_parcel(const Pb__QueueParcel *parcel);

/* Finds the owner's present address, and allocates it in the arena. Blocks the fiber. ERR_NOTFOUND: the user was
 * removed. Also fails as backend_call does. */
MUST_CHECK enum err forward_owner_find_address(struct backend *b, struct submit_owner owner, struct arena *arena,
                                               const char **out);
