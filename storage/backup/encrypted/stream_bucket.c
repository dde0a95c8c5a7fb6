#include "storage/backup/encrypted/stream_bucket.h"

#include <pthread.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/backup/encrypted/manifest.h"

#define MAGIC_BYTES 8
#define HEAD_BYTES 20
#define READ_BYTES_MAX 65536 /* at once, so that a wrong size takes no memory */
#define STREAM "the stream: "

static uint32_t crc_add(uint32_t crc, struct slice name, struct slice object)
{
    return crc32c(crc32c(crc, name.p, name.n), object.p, object.n);
}

/* --- sending --- */

struct stream_bucket {
    struct bucket bucket; /* first */
    backup_write_fn write;
    void *ctx;
    pthread_mutex_t lock;
    uint32_t crc;
};

static enum err record_send(struct stream_bucket *s, struct slice name, struct slice object)
{
    uint8_t head[HEAD_BYTES] = STREAM_BUCKET_MAGIC;
    s->crc = crc_add(s->crc, name, object);
    put_le32(head + 8, (uint32_t)name.n);
    put_le32(head + 12, (uint32_t)object.n);
    put_le32(head + 16, s->crc);
    TRY(s->write(s->ctx, slice_make(head, sizeof(head))));
    TRY(s->write(s->ctx, name));
    return s->write(s->ctx, object);
}

static enum err stream_bucket_put(struct bucket *b, const char *key, struct slice bytes, struct buf *why)
{
    struct stream_bucket *s = (struct stream_bucket *)(void *)b;
    pthread_mutex_lock(&s->lock);
    const enum err e = record_send(s, slice_str(key), bytes);
    pthread_mutex_unlock(&s->lock);
    if (e != OK) {
        return EXPLAIN(why, e, STREAM "%s", err_text(e));
    }
    return OK;
}

static void stream_bucket_close(struct bucket *b)
{
    pthread_mutex_destroy(&((struct stream_bucket *)(void *)b)->lock);
    mem_free(b);
}

enum err stream_bucket_open(backup_write_fn write, void *ctx, struct bucket **out)
{
    struct stream_bucket *s = mem_alloc(sizeof(*s));
    TRY_ALLOC(s);
    *s = (struct stream_bucket){
        .bucket = {.put = stream_bucket_put, .close = stream_bucket_close}, .write = write, .ctx = ctx};
    pthread_mutex_init(&s->lock, NULL);
    *out = &s->bucket;
    return OK;
}

/* --- receiving --- */

struct stream_input {
    backup_read_fn read;
    void *ctx;
    struct buf record;
    uint32_t crc;
    char name[BACKUP_OBJECT_NAME_BYTES];
    struct buf *why;
};

static void stream_input_fini(struct stream_input *in)
{
    buf_fini(&in->record);
}

static enum err record_fill(struct stream_input *in, size_t bytes)
{
    buf_reset(&in->record);
    while (in->record.len < bytes) {
        size_t n = size_min(bytes - in->record.len, READ_BYTES_MAX);
        uint8_t *to;
        TRY(buf_reserve(&in->record, n, &to));
        TRY(in->read(in->ctx, to, n, &n));
        if (n == 0) {
            return EXPLAIN(in->why, ERR_HERE(ERR_CORRUPT), STREAM "it ended without its manifest: it is not complete");
        }
        buf_commit(&in->record, n);
    }
    return OK;
}

/* Anybody may have written the stream, and the name becomes a path. */
static bool is_object_name(struct slice name)
{
    bool good = (slice_istarts_with(name, BACKUP_DATA) || slice_istarts_with(name, BACKUP_MANIFESTS)) &&
                name.p[name.n - 1] != '/';
    while (good && name.n > 0) {
        good = backup_name_is_valid(piece_cut(&name, '/'));
    }
    return good;
}

/* Afterwards `record` has the object. */
static enum err record_receive(struct stream_input *in)
{
    TRY(record_fill(in, HEAD_BYTES));
    const uint8_t *head = in->record.base;
    const size_t name_bytes = get_le32(head + 8);
    const size_t bytes = name_bytes + get_le32(head + 12);
    const uint32_t crc = get_le32(head + 16);
    if (memcmp(head, STREAM_BUCKET_MAGIC, MAGIC_BYTES) != 0 || name_bytes >= sizeof(in->name) ||
        bytes > in->record.limit_bytes) {
        return EXPLAIN(in->why, ERR_HERE(ERR_CORRUPT), STREAM "the header of an object is damaged");
    }
    TRY(record_fill(in, bytes));
    const struct slice name = slice_make(in->record.base, name_bytes);
    in->crc = crc_add(in->crc, name, slice_sub(buf_slice(&in->record), name_bytes, bytes));
    if (in->crc != crc || !is_object_name(name)) {
        return EXPLAIN(in->why, ERR_HERE(ERR_CORRUPT), STREAM "an object is damaged or missing");
    }
    memcpy(in->name, name.p, name.n);
    in->name[name.n] = '\0';
    buf_consume(&in->record, name.n);
    return OK;
}

enum err stream_bucket_receive(backup_read_fn read, void *ctx, const struct backup_objects *to, uint64_t *out_objects,
                               struct buf *why)
{
    SCOPED(stream_input_fini) struct stream_input in = {.read = read, .ctx = ctx, .why = why};
    uint64_t objects = 0;
    uint8_t more;
    size_t n;
    buf_init(&in.record, sizeof(in.name) + encryption_bytes(BACKUP_MANIFEST_BYTES_MAX));
    for (int copies = 0; copies < MANIFEST_COPIES; objects++) {
        TRY(record_receive(&in));
        TRY(backup_objects_store(to, in.name, buf_slice(&in.record), why));
        copies += slice_istarts_with(slice_str(in.name), BACKUP_MANIFESTS);
    }
    TRY(read(ctx, &more, 1, &n));
    if (n > 0) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), STREAM "unexpected data follows the end of the backup");
    }
    *out_objects = objects;
    return OK;
}
