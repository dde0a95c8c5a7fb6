/* The store of a node that does not run. */
#pragma once

#include "storage/kv/kv_lmdb.h"

/* As kv_lmdb_open, but rows are read and written with their checksums (replication/log/kv_checked.h). A new store has
 * none until a node adds them. */
MUST_CHECK enum err offline_store_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why);
