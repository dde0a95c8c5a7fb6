/* Implements a persistent ordered map, a treap of reference-counted nodes, for the in-memory store (kv_mem.h). A
 * tree is a pointer to its root node, or NULL if it is empty. Whoever holds a tree owns one reference to the root.
 *
 * Guarantees: Keeping a version costs one reference, and later changes do not affect that version. A change copies
 * the shared nodes on its path, and edits unshared nodes in place. A node's priority is a hash of its key, so a
 * tree's shape depends only on its content.
 *
 * Threads: Reference counts are not atomic, so one thread must own all versions of a tree.
 *
 * Failures: Changes can fail with ERR_NOMEM. A failed put leaves the content unchanged, but after a failed delete
 * the caller must discard that version. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

struct mem_node;

struct mem_node *mem_tree_ref(struct mem_node *root);
void mem_tree_unref(struct mem_node *root);

/* Returns the node with `key`, or NULL if there is none. */
const struct mem_node *mem_tree_find(const struct mem_node *root, struct slice key);
/* Returns the first node whose key is at least `key`, or NULL if there is none. */
const struct mem_node *mem_tree_at_or_after(const struct mem_node *root, struct slice key);
const struct mem_node *mem_tree_after(const struct mem_node *root, struct slice key);
const struct mem_node *mem_tree_before(const struct mem_node *root, struct slice key);
const struct mem_node *mem_tree_first(const struct mem_node *root);
const struct mem_node *mem_tree_last(const struct mem_node *root);

struct slice mem_node_key(const struct mem_node *n);
struct slice mem_node_value(const struct mem_node *n);

/* Inserts or replaces the row with `key`. Sets *out_value to `value_n` bytes that the caller must fill, and
 * *changed_bytes to the change in the total size of keys and values, which may be negative. Returns ERR_NOMEM, with
 * the content unchanged, if there is not enough memory. */
MUST_CHECK enum err mem_tree_put(struct mem_node **root, struct slice key, size_t value_n, uint8_t **out_value,
                                 int64_t *changed_bytes);
/* Deletes the row with `key`, and sets *changed_bytes to minus its size. Returns ERR_NOTFOUND if there is no such
 * row. Returns ERR_NOMEM if there is not enough memory; *root may then have lost other keys, and the caller must
 * discard this version. */
MUST_CHECK enum err mem_tree_del(struct mem_node **root, struct slice key, int64_t *changed_bytes);
