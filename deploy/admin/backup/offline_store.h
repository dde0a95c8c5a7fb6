/* Stores that no node has open: that of a stopped node, and those in which a restore puts rows together. */
#pragma once

#include "storage/kv/kv_lmdb.h"

/* As kv_lmdb_open, but rows are read and written with their checksums (replication/log/kv_checked.h). A new store has
 * none until a node adds them. */
MUST_CHECK enum err offline_store_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why);
/* Deletes the store in the directory, which no process has open, and leaves the directory. */
void offline_store_remove(const char *dir);

/* A store in a new directory below `parent`. Zero it first, and remove it also after an error. */
struct tmp_store {
    char dir[1024];
    struct kv *kv;
};
MUST_CHECK enum err tmp_store_open(const char *parent, uint64_t map_bytes, struct tmp_store *out, struct buf *why);
void tmp_store_remove(struct tmp_store *s);
