/* This header keeps the items that a node gossips about (leaders, member states and health records) in the order of
 * their last change. Each change gets the next sequence number, so a requester that names the last number it has
 * seen receives only what has changed since.
 *
 * Guarantees: Each item is in the list at most once, and the list is in ascending order of sequence number.
 *
 * Threads: The list is part of the gossip state, and needs the lock that protects that state.
 *
 * Failures: No function can fail, because the list allocates no memory. */
#pragma once

#include <stdint.h>

#include "proto/base/list.h"

enum change_kind { CHANGE_LEADER, CHANGE_STATE, CHANGE_HEALTH, CHANGE_KINDS };

/* The list entry that is embedded in each gossiped item. All zeros means that the item is not in the list. */
struct change {
    struct list node;
    uint64_t seq;
    enum change_kind kind;
};

struct changes {
    struct list all;
    uint64_t seq;
};

/* Removes the gossiped item from the list of changes, if it is there. */
static inline void change_forget(struct change *c)
{
    if (c->seq != 0) {
        list_remove(&c->node);
        c->seq = 0;
    }
}

/* Assigns the next sequence number to the gossiped item, and moves the item to the end of the list of changes. */
static inline void change_append(struct changes *changes, struct change *c, enum change_kind kind)
{
    change_forget(c);
    c->kind = kind;
    c->seq = ++changes->seq;
    list_push_back(&changes->all, &c->node);
}

/* Returns the first change whose sequence number is higher than `seq`, or &changes->all if there is none. */
static inline struct list *changes_since(struct changes *changes, uint64_t seq)
{
    struct list *it = changes->all.prev;
    while (it != &changes->all && LIST_ENTRY(it, struct change, node)->seq > seq) {
        it = it->prev;
    }
    return it->next;
}
