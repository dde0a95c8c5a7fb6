/* Restores backed-up groups into a store on which no volume runs. The caller first passes the rows of a full backup
 * (copy.h), and then the later entries (saved.h), which the state machine applies just as it did originally.
 * Configuration entries have no effect. Each restored group has this node as its sole voter. The module can also
 * take over a replica that is already in the store, when the group's other servers are permanently lost
 * (restore_adopt).
 *
 * A restored group has lost whatever followed its last entry, but others may remember it: other shards have records
 * of the mail that the group passed to them, and clients have the group's answers. So the group continues with an
 * empty log, from an index that the original group never reached (restore_end).
 *
 * Guarantees: Changes are committed every few MiB. A replica from restore_begin is marked as garbage until
 * restore_end, so an unfinished restore shows no replica. Taking over a replica may be interrupted at any moment and
 * started again.
 *
 * Threads: One thread uses a struct restore, and blocks on the disk.
 *
 * Failures: ERR_CORRUPT means that rows or entries are invalid, or that entries are missing. ERR_FULL, ERR_NOMEM and
 * other errors of the store are passed on. After an error, the caller must call restore_free, and must not use a
 * partly restored store. */
#pragma once

#include "proto/base/kv.h"
#include "replication/group/group.h"
#include "replication/log/saved.h"

struct restore;

struct restore_config {
    struct kv *kv; /* The store. The caller owns it, and must keep it open until restore_free. */
    struct shard_id shard;
    struct node_id node; /* The node that will own the restored replica. */
};

/* Begins to restore the replica of cfg->shard. `fsm` is copied, and the caller must make it use the key prefix from
 * restore_prefix. Returns ERR_EXISTS if the store already has a replica of that shard. */
MUST_CHECK enum err restore_begin(const struct restore_config *cfg, const struct repl_fsm *fsm, struct restore **out);
/* Begins to take over the store's existing replica of cfg->shard, whose state is complete up to its applied index.
 * Returns ERR_NOTFOUND if the store has no replica of that shard, or only an empty one. */
MUST_CHECK enum err restore_adopt(const struct restore_config *cfg, const struct repl_fsm *fsm, struct restore **out);
/* Applies all remaining entries in the log of a replica that restore_adopt took over, committed or not. No server is
 * left to say which were committed, and some may have been acknowledged. Afterwards the log is empty, and this node
 * is the group's only server. Adds the number of applied entries to *io_entries. */
MUST_CHECK enum err restore_own_log(struct restore *r, uint64_t *io_entries);
/* Applies the remaining log entries like restore_own_log, but does not commit the store's transaction. restore_free
 * discards the changes. */
MUST_CHECK enum err restore_own_log_peek(struct restore *r);
/* Returns the last index and term in the log of the replica that restore_adopt took over. Among a group's replicas,
 * the one with the highest term, and then the highest index, has the most complete log. */
struct repl_position restore_own_log_end(const struct restore *r);
void restore_prefix(const struct restore *r, uint8_t out[5]);
/* Writes the next `rows` of the full backup, and sets *out_n to their number. Rows must be passed in the order in
 * which they were sent. */
MUST_CHECK enum err restore_rows(struct restore *r, struct slice rows, uint64_t *out_n);
/* Validates encoded `rows` without writing them, and sets *out_n to their number. Returns ERR_CORRUPT if they are
 * malformed. */
MUST_CHECK enum err restore_rows_check(struct slice rows, uint64_t *out_n);
/* Declares that all rows of the full backup have been written, and that they are the state at the entry with this
 * `index` and `term`. */
MUST_CHECK enum err restore_full(struct restore *r, uint64_t index, uint64_t term);
/* Applies the next backed-up entry, after restore_full. Returns ERR_CORRUPT if `entry` does not directly follow the
 * previous entry, or has a lower term. */
MUST_CHECK enum err restore_entry(struct restore *r, const struct repl_entry *entry);
/* Lets the next entry have the higher index `next_index` and any term, because another group has continued the state
 * from here. Returns ERR_CORRUPT if the index is not higher. */
MUST_CHECK enum err restore_jump(struct restore *r, uint64_t next_index);
/* Returns the index of the last entry that the restored state includes. */
uint64_t restore_index(const struct restore *r);
/* Sets *out to the restore's write transaction, which is begun if necessary. The caller uses it to change the
 * restored state directly, without a log entry. */
MUST_CHECK enum err restore_txn(struct restore *r, struct kv_txn **out);
/* Commits the restore's open transaction, so that another group can be restored into the same store before this
 * restore ends. */
MUST_CHECK enum err restore_commit(struct restore *r);
/* Returns the term of the last entry that the restored state includes. */
uint64_t restore_term(const struct restore *r);
/* Completes the restore and commits it. The group gets an empty log that continues after `index`, which must be at
 * least restore_index. */
MUST_CHECK enum err restore_end(struct restore *r, uint64_t index);
/* Aborts any uncommitted changes, and frees `r`, which may be NULL. */
void restore_free(struct restore *r);
