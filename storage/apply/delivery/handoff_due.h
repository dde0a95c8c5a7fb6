/* The handoffs that a shard holds (handoff.h), read one after the other, and the names by which their targets know
 * them. */
#pragma once

#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/row.h"

struct handoff_due {
    uint64_t index; /* of the entry that made it; with `slot` its name */
    uint32_t slot;  /* storage/apply/delivery/handoff.h */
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
 * storage/driver/handoff_driver.h completes the request, and ends the handoff. */
MUST_CHECK enum err handoff_due_next(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint32_t slot,
                                     struct handoff_due *out, struct buf *op);
/* Sets only the name of that handoff. */
MUST_CHECK enum err handoff_due_find(const struct store *s, uint64_t index, uint32_t slot, struct handoff_due *out);
/* The request id that every attempt of a handoff must carry: backups and the dedupe records of older
 * handoffs go by it. `from` is the shard that holds it. */
struct u128 handoff_request_id(struct shard_id from, uint64_t index, uint32_t slot);
/* How the target knows the handoff (handoff_receipt.h). Its last_end is 0. */
Pb__HandoffAttempt handoff_due_attempt(struct shard_id from, const struct handoff_due *due);
