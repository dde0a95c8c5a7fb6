/* Handoffs (ARCHITECTURE, section 6.6): the copies that a delivery still has to pass to another shard. One long value a
 * target shard: a fixed head, then the packed OpDeliver or OpSend to send there, whose body the leader reads from
 * (index, ordinal) and sends along or stages there. A handoff holds a reference to the body. One to the shard itself
 * waits for room in full mailboxes. */
#pragma once

#include "proto/schema/queue.pb-c.h"
#include "storage/apply/context/op.h"

/* How long a copy waits for room in a full mailbox. */
#define HANDOFF_ROOM_WAIT_MS (24 * 3600 * UINT64_C(1000))

#define HANDOFF_SEND 1u      /* the operation is an OpSend */
#define HANDOFF_POSTPONED 2u /* entry_ms is the message's release: it is not delivered before */
#define HANDOFF_BLOB 4u      /* the body is one, as PACKED_BODY of the operation says too */
#define HANDOFF_ACTIVATED 8u /* it was a pending delivery (pending.h) */
#define HANDOFF_RECEIPT 16u  /* made at LEVEL_HANDOFF_RECEIPTS: no try is without a receipt (handoff_receipt.h) */
#define HANDOFF_RESTORED 32u /* it is from a backup, whose target may have been saved before the account arrived */
#define HANDOFF_HELD 64u /* a postponed one waits for an operator; an OpSend's first mail has the reason as `hold` */

/* A handoff's name is the index of its entry and a slot. The slot is the target shard. One entry may activate several
 * pending deliveries for a shard, so their slots have a number from 1 on above these bits. */
#define HANDOFF_SHARD_BITS 16
#define HANDOFF_SHARD_MAX ((1u << HANDOFF_SHARD_BITS) - 1)

struct handoff_head {
    uint64_t entry_ms;
    uint64_t body_index;
    uint32_t body_ordinal;
    uint32_t body_bytes;
    uint32_t recipients;
    uint32_t flags;
};

void handoff_key(struct key *k, const struct store *s, uint64_t index, uint32_t slot);
/* The key of a pending delivery's row, which has the value of a handoff. */
void handoff_pending_key(struct key *k, const struct store *s, uint64_t index, struct shard_id to);
/* Takes the body's reference. */
MUST_CHECK enum err handoff_put(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Handoff *h,
                                struct op_mail *mail);
/* The same as a row of a pending delivery. */
MUST_CHECK enum err handoff_put_pending(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Handoff *h,
                                        struct op_mail *mail);
/* The same for an OpSend, whose body, record and wait are set here. release_ms 0: at once. */
MUST_CHECK enum err handoff_put_send(struct op_context *ox, Pb__OpSend op, struct shard_id to, uint64_t release_ms,
                                     struct op_mail *mail);
/* Writes the row as it is. An older value has to be deleted first. */
MUST_CHECK enum err handoff_write(const struct store *s, const struct key *k, const struct handoff_head *head,
                                  const ProtobufCMessage *op);
MUST_CHECK enum err handoff_decode(struct slice value, struct handoff_head *out, struct slice *out_op);
struct body_ref handoff_body(const struct handoff_head *head);
/* The body that a row names, if it is the first of a handoff or a pending delivery. key: behind the state's prefix. */
bool handoff_row_body(struct slice key, struct slice value, struct body_ref *out);
