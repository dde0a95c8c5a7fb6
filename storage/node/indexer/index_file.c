#include "storage/node/indexer/index_file.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "storage/kv/kv_cache.h"

/* The row: le32 version, cluster(16), le64 node, le64 swept_ms. Its key is of no form that storage/text uses. */
#define HEADER_KEY "owner"
#define HEADER_VERSION 1
#define HEADER_OWNER_BYTES 28
#define HEADER_BYTES 36

METRIC_COUNTER(metric_deleted, "pillarbox_index_deletions_total",
               "Number of times that the whole full-text index was deleted.");

void index_file_init(struct index_file *f, const struct index_host *host)
{
    *f = (struct index_file){.host = host};
    snprintf(f->path, sizeof(f->path), "%s/text.mdb", host->data_dir);
    pthread_mutex_init(&f->lock, NULL);
    pthread_cond_init(&f->returned, NULL);
    metric_register(&metric_deleted);
}

static void file_close(struct index_file *f)
{
    pthread_mutex_lock(&f->lock);
    struct kv *kv = f->kv;
    f->kv = NULL;
    while (f->borrowed > 0) {
        pthread_cond_wait(&f->returned, &f->lock);
    }
    pthread_mutex_unlock(&f->lock);
    if (kv != NULL) {
        kv_close(kv);
    }
}

void index_file_fini(struct index_file *f)
{
    file_close(f);
    pthread_cond_destroy(&f->returned);
    pthread_mutex_destroy(&f->lock);
}

uint64_t index_file_bytes(const struct index_file *f)
{
    struct stat st;
    return stat(f->path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

void index_file_delete(struct index_file *f, const char *reason)
{
    bool was_open = f->kv != NULL;
    file_close(f);
    if (unlink(f->path) == 0 || was_open) {
        metric_inc(&metric_deleted);
        log_warn("index.deleted", "the full-text index was deleted; searches scan the messages until it is rebuilt",
                 LOG_STR("reason", reason));
    }
}

/* --- whose it is --- */

static void header_encode(const struct index_file *f, uint8_t out[HEADER_BYTES])
{
    put_le32(out, HEADER_VERSION);
    memcpy(out + 4, f->host->cluster.b, 16);
    put_le64(out + 20, f->host->self.v);
    put_le64(out + HEADER_OWNER_BYTES, f->swept_ms);
}

static enum err header_put(const struct index_file *f, struct kv *kv)
{
    uint8_t header[HEADER_BYTES];
    SCOPED_TXN(t);
    header_encode(f, header);
    TRY(kv_begin(kv, true, &t));
    TRY(kv_put(t, slice_str(HEADER_KEY), slice_make(header, sizeof(header))));
    return kv_commit(kv_txn_take(&t));
}

static enum err header_check(struct index_file *f, struct kv *kv, struct buf *why)
{
    uint8_t want[HEADER_BYTES];
    struct slice have;
    SCOPED_TXN(t);
    header_encode(f, want);
    TRY(kv_begin(kv, false, &t));
    if (kv_get(t, slice_str(HEADER_KEY), &have) != OK || have.n != HEADER_BYTES ||
        memcmp(have.p, want, HEADER_OWNER_BYTES) != 0) {
        return EXPLAIN(
            why, ERR_HERE(ERR_CORRUPT),
            "%s: the index belongs to another store (volume.mdb), or was built by another version of Pillarbox",
            f->path);
    }
    f->swept_ms = get_le64(have.p + HEADER_OWNER_BYTES);
    return OK;
}

enum err index_file_save(struct index_file *f)
{
    return header_put(f, f->kv);
}

/* --- opening --- */

static enum err file_open(struct index_file *f, const bool *stop, struct buf *why)
{
    const struct kv_cache_config cfg = {.path = f->path, .map_bytes = f->host->map_bytes, .stop = stop};
    struct kv *kv;
    bool is_new = access(f->path, F_OK) != 0;
    TRY(kv_cache_open(&cfg, &kv, why));
    f->swept_ms = clock_wall_ms(f->host->clock);
    enum err e = is_new ? header_put(f, kv) : header_check(f, kv, why);
    if (e != OK) {
        const char *broken = kv_cache_broken(kv);
        kv_close(kv);
        if (why->len == 0) {
            return EXPLAIN(why, e, "%s: %s", f->path, broken != NULL ? broken : err_text(e));
        }
        return e;
    }
    pthread_mutex_lock(&f->lock);
    f->kv = kv;
    pthread_mutex_unlock(&f->lock);
    return OK;
}

enum err index_file_open(struct index_file *f, const bool *stop, struct buf *why)
{
    char reason[1200];
    enum err e = file_open(f, stop, why);
    if (e != ERR_CORRUPT && e != ERR_IO) {
        return e;
    }
    snprintf(reason, sizeof(reason), "%.*s", (int)why->len, (const char *)buf_slice(why).p);
    buf_reset(why);
    index_file_delete(f, reason);
    return file_open(f, stop, why);
}

/* --- searches --- */

struct kv *index_file_borrow(struct index_file *f)
{
    pthread_mutex_lock(&f->lock);
    struct kv *kv = f->kv;
    f->borrowed += kv != NULL;
    pthread_mutex_unlock(&f->lock);
    return kv;
}

void index_file_return(struct index_file *f)
{
    pthread_mutex_lock(&f->lock);
    f->borrowed--;
    pthread_cond_signal(&f->returned);
    pthread_mutex_unlock(&f->lock);
}
