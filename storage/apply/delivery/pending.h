/* Pending deliveries: what a delivery brings along with another body, such as a vacation reply. Such a delivery is
 * committed first, by an OpDeliver with `pending`, as inactive handoffs in a table of their own. The entry of the main
 * delivery activates it: the rows become handoffs of that entry. So it is delivered if, and only if, the recipient has
 * taken the main message. */
#pragma once

#include "storage/apply/context/op.h"

/* The id by which the pending delivery of this entry is activated. It names the shard too: a request that has followed
 * an account to another shard must not activate a pending delivery of somebody else there. */
uint64_t pending_id_make(struct shard_id shard, uint64_t index);

/* Checks the pending deliveries that a request's recipients name, those of its handoffs too. ERR_EXPIRED: one is not
 * here. ERR_LIMIT. */
MUST_CHECK enum err pending_check(struct op_context *ox, const Pb__OpDeliver *req);

struct pending_activation {
    struct op_context *ox;
    uint64_t release_ms; /* 0: at once */
    uint32_t activated;  /* pending deliveries so far */
};

/* Activates the pending deliveries that these recipients name, unless the entry has activated them already. For
 * commit. */
MUST_CHECK enum err pending_activate_all(struct pending_activation *w, Pb__Recipient *const *recipients, size_t n);

/* Whether the oldest pending delivery has waited for OUTCOME_PENDING_LIFETIME_MS. */
MUST_CHECK enum err pending_expiry_due(const struct store *s, uint64_t now_ms, bool *out);
/* Drops some such pending deliveries, each as a whole. For commit. */
MUST_CHECK enum err pending_expire(struct op_context *ox);
