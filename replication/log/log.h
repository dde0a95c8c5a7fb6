/* Reads and writes the rows of one replica's Raft log: entries, term ranges, configurations, and the meta row, which
 * holds the replica's term, vote and log positions.
 *
 * Guarantees: Each entry, term range and configuration has a crc32c of its index and content, and the meta row has
 * one of its content. The checksums omit the replica number, so rows can be copied under another number. Nothing is
 * durable until the caller commits.
 *
 * Threads: The functions have no state. They work in the caller's transaction, on that transaction's thread.
 *
 * Failures: ERR_CORRUPT means that a row's checksum, length, version or position is wrong, and ERR_NOTFOUND that a
 * row does not exist. Errors of the store are passed on. After a failed write, the caller must abort the transaction
 * and discard the struct repl_meta that it passed. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "replication/log/entry.h"

/* The content of a replica's meta row: its persistent Raft state and log positions. Every transaction that changes
 * the log writes this row. */
struct repl_meta {
    uint64_t node; /* Raft server id, which is the id of the node that owns this replica. */
    uint64_t term;
    uint64_t vote; /* The server voted for in `term`, or 0 if there is none. */
    uint64_t applied;
    /* Index of the first entry in the log. It is log_last + 1 if the log is empty, as after joining or installing a
     * snapshot. */
    uint64_t log_first;
    uint64_t log_last;
    uint64_t last_term; /* Term of the entry at `log_last`. */
    uint64_t snapshot_index;
    uint64_t snapshot_term;
    uint64_t snapshot_configuration; /* Index of the configuration that is in force at `snapshot_index`. */
    uint64_t log_bytes;              /* Total size of the entries in [log_first, log_last] and their mail bodies. */
    /* Last index and term of the log that this replica had before volume_replica_empty deleted it, or 0 if no log
     * was deleted. The replica denies its vote to any candidate whose log ends before this position, as if it still
     * had the deleted log. */
    uint64_t floor_index;
    uint64_t floor_term;
};

MUST_CHECK enum err log_meta_put(struct kv_txn *t, uint32_t replica, const struct repl_meta *m);
MUST_CHECK enum err log_meta_get(struct kv_txn *t, uint32_t replica, struct repl_meta *out);

/* Writes the log rows of entry `e`. The caller writes the entry's mail body, term range and configuration row
 * separately. */
MUST_CHECK enum err log_entry_put(struct kv_txn *t, uint32_t replica, const struct log_entry *e);
/* Reads and verifies entry `index`. out->data points into `scratch`, which is reset first, and is valid until
 * `scratch` is used again. Returns ERR_NOTFOUND if there is no such entry, and ERR_CORRUPT if it is damaged. */
MUST_CHECK enum err log_entry_get(struct kv_txn *t, uint32_t replica, uint64_t index, struct log_entry *out,
                                  struct buf *scratch);

MUST_CHECK enum err log_range_put(struct kv_txn *t, uint32_t replica, struct log_range range);
MUST_CHECK enum err log_configuration_put(struct kv_txn *t, uint32_t replica, uint64_t index, struct slice conf);

/* Decodes a term range from its key and row. Returns ERR_CORRUPT if the size or checksum is wrong. */
MUST_CHECK enum err log_range_decode(struct slice key, struct slice row, struct log_range *out);
/* Decodes a configuration from its key and row. out->configuration points into `row`. Returns ERR_CORRUPT if the
 * size or checksum is wrong. */
MUST_CHECK enum err log_configuration_decode(struct slice key, struct slice row, struct log_change *out);

/* The term ranges and configurations of a log, which is all that Raft needs from it at startup. */
struct log_index {
    struct log_range *ranges;
    size_t n_ranges;
    struct log_change *changes; /* The configuration entries in [log_first, log_last]. */
    size_t n_changes;
    /* The configuration in force at the snapshot, or empty if there is no snapshot. */
    struct slice snapshot_configuration;
    struct buf bytes; /* Holds the bytes to which the configuration slices in this struct point. */
};
/* Loads a log's term ranges and configurations, and checks them against the meta row `m`. Returns ERR_CORRUPT if
 * they are damaged or inconsistent. The caller must call log_index_fini on `out`, even after an error. */
MUST_CHECK enum err log_index_load(struct kv_txn *t, uint32_t replica, const struct repl_meta *m,
                                   struct log_index *out);
void log_index_fini(struct log_index *x);

/* Sets *out_term to the term of entry `index`, which may also be the snapshot's index. Returns ERR_NOTFOUND if
 * `index` is outside the log. */
MUST_CHECK enum err log_term_of(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, uint64_t index,
                                uint64_t *out_term);

/* Patches `row`, a copy of the damaged first row of log entry `index`, so that log_trim can delete the entry. The
 * entry's own checksum is not recomputed, so damaged content cannot be read as valid. Returns ERR_CORRUPT if the
 * row's size `n` is impossible or the entry's term cannot be determined. */
MUST_CHECK enum err log_row_make_trimmable(struct kv_txn *t, uint32_t replica, uint64_t index, uint8_t *row, size_t n);

/* Deletes the entries from index `from` to the end of the log, with their mail bodies, term ranges and
 * configurations. `from` must be above m->applied. Updates log_last, last_term and log_bytes in *m; the caller must
 * write the meta row. */
MUST_CHECK enum err log_truncate(struct kv_txn *t, uint32_t replica, struct repl_meta *m, uint64_t from);

/* Deletes all entries, term ranges and configurations of a log whose entries are all applied. The meta row and the
 * mail bodies stay. The work is not bounded, so use it only for a short log. */
MUST_CHECK enum err log_clear(struct kv_txn *t, uint32_t replica);

/* Deletes entries from the start of the log up to `last_index`, which must be applied and must not be the last
 * entry. Stops early after about `rows_max` rows; m->log_first is then at most `last_index`. Also deletes term
 * ranges and configurations that are no longer needed. Sets *out_rows to the number of entry rows deleted. Updates
 * log_first, log_bytes and the snapshot members of *m; the caller must write the meta row. */
MUST_CHECK enum err log_trim(struct kv_txn *t, uint32_t replica, struct repl_meta *m, uint64_t last_index,
                             size_t rows_max, size_t *out_rows);
