/* Offline verification of an LMDB 0.9 file's pages, without LMDB. LMDB's pages have no checksums, and LMDB trusts a
 * damaged page: it would read outside of the page and of the map. LMDB can safely walk a file without findings.
 *
 * Both meta pages must agree. From the newer one's roots each page of the tree and of the free list is checked: its
 * number and kind, that its nodes lie within it, that keys ascend over the whole tree, that no page is used twice or
 * also free, and that the counters of the meta page are right. storage/check and replication/offline verify the rows.
 * Blocks while it reads the whole tree, without large values. Memory: one bit for each page of the file. */
#pragma once

#include "proto/base/buf.h"

struct kv_pages_config {
    /* One damage; `what` is static text. May be NULL. */
    void (*finding)(void *ctx, uint64_t page, const char *what);
    void *ctx;
    const bool *stop; /* may be NULL. Another thread sets it, atomically, to end the walk with ERR_SHUTDOWN */
    /* If it is not empty, only the subtrees that can hold keys with this prefix are checked. The free list, the
     * counters of the meta page and the search for pages that are used twice are left out then. */
    struct slice prefix;
    /* Runs after each leaf, with the bytes of the pages seen so far and of the whole file. May be NULL. */
    void (*progress)(void *ctx, uint64_t bytes, uint64_t file_bytes);
};

struct kv_pages_totals {
    uint64_t pages; /* in use, the meta pages too */
    uint64_t free_pages;
    uint64_t rows;
    uint64_t findings;
};

/* Returns OK when there are findings. ERR_IO, ERR_LOCKED (a node runs on it), ERR_NOMEM, ERR_CORRUPT (not an LMDB 0.9
 * file at all), with the reason in why. */
MUST_CHECK enum err kv_pages_verify(const char *path, const struct kv_pages_config *cfg, struct kv_pages_totals *out,
                                    struct buf *why);
