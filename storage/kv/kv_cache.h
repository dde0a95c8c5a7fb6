/* Implements proto/base/kv.h on a single LMDB file, for rows that can be regenerated, such as the full-text index.
 * Unlike the volume's store (kv_lmdb.h), this store has no write-ahead log and never aborts the process.
 *
 * LMDB trusts its pages, so this store takes four precautions. Pages are verified before a write uses them and
 * before a read returns (cache_verify.h). Nothing is written to a file that another program has changed. LMDB runs
 * under a guard against memory faults (map_guard.h). Callers get copies instead of slices of the map.
 *
 * Guarantees: A commit costs one flush. A power failure may undo the last commit, but leaves the file consistent.
 * Unlike in kv.h, a value from kv_get is valid only until the transaction's next kv_get, because a search reads much
 * of the file and would otherwise keep a copy of it all. Cursors may read at most 256 MiB between two writes, and
 * then return ERR_NOMEM.
 *
 * Threads: Any thread may run read transactions. There is one write transaction at a time, and it stays on its
 * thread. The caller must ensure that only one process opens the file.
 *
 * Failures: If anything is wrong with the file, the store becomes "broken" and returns ERR_CORRUPT from then on. Its
 * owner must then close it and delete the file. Values are not verified, so callers must store their own checksums.
 * Damage to a page that the current write transaction has already verified is not noticed in time. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"

/* Maximum number of rows that one transaction should delete. Within this limit, and with no value above
 * KV_CHUNK_BYTES, a transaction's time and memory do not depend on the file's size. Beyond these limits, LMDB may
 * need a run of adjacent pages, and may search the whole free list for one. */
#define KV_CACHE_DELETES_MAX 200

struct kv_cache_config {
    const char *path;   /* Path of the file. A missing file is created with mode 0600. */
    uint64_t map_bytes; /* Maximum size of the file. */
    const bool *stop;   /* Optional flag that another thread sets atomically to interrupt kv_cache_open. */
};

/* Opens or creates the store. A file of up to 1 MiB is verified in full; of a larger file, only the meta pages are
 * verified. Returns ERR_CORRUPT if the file is damaged, ERR_IO if it cannot be opened or read, ERR_FULL or ERR_NOMEM
 * if space or memory is short, and ERR_SHUTDOWN if *cfg->stop was set. The reason is written to `why`. */
MUST_CHECK enum err kv_cache_open(const struct kv_cache_config *cfg, struct kv **out, struct buf *why);
/* Returns a static text that says why the store is unusable ("broken"), or NULL if it is usable. Also checks whether
 * another program has changed or deleted the file. Call it on the writer's thread, between transactions. */
const char *kv_cache_broken(struct kv *kv);
