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
    const struct u128 *copy_id; /* of a COPY in several steps; else NULL */
    bool staged;                /* The copies stay invisible until copy_commit_call. Needs FEATURE_ATOMIC_COPY. */
    bool continues;             /* it is not the first step */
    bool last;
    uint32_t uidnext; /* not 0, between accounts: ERR_STALE unless the folder has this UIDNEXT. Needs FEATURE_LEAVERS */
};

/* The result lies in the arena. Its MODSEQ is the destination's. Fails as OpCopy and OpMove do. Then nothing was copied
 * or moved, unless storage has fallen silent. */
MUST_CHECK enum err copy_call(struct backend *b, const struct copy_request *req, struct arena *arena,
                              const Pb__OpCopyResult **out);
/* Makes the copies of all staged steps visible at once. The result has all their UIDs, and is allocated in the arena.
 */
MUST_CHECK enum err copy_commit_call(struct backend *b, const struct copy_request *req, struct arena *arena,
                                     const Pb__OpCopyResult **out);
/* Cleans up after a staged COPY, whether or not it is committed, and even if a guest has lost its rights. If this call
 * fails, the destination's leader does the same work by itself. */
MUST_CHECK enum err copy_settle_call(struct backend *b, const struct copy_request *req);
