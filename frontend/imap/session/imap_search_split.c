#include "frontend/imap/session/imap_search_split.h"

#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/search_limits.h"
#include "proto/rpc/transport/frame.h"

#define WRAPPER_KEYS 4 /* a request for a part is at most AND(scope, NOT(group(...))) */
#define PART_KEYS_MAX (SEARCH_KEYS_MAX - WRAPPER_KEYS)
#define PART_DEPTH_MAX (SEARCH_DEPTH_MAX - WRAPPER_KEYS)
#define KEY_BYTES 48 /* the most that a packed key takes without its strings */
#define RUN_BYTES 10 /* the most that a run of UIDs takes */
#define SCOPE_RUNS_MAX 4096
#define PART_BYTES_MAX (RPC_FRAME_BYTES_MAX - SCOPE_RUNS_MAX * RUN_BYTES - 16 * 1024)
#define PART_RUNS_MAX (PART_BYTES_MAX / RUN_BYTES)

/* A key, and the size of its subtree. */
struct split_node {
    Pb__SearchKey *key;
    size_t parent;
    size_t first_child; /* the children are adjacent */
    size_t keys;
    size_t depth;
    size_t bytes;
};

struct split {
    const struct split_node *nodes; /* in breadth-first order */
    imap_search_fn fn;
    void *ctx;
    Pb__SearchKey scope; /* every match of the whole program also matches this key */
};

/* --- sizes --- */

static struct split_node *nodes_of(const struct buf *nodes)
{
    return (struct split_node *)(void *)nodes->base;
}

static enum err node_append(struct buf *nodes, Pb__SearchKey *key, size_t parent)
{
    const size_t bytes = KEY_BYTES + key->uids.len + key->text.len + key->objectid.len + strlen(key->name);
    const struct split_node node = {.key = key, .parent = parent, .keys = 1, .depth = 1, .bytes = bytes};
    return buf_append(nodes, &node, sizeof(node));
}

/* Fills an array of split_node without recursion. */
static enum err nodes_measure(Pb__SearchKey *root, struct buf *nodes)
{
    size_t n = 1;
    TRY(node_append(nodes, root, 0));
    for (size_t i = 0; i < n; i++) {
        const Pb__SearchKey *key = nodes_of(nodes)[i].key;
        nodes_of(nodes)[i].first_child = n;
        for (size_t k = 0; k < key->n_children; k++, n++) {
            TRY(node_append(nodes, key->children[k], i));
        }
    }
    for (size_t i = n - 1; i > 0; i--) {
        const struct split_node *child = &nodes_of(nodes)[i];
        struct split_node *parent = &nodes_of(nodes)[child->parent];
        parent->keys += child->keys;
        parent->bytes += child->bytes;
        parent->depth = size_max(parent->depth, child->depth + 1);
    }
    return OK;
}

static bool node_fits(const struct split_node *n)
{
    return n->keys <= PART_KEYS_MAX && n->depth <= PART_DEPTH_MAX && n->bytes <= PART_BYTES_MAX;
}

/* Of the children that do not fit into a request, returns the one with the most keys, or NULL. */
static const struct split_node *largest_child(const struct split *sp, const struct split_node *parent)
{
    const struct split_node *largest = NULL;
    for (size_t i = 0; i < parent->key->n_children; i++) {
        const struct split_node *child = &sp->nodes[parent->first_child + i];
        if (!node_fits(child) && (largest == NULL || child->keys > largest->keys)) {
            largest = child;
        }
    }
    return largest;
}

/* --- sets of UIDs --- */

/* Whether the results of a key's negated or plain children are intersected, and not united (De Morgan's laws). NOT
 * counts as an AND with one child. */
static bool is_intersection(const struct split_node *parent, bool negated)
{
    return (parent->key->op == PB__SEARCH_KEY__OP__OR) == negated;
}

static enum err result_merge(struct uidset *io, const struct uidset *part, bool intersection)
{
    if (!intersection) {
        return uidset_union(io, part);
    }
    SCOPED_UIDSET(both);
    TRY(uidset_intersect(&both, io, part));
    return uidset_copy(io, &both);
}

