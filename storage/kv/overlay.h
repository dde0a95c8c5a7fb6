/* Implements the read operations of a transaction that presents a base transaction as if a list of changes had been
 * applied to it. Readers use it to see the store's commits that LMDB itself has not committed yet (hidden.h), and a
 * dry run uses it to see its own writes (kv_dry_run.h). The owner embeds struct overlay, and puts these functions
 * into its struct kv_ops.
 *
 * Guarantees: A change replaces or deletes the base's row with the same key, and cursors return the merged rows in
 * key order. The base is never written.
 *
 * Threads: There are no locks. One thread at a time may use an overlay and its cursors.
 *
 * Failures: Errors of the base are passed on. If a key of the base fails the caller's check (kv_check_keys), a
 * cursor returns that row before any change, so that a change cannot mask the damage. */
#pragma once

#include "proto/base/kv.h"

struct overlay_change {
    const uint8_t *key; /* Points to the key's bytes, which are followed directly by the value's bytes. */
    uint32_t value_n;
    uint16_t key_n;
    bool del;
};

struct overlay {
    struct kv_txn txn;
    struct kv_txn *base; /* The read transaction that the changes are laid over. */
    /* Array of `n` changes, sorted by key, with at most one per key. The bytes of their keys and values must never
     * move. */
    const struct overlay_change *changes;
    size_t n;
    /* Detects damaged keys in `base`. If check.run is NULL, all keys count as intact. */
    struct kv_key_check check;
};

static inline struct slice overlay_key(const struct overlay_change *c)
{
    return slice_make(c->key, c->key_n);
}

/* Returns the number of `changes` whose key is less than `key`. Sets *out_found to whether the change at that index
 * has exactly this key. */
size_t overlay_search(const struct overlay_change *changes, size_t n, struct slice key, bool *out_found);

void overlay_check_keys(struct kv_txn *t, struct kv_key_check check);
enum err overlay_get(struct kv_txn *t, struct slice key, struct slice *out_value);
void overlay_load(struct kv_txn *t, const struct kv_load *load);
enum err overlay_cursor_open(struct kv_txn *t, struct kv_cursor **out);
void overlay_cursor_close(struct kv_cursor *cursor);
enum err overlay_seek(struct kv_cursor *cursor, struct slice key, struct slice *out_key, struct slice *out_value);
enum err overlay_next(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value);
enum err overlay_prev(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value);
void overlay_prefetch(struct kv_cursor *cursor, size_t pairs);
void overlay_within(struct kv_cursor *cursor, struct slice prefix);
/* Returns the key of the row that `cursor` returned last. */
struct slice overlay_cursor_key(struct kv_cursor *cursor);
