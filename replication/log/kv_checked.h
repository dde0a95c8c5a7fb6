/* A volume's store with a checksum on every row. It wraps another store, and callers see values without checksums.
 *
 * Every row that is read is checked, key and value. So is the answer that a row does not exist: the rows on both sides
 * of its place must have sound keys. The chunks of a body have a checksum of their own, which their readers check.
 * Damage gives ERR_CORRUPT and is noted for the volume, which repairs it (replication/volume_health.h). A write
 * transaction that has met damage cannot be committed. A cursor that has met a damaged row goes on behind it.
 *
 * A store begins without checksums, as older programs leave and read it. The volume adds them in key order
 * (volume_checksums_enable). Threads are as for the wrapped store. */
#pragma once

#include "proto/base/kv.h"

/* kv_close of *out closes `inner` too; after an error `inner` is still the caller's. ERR_CORRUPT: one of the volume's
 * own rows is damaged in more than one bit. */
MUST_CHECK enum err kv_checked_open(struct kv *inner, struct kv **out);
/* Frees the wrapper alone. */
void kv_checked_free(struct kv *kv);
/* For a store without rows that no older program will open: all rows have checksums from the start. Does nothing to
 * any other store. */
MUST_CHECK enum err kv_checked_start(struct kv *kv);
/* Whether all rows have checksums. Any thread. */
bool kv_checked_is_complete(struct kv *kv);
/* The thread that finds new damage calls `wake`, which must not call the store. NULL: nobody is called. */
void kv_checked_on_damage(struct kv *kv, void (*wake)(void *ctx), void *ctx);

/* For a store that no volume has open: reads all rows, and calls `found` with the key of each one whose checksum is
 * wrong or that is out of order. Chunks are left to replication/offline/check.h. */
MUST_CHECK enum err kv_checked_verify(struct kv *kv, void (*found)(void *ctx, struct slice key), void *ctx);

struct kv_checked_scan {
    struct slice prefix; /* Only the keys that begin with it are read. */
    bool skips_chunks;   /* The order of chunks is not checked either, so that their pages stay unread. */
    void (*found)(void *ctx, struct slice key);
    void (*progress)(void *ctx, uint64_t bytes); /* Gets the size of each row. May be NULL. */
    void *ctx;
};
/* As kv_checked_verify, for a part of the rows. */
MUST_CHECK enum err kv_checked_verify_part(struct kv *kv, const struct kv_checked_scan *scan);
