/* kv in one LMDB file, for rows that can be made again. Unlike the volume (kv_lmdb.h) it has no write-ahead log and
 * never aborts the process. When anything is wrong with the file the store is *broken*: it answers ERR_CORRUPT from
 * then on, and its owner closes it and deletes the file.
 *
 * LMDB trusts its pages. So they are verified before a write uses them and before a read returns (cache_verify.h),
 * nothing is written to a file that somebody else has changed, LMDB runs under a guard against faults (map_guard.h),
 * and callers get copies instead of slices of the map. Values are not verified: whoever writes rows keeps checksums. A
 * page that is damaged during a write transaction, after that has verified it, is not noticed in time.
 *
 * A commit is one flush. A power cut may undo the last commit, and leaves the file whole. Threads as in kv_lmdb.h. The
 * caller sees to it that one process has the file.
 *
 * Unlike in kv.h, a value from kv_get is valid only until the transaction's next kv_get: a search reads much of the
 * file, and would keep a copy of it all. Cursors read at most 256 MiB between two writes (ERR_NOMEM). */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"

/* The time and memory of a transaction do not depend on the file's size if it deletes at most this many rows, and no
 * value exceeds KV_CHUNK_BYTES. Otherwise LMDB may need adjacent pages, and search the whole free list for them. */
#define KV_CACHE_DELETES_MAX 200

struct kv_cache_config {
    const char *path;   /* made when missing, mode 0600 */
    uint64_t map_bytes; /* the file's bound */
    const bool *stop;   /* as in kv_pages_config */
};

/* Reads at most 1 MiB: of a larger file it verifies only the meta pages. ERR_CORRUPT, ERR_IO, ERR_FULL, ERR_NOMEM, with
 * the reason in why; ERR_SHUTDOWN: *stop was set. */
MUST_CHECK enum err kv_cache_open(const struct kv_cache_config *cfg, struct kv **out, struct buf *why);
/* Why the store is broken (static text), or NULL. It also looks whether somebody has changed or deleted the file. The
 * writer's thread, between its transactions. */
const char *kv_cache_broken(struct kv *kv);
