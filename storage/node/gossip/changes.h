/* What a node tells in its map, in the order of its last change. Each change gets the next sequence number, so a caller
 * that names the last sequence number that it has seen costs only what has changed since. */
#pragma once

#include <stdint.h>

#include "proto/base/list.h"

enum change_kind { CHANGE_LEADER, CHANGE_STATE, CHANGE_HEALTH, CHANGE_KINDS };

/* A member of what changes. All zero: that has never changed. */
struct change {
    struct list node;
    uint64_t seq;
    enum change_kind kind;
};

struct changes {
    struct list all;
    uint64_t seq;
};

static inline void change_forget(struct change *c)
{
    if (c->seq != 0) {
        list_remove(&c->node);
        c->seq = 0;
    }
}

static inline void change_append(struct changes *changes, struct change *c, enum change_kind kind)
{
    change_forget(c);
    c->kind = kind;
    c->seq = ++changes->seq;
    list_push_back(&changes->all, &c->node);
}

/* The first change behind a sequence number; &changes->all if there is none. */
static inline struct list *changes_since(struct changes *changes, uint64_t seq)
{
    struct list *it = changes->all.prev;
    while (it != &changes->all && LIST_ENTRY(it, struct change, node)->seq > seq) {
        it = it->prev;
    }
    return it->next;
}