/* The key points into `encoded`. */
static enum err uids_key_make(const struct uidset *uids, struct buf *encoded, Pb__SearchKey *out)
{
    TRY(uidset_encode(uids, encoded));
    pb__search_key__init(out);
    out->op = PB__SEARCH_KEY__OP__UIDS;
    out->uids = (ProtobufCBinaryData){.len = encoded->len, .data = encoded->base};
    return OK;
}

/* A set of UIDs needs no request. The result may name UIDs that no message has. */
static enum err large_leaf_evaluate(const Pb__SearchKey *key, bool negated, struct uidset *out)
{
    if (key->op != PB__SEARCH_KEY__OP__UIDS) {
        return ERR_LIMIT;
    }
    SCOPED_UIDSET(named);
    TRY(uidset_decode(&named, slice_make(key->uids.data, key->uids.len), SIZE_MAX));
    if (!negated) {
        return uidset_copy(out, &named);
    }
    TRY(uidset_add_range(out, 1, UINT32_MAX));
    return uidset_subtract(out, &named);
}

/* --- parts --- */

/* Asks storage about some children of a key, and merges the answer into *io. `children` is an array of keys. */
static enum err part_merge(struct split *sp, const struct split_node *parent, const struct buf *children, bool negated,
                           struct uidset *io)
{
    Pb__SearchKey group = PB__SEARCH_KEY__INIT;
    Pb__SearchKey negation = PB__SEARCH_KEY__INIT;
    Pb__SearchKey request = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *negation_children[] = {&group};
    Pb__SearchKey *request_children[] = {&sp->scope, negated ? &negation : &group};
    uint64_t modseq;
    SCOPED_UIDSET(found);
    if (children->len == 0 || (io->n == 0 && is_intersection(parent, negated))) {
        return OK;
    }
    group.op = parent->key->op == PB__SEARCH_KEY__OP__OR ? PB__SEARCH_KEY__OP__OR : PB__SEARCH_KEY__OP__AND;
    group.children = (Pb__SearchKey **)(void *)children->base;
    group.n_children = children->len / sizeof(Pb__SearchKey *);
    negation.op = PB__SEARCH_KEY__OP__NOT;
    negation.children = negation_children;
    negation.n_children = 1;
    request.op = PB__SEARCH_KEY__OP__AND;
    request.children = request_children;
    request.n_children = 2;
    TRY(sp->fn(sp->ctx, &request, &found, &modseq));
    return result_merge(io, &found, is_intersection(parent, negated));
}

/* Merges the children that fit into a request, with as few requests as their order allows. */
static enum err small_children_merge(struct split *sp, const struct split_node *parent, bool negated, struct uidset *io)
{
    SCOPED_BUF(children, PART_KEYS_MAX * sizeof(Pb__SearchKey *));
    size_t keys = 0;
    size_t bytes = 0;
    for (size_t i = 0; i < parent->key->n_children; i++) {
        const struct split_node *child = &sp->nodes[parent->first_child + i];
        if (!node_fits(child)) {
            continue;
        }
        if (keys + child->keys > PART_KEYS_MAX || bytes + child->bytes > PART_BYTES_MAX) {
            TRY(part_merge(sp, parent, &children, negated, io));
            buf_reset(&children);
            keys = 0;
            bytes = 0;
        }
        TRY(buf_append(&children, &child->key, sizeof(Pb__SearchKey *)));
        keys += child->keys;
        bytes += child->bytes;
    }
    return part_merge(sp, parent, &children, negated, io);
}

static enum err large_evaluate(struct split *sp, const struct split_node *top, bool negated, struct uidset *out);

/* Merges the children that do not fit into a request, except `done`, which may be NULL. */
static enum err large_children_merge(struct split *sp, const struct split_node *parent, const struct split_node *done,
                                     bool negated, struct uidset *io)
{
    for (size_t i = 0; i < parent->key->n_children; i++) {
        const struct split_node *child = &sp->nodes[parent->first_child + i];
        if (child == done || node_fits(child) || (io->n == 0 && is_intersection(parent, negated))) {
            continue;
        }
        SCOPED_UIDSET(found);
        TRY(large_evaluate(sp, child, negated, &found));
        TRY(result_merge(io, &found, is_intersection(parent, negated)));
        fiber_yield();
    }
    return OK;
}

