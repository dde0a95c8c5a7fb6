#include "frontend/imap/sort/thread_tree.h"

#include "frontend/imap/sort/thread_internal.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

/* A number and a space, its parentheses, and those of a dummy. */
#define MESSAGE_TEXT_BYTES_MAX (10 + 1 + 2 + 2)

/* --- memory --- */

static size_t slots_for(size_t nodes)
{
    size_t slots = 2;
    while (slots < 2 * nodes) {
        slots *= 2;
    }
    return slots;
}

size_t thread_bytes(const struct thread_request *r)
{
    size_t each = sizeof(struct thread_message) + sizeof(uint32_t) + MESSAGE_TEXT_BYTES_MAX;
    return ((size_t)uidset_count(r->messages) + 1) * each + ((size_t)r->nodes_max + 1) * sizeof(struct thread_node) +
           slots_for(r->nodes_max) * sizeof(uint32_t);
}

static void tree_fini(struct thread_tree *t)
{
    mem_free(t->by_rank);
    mem_free(t->ranks);
    mem_free(t->nodes);
    mem_free(t->slots);
}

static enum err slots_new(struct thread_tree *t, size_t nodes)
{
    mem_free(t->slots);
    t->n_slots = slots_for(nodes);
    t->slots = mem_calloc(t->n_slots, sizeof(*t->slots));
    return t->slots == NULL ? ERR_NOMEM : OK;
}

static enum err tree_init(struct thread_tree *t, const struct thread_request *r)
{
    struct sort_walk w = {.table = r->table, .wanted = r->messages};
    t->n_ranks = uidset_count(r->messages);
    t->nodes_max = r->nodes_max;
    t->seed = hash_table_key("", 0);
    t->by_rank = mem_alloc(((size_t)t->n_ranks + 1) * sizeof(*t->by_rank));
    t->ranks = mem_calloc(t->n_ranks, sizeof(*t->ranks));
    t->nodes = mem_alloc(((size_t)t->nodes_max + 1) * sizeof(*t->nodes));
    if (t->by_rank == NULL || t->ranks == NULL || t->nodes == NULL) {
        return ERR_NOMEM;
    }
    t->nodes[t->n_nodes++] = (struct thread_node){.id = 0};
    for (const uint8_t *row = sort_walk_next(&w); row != NULL; row = sort_walk_next(&w)) {
        t->by_rank[++t->n_messages] = (struct thread_message){.row = row};
        t->ranks[uidset_rank(r->messages, sort_row_uid(row))] = t->n_messages;
    }
    return slots_new(t, t->nodes_max);
}

/* --- steps 2, 3 and 6: children in their order, without dummies between them --- */

static void push_front(struct thread_tree *t, uint32_t *io_first, uint32_t node)
{
    t->nodes[node].next = *io_first;
    *io_first = node;
    sort_pace(&t->steps);
}

/* The nearest message from this node upwards, or else the highest dummy. The next walk from here takes one step. */
static uint32_t skip_dummies(struct thread_tree *t, uint32_t from)
{
    struct thread_node *nodes = t->nodes;
    uint32_t top = from;
    while (nodes[top].rank == 0 && nodes[top].parent != 0) {
        top = nodes[top].parent;
        sort_pace(&t->steps);
    }
    while (from != top) {
        uint32_t up = nodes[from].parent;
        nodes[from].parent = top;
        from = up;
        sort_pace(&t->steps);
    }
    return top;
}

/* Makes the lists of children anew from the parents. The list of threads stays empty. */
static void gather_children(struct thread_tree *t)
{
    for (uint32_t i = 0; i < t->n_nodes; i++) {
        t->nodes[i].child = 0;
        sort_pace(&t->steps);
    }
    for (uint32_t rank = t->n_messages; rank > 0; rank--) {
        uint32_t node = t->by_rank[rank].node;
        uint32_t parent = skip_dummies(t, t->nodes[node].parent);
        t->nodes[node].parent = parent;
        push_front(t, &t->nodes[parent].child, node);
    }
    t->nodes[0].child = 0;
}

/* Step 4: the top of the thread that is ordered by this message, which is the message itself or the dummy whose first
 * child it is. 0: there is none. */
