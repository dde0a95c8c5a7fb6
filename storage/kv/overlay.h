/* A transaction that reads another one as if some changes had been made in it. Readers see hidden commits so
 * (hidden.h), and a dry run its own writes (kv_dry_run.h). The owner embeds the struct, and puts these functions into
 * its struct kv_ops. */
#pragma once

#include "proto/base/kv.h"

struct overlay_change {
    const uint8_t *key; /* the value follows it */
    uint32_t value_n;
    uint16_t key_n;
    bool del;
};

struct overlay {
    struct kv_txn txn;
    struct kv_txn *base;                  /* a read transaction */
    const struct overlay_change *changes; /* in key order, one for each key. Their bytes never move */
    size_t n;
    struct kv_key_check check; /* run == NULL: the base gives no damaged key */
};

static inline struct slice overlay_key(const struct overlay_change *c)
{
    return slice_make(c->key, c->key_n);
}

/* The number of changes with a smaller key. *out_found: the next one has this key. */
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
/* Of the row that the cursor gave last. */
struct slice overlay_cursor_key(struct kv_cursor *cursor);
