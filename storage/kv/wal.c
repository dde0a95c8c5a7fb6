#include "storage/kv/wal_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/kv.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"

/* The file grows by this much at a time: a flush that grows it costs the file system a commit of its own journal. */
#define FILL_BYTES ((uint64_t)256 << 10)
/* A transaction of unusual size does not keep its memory. */
#define RECORD_KEPT_BYTES ((size_t)16 << 20)

METRIC_HISTOGRAM(metric_flush, "pillarbox_store_flush_seconds",
                 "Time to write and flush one record of the write-ahead log.");

uint64_t wal_record_bytes(size_t payload_n)
{
    return (WAL_HEAD_BYTES + (uint64_t)payload_n + WAL_BLOCK_BYTES - 1) / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES;
}

/* --- files --- */

static enum err file_open(struct wal *w, int i, const char *path, struct buf *why)
{
    char name[4096];
    struct stat st;
    int n = snprintf(name, sizeof(name), "%s-wal%d", path, i);
    ASSERT(n > 0 && (size_t)n < sizeof(name));
    w->fds[i] = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (w->fds[i] < 0 || fstat(w->fds[i], &st) != 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: cannot open: %s", name, strerror(errno));
    }
    w->filled[i] = (uint64_t)st.st_size;
    w->direct_fds[i] = open(name, O_WRONLY | O_DIRECT | O_CLOEXEC);
    return OK;
}

static enum err files_open(struct wal *w, const char *path, struct buf *why)
{
    for (int i = 0; i < WAL_FILES; i++) {
        TRY(file_open(w, i, path, why));
    }
    return OK;
}

enum err wal_open(const struct wal_config *cfg, struct wal **out, struct buf *why)
{
    struct wal *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->store = cfg->store;
    buf_init(&w->record, WAL_RECORD_BYTES_MAX);
    w->fds[0] = w->fds[1] = w->direct_fds[0] = w->direct_fds[1] = -1;
    enum err e = files_open(w, cfg->path, why);
    if (e != OK) {
        wal_close(w);
        return e;
    }
    *out = w;
    return OK;
}

void wal_close(struct wal *w)
{
    for (int i = 0; i < WAL_FILES; i++) {
        if (w->fds[i] >= 0) {
            close(w->fds[i]);
        }
        if (w->direct_fds[i] >= 0) {
            close(w->direct_fds[i]);
        }
    }
    buf_fini(&w->record);
    mem_free(w);
}

/* --- gathering --- */

static void transaction_forget(struct wal *w)
{
    buf_truncate(&w->record, w->deferred_n);
    if (w->record.cap > RECORD_KEPT_BYTES) {
        buf_shrink(&w->record);
    }
    w->changes_n = 0;
    w->later_n = 0;
    w->later = NULL;
}

void wal_begin(struct wal *w)
{
    if (w->deferred_done) {
        w->deferred_done = false;
        w->deferred_n = 0;
    }
    transaction_forget(w);
}

bool wal_is_empty(const struct wal *w)
{
    return w->record.len == w->deferred_n;
}

/* Adds a change to the record, except for the value's bytes: the caller writes them to *out_value. */
static enum err wal_change_add(struct wal *w, enum wal_change_kind kind, struct slice key, size_t value_n,
                               uint8_t **out_value)
{
    size_t head_n = w->record.len == 0 ? WAL_HEAD_BYTES : 0;
    size_t n = head_n + WAL_CHANGE_BYTES + key.n + value_n;
    uint8_t *p;
    ASSERT(w->later_n == 0 && key.n <= KV_KEY_BYTES_MAX);
    if (value_n > UINT32_MAX / 2) {
        return ERR_LIMIT;
    }
    TRY(buf_reserve(&w->record, n, &p));
    memset(p, 0, head_n); /* record_seal writes the head */
    p += head_n;
    p[0] = (uint8_t)kind;
    p[1] = 0;
    put_le16(p + 2, (uint16_t)key.n);
    put_le32(p + 4, (uint32_t)value_n);
    memcpy(p + WAL_CHANGE_BYTES, key.p, key.n);
    *out_value = p + WAL_CHANGE_BYTES + key.n;
    buf_commit(&w->record, n);
    w->changes_n++;
    return OK;
}

enum err wal_put(struct wal *w, struct slice key, struct slice value)
{
    uint8_t *p;
    TRY(wal_change_add(w, WAL_PUT, key, value.n, &p));
    if (value.n > 0) {
        memcpy(p, value.p, value.n);
    }
    return OK;
}

enum err wal_del(struct wal *w, struct slice key)
{
    uint8_t *p;
    return wal_change_add(w, WAL_DEL, key, 0, &p);
}

enum err wal_put_later(struct wal *w, struct slice key, size_t value_n)
{
    uint8_t *p;
    TRY(wal_change_add(w, WAL_PUT, key, value_n, &p));
    w->later_to = w->record.len - value_n;
    w->later_n = value_n;
    return OK;
}

void wal_later_at(struct wal *w, const uint8_t *value)
{
    w->later = value;
}

void wal_fetch(struct wal *w)
{
    if (w->later_n > 0 && w->later != NULL) {
        memcpy(w->record.base + w->record.off + w->later_to, w->later, w->later_n);
    } else if (w->later_n > 0) {
        memset(w->record.base + w->record.off + w->later_to, 0, w->later_n);
    }
    w->later_n = 0;
    w->later = NULL;
}

