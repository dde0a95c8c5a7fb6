/* Says which accounts of a split begin to move next (deploy/docs/adr/0016), from a snapshot of its source and without
 * threads and sockets. A splitter can be lost: a new one finds the accounts that are left. One thread at a time. */
#pragma once

#include "storage/directory/growth.h"
#include "storage/mailbox/shard_size.h"

#define SPLITTER_MOVES_MAX 16 /* accounts that leave a shard at a time; the rest of MOVES_MAX is the operator's */

struct splitter {
    struct dir_split split;
    uint64_t next;     /* the pass over the range goes on with this account; 0: it has ended */
    uint32_t passes;   /* after which accounts had yet to move */
    uint64_t again_ms; /* when the next one begins */
};

enum splitter_state {
    SPLITTER_MOVING,
    SPLITTER_LEFT_SOME, /* said once after a pass: moves were given up, and another pass follows after a pause */
    SPLITTER_OVER, /* all accounts have moved, except those that are left behind (storage/mailbox/fence_timeouts.h) */
};

struct splitter_step {
    enum splitter_state state;
    size_t n;
    struct account_id accounts[SPLITTER_MOVES_MAX]; /* each is to get an OpMoveStart */
};

void splitter_init(struct splitter *sp, const struct dir_split *split);
/* The snapshot should have the moves of the last step. now_ms: monotonic. */
MUST_CHECK enum err splitter_next(struct splitter *sp, const struct store *source, uint64_t now_ms,
                                  struct splitter_step *out);
/* The split that takes half of a shard's size away, but never its largest account. `to` is 0. ERR_NOTFOUND: the shard
 * has no other account that a split may move. */
MUST_CHECK enum err splitter_halve(const struct store *s, struct shard_id shard, const struct shard_size *size,
                                   struct dir_split *out);
