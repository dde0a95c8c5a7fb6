/* One step of a COPY or MOVE, within an account or between two. Between two it is a cross copy (deploy/docs/adr/0018):
 * the source's leader carries it out, also if this process dies, and the caller only waits. */
#pragma once

#include "frontend/backend/backend.h"

struct copy_request {
    struct account_ref *from;
    struct mailbox_id mailbox;
    ProtobufCBinaryData uids; /* up to OP_UIDS_MAX */
    struct account_ref *to;
    const char *folder;
    bool move;
    const struct u128 *copy_id; /* of a COPY in several steps, which ends with the `last` one; else NULL */
    bool continues;             /* it is not the first step */
    bool last;
    uint32_t uidnext; /* not 0, between accounts: ERR_STALE unless the folder has this UIDNEXT. Needs FEATURE_LEAVERS */
};

/* The result lies in the arena. Its MODSEQ is the destination's. Fails as OpCopy and OpMove do. Then nothing was copied
 * or moved, unless storage has fallen silent. */
MUST_CHECK enum err copy_call(struct backend *b, const struct copy_request *req, struct arena *arena,
                              const Pb__OpCopyResult **out);
/* Removes the last OP_UIDS_MAX copies that the steps have made, whatever has become of a guest's rights. The result's
 * `to_mailbox` is 0 when none was left. req->uids covers the originals: within an account the call fails with ERR_STALE
 * if one of them was expunged or marked \Deleted since it was copied. */
MUST_CHECK enum err copy_undo_call(struct backend *b, const struct copy_request *req, struct arena *arena,
                                   const Pb__OpCopyResult **out);
