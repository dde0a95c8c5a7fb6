/* Step 1 of REFERENCES. A link must make no loop, and a walk up from the parent for each link would cost the square of
 * a deep thread. So the nodes that were ever linked form components (union-find), and only a link within a component
 * is checked by a walk. These walks share an allowance. One that would exceed it counts as a loop. */
#include "frontend/imap/sort/thread_internal.h"

#define WALK_STEPS_FIRST (UINT64_C(1) << 22)
#define WALK_STEPS_EACH 64 /* so a thread of this depth is exact whatever came before it */

struct linker {
    struct thread_tree *t;
    uint64_t walk_steps_left;
};

static uint32_t component_of(struct thread_tree *t, uint32_t at)
{
    struct thread_node *nodes = t->nodes;
    while (nodes[at].next != 0) {
        uint32_t up = nodes[at].next;
        if (nodes[up].next != 0) {
            nodes[at].next = nodes[up].next;
        }
        at = nodes[at].next;
        sort_pace(&t->steps);
    }
    return at;
}

static bool may_descend_from(struct linker *l, uint32_t at, uint32_t ancestor)
{
    l->walk_steps_left += WALK_STEPS_EACH;
    for (; at != 0 && at != ancestor && l->walk_steps_left > 0; at = l->t->nodes[at].parent) {
        l->walk_steps_left--;
        sort_pace(&l->t->steps);
    }
    return at != 0;
}

/* A child that has a parent keeps it. */
static void link_nodes(struct linker *l, uint32_t parent, uint32_t child)
{
    struct thread_node *nodes = l->t->nodes;
    if (parent == 0 || nodes[child].parent != 0) {
        return;
    }
    uint32_t above = component_of(l->t, parent);
    uint32_t below = component_of(l->t, child);
    if (above != below) {
        nodes[below].next = above;
    } else if (may_descend_from(l, parent, child)) {
        return;
    }
    nodes[child].parent = parent;
}

static enum err node_of_id(struct thread_tree *t, uint64_t id, uint32_t *out)
{
    uint32_t *slot = thread_slot(t, id);
    if (*slot == 0) {
        TRY(thread_node_add(t, id, slot));
    }
    *out = *slot;
    sort_pace(&t->steps);
    return OK;
}

/* Nobody can refer to a message whose id is missing, or is that of an earlier one. */
static enum err node_of_message(struct thread_tree *t, uint64_t id, uint32_t *out)
{
    if (id != 0) {
        TRY(node_of_id(t, id, out));
    }
    if (id == 0 || t->nodes[*out].rank != 0) {
        return thread_node_add(t, 0, out);
    }
    return OK;
}

static enum err link_message(struct linker *l, uint32_t rank)
{
    struct thread_tree *t = l->t;
    struct thread_message *m = &t->by_rank[rank];
    struct slice links = sort_row_links(m->row);
    uint32_t last = 0;
    TRY(node_of_message(t, get_le64(links.p + SORT_LINKS_ID), &m->node));
    t->nodes[m->node].rank = rank;
    for (size_t at = SORT_LINKS_REFERENCES; at + sizeof(uint64_t) <= links.n; at += sizeof(uint64_t)) {
        uint32_t node;
        TRY(node_of_id(t, get_le64(links.p + at), &node));
        link_nodes(l, last, node);
        last = node;
    }
    /* 1.B: the message itself knows its parent best. */
    if (t->nodes[m->node].parent != last) {
        t->nodes[m->node].parent = 0;
        link_nodes(l, last, m->node);
    }
    return OK;
}

enum err thread_link(struct thread_tree *t)
{
    struct linker l = {.t = t, .walk_steps_left = WALK_STEPS_FIRST};
    for (uint32_t i = 0; i < t->n_ranks; i++) {
        if (t->ranks[i] != 0) {
            TRY(link_message(&l, t->ranks[i]));
        }
        sort_pace(&t->steps);
    }
    return OK;
}
