/* Whether a forward or a user's rule asks for mail that an MX frontend would queue. The directory and the user's shard
 * know that, wherever they are led. */
#pragma once

#include "storage/mailbox/grant.h"
#include "storage/node/cluster/cluster.h"

/* What a granted mail counts against. */
struct mx_charge {
    const char *name; /* a user or a domain, as stored. NULL: the directory names the recipients, and each counts */
};

/* Blocks until deadline_ms at the latest. The charge lies in the arena. ERR_STALE: nothing asks for the mail, or not
 * any more. ERR_UNAVAILABLE: a shard could not be asked. */
MUST_CHECK enum err mx_rules_check(const struct cluster *c, const struct grant_mail *m, uint64_t deadline_ms,
                                   struct arena *arena, struct mx_charge *out);
