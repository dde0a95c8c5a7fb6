/* How a volume on a kv_checked finds damage and heals it, as seen from outside (replication/README.md, Damage). On any
 * other store these calls find nothing. Any thread, unless a function says otherwise. */
#pragma once

#include "replication/volume.h"

/* From now on no older program opens the store or is a peer. Replicas then compare their states, a leader's answers to
 * proposals with `grows` wait until a majority has applied them alike, and rows get checksums. */
void volume_checksums_enable(struct volume *v);

/* --- what is damaged --- */

enum volume_damage_state {
    VOLUME_DAMAGE_REPAIRING,
    VOLUME_DAMAGE_WAITING, /* for some seconds no good copy has come, and not all servers have answered */
    VOLUME_DAMAGE_LOST,    /* no server has a good copy */
};

struct volume_damage {
    bool has_shard; /* false: the row is the volume's own, or the store's structure is damaged */
    struct shard_id shard;
    enum volume_damage_state state;
    bool is_body; /* body (index, ordinal) is damaged or missing; else the row under `key` is */
    uint64_t index;
    uint16_t ordinal;
    uint16_t key_n;
    uint8_t key[KV_KEY_BYTES_MAX]; /* as in a copy: without the replica's number, so it begins with its letter */
};

#define VOLUME_DAMAGE_MAX 1024 /* more is not noted until some of it is repaired */
/* The nth damage that is not repaired, in the order in which it was found. False: there are fewer. The list is in
 * memory only. */
bool volume_damage_get(struct volume *v, size_t nth, struct volume_damage *out);
/* After a read has failed with ERR_CORRUPT: whether it may succeed in a moment, here or at another leader. */
bool volume_is_repairing(struct volume *v, struct shard_id shard);
/* Whether damage was found that no turn has looked at. Its finder calls the `wake` of kv_checked_on_damage. */
bool volume_has_new_damage(struct volume *v);

/* From the best to the worst. */
enum volume_replica_health {
    VOLUME_REPLICA_SOUND,
    VOLUME_REPLICA_REPAIRING,  /* rows or bodies */
    VOLUME_REPLICA_REBUILDING, /* it is copied anew, and neither serves nor votes meanwhile */
    VOLUME_REPLICA_DAMAGED,    /* no good copy is at hand for a row or a body, or for a replica that has stopped */
    VOLUME_REPLICA_DISPUTED,   /* it leads; the replicas' states differ, and no majority has the same */
};
enum volume_replica_health volume_replica_health(struct volume *v, struct shard_id shard);

struct volume_health {
    /* Since the start: */
    uint64_t found;    /* damaged rows and bodies; states that differ */
    uint64_t repaired; /* rows and bodies, by themselves */
    uint64_t rebuilt;  /* replicas */
    /* Now: */
    uint64_t unrepaired;                            /* rows and bodies that are WAITING or LOST */
    uint64_t replicas[VOLUME_REPLICA_DISPUTED + 1]; /* by health; the sound ones are not counted */
};
void volume_health(struct volume *v, struct volume_health *out);

/* --- a rollback --- */

/* The store is an older copy of itself. From the next message on, no replica votes or is elected until it has caught up
 * with a leader that does without it. A restart forgets this. */
void volume_abstain(struct volume *v);
/* Whether a replica in use has yet to catch up. */
bool volume_abstains(const struct volume *v);

/* --- an operator's orders ---
 *
 * Each appends a message with its length to `out`. The caller hands it to volume_turn as a struct repl_received from
 * the node itself, and sees what came of it in the state above. */

/* Rows of a backup (replication/copy/copy_row.h), at most VOLUME_OFFER_BYTES_MAX. They are taken only in the place of
 * what is damaged: chunks of a damaged body, and a row whose checksum shows that it is the one that was there.
 * With `needs_proof`, a body is taken only if each of its chunks still has the offered checksum or data. */
#define VOLUME_OFFER_BYTES_MAX ((size_t)192 * 1024)
MUST_CHECK enum err volume_order_offer(struct node_id self, struct shard_id shard, struct slice rows, bool needs_proof,
                                       struct buf *out);
/* This node's replica is to be replaced by a copy of that of node `from`. */
MUST_CHECK enum err volume_order_rebuild(struct node_id self, struct shard_id shard, struct node_id from,
                                         struct buf *out);

/* --- the scrub --- */

struct body_part;

/* One replica's. A volume has one scrub at a time. The caller sets the first five fields, and zeroes the others. */
struct volume_scrub {
    struct shard_id shard;
    /* Gets each row of the state. It reports the bodies that the row names and that are not all there
     * (repl_body_report). ERR_CORRUPT does not end the scrub. May be NULL. */
    enum err (*state_row)(void *ctx, struct kv_txn *t, const uint8_t prefix[5], struct slice key, struct slice row);
    /* Returns whether state_row will look at a body for this row, which is not checked yet. May be NULL. */
    bool (*state_body)(struct slice key, struct slice row, struct body_part *out);
    void *ctx;
    uint64_t stall_ms_max; /* that it may go without progress; 0: any time */

    uint64_t bytes;   /* read so far */
    uint64_t damaged; /* rows and bodies that it has found */
    bool differs;     /* the state's rows are not those that were written: the replicas now compare what they have */
    bool walked;      /* all rows are read, and the sum may still lack some */
    bool done;
    enum err obstacle; /* what the last read has ended with; once it has walked, the last step of the sum */

    /* Its own. */
    uint64_t id;
    uint64_t stepped_ms;
    uint64_t stalled_ms;
    uint64_t loaded_bytes; /* The rows are in memory until `bytes` reaches this. */
    uint32_t replica;
    uint16_t at_n;
    uint8_t at[KV_KEY_BYTES_MAX];
};

/* Before the first step: continues an earlier scrub, which had read `bytes` up to the key `at`. The key begins with the
 * replica's number, so a replica that was replaced meanwhile is read from its beginning. */
void volume_scrub_resume(struct volume_scrub *s, struct slice at, uint64_t bytes);
/* Returns the key for volume_scrub_resume. It is empty once the scrub has reached the state's rows: their sum is kept
 * only in memory, so a later scrub has to read all of them again. */
struct slice volume_scrub_position(const struct volume_scrub *s);
/* Reads and checks about bytes_max of the replica, in one short read transaction. The volume's thread then adds up the
 * same rows of the state, which are in memory by then; the scrub is done when it has. A replica that is replaced
 * meanwhile is begun anew. ERR_LOCKED: it waits for the volume's thread; call again a little later. ERR_NOTFOUND: no
 * such replica runs here. ERR_CORRUPT: the store's structure lets it go no further. ERR_TIMEOUT: it has made no
 * progress for stall_ms_max, whatever the reason. Errors of kv_begin. */
MUST_CHECK enum err volume_scrub_step(struct volume *v, struct volume_scrub *s, size_t bytes_max);
