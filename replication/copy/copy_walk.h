/* Iterates in key order over the rows that a replica copy (copy.h) includes: mail bodies, the rows that list the
 * pieces of large bodies, the rows that mark bodies as dead (no longer referenced), and the state. The receiver
 * writes its own log, terms, configurations and meta row.
 *
 * Guarantees: Bodies of entries after `bodies_upto` are skipped. A dead body, which the source keeps only for its
 * log, appears as a single row with `dead` set, and the caller must not send that row.
 *
 * Threads: A walk belongs to the thread of its transaction, and takes no locks.
 *
 * Failures: Errors of the store, including ERR_CORRUPT, are passed on. At the end of the rows, the functions return
 * OK and set at.more to false. */
#pragma once

#include "replication/log/rows.h"

struct copy_walk {
    struct replica_rows at; /* The current row. The caller sets at.c and at.replica before the first seek. */
    struct kv_txn *t;       /* The transaction of the cursor. The caller sets it. */
    /* The walk skips the mail bodies of log entries after this index. The caller sets it. */
    uint64_t bodies_upto;
    /* True if the current row belongs to a mail body that nothing references any more, and so must not be sent. The
     * next step skips the rest of that body. */
    bool dead;
    uint64_t index; /* Entry index of the mail body that was examined last. */
};

MUST_CHECK enum err copy_walk_seek(struct copy_walk *w, struct slice from);
MUST_CHECK enum err copy_walk_next(struct copy_walk *w);
/* Sets `out` to the key, without a replica number, at which the mail bodies of log entries `index` and higher begin. */
void copy_walk_bodies_from(uint64_t index, struct key_rest *out);
