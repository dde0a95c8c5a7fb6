/* This module checks whether a forward, a mailing list, a relayed domain, a journal or a user's rule justifies a
 * message that an MX frontend wants to queue. It reads the directory and the user's shard, either locally or from their
 * leaders.
 *
 * Guarantees: The check only reads. It does not parse Sieve, so a script justifies a message if its text contains
 * the name of a command that could send it.
 *
 * Threads: The check blocks on RPC calls to other nodes, so it runs on the threads of mx_mail.h. It keeps no state.
 *
 * Failures: If a shard cannot be read, the check fails with ERR_UNAVAILABLE, and the mail must not be queued. */
#pragma once

#include "storage/mailbox/grant.h"
#include "storage/node/cluster/cluster.h"

/* Identifies the rate limit against which an accepted message is counted. */
struct mx_charge {
    /* The stored name of the user or domain against whose rate limit the message counts. NULL means that the
     * message's recipients are configured in the directory shard, and that each recipient is counted separately. */
    const char *name;
    bool exempt; /* No limit applies, because the message is a journal copy, and one target gets all of those. */
};

/* Checks that a configured forward or a user's rule justifies sending the message `m`, which an MX frontend wants to
 * queue. Sets *out to the rate limit against which the message counts, allocating from `arena`. Blocks until
 * deadline_ms at the latest. Returns ERR_STALE if nothing justifies the message, for example because the rule was
 * removed, and ERR_UNAVAILABLE if a shard could not be read. */
MUST_CHECK enum err mx_rules_check(const struct cluster *c, const struct grant_mail *m, uint64_t deadline_ms,
                                   struct arena *arena, struct mx_charge *out);
