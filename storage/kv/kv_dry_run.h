/* Provides dry runs: write transactions that change nothing in the store. A dry run reads the pages that the real
 * writes would need, so that the writer's thread later finds those pages in memory.
 *
 * Guarantees: A dry run sees its snapshot plus its own writes. The writes stay in memory, and are discarded when it
 * ends. It cannot be committed.
 *
 * Threads: A dry run takes no write lock, so any thread may run one. Its reads and writes may block on the disk.
 *
 * Failures: Read errors of the snapshot are passed on. No failure affects the store. */
#pragma once

#include "proto/base/kv.h"

/* Begins a dry run, a write transaction whose writes stay in memory and are discarded, on top of the read
 * transaction `snapshot`. The caller must end *out with kv_abort before it ends `snapshot`. Writes beyond 16,384
 * rows or 8 MiB fail with ERR_NOMEM. */
MUST_CHECK enum err kv_dry_run_begin(struct kv_txn *snapshot, struct kv_txn **out);
