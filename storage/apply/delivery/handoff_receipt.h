/* Receipts of handoffs (deploy/docs/adr/0022). The shard that takes a handoff keeps its answer under the handoff's
 * name, until the source says that the handoff has ended. No clock takes part. The rows lie in SHARD_RECEIPTS:
 *
 *   (nothing)                           le64 this shard's last end: the latest entry that deleted a handoff
 *   source(4)                           le64 the fence: the source's last end at the latest release
 *   source(4) index(8) slot(4), long    a receipt: status and result, as in a dedupe record
 *   0(4)                                le64 the latest entry that took a handoff and made one for another shard */
#pragma once

#include "storage/apply/context/op.h"

#define HANDOFF_NAME_BYTES 12  /* be64 index, be32 slot */
#define HANDOFF_NAMES_MAX 1000 /* of one question or release */

static inline bool handoff_names_are_valid(struct slice names)
{
    return names.n % HANDOFF_NAME_BYTES == 0 && names.n / HANDOFF_NAME_BYTES <= HANDOFF_NAMES_MAX;
}

/* --- the source --- */

/* 0: no handoff has ended since the cluster has receipts. */
MUST_CHECK enum err handoff_last_end_get(const struct store *s, uint64_t *out);
/* Deletes the handoff with this key and its reference to the body, and makes the entry the last end. */
MUST_CHECK enum err handoff_row_delete(struct op_context *ox, const struct key *k, struct body_ref body);
/* For a restore that drops the handoff of this entry: its target can then release the receipt. */
MUST_CHECK enum err handoff_last_end_raise(const struct store *s, uint64_t index);

/* --- the target --- */

/* What an OpDeliver or OpSend says of the handoff that it delivers. NULL: the request gets no receipt. */
const Pb__HandoffAttempt *handoff_attempt_of(const struct entry_head *head, const ProtobufCMessage *req);
/* For the answer's `taken_at`. 0: the request is no attempt. */
uint64_t handoff_taken_at(const struct op_context *ox, const ProtobufCMessage *req);
/* Appends the answer that the handoff has got. For an older handoff a dedupe record of any age counts too. */
MUST_CHECK enum err handoff_receipt_find(const struct store *s, const Pb__HandoffAttempt *a, struct buf *answer,
                                         bool *out_found);
/* For an attempt without a receipt. ERR_UNAVAILABLE: it was made before a release, which may have been its own.
 * ERR_INVAL. */
MUST_CHECK enum err handoff_receipt_admit(const struct store *s, const Pb__HandoffAttempt *a);
MUST_CHECK enum err handoff_receipt_put(const struct store *s, const Pb__HandoffAttempt *a, struct slice answer);
/* Deletes the receipts of these names, and raises the source's fence. */
MUST_CHECK enum err handoff_receipts_release(const struct store *s, struct shard_id from, struct slice names,
                                             uint64_t last_end);
/* For backups: the latest entry that has passed a handoff on. 0: none has since the cluster has receipts. */
MUST_CHECK enum err handoff_last_passed_on_get(const struct store *s, uint64_t *out);
/* After the commit of an attempt. */
MUST_CHECK enum err handoff_last_passed_on_put(struct op_context *ox);
/* For a restore: a source may be back before its fence, and no attempt of the saved cluster can arrive. */
MUST_CHECK enum err handoff_fences_drop(const struct store *s);

/* A place among the receipts. All zero is before the first. */
struct handoff_receipt_place {
    struct shard_id from;
    uint64_t index;
    uint32_t slot;
};

/* Appends the names of the next receipts, all of one source and HANDOFF_NAMES_MAX at most, and moves to the last of
 * them. ERR_NOTFOUND: there are no more. */
MUST_CHECK enum err handoff_receipts_next(const struct store *s, struct handoff_receipt_place *io, struct buf *names);
/* key: behind the state's prefix. False: it is not the first piece of a receipt. */
bool handoff_receipt_key_decode(struct slice key, struct handoff_receipt_place *out);
/* rest: the key behind the table. */
bool handoff_receipt_row_is_valid(struct slice rest, struct slice value);