struct slice wal_payload(struct wal *w)
{
    wal_fetch(w);
    struct slice record = buf_slice(&w->record);
    ASSERT(record.n >= WAL_HEAD_BYTES);
    return slice_sub(record, WAL_HEAD_BYTES + wal_deferred_bytes(w), record.n);
}

size_t wal_changes(const struct wal *w)
{
    return w->changes_n;
}

void wal_defer(struct wal *w)
{
    wal_fetch(w);
    w->deferred_n = w->record.len;
    transaction_forget(w);
}

size_t wal_deferred_bytes(const struct wal *w)
{
    return w->deferred_n == 0 ? 0 : w->deferred_n - WAL_HEAD_BYTES;
}

/* --- writing --- */

static enum err write_error(int reason)
{
    if (reason == ENOSPC || reason == EDQUOT || reason == EFBIG) {
        return ERR_FULL;
    }
    return ERR_HERE(ERR_IO);
}

static enum err write_all(int fd, const uint8_t *p, size_t n, uint64_t at)
{
    while (n > 0) {
        ssize_t done = pwrite(fd, p, n, (off_t)at);
        if (done < 0 && errno == EINTR) {
            continue;
        }
        if (done < 0) {
            return ERR_HERE(write_error(errno));
        }
        if (done == 0) {
            return ERR_HERE(ERR_IO);
        }
        p += done;
        n -= (size_t)done;
        at += (uint64_t)done;
    }
    return OK;
}

/* What O_DIRECT does not take goes through the page cache. EINVAL: the disk has larger blocks than ours. */
static enum err record_write(struct wal *w, const uint8_t *record, size_t n)
{
    size_t written = 0;
    if (w->direct_fds[w->now] >= 0 && n <= WAL_DIRECT_BYTES_MAX) {
        uint8_t *copy = w->direct_room + (WAL_BLOCK_BYTES - (uintptr_t)w->direct_room % WAL_BLOCK_BYTES);
        ssize_t done = pwrite(w->direct_fds[w->now], memcpy(copy, record, n), n, (off_t)w->at);
        if (done >= 0) {
            written = (size_t)done;
        } else if (errno != EINVAL && errno != EINTR) {
            return ERR_HERE(write_error(errno));
        }
    }
    return write_all(w->fds[w->now], record + written, n - written, w->at + written);
}

/* Gives the file blocks up to `end` and for one record more: wal_void must never lack space. */
static enum err file_fill(struct wal *w, uint64_t end)
{
    static const uint8_t zeros[64 << 10];
    uint64_t *filled = &w->filled[w->now];
    if (end + WAL_BLOCK_BYTES <= *filled) {
        return OK;
    }
    uint64_t to = (end + WAL_BLOCK_BYTES + FILL_BYTES - 1) / FILL_BYTES * FILL_BYTES;
    while (*filled < to) {
        uint64_t n = to - *filled < sizeof(zeros) ? to - *filled : sizeof(zeros);
        TRY(write_all(w->fds[w->now], zeros, n, *filled));
        *filled += n;
    }
    return OK;
}

/* Fills in the head, writes the record with the zeros up to its block's end, and flushes it. */
static enum err record_flush(struct wal *w, enum wal_kind kind, uint8_t *record, size_t payload_n)
{
    size_t n = wal_record_bytes(payload_n);
    put_le32(record, WAL_MAGIC);
    put_le64(record + 8, w->store);
    put_le64(record + 16, w->seq + 1);
    put_le32(record + 24, (uint32_t)kind);
    put_le32(record + 28, (uint32_t)payload_n);
    put_le32(record + WAL_CRC_AT, crc32c(0, record + WAL_CRC_FROM, WAL_HEAD_BYTES - WAL_CRC_FROM + payload_n));
    uint64_t from_us = clock_perf_us();
    TRY(record_write(w, record, n));
    if (fdatasync(w->fds[w->now]) != 0) {
        return ERR_HERE(ERR_IO);
    }
    metric_observe_us(&metric_flush, clock_perf_us() - from_us);
    w->at += n;
    w->seq++;
    return OK;
}

static enum err changes_flush(struct wal *w)
{
    size_t payload_n = w->record.len - WAL_HEAD_BYTES;
    size_t pad = wal_record_bytes(payload_n) - w->record.len;
    uint8_t *p;
    TRY(buf_reserve(&w->record, pad, &p));
    memset(p, 0, pad);
    buf_commit(&w->record, pad);
    TRY(file_fill(w, w->at + w->record.len));
    return record_flush(w, WAL_COMMIT, w->record.base + w->record.off, payload_n);
}

enum err wal_commit(struct wal *w)
{
    ASSERT(w->record.len > 0 && !w->deferred_done);
    wal_fetch(w);
    enum err e = changes_flush(w);
    w->deferred_done = e == OK && w->deferred_n > 0;
    transaction_forget(w);
    return e;
}

enum err wal_void(struct wal *w)
{
    uint8_t record[WAL_BLOCK_BYTES] = {0};
    ASSERT(wal_is_empty(w) && w->at > 0);
    w->deferred_done = false;
    return record_flush(w, WAL_VOID, record, 0);
}

uint64_t wal_seq(const struct wal *w)
{
    return w->seq;
}

uint64_t wal_bytes(const struct wal *w)
{
    return w->at;
}

bool wal_other_file_is_larger(const struct wal *w)
{
    return w->filled[1 - w->now] > w->filled[w->now];
}

void wal_switch(struct wal *w)
{
    w->now = 1 - w->now;
    w->at = 0;
}
