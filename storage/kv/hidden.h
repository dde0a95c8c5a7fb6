/* Hidden commits: those that LMDB has only in the writer's open transaction (lmdb_txn.c). Their changes are kept here
 * too, as the log's records have them. A reader that needs them lays them over its snapshot of LMDB (overlay.h).
 *
 * The writer only appends. Readers sort what is new, so that commits which nobody reads cost no index. */
#pragma once

#include <pthread.h>

#include "proto/base/kv.h"

struct hidden_log;

struct hidden {
    /* the writer's */
    uint64_t commits;
    size_t changes_n;
    struct hidden_log *log;   /* of these commits */
    struct hidden_log *spare; /* of those before the last publish, which readers may still have */

    pthread_mutex_t mutex;
    struct hidden_log *shown; /* under it: `log`, once that has a commit */
};

void hidden_init(struct hidden *h);
/* No reader is left. */
void hidden_fini(struct hidden *h);

/* --- the writer --- */

/* Copies the changes of the next commit, and shows them to nobody. `state` is the number of LMDB's last transaction.
 * False: there is no room or memory, and the commit has to be published. */
MUST_CHECK bool hidden_prepare(struct hidden *h, uint64_t state, struct slice payload, size_t changes_n);
/* The commit that was prepared last is made. */
void hidden_commit(struct hidden *h);
/* The payloads of all hidden commits, one behind the other. */
struct slice hidden_payloads(const struct hidden *h);
/* LMDB has committed them. */
void hidden_clear(struct hidden *h);

/* --- any thread --- */

struct hidden_snapshots {
    struct kv *kv;
    /* A read transaction of LMDB, and its number. */
    enum err (*begin)(struct kv *kv, struct kv_txn **out, uint64_t *out_state);
};
/* A read transaction with all commits that were made before the call. Errors of `begin`, ERR_NOMEM. */
MUST_CHECK enum err hidden_begin(struct hidden *h, const struct hidden_snapshots *of, struct kv_txn **out);
