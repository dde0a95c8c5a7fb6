/* A write transaction that changes nothing, on any thread. It reads a snapshot, sees its own writes, and forgets them
 * at its end. It also reads the pages that the real writes would need, which is what it is for: the writer then finds
 * them in memory. */
#pragma once

#include "proto/base/kv.h"

/* *out is ended by kv_abort, before `snapshot` is. Its writes fail with ERR_NOMEM beyond 16,384 rows or 8 MiB. */
MUST_CHECK enum err kv_dry_run_begin(struct kv_txn *snapshot, struct kv_txn **out);
