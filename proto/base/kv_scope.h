/* Transactions and cursors of a store that end with their scope (proto/base/scope.h). Declare the transaction before
 * its cursors, which must be closed first:
 *
 *     SCOPED_TXN(t);
 *     TRY(kv_begin(kv, true, &t));
 *     TRY(kv_put(t, key, value));
 *     return kv_commit(kv_txn_take(&t));
 *
 * A transaction that is still in its variable when the scope ends is aborted. */
#pragma once

#include "proto/base/kv.h"
#include "proto/base/scope.h"

#define SCOPED_TXN(t) SCOPED(kv_txn_leave) struct kv_txn *t = NULL
#define SCOPED_CURSOR(c) SCOPED(kv_cursor_leave) struct kv_cursor *c = NULL

/* Takes the transaction out of its variable, to commit it. */
static inline struct kv_txn *kv_txn_take(struct kv_txn **t)
{
    struct kv_txn *taken = *t;
    *t = NULL;
    return taken;
}

static inline void kv_txn_leave(struct kv_txn **t)
{
    if (*t != NULL) {
        kv_abort(*t);
    }
}

static inline void kv_cursor_leave(struct kv_cursor **c)
{
    if (*c != NULL) {
        kv_cursor_close(*c);
    }
}
