/* A shard into which a backup is restored while its group runs (deploy/docs/adr/0008): its row, and what it refuses
 * meanwhile. OpRestore takes it through the phases in their order; storage/backup/restore/backup_load.c sends the
 * steps. */
#pragma once

#include "storage/mailbox/key.h"

/* A restored group's log begins this far above every index in the backup. The saved group went on after the backup, and
 * other shards, saved later, may know its handoffs of that time by their index. */
#define RESTORING_INDEX_GAP ((uint64_t)1 << 20)
#define RESTORING_ENTRIES_MAX 64 /* that end in one step: each may touch a thousand messages */

/* Also on the wire. */
enum restoring_phase {
    RESTORING_NONE = 0,    /* there is no row */
    RESTORING_WIPING = 1,  /* the log skips to `floor`, and what the shard had is deleted */
    RESTORING_LOADING = 2, /* rows and entries come */
    RESTORING_LOADED = 3,  /* moves and handoffs are settled with the other shards, and accounts are moved ahead */
    RESTORING_READY = 4,   /* it waits for the other shards */
    RESTORING_OPEN = 5,    /* it serves. The row stays, so that a late step finds its attempt over */
};

/* Little-endian, as in storage/mailbox/row.h. */
struct restoring_row {
    uint32_t version;
    uint32_t phase;
    uint64_t attempt;
    uint64_t backup; /* as OpRestore has both */
    uint64_t until_ms;
    uint64_t floor;  /* saved bodies have indexes up to here, and the shard's own log lies above */
    uint64_t offset; /* bytes of the input that were taken */
    uint64_t index;  /* the saved entry at which the state stands; 0: the full backup is not complete */
    uint64_t ahead;  /* the last account that was moved ahead */
};

/* Without a row all is 0. ERR_CORRUPT. */
MUST_CHECK enum err restoring_get(const struct store *s, struct restoring_row *out);
MUST_CHECK enum err restoring_put(const struct store *s, const struct restoring_row *row);
/* While a restore replays the promotion of a saved standby site, the steps of that promotion use a second row. The
 * shard that is being restored thus stays closed. The row is absent at all other times, and then all is 0. */
MUST_CHECK enum err restoring_replayed_get(const struct store *s, struct restoring_row *out);
MUST_CHECK enum err restoring_replayed_put(const struct store *s, const struct restoring_row *row);
/* Deletes that row, and all rows whose keys begin with its key. */
MUST_CHECK enum err restoring_replayed_drop(const struct store *s);
void restoring_replayed_key(struct key *k, const struct store *s);
/* The long value with the beginning of a saved entry whose end has not come yet. */
void restoring_carry_key(struct key *k, const struct store *s);

static inline bool restoring_is_closed(const struct restoring_row *row)
{
    return row->phase != RESTORING_NONE && row->phase != RESTORING_OPEN;
}
/* Returns ERR_UNAVAILABLE if the shard is closed, unless the method has the trait DURING_RESTORE. */
MUST_CHECK enum err restoring_gate(const struct store *s, unsigned method);

/* Whether a row belongs to the running cluster, so that a restore neither deletes nor replaces it. key: behind the
 * state's prefix. */
bool restoring_keeps(struct shard_id shard, struct slice key);
