/* The damage that reads of a store have met and that is not repaired yet. Any thread notes it. Only the volume's thread
 * changes or removes what was noted, so it reads an entry without the lock. */
#pragma once

#include <pthread.h>

#include "proto/base/id.h"
#include "replication/log/key.h"

#define DAMAGE_MAX 1024
#define DAMAGE_ANSWERS_MAX 16

enum damage_kind {
    DAMAGE_ROW,       /* the row under the key is damaged or out of order, or one beside it is */
    DAMAGE_MISSING,   /* the body of the chunk's key lacks bytes */
    DAMAGE_STRUCTURE, /* the wrapped store has failed there */
};

/* As enum volume_damage_state. */
enum damage_state { DAMAGE_REPAIRING, DAMAGE_WAITING, DAMAGE_LOST };

struct damage_key {
    uint16_t n;
    uint8_t b[KV_KEY_BYTES_MAX];
};

struct damage {
    enum damage_kind kind;
    struct damage_key key;
    struct damage_key near; /* a row beside it: a search for a damaged key may lead elsewhere */
    uint32_t sound_chunks;  /* DAMAGE_MISSING: of body_examine, as the reader saw it */
    /* Set under the lock. */
    enum damage_state state;
    bool has_shard;
    struct shard_id shard;
    /* The volume's own. */
    uint64_t id;
    uint64_t found_ms; /* 0: it has not been confirmed */
    uint64_t due_ms;
    uint32_t failures; /* of its repair's steps, before it was confirmed */
    uint32_t replica;
    bool needs_peer; /* what repairs a row without one has been tried in vain */
    bool supplied;   /* a peer or a backup has given rows for it */
    size_t n_answers;
    uint64_t answers[DAMAGE_ANSWERS_MAX]; /* nodes that have given all that they have */
};

struct damage_list {
    pthread_mutex_t lock;
    size_t n;    /* atomic */
    bool is_new; /* atomic: something was noted since the volume last looked */
    uint64_t ids;
    void (*wake)(void *ctx);
    void *wake_ctx;
    struct damage *at[DAMAGE_MAX];
};

static inline struct slice damage_key_slice(const struct damage_key *k)
{
    return slice_make(k->b, k->n);
}

/* A damaged key may be longer than any key: it is cut. */
static inline void damage_key_set(struct damage_key *k, struct slice key)
{
    k->n = (uint16_t)slice_sub(key, 0, KV_KEY_BYTES_MAX).n;
    memcpy(k->b, key.p, k->n);
}

void damage_list_init(struct damage_list *l);
void damage_list_fini(struct damage_list *l);
/* `wake` is called, on the finder's thread, when something new was noted. NULL: nobody is. */
void damage_on_new(struct damage_list *l, void (*wake)(void *ctx), void *ctx);

/* The chunks of one body count as one. False: it was known, or there is no room or memory. */
bool damage_note(struct damage_list *l, enum damage_kind kind, struct slice key, struct slice near);
bool damage_note_missing(struct damage_list *l, struct slice key, uint32_t sound_chunks);
/* Whether it is known, and its repair has come to that state at least. What a full list has no room for is waiting. */
bool damage_is_at(struct damage_list *l, struct slice key, enum damage_state state);
bool damage_any_repairing(struct damage_list *l);
/* False: the shard has none. */
bool damage_worst_of(struct damage_list *l, struct shard_id shard, enum damage_state *out);
/* A copy of the nth. False: there are fewer. */
bool damage_copy(struct damage_list *l, size_t nth, struct damage *out);

/* --- the volume's thread --- */

/* NULL: there are fewer. */
struct damage *damage_nth(struct damage_list *l, size_t nth);
/* As damage_note for a row. A finder that knew no row beside it may have come first: this one is added then. */
bool damage_note_place(struct damage_list *l, struct slice key, struct slice near);
void damage_enter(struct damage_list *l, struct damage *d, enum damage_state state);
void damage_set_shard(struct damage_list *l, struct damage *d, struct shard_id shard);
void damage_remove(struct damage_list *l, struct damage *d);
/* The body that this key of a 'Q' row names is deleted. */
void damage_forget_body(struct damage_list *l, struct slice dead);
