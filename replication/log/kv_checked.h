/* Wraps a volume's store, and adds a checksum to every row. Callers see the values without the checksums. The chunks
 * of mail bodies are the exception: they have their own checksum, which their readers verify (body.h).
 *
 * A store begins without checksums, in the format that older versions of the program read and write. The volume then
 * adds them in key order (volume_checksums_enable).
 *
 * Guarantees: Once a row has a checksum, its key and value are verified on every read. A key is reported as absent
 * only if the rows on both sides of its position have intact keys.
 *
 * Threads: The rules of the wrapped store apply.
 *
 * Failures: A read or write that meets damage returns ERR_CORRUPT, and reports the damage to the volume, which
 * repairs it (replication/volume_health.h). A write transaction that has met damage cannot be committed. A cursor
 * that has met a damaged row continues after that row. */
#pragma once

#include "proto/base/kv.h"

/* Wraps the store `inner` so that every row has a checksum. Corrects single-bit errors in the bookkeeping rows that
 * belong to no replica (replica number 0). Closing *out with kv_close also closes `inner`. On failure, the caller
 * still owns `inner`. Returns ERR_CORRUPT if one of the bookkeeping rows is damaged in more than one bit. */
MUST_CHECK enum err kv_checked_open(struct kv *inner, struct kv **out);
/* Frees the wrapper `kv` without closing the wrapped store. */
void kv_checked_free(struct kv *kv);
/* Turns on checksums for all future rows of an empty store. Use it only if no older version of the program will open
 * the store. Does nothing if the store has rows. */
MUST_CHECK enum err kv_checked_start(struct kv *kv);
/* Returns true if `kv` comes from kv_checked_open and all of its rows have checksums. Any thread may call it. */
bool kv_checked_is_complete(struct kv *kv);
/* Registers `wake`, which is called on the thread that finds new damage, and must not call the store. NULL removes
 * the callback. */
void kv_checked_on_damage(struct kv *kv, void (*wake)(void *ctx), void *ctx);

/* Reads all rows, and calls `found` with the key of each row that has a wrong checksum or is out of order. The store
 * must not be in use by a struct volume. The checksums of mail body chunks are verified by
 * replication/offline/check.h instead. */
MUST_CHECK enum err kv_checked_verify(struct kv *kv, void (*found)(void *ctx, struct slice key), void *ctx);

struct kv_checked_scan {
    struct slice prefix; /* Only rows whose keys begin with this prefix are read. */
    /* If true, mail body chunks are skipped without checking their order, so their pages are not read. */
    bool skips_chunks;
    void (*found)(void *ctx, struct slice key);
    /* Called with the size of each row that was read. May be NULL. */
    void (*progress)(void *ctx, uint64_t bytes);
    void *ctx;
};
/* Verifies rows like kv_checked_verify, but only the rows that `scan` selects. */
MUST_CHECK enum err kv_checked_verify_part(struct kv *kv, const struct kv_checked_scan *scan);
