/* The tree that the steps of THREAD work on. The steps are numbered as in RFC 5256, REFERENCES.
 *
 * A message's rank is its place in the order of sent dates, from 1 on. The table has that order already, so no step
 * sorts: each goes through the messages by rank. */
#pragma once

#include "frontend/imap/sort/sort_pace.h"
#include "proto/mail/sort_row.h"

/* Nodes are named by their indexes. Node 0 is the root above all threads, and means "none" in `child` and `next`. */
struct thread_node {
    uint64_t id;   /* in step 1 the Message-ID; later the subject, or for REFS the newest date */
    uint32_t rank; /* 0: a dummy */
    uint32_t parent;
    uint32_t child; /* the first one */
    uint32_t next;  /* its sibling; in step 1 the next node towards the one that stands for its component */
};

struct thread_message {
    const uint8_t *row;
    uint32_t node;
    uint32_t newest_of; /* REFS: a list of the threads whose newest date is this message's */
};

struct thread_tree {
    struct thread_message *by_rank;
    uint32_t n_messages;
    uint32_t *ranks; /* in the order of the mailbox; 0 for a message without a row */
    uint32_t n_ranks;
    struct thread_node *nodes;
    uint32_t n_nodes;
    uint32_t nodes_max;
    uint32_t *slots; /* a hash table of nodes by id, at most half full */
    size_t n_slots;  /* a power of two */
    uint64_t seed;   /* senders choose the ids, but cannot choose their slots */
    unsigned steps;
};

/* The slot of the node with this id, or the empty one where it belongs. */
static inline uint32_t *thread_slot(const struct thread_tree *t, uint64_t id)
{
    uint64_t h = (id ^ t->seed) * UINT64_C(0x9e3779b97f4a7c15);
    size_t i = (size_t)((h ^ h >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> 32) & (t->n_slots - 1);
    while (t->slots[i] != 0 && t->nodes[t->slots[i]].id != id) {
        i = (i + 1) & (t->n_slots - 1);
    }
    return &t->slots[i];
}

/* Makes a dummy without parent. ERR_FULL. */
MUST_CHECK static inline enum err thread_node_add(struct thread_tree *t, uint64_t id, uint32_t *out)
{
    if (t->n_nodes > t->nodes_max) {
        return ERR_FULL;
    }
    t->nodes[t->n_nodes] = (struct thread_node){.id = id, .rank = 0, .parent = 0, .child = 0, .next = 0};
    *out = t->n_nodes++;
    return OK;
}

/* Step 1 (thread_link.c): gives each message a node, and each node its parent. ERR_FULL. */
MUST_CHECK enum err thread_link(struct thread_tree *t);
