/* What the leader has to do by itself, found in a read snapshot: handoffs to deliver (ARCHITECTURE, section 6.6) and
 * whether a step of OpPurge or OpKeptDrop is due. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"
#include "proto/rpc/method.h"
#include "storage/apply/purge_steps.h"
#include "storage/mailbox/row.h"

struct handoff_due {
    uint64_t index; /* of the entry that made it; with `slot` its name */
    uint32_t slot;  /* storage/apply/handoff.h */
    struct shard_id to;
    uint64_t entry_ms;    /* when it was made */
    struct body_ref body; /* storage/mailbox/content.h passes it on */
    uint32_t recipients;
    enum method method; /* DELIVER or SEND. A SEND is tried until it succeeds: it turns refusals into notices itself */
    bool postponed;     /* it must not be delivered before entry_ms */
    bool held;          /* a postponed one must not be delivered at all */
    bool activated;     /* it was a pending delivery */
    bool older;         /* it was made below LEVEL_HANDOFF_RECEIPTS */
    bool restored;      /* it is from a backup */
};

/* Whether a handoff of the shard `from` has found full mailboxes, and waits for room in them. */
static inline bool handoff_due_waits(const struct handoff_due *due, struct shard_id from)
{
    return due->to.v == from.v && !due->postponed && !due->activated;
}

/* The first handoff after (index, slot); (0, 0) begins. op gets the packed request for the target shard (its body's
 * staged_index is 0: attach the body, or stage it there, set the index and clear PACKED_BODY). ERR_NOTFOUND: none.
 * handoff_driver.h completes the request. When it is delivered or finally refused, propose what
 * housekeeping_handoff_done gives. */
MUST_CHECK enum err housekeeping_handoff_next(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint32_t slot,
                                              struct handoff_due *out, struct buf *op);
/* Sets only the name of that handoff. */
MUST_CHECK enum err housekeeping_handoff_find(const struct store *s, uint64_t index, uint32_t slot,
                                              struct handoff_due *out);
/* Appends the packed OpHandoffDone for a handoff whose target has answered so. */
MUST_CHECK enum err housekeeping_handoff_done(const struct handoff_due *due, enum err status, struct slice result,
                                              struct buf *out);
/* The request id that every attempt of a handoff must carry: backups and the dedupe records of older
 * handoffs go by it. `from` is the shard that holds it. */
struct u128 housekeeping_handoff_id(struct shard_id from, uint64_t index, uint32_t slot);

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

/* What a shard keeps of expunged messages (storage/apply/lazy_expunge.h). Propose OpKeptDrop with a time after the
 * oldest while that is due. */
struct housekeeping_kept {
    uint64_t messages;
    uint64_t bytes;
    uint64_t oldest_ms; /* of those and of the removed accounts that it keeps; UINT64_MAX: there is none */
};

MUST_CHECK enum err housekeeping_kept_get(struct kv_txn *t, const uint8_t prefix[5], struct housekeeping_kept *out);
