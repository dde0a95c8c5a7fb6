/* The rows that a copy has, in key order: bodies, pieces and state. Log, terms, configurations and the meta row are the
 * receiver's own. Dead bodies, which the source keeps for its log, are left out. */
#pragma once

#include "replication/log/rows.h"

struct copy_walk {
    struct replica_rows at; /* its cursor and replica are the caller's to set, */
    struct kv_txn *t;       /* and so are these two */
    uint64_t bodies_upto;   /* bodies of later entries are left out */
    bool dead;              /* the row is a dead body's, and not the copy's; the next one is behind that body */
    uint64_t index;         /* of the last body that was looked at */
};

MUST_CHECK enum err copy_walk_seek(struct copy_walk *w, struct slice from);
MUST_CHECK enum err copy_walk_next(struct copy_walk *w);
/* The first key of the bodies from `index` on. */
void copy_walk_bodies_from(uint64_t index, struct key_rest *out);