static uint32_t thread_at(struct thread_tree *t, uint32_t rank)
{
    uint32_t node = t->by_rank[rank].node;
    uint32_t parent = t->nodes[node].parent;
    sort_pace(&t->steps);
    if (parent == 0) {
        return node;
    }
    return t->nodes[parent].rank == 0 && t->nodes[parent].child == node ? parent : 0;
}

static void order_by_first(struct thread_tree *t)
{
    for (uint32_t rank = t->n_messages; rank > 0; rank--) {
        uint32_t top = thread_at(t, rank);
        if (top != 0) {
            push_front(t, &t->nodes[0].child, top);
        }
    }
}

/* --- step 5: threads with the same subject --- */

static uint64_t subject_at(const struct thread_tree *t, uint32_t rank)
{
    return get_le64(sort_row_links(t->by_rank[rank].row).p + SORT_LINKS_SUBJECT);
}

/* Of two threads with one subject, that of the higher kind takes the other one in. */
enum top_kind { TOP_REPLY, TOP_ORIGINAL, TOP_DUMMY };

static enum top_kind kind_of(const struct thread_tree *t, uint32_t node)
{
    uint32_t rank = t->nodes[node].rank;
    if (rank == 0) {
        return TOP_DUMMY;
    }
    return sort_row_links(t->by_rank[rank].row).p[SORT_LINKS_REPLY] != 0 ? TOP_REPLY : TOP_ORIGINAL;
}

/* 5.B. On the way, the only child of a dummy takes the dummy's place (step 3). */
static void fill_subjects(struct thread_tree *t)
{
    for (uint32_t rank = 1; rank <= t->n_messages; rank++) {
        uint32_t top = thread_at(t, rank);
        uint32_t first = t->by_rank[rank].node;
        if (top != 0 && top != first && t->nodes[first].next == 0) {
            t->nodes[first].parent = 0;
            top = first;
        }
        if (top == 0 || subject_at(t, rank) == 0) {
            continue;
        }
        t->nodes[top].id = subject_at(t, rank);
        uint32_t *slot = thread_slot(t, t->nodes[top].id);
        if (*slot == 0 || kind_of(t, top) > kind_of(t, *slot)) {
            *slot = top;
        }
    }
}

/* 5.C. A dummy that comes below another one is left out when the children are gathered. */
static enum err merge_subjects(struct thread_tree *t)
{
    for (uint32_t rank = 1; rank <= t->n_messages; rank++) {
        uint32_t top = thread_at(t, rank);
        if (top == 0 || subject_at(t, rank) == 0) {
            continue;
        }
        uint32_t *slot = thread_slot(t, subject_at(t, rank));
        uint32_t other = *slot;
        if (other == top) {
            continue;
        }
        if (kind_of(t, other) != TOP_DUMMY && kind_of(t, other) == kind_of(t, top)) {
            TRY(thread_node_add(t, subject_at(t, rank), slot));
            t->nodes[other].parent = *slot;
        }
        t->nodes[top].parent = *slot;
    }
    return OK;
}

/* --- REFS: threads in the order of their newest messages --- */

/* Sets the id of each node to the highest rank that has the newest date at or below it. */
static void mark_newest(struct thread_tree *t)
{
    uint32_t newest = t->n_messages;
    for (uint32_t i = 0; i < t->n_nodes; i++) {
        t->nodes[i].id = 0;
        sort_pace(&t->steps);
    }
    for (uint32_t rank = t->n_messages; rank > 0; rank--) {
        if (get_be64(sort_row_key(t->by_rank[rank].row).p) != get_be64(sort_row_key(t->by_rank[newest].row).p)) {
            newest = rank;
        }
        for (uint32_t at = t->by_rank[rank].node; at != 0 && t->nodes[at].id == 0; at = t->nodes[at].parent) {
            t->nodes[at].id = newest;
            sort_pace(&t->steps);
        }
        sort_pace(&t->steps);
    }
}

static void list_by_newest(struct thread_tree *t, uint32_t node)
{
    if (t->nodes[node].parent == 0 && t->nodes[node].id != 0) {
        push_front(t, &t->by_rank[t->nodes[node].id].newest_of, node);
    }
}

