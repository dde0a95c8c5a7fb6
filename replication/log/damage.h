/* Keeps the damage list: the damaged rows and mail bodies that reads of a store have found and that are not repaired
 * yet. The checked store (kv_checked.h) adds entries, and the volume repairs and removes them
 * (replication/volume_repair.c).
 *
 * Guarantees: Entries stay in the order in which they were found, and a repeated report adds no entry. The list
 * holds at most DAMAGE_MAX entries, and exists only in memory.
 *
 * Threads: Any thread may add entries and query the list, which has a mutex. Only the volume's thread changes or
 * removes an entry, so that thread reads entries without the lock.
 *
 * Failures: If the list is full or memory is short, the report is dropped, and a later read has to find the damage
 * again. */
#pragma once

#include <pthread.h>

#include "proto/base/id.h"
#include "replication/log/key.h"

#define DAMAGE_MAX 1024
#define DAMAGE_ANSWERS_MAX 16

enum damage_kind {
    DAMAGE_ROW,       /* The row with this key, or a row next to it, is damaged or out of order. */
    DAMAGE_MISSING,   /* Bytes are missing from the mail body to which this chunk key belongs. */
    DAMAGE_STRUCTURE, /* The underlying store itself returned ERR_CORRUPT at this key. */
};

/* The progress of a repair. The values match enum volume_damage_state (replication/volume_health.h). */
enum damage_state { DAMAGE_REPAIRING, DAMAGE_WAITING, DAMAGE_LOST };

struct damage_key {
    uint16_t n;
    uint8_t b[KV_KEY_BYTES_MAX];
};

struct damage {
    enum damage_kind kind;
    struct damage_key key;
    /* Key of a row next to the damaged row. The repair starts its search there, because a lookup of a key that is
     * itself damaged may end at the wrong place. */
    struct damage_key near;
    /* For DAMAGE_MISSING, the number of intact chunks of the mail body that the reader saw (body_examine). */
    uint32_t sound_chunks;
    /* The next three members are written under the list's lock. */
    enum damage_state state;
    bool has_shard;
    struct shard_id shard;
    /* Once the entry is in the list, only the volume's thread uses the remaining members. */
    uint64_t id;
    /* Time at which the repair code examined the reported row and verified that it is damaged, or 0 if it has not
     * done so yet. */
    uint64_t found_ms;
    uint64_t due_ms;
    uint32_t failures; /* Number of repair steps that failed before the reported damage could be verified. */
    uint32_t replica;
    bool needs_peer; /* True if all repairs that need no peer have been tried and have failed. */
    bool supplied;   /* True if a peer or a backup has supplied rows for the repair. */
    size_t n_answers;
    /* Ids of the nodes that have sent all the rows that they have for this repair. */
    uint64_t answers[DAMAGE_ANSWERS_MAX];
};

struct damage_list {
    pthread_mutex_t lock;
    size_t n;    /* Atomic. Number of entries in `at`. */
    bool is_new; /* Atomic. True if an entry was added since the repair code last examined the list. */
    uint64_t ids;
    void (*wake)(void *ctx);
    void *wake_ctx;
    struct damage *at[DAMAGE_MAX];
};

static inline struct slice damage_key_slice(const struct damage_key *k)
{
    return slice_make(k->b, k->n);
}

/* Copies `key` into `k`. A damaged key may be too long, so it is truncated to KV_KEY_BYTES_MAX. */
static inline void damage_key_set(struct damage_key *k, struct slice key)
{
    k->n = (uint16_t)slice_sub(key, 0, KV_KEY_BYTES_MAX).n;
    memcpy(k->b, key.p, k->n);
}

void damage_list_init(struct damage_list *l);
void damage_list_fini(struct damage_list *l);
/* Registers `wake`, which is called whenever an entry is added, on the thread that adds it and with the list's lock
 * held. NULL removes the callback. */
void damage_on_new(struct damage_list *l, void (*wake)(void *ctx), void *ctx);

/* Adds damage at `key` to the list. `near` is the key of a neighbouring row, or `key` again if none is known. All
 * chunks of one mail body share one entry. Returns false if the damage is already listed, the list is full, or there
 * is not enough memory. */
bool damage_note(struct damage_list *l, enum damage_kind kind, struct slice key, struct slice near);
/* Adds an incomplete mail body to the list, like damage_note. `key` is a chunk key of the body, and `sound_chunks`
 * is the number of intact chunks that the reader saw. */
bool damage_note_missing(struct damage_list *l, struct slice key, uint32_t sound_chunks);
/* Returns true if `key` is in the damage list and its repair state is `state` or a later value of the enum. While
 * the list is full, a key that is not listed counts as DAMAGE_WAITING. */
bool damage_is_at(struct damage_list *l, struct slice key, enum damage_state state);
bool damage_any_repairing(struct damage_list *l);
/* Sets *out to the worst repair state among the damage list's entries for `shard`. Returns false if the list has no
 * entry for that shard. */
bool damage_worst_of(struct damage_list *l, struct shard_id shard, enum damage_state *out);
/* Copies the kind, key, state and shard of entry number `nth`, counted from 0, to `out`. Returns false if there is
 * no such entry. */
bool damage_copy(struct damage_list *l, size_t nth, struct damage *out);

/* --- the volume's thread --- */

/* Returns entry number `nth`, counted from 0, or NULL if there is no such entry. */
struct damage *damage_nth(struct damage_list *l, size_t nth);
/* Adds a damaged row to the list like damage_note. If the row is already listed without the key of a neighbouring
 * row, and the repair code has not yet verified the damage, stores `near` in the existing entry instead. Returns
 * true if the list changed. */
bool damage_note_place(struct damage_list *l, struct slice key, struct slice near);
/* Sets the repair state of `d`, an entry of the damage list. */
void damage_enter(struct damage_list *l, struct damage *d, enum damage_state state);
void damage_set_shard(struct damage_list *l, struct damage *d, struct shard_id shard);
/* Removes entry `d` from the list, and frees it. */
void damage_remove(struct damage_list *l, struct damage *d);
/* Removes the damage list's entry, if there is one, for a mail body that is being deleted. `dead` is the key of the
 * 'Q' row that marks the body as unreferenced. */
void damage_forget_body(struct damage_list *l, struct slice dead);
