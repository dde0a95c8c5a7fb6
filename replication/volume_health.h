/* Reports and controls how a volume finds and repairs damage (replication/README.md, Damage). This needs a store
 * with row checksums (log/kv_checked.h). On any other store, the functions find no damage.
 *
 * Guarantees: A row from a peer or a backup is accepted only if the damaged row's checksum or the checksum over the
 * whole state proves that it has the damaged row's original content. A mail body is repaired only with intact
 * chunks. A rebuilt replica keeps its term, its vote and the entries that it may have acknowledged.
 *
 * Threads: Any thread may call these functions, and the volume's thread does the repairs. Only one thread at a time
 * may scrub, and volume_scrub_step blocks on the disk.
 *
 * Failures: Damage for which no intact copy is found stays in the damage list, and reads of it keep failing with
 * ERR_CORRUPT. The list is kept only in memory, so after a restart it is empty until a read or a scrub finds the
 * damage again. */
#pragma once

#include "replication/volume.h"

/* Declares that no older version of the program will open the store or be a peer from now on. Checksums are then
 * added to the store's rows, and replicas compare the checksums of their states. A leader also withholds its answer
 * to a proposal whose `grows` flag is set until a majority has reported the same state checksum as the leader. */
void volume_checksums_enable(struct volume *v);

/* --- what is damaged --- */

enum volume_damage_state {
    VOLUME_DAMAGE_REPAIRING,
    /* No intact copy has arrived for several seconds, but not all servers have answered. */
    VOLUME_DAMAGE_WAITING,
    VOLUME_DAMAGE_LOST, /* No server has an intact copy. */
};

struct volume_damage {
    /* False if the damage is in a bookkeeping row that belongs to no replica, or in the store's structure. */
    bool has_shard;
    struct shard_id shard;
    enum volume_damage_state state;
    /* True if the mail body (index, ordinal) is damaged or missing. Otherwise the row with `key` is damaged. */
    bool is_body;
    uint64_t index;
    uint16_t ordinal;
    uint16_t key_n;
    /* The damaged row's key without the replica number, so that it begins with the letter that gives the row's type. */
    uint8_t key[KV_KEY_BYTES_MAX];
};

/* Capacity of the damage list. Further damage is not recorded until some is repaired. */
#define VOLUME_DAMAGE_MAX 1024
/* Copies entry number `nth` of the list of unrepaired damage to `out`. Entries are counted from 0, in the order in
 * which they were found. Returns false if there is no such entry. */
bool volume_damage_get(struct volume *v, size_t nth, struct volume_damage *out);
/* Returns true if a read of `shard` that failed with ERR_CORRUPT may succeed when it is retried shortly, here or at
 * another leader. */
bool volume_is_repairing(struct volume *v, struct shard_id shard);
/* Returns true if damage was found that volume_turn has not examined yet. The thread that finds damage also calls
 * the `wake` function that was registered with kv_checked_on_damage. */
bool volume_has_new_damage(struct volume *v);

/* The health of a replica, ordered from best to worst. */
enum volume_replica_health {
    VOLUME_REPLICA_SOUND,
    VOLUME_REPLICA_REPAIRING, /* Damaged rows or mail bodies are being repaired. */
    /* The replica is being replaced by a copy from a peer, and neither serves nor votes meanwhile. */
    VOLUME_REPLICA_REBUILDING,
    /* No intact copy is available for a damaged row or mail body, or for a replica that has stopped. */
    VOLUME_REPLICA_DAMAGED,
    /* This node leads, the replicas' state checksums differ, and no checksum is shared by a majority. */
    VOLUME_REPLICA_DISPUTED,
};
enum volume_replica_health volume_replica_health(struct volume *v, struct shard_id shard);

struct volume_health {
    /* The next three members are totals since the volume was opened. */
    /* Number of problems found: damaged rows, damaged mail bodies, and replicas whose state had diverged. */
    uint64_t found;
    uint64_t repaired; /* Number of rows and mail bodies that were repaired in place. */
    uint64_t rebuilt;  /* Number of replicas that were replaced by a copy from a peer. */
    /* The remaining members describe the current state. */
    uint64_t unrepaired; /* Number of rows and mail bodies in VOLUME_DAMAGE_WAITING or VOLUME_DAMAGE_LOST. */
    /* Number of replicas in each enum volume_replica_health. The count for VOLUME_REPLICA_SOUND is always 0. */
    uint64_t replicas[VOLUME_REPLICA_DISPUTED + 1];
};
void volume_health(struct volume *v, struct volume_health *out);

/* --- a store that was rolled back --- */

/* Reports that the store was replaced by an older copy of itself, and so may have forgotten votes and entries. From
 * the next message on, a replica in a group of three or more voters takes no part in elections. It resumes once it
 * has caught up with a leader whose majority does not depend on this replica. The restriction does not survive a
 * restart. */
