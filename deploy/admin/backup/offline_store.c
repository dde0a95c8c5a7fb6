#include "deploy/admin/backup/offline_store.h"

#include "proto/base/explain.h"
#include "replication/log/kv_checked.h"

enum err offline_store_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why)
{
    struct kv *inner;
    TRY(kv_lmdb_open(cfg, &inner, why));
    enum err e = kv_checked_open(inner, out);
    if (e != OK) {
        kv_close(inner);
        return EXPLAIN(why, e, "%s: its first rows cannot be read: %s", cfg->path, err_text(e));
    }
    return OK;
}
