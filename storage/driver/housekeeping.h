/* Whether the leader has to propose a step of OpPurge or OpKeptDrop, found in a read snapshot. */
#pragma once

#include "proto/base/kv.h"
#include "storage/apply/purge_steps.h"
#include "storage/mailbox/row.h"

struct housekeeping {
    uint64_t next_account; /* where the walk over accounts for old dedupe records goes on; start with 0 */
    uint64_t accounts;     /* that it has looked at */
};

struct housekeeping_purge {
    bool due;
    Pb__OpPurge op; /* points into `idle` */
    uint64_t idle[PURGE_IDLE_MAX];
};

/* Looks for work in bounded time (a few thousand rows). If a step is due, propose out->op with a fresh request id, then
 * ask again. When nothing is due call again after some seconds: the walk over accounts goes on. level: the cluster's.
 */
MUST_CHECK enum err housekeeping_purge_due(struct kv_txn *t, const uint8_t prefix[5], uint64_t wall_ms, uint8_t level,
                                           struct housekeeping *h, struct housekeeping_purge *out);

/* What a shard keeps of expunged messages (storage/apply/account/lazy_expunge.h). Propose OpKeptDrop with a time after
 * the oldest while that is due. */
struct housekeeping_kept {
    uint64_t messages;
    uint64_t bytes;
    uint64_t oldest_ms; /* of those and of the removed accounts that it keeps; UINT64_MAX: there is none */
};

MUST_CHECK enum err housekeeping_kept_get(struct kv_txn *t, const uint8_t prefix[5], struct housekeeping_kept *out);