static bool is_negation(const struct split_node *n)
{
    return n->key->op == PB__SEARCH_KEY__OP__NOT;
}

/* Evaluates a subtree that does not fit into a request. *out must be empty. Loops follow the largest children down and
 * up again, so each level of recursion has at most half of the keys. */
static enum err large_evaluate(struct split *sp, const struct split_node *top, bool negated, struct uidset *out)
{
    const struct split_node *n = top;
    const struct split_node *done = NULL;
    for (const struct split_node *next = top; next != NULL; next = largest_child(sp, n)) {
        n = next;
        negated = negated != is_negation(n);
    }
    if (n->key->n_children == 0) {
        TRY(large_leaf_evaluate(n->key, negated, out));
    } else if (is_intersection(n, negated)) {
        TRY(uidset_add_range(out, 1, UINT32_MAX));
    }
    while (done != top) {
        TRY(small_children_merge(sp, n, negated, out));
        TRY(large_children_merge(sp, n, done, negated, out));
        negated = negated != is_negation(n);
        done = n;
        n = &sp->nodes[n->parent];
    }
    return OK;
}

/* --- the whole program --- */

/* In `SINCE date OR a OR b ...` the small keys are evaluated first, and the other requests read only their matches. */
static enum err conjunction_evaluate(struct split *sp, struct uidset *out)
{
    SCOPED_UIDSET(span);
    SCOPED_BUF(encoded, PART_BYTES_MAX);
    TRY(uidset_add_range(out, 1, UINT32_MAX));
    TRY(small_children_merge(sp, sp->nodes, false, out));
    if (out->n == 0) {
        return OK;
    }
    TRY(uidset_add_range(&span, uidset_at(out, 0), uidset_max(out)));
    TRY(uids_key_make(out->n > SCOPE_RUNS_MAX ? &span : out, &encoded, &sp->scope));
    const enum err e = large_children_merge(sp, sp->nodes, NULL, false, out);
    pb__search_key__init(&sp->scope);
    return e;
}

/* Adds the messages that exist among some runs of UIDs, from *io_run on. */
static enum err existing_add(const struct split *sp, const struct uidset *uids, size_t *io_run, struct uidset *out,
                             uint64_t *io_modseq)
{
    Pb__SearchKey key;
    uint64_t modseq;
    SCOPED_UIDSET(some);
    SCOPED_UIDSET(found);
    SCOPED_BUF(encoded, RPC_FRAME_BYTES_MAX);
    for (; *io_run < uids->n && some.n < PART_RUNS_MAX; (*io_run)++) {
        TRY(uidset_add_range(&some, uids->runs[*io_run].first, uids->runs[*io_run].last));
    }
    TRY(uids_key_make(&some, &encoded, &key));
    TRY(sp->fn(sp->ctx, &key, &found, &modseq));
    *io_modseq = u64_max(*io_modseq, modseq);
    return uidset_union(out, &found);
}

enum err imap_search_split(Pb__SearchKey *key, imap_search_fn fn, void *ctx, struct uidset *out, uint64_t *out_modseq)
{
    SCOPED_BUF(nodes, SIZE_MAX / 2);
    TRY(nodes_measure(key, &nodes));
    struct split sp = {.nodes = nodes_of(&nodes), .fn = fn, .ctx = ctx, .scope = PB__SEARCH_KEY__INIT};
    if (node_fits(sp.nodes)) {
        return fn(ctx, key, out, out_modseq);
    }
    SCOPED_UIDSET(matches);
    if (key->op == PB__SEARCH_KEY__OP__AND) {
        TRY(conjunction_evaluate(&sp, &matches));
    } else {
        TRY(large_evaluate(&sp, sp.nodes, false, &matches));
    }
    uint64_t modseq = 0;
    uidset_clear(out);
    for (size_t run = 0; run < matches.n;) {
        TRY(existing_add(&sp, &matches, &run, out, &modseq));
    }
    *out_modseq = modseq;
    return OK;
}
