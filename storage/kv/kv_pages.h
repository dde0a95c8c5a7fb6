/* Verifies the pages of an LMDB 0.9 file offline, without using LMDB. LMDB's pages have no checksums, and a damaged
 * page can make LMDB read outside the page and the map. The rows themselves are verified by storage/check and
 * replication/offline.
 *
 * The two meta pages must be consistent with each other. Starting from the roots in the newer meta page, every page
 * of the tree and of the free list is checked: its number and type are right, its nodes are within the page, keys
 * ascend across the whole tree, and no page is used twice or is both used and free. The counters in the meta page
 * must match.
 *
 * Guarantees: LMDB can safely walk a file in which a full verification finds no damage. The file is never written.
 * Memory use is about one bit per page of the file.
 *
 * Threads: The call blocks while it reads the whole tree, except for the contents of large values. It holds a shared
 * flock on the file, and runs the callbacks on the calling thread.
 *
 * Failures: Damage and unreadable pages are not errors. They are reported as findings, so the caller must check
 * `findings` in the totals. */
#pragma once

#include "proto/base/buf.h"

struct kv_pages_config {
    /* Called for each problem that is found. `what` is a static text that describes the problem in `page`. May be
     * NULL. */
    void (*finding)(void *ctx, uint64_t page, const char *what);
    void *ctx;
    /* Optional flag that another thread sets atomically to end the verification with ERR_SHUTDOWN. */
    const bool *stop;
    /* If this prefix is not empty, only the subtrees that can contain keys with the prefix are checked. The checks
     * of the free list, of the meta page's counters and for pages used twice are then skipped. */
    struct slice prefix;
    /* Called after each leaf, with the size of the pages seen so far and the size of the whole file. May be NULL. */
    void (*progress)(void *ctx, uint64_t bytes, uint64_t file_bytes);
};

struct kv_pages_totals {
    uint64_t pages; /* Number of pages in use, including the meta pages. */
    uint64_t free_pages;
    uint64_t rows;
    uint64_t findings;
};

/* Verifies the pages of the file at `path`. Returns OK even if the file is damaged or is not an LMDB file;
 * out->findings counts the problems. Returns ERR_LOCKED if a node has the file open, ERR_IO if the file cannot be
 * opened, ERR_NOMEM if there is not enough memory, and ERR_SHUTDOWN if *cfg->stop was set. The reason is written to
 * `why`. */
MUST_CHECK enum err kv_pages_verify(const char *path, const struct kv_pages_config *cfg, struct kv_pages_totals *out,
                                    struct buf *why);
