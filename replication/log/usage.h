/* What a replica takes in the store, by kind of row. It is kept up with each write, and stored with the log's position.
 * When somebody has moved the log without keeping it up (an older program, a restore), the rows are counted again.
 * Pure functions of a transaction. */
#pragma once

#include "replication/log/key.h"
#include "replication/log/kv_tracker.h"
#include "replication/log/log.h"

/* Estimated bytes of pages. */
struct usage {
    int64_t state;
    int64_t bodies;
    int64_t dead; /* of the bodies */
    int64_t log;  /* without bodies */
    /* The sum of row_digest over the state's rows. usage_wrote does not keep it up. */
    uint32_t digest;
    bool has_digest;
};

/* What stays when the log goes, and what goes with it. */
uint64_t usage_live_bytes(const struct usage *u);
uint64_t usage_log_bytes(const struct usage *u);

/* Takes a write of one of the replica's rows into account. Bodies above `applied` come and go with their entries. */
MUST_CHECK enum err usage_wrote(struct usage *u, const struct kv_write *w, uint64_t applied);
/* The same for a row of a copy, but `dead` stays as it is: a body's rows may arrive before or after its 'Q' row. */
MUST_CHECK enum err usage_copied(struct usage *u, const struct kv_write *w);

/* Adds up to *io_rows_left rows from *io_from on, which moves past them. *out_done: there are no more before `end`,
 * which is empty for no bound. After an error nothing has changed. */
MUST_CHECK enum err usage_count(struct usage *u, struct kv_txn *t, uint32_t replica, struct key_rest *io_from,
                                struct slice end, size_t *io_rows_left, bool *out_done);
/* Brings the pages into memory that usage_count needs for so many rows (proto/base/kv_load.h). */
MUST_CHECK enum err usage_count_load(struct kv_txn *t, uint32_t replica, struct key_rest from, struct slice end,
                                     size_t rows);

#define USAGE_ROW_BYTES_MAX 56
/* Encodes the usage at the log position `m` into `row`, and returns the part of `row` that it fills. */
struct slice usage_encode(const struct repl_meta *m, const struct usage *u, uint8_t row[USAGE_ROW_BYTES_MAX]);
MUST_CHECK enum err usage_put(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, const struct usage *u);
/* Deletes that row. A running replica that sees this write counts its rows again. */
MUST_CHECK enum err usage_drop(struct kv_txn *t, uint32_t replica);
bool usage_is_dropped_by(const struct kv_write *w);
/* ERR_NOTFOUND: there is none of this position of the log. */
MUST_CHECK enum err usage_get(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, struct usage *out);