void volume_abstain(struct volume *v);
/* Returns true if some replica that is in use has not yet caught up after volume_abstain. */
bool volume_abstains(const struct volume *v);

/* --- an operator's commands ---
 *
 * Each function appends a message, preceded by its length, to `out`. The caller passes those bytes to volume_turn as
 * a struct repl_received from this node itself. The outcome shows in volume_damage_get and volume_replica_health. */

/* Maximum size of the rows that one call of volume_order_offer accepts. */
#define VOLUME_OFFER_BYTES_MAX ((size_t)192 * 1024)
/* Appends a command to `out` that offers `rows` from a backup (replication/copy/copy_row.h) for repairs. Only rows
 * that replace damage are used: chunks of a damaged mail body, and a row that matches the damaged row's checksum. If
 * `needs_proof` is true, a body is accepted only if each stored chunk has the same checksum or the same data as the
 * offered chunk. Returns ERR_LIMIT if `rows` exceeds VOLUME_OFFER_BYTES_MAX. */
MUST_CHECK enum err volume_order_offer(struct node_id self, struct shard_id shard, struct slice rows, bool needs_proof,
                                       struct buf *out);
/* Appends a command to `out` that replaces this node's replica of `shard` with a copy from node `from`. */
MUST_CHECK enum err volume_order_rebuild(struct node_id self, struct shard_id shard, struct node_id from,
                                         struct buf *out);

/* --- the scrub --- */

struct body_part;

/* The state of a scrub, which reads and verifies all rows of one replica. A node runs one scrub at a time. The
 * caller sets the first five members, and zeroes the others. */
struct volume_scrub {
    struct shard_id shard;
    /* Called for each row of the state. It must report any missing or incomplete mail body that the row refers to
     * (repl_body_report). Returning ERR_CORRUPT does not end the scrub. May be NULL. */
    enum err (*state_row)(void *ctx, struct kv_txn *t, const uint8_t prefix[5], struct slice key, struct slice row);
    /* Returns true if `state_row` will read a mail body for this row, and then sets *out to that body so that it can
     * be prefetched. The row's checksum has not been verified yet. May be NULL. */
    bool (*state_body)(struct slice key, struct slice row, struct body_part *out);
    void *ctx;
    uint64_t stall_ms_max; /* Longest time that the scrub may go without progress. 0 means unlimited. */

    uint64_t bytes;   /* Number of bytes read so far. */
    uint64_t damaged; /* Number of damaged rows and mail bodies that the scrub has found. */
    /* True if the state's rows do not match the state checksum that was updated with each write, which means that
     * the disk lost a write. The replicas then compare their states. */
    bool differs;
    /* True once all rows have been read. The volume's thread may still be computing the checksum of the state rows. */
    bool walked;
    bool done;
    /* Result of the scrub's last read. Once `walked` is true, it is the result of the last step of computing the
     * state checksum. */
    enum err obstacle;

    /* The remaining members are private to the scrub. */
    uint64_t id;
    uint64_t stepped_ms;
    uint64_t stalled_ms;
    /* The value that the counter `bytes` will have once the scrub has read all rows that are already prefetched. */
    uint64_t loaded_bytes;
    uint32_t replica;
    uint16_t at_n;
    uint8_t at[KV_KEY_BYTES_MAX];
};

/* Makes `s` continue an earlier scrub, which had read `bytes` bytes up to the key `at`. Call it before the first
 * step. The key begins with the replica number, so a replica that was replaced in the meantime is read from its
 * beginning. */
void volume_scrub_resume(struct volume_scrub *s, struct slice at, uint64_t bytes);
/* Returns the key to save for volume_scrub_resume. The key is empty once the scrub has reached the state machine's
 * rows. The checksum over those rows is accumulated only in memory, so a later scrub must read all of them again. */
struct slice volume_scrub_position(const struct volume_scrub *s);
/* Reads and verifies about `bytes_max` more bytes of the replica, in one short read transaction. The volume's thread
 * then adds the state rows among them, which are in memory by then, to a checksum of the whole state. s->done is set
 * when that checksum is complete. If the replica is replaced, the scrub starts over.
 *
 * Returns ERR_LOCKED if the scrub is waiting for the volume's thread; call again a little later. Returns
 * ERR_NOTFOUND if no replica of the shard is running here, and ERR_CORRUPT if damage to the store's structure blocks
 * the scrub. Returns ERR_TIMEOUT if there was no progress for s->stall_ms_max, for any reason. Errors of kv_begin
 * are passed on. */
MUST_CHECK enum err volume_scrub_step(struct volume *v, struct volume_scrub *s, size_t bytes_max);
