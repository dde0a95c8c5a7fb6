#include "deploy/admin/backup/offline_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "replication/log/kv_checked.h"

enum err offline_store_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why)
{
    struct kv *inner;
    TRY(kv_lmdb_open(cfg, &inner, why));
    enum err e = kv_checked_open(inner, out);
    if (e != OK) {
        kv_close(inner);
        return EXPLAIN(why, e, "%s: the store's internal bookkeeping records cannot be read: %s", cfg->path,
                       err_text(e));
    }
    return OK;
}

void offline_store_remove(const char *dir)
{
    static const char *const files[] = {"volume.mdb", "volume.mdb-wal0", "volume.mdb-wal1", "volume.mdb-checkpoint",
                                        "volume.mdb-lock"};
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[1200];
        snprintf(path, sizeof(path), "%s/%s", dir, files[i]);
        (void)unlink(path);
    }
}

enum err tmp_store_open(const char *parent, uint64_t map_bytes, struct tmp_store *out, struct buf *why)
{
    char path[1100];
    snprintf(out->dir, sizeof(out->dir), "%s/pillarbox-restore-XXXXXX", parent);
    if (mkdtemp(out->dir) == NULL) {
        out->dir[0] = '\0';
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s %s", parent, strerror(errno));
    }
    snprintf(path, sizeof(path), "%s/volume.mdb", out->dir);
    const struct kv_lmdb_config kc = {.path = path, .map_bytes = map_bytes};
    return kv_lmdb_open(&kc, &out->kv, why);
}

void tmp_store_remove(struct tmp_store *s)
{
    if (s->kv != NULL) {
        kv_close(s->kv);
    }
    if (s->dir[0] != '\0') {
        offline_store_remove(s->dir);
        (void)rmdir(s->dir);
    }
}