/* Threads with the same date stand as in Dovecot: dummies as they were first named, then messages by number. */
static void order_by_newest(struct thread_tree *t)
{
    mark_newest(t);
    for (uint32_t i = 1; i < t->n_nodes; i++) {
        if (t->nodes[i].rank == 0) {
            list_by_newest(t, i);
        }
        sort_pace(&t->steps);
    }
    for (uint32_t i = 0; i < t->n_ranks; i++) {
        if (t->ranks[i] != 0) {
            list_by_newest(t, t->by_rank[t->ranks[i]].node);
        }
        sort_pace(&t->steps);
    }
    for (uint32_t rank = t->n_messages; rank > 0; rank--) {
        for (uint32_t top = t->by_rank[rank].newest_of, next; top != 0; top = next) {
            next = t->nodes[top].next;
            push_front(t, &t->nodes[0].child, top);
        }
        sort_pace(&t->steps);
    }
}

/* --- ORDEREDSUBJECT: the first message with a subject is the parent of all others --- */

static enum err link_by_subject(struct thread_tree *t)
{
    for (uint32_t rank = 1; rank <= t->n_messages; rank++) {
        uint32_t node;
        uint32_t *slot = thread_slot(t, subject_at(t, rank));
        TRY(thread_node_add(t, subject_at(t, rank), &node));
        t->by_rank[rank].node = node;
        t->nodes[node].rank = rank;
        t->nodes[node].parent = *slot;
        if (*slot == 0) {
            *slot = node;
        }
        sort_pace(&t->steps);
    }
    return OK;
}

static enum err tree_build(struct thread_tree *t, enum thread_algorithm algorithm)
{
    TRY(algorithm == THREAD_ORDEREDSUBJECT ? link_by_subject(t) : thread_link(t));
    gather_children(t);
    if (algorithm == THREAD_REFS) {
        order_by_newest(t);
        return OK;
    }
    if (algorithm == THREAD_REFERENCES) {
        TRY(slots_new(t, t->n_messages));
        fill_subjects(t);
        TRY(merge_subjects(t));
        gather_children(t);
    }
    order_by_first(t);
    return OK;
}

/* --- the text --- */

/* thread-members = nz-number *(SP nz-number) [SP thread-nested]: an only child goes on in its parent's list. */
static bool has_own_list(const struct thread_tree *t, uint32_t node)
{
    const struct thread_node *n = &t->nodes[node];
    return n->parent == 0 || n->next != 0 || t->nodes[n->parent].child != node;
}

static uint8_t *write_opening(const struct thread_tree *t, const struct uidset *numbered, uint32_t node, uint8_t *p)
{
    const struct thread_node *n = &t->nodes[node];
    if (has_own_list(t, node)) {
        *p++ = '(';
    }
    if (n->rank == 0) {
        return p;
    }
    uint32_t uid = sort_row_uid(t->by_rank[n->rank].row);
    p += u64_dec_put(p, numbered == NULL ? uid : uidset_rank(numbered, uid) + 1);
    if (n->child != 0) {
        *p++ = ' ';
    }
    return p;
}

static uint8_t *write_threads(struct thread_tree *t, const struct uidset *numbered, uint8_t *p)
{
    bool rising = false; /* all that is below `at` has been written */
    for (uint32_t at = t->nodes[0].child; at != 0; sort_pace(&t->steps)) {
        const struct thread_node *n = &t->nodes[at];
        if (!rising) {
            p = write_opening(t, numbered, at, p);
        }
        if (!rising && n->child != 0) {
            at = n->child;
            continue;
        }
        if (has_own_list(t, at)) {
            *p++ = ')';
        }
        rising = n->next == 0;
        at = rising ? n->parent : n->next;
    }
    return p;
}

enum err thread_write(const struct thread_request *r, struct buf *out)
{
    SCOPED(tree_fini) struct thread_tree t = {.n_nodes = 0};
    uint8_t *text;
    TRY(tree_init(&t, r));
    TRY(tree_build(&t, r->algorithm));
    TRY(buf_reserve(out, (size_t)t.n_messages * MESSAGE_TEXT_BYTES_MAX + U64_DEC_BYTES_MAX, &text));
    buf_commit(out, (size_t)(write_threads(&t, r->numbered, text) - text));
    return OK;
}
