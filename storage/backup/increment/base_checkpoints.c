#include "storage/backup/increment/base_checkpoints.h"

#include <pthread.h>
#include <stdio.h>

#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/mailbox/pb.h"

#define CHECKPOINTS BACKUP_DATA "checkpoints/" /* The name of each is that of its base. */
#define CHECKPOINT_BYTES_MAX 4096

typedef char base_name[BACKUP_NAME_BYTES_MAX + 1];

struct checkpoints_reading {
    const struct backup_set *like;
    const struct backup_numbers *shards;
    base_name *newest;    /* By shard. */
    pthread_mutex_t lock; /* For `out`. */
    struct backup_set *out;
};

enum err base_checkpoint_put(const struct backup_objects *o, const struct backup_entry *base, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    Pb__BackupFile **file;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    SCOPED_BUF(bytes, CHECKPOINT_BYTES_MAX);
    TRY(backup_files_encode(base, 1, &arena, &file));
    TRY(pb_pack(&file[0]->base, &bytes));
    snprintf(name, sizeof(name), CHECKPOINTS "%s", base->name);
    return backup_objects_put(o, name, buf_slice(&bytes), why);
}

/* A base's name begins with the time of its copy, and its shard follows. */
static enum err checkpoint_seen(void *ctx, const struct bucket_item *item)
{
    const struct checkpoints_reading *x = ctx;
    const char *name = item->key + strlen(CHECKPOINTS);
    struct slice rest = slice_str(name);
    uint64_t shard;
    (void)piece_cut(&rest, '-');
    if (backup_name_is_valid(slice_str(name)) && slice_u64(piece_cut(&rest, '-'), &shard) == OK &&
        shard <= x->like->shards && strcmp(name, x->newest[shard]) > 0) {
        memcpy(x->newest[shard], name, strlen(name) + 1);
    }
    return OK;
}

static enum err checkpoint_get(const struct backup_set *like, const char *file, struct backup_entry *out,
                               struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    SCOPED_BUF(bytes, CHECKPOINT_BYTES_MAX);
    snprintf(name, sizeof(name), CHECKPOINTS "%s", file);
    TRY(backup_objects_get(&like->objects, name, &bytes, why));
    TRY(pb_unpack_stored(&pb__backup_file__descriptor, buf_slice(&bytes), &arena, &message));
    return backup_file_decode((const Pb__BackupFile *)(const void *)message, like, out);
}

static enum err checkpoint_read(void *user, size_t i, struct buf *why)
{
    struct checkpoints_reading *x = user;
    const uint64_t shard = x->shards->at[i];
    const size_t said = why->len;
    struct backup_entry base;
    if (shard > x->like->shards || x->newest[shard][0] == '\0') {
        return OK;
    }
    enum err e = checkpoint_get(x->like, x->newest[shard], &base, why);
    if (backup_error_is_outage(e)) {
        return e;
    }
    buf_truncate(why, said);
    if (e != OK || base.kind != BACKUP_FULL || base.shard.v != shard) {
        return OK;
    }
    pthread_mutex_lock(&x->lock);
    e = backup_set_add(x->out, &base);
    pthread_mutex_unlock(&x->lock);
    return e;
}

enum err base_checkpoints_read(const struct backup_set *like, const struct backup_numbers *shards,
                               struct backup_set *out, struct buf *why)
{
    struct checkpoints_reading x = {.like = like, .shards = shards, .lock = PTHREAD_MUTEX_INITIALIZER, .out = out};
    const struct bucket_listing listing = {.prefix = CHECKPOINTS, .visit = checkpoint_seen, .ctx = &x};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    x.newest = arena_calloc(&arena, like->shards + 1, sizeof(*x.newest));
    TRY_ALLOC(x.newest);
    TRY(backup_objects_list(&like->objects, &listing, why));
    return backup_parallel(like->objects.threads, shards->n, checkpoint_read, &x, why);
}

/* Each base has a run id of its own. Its checkpoint stays, and the next run finds that the objects are gone. */
enum err base_remove(const struct backup_objects *o, const char *run, struct buf *why)
{
    char folder[BACKUP_OBJECT_NAME_BYTES];
    snprintf(folder, sizeof(folder), BACKUP_DATA "%.*s/", BACKUP_RUN_DIGITS, run);
    return backup_objects_remove(o, folder, why);
}
