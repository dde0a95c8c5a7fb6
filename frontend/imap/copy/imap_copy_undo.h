/* Undoes a COPY in steps that has failed (RFC 9051, 6.4.7). Other sessions have seen its copies, and may rely on them.
 * So the copies stay if one of the originals was expunged or marked \Deleted meanwhile. They also stay if it is unknown
 * what became of the failed step, which storage could still carry out after the undo. */
#pragma once

#include "frontend/imap/copy/imap_copy.h"

struct imap_failed_copy {
    struct copy_request req;
    const struct imap_copied *copied; /* by the steps that have succeeded */
    uint64_t source_modseq;           /* the source's HIGHESTMODSEQ before the first step */
    enum err error;                   /* of the step that has failed */
};

/* OK: the destination has none of the copies, and gets none later. ERR_STALE: it has some, because of an original.
 * After other errors it may have some. */
MUST_CHECK enum err imap_copy_undo(struct imap_session *s, const struct imap_failed_copy *c);
