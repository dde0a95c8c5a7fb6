#include "storage/backup/restore/backup_staging.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/backup_verify.h"

#define DOWNLOAD_PIECE_BYTES ((size_t)1 << 20)

/* A shard may still need an earlier download while the next one runs. */
static const char *staged_path(const char *staging, struct shard_id shard, uint64_t id, char out[BACKUP_PATH_BYTES_MAX])
{
    snprintf(out, BACKUP_PATH_BYTES_MAX, "%s/%05u-%016llx", staging, shard.v, (unsigned long long)id);
    return out;
}

enum err backup_staged_load(const char *staging, struct shard_id shard, uint64_t id, char dir[BACKUP_PATH_BYTES_MAX],
                            struct backup_set *out, struct buf *why)
{
    TRY(backup_dir_load(staged_path(staging, shard, id, dir), out, why));
    if (out->n != 1 || out->files[0].shard.v != shard.v || backup_entry_id(&out->files[0]) != id) {
        return EXPLAIN(why, ERR_NOTFOUND, "%s: contains another full backup", dir);
    }
    return OK;
}

/* Calls `remove_entry` with the path of each entry, and then removes the folder. */
static void folder_clear(const char *dir, void (*remove_entry)(const char *path))
{
    char path[BACKUP_PATH_BYTES_MAX];
    DIR *d = opendir(dir);
    if (d == NULL) {
        return;
    }
    for (const struct dirent *it = readdir(d); it != NULL; it = readdir(d)) {
        if (it->d_name[0] != '.' && snprintf(path, sizeof(path), "%s/%s", dir, it->d_name) < (int)sizeof(path)) {
            remove_entry(path);
        }
    }
    (void)closedir(d);
    (void)rmdir(dir);
}

static void staged_file_remove(const char *path)
{
    (void)unlink(path);
}

void backup_staged_remove(const char *dir)
{
    folder_clear(dir, staged_file_remove);
}

enum err backup_drop_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    (void)l;
    (void)why;
    folder_clear(t->staging, backup_staged_remove);
    return OK;
}

/* --- downloading --- */

static enum err staging_prepare(const char *staging, const char *dir, uint64_t bytes, struct buf *why)
{
    struct statvfs disk;
    backup_staged_remove(dir);
    if ((mkdir(staging, 0700) != 0 && errno != EEXIST) || statvfs(staging, &disk) != 0) {
        return backup_io_explain(staging, why);
    }
    if (bytes > (uint64_t)disk.f_bavail * disk.f_frsize / 2) {
        return EXPLAIN(why, ERR_FULL, "%s: the disk has too little space for a download of %llu bytes", staging,
                       (unsigned long long)bytes);
    }
    return backup_dir_make(dir, why);
}

static enum err content_download(const struct backup_set *like, const struct backup_entry *file, int fd,
                                 struct buf *why)
{
    SCOPED(backup_parts_fini) struct backup_parts parts = {.file = NULL};
    SCOPED_BUF(piece, DOWNLOAD_PIECE_BYTES);
    uint8_t *room;
    /* The next job then finds less free space. Some file systems cannot reserve any. */
    if (fallocate(fd, 0, 0, (off_t)file->bytes) != 0 && errno == ENOSPC) {
        return ERR_FULL;
    }
    TRY(buf_reserve(&piece, DOWNLOAD_PIECE_BYTES, &room));
    backup_parts_init_reading(&parts, &like->objects, file, why);
    for (size_t n = 1; n > 0;) {
        TRY(backup_parts_read(&parts, room, DOWNLOAD_PIECE_BYTES, &n));
        TRY(backup_fd_write(&fd, slice_make(room, n)));
    }
    return OK;
}

/* The full backup may come from a site that the followed cluster has replaced, and then has that site's id. */
static enum err staged_cluster_read(const char *dir, const char *name, struct u128 *out, struct buf *why)
{
    struct backup_reader *reader;
    int fd;
    TRY(backup_io_open(dir, name, &fd, why));
    const enum err e = backup_reader_open(name, backup_fd_read, &fd, &reader, why);
    (void)close(fd);
    TRY(e);
    *out = backup_reader_head(reader)->cluster;
    backup_reader_free(reader);
    return OK;
}

/* The manifest is written last, so only a complete and verified download has one. */
static enum err base_download(const struct backup_set *like, const struct backup_entry *base, const char *dir,
                              struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set plain = {.shards = like->shards};
    struct backup_verified verified = {.records = 0};
    int fd;
    TRY(backup_io_create(dir, base->name, &fd, why));
    const enum err e = content_download(like, base, fd, why);
    const enum err flushed = backup_io_done(fd);
    TRY(e);
    TRY(flushed);
    TRY(staged_cluster_read(dir, base->name, &plain.cluster, why));
    TRY(backup_set_add(&plain, base));
    TRY(backup_verify_from(dir, &plain, 0, &verified, why));
    return backup_dir_save(dir, &plain, why);
}

enum err backup_stage_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    const Pb__TransferLoad *load = t->job.load;
    char dir[BACKUP_PATH_BYTES_MAX];
    struct backup_entry base;
    SCOPED(backup_set_fini) struct backup_set earlier = {0};
    SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
    (void)l;
    if (load == NULL || load->n_files != 1 || backup_file_decode(load->files[0], t->like, &base) != OK ||
        base.kind != BACKUP_FULL) {
        return ERR_INVAL;
    }
    if (backup_staged_load(t->staging, base.shard, backup_entry_id(&base), dir, &earlier, &ignored) == OK) {
        return OK;
    }
    TRY(staging_prepare(t->staging, dir, base.bytes, why));
    const enum err e = base_download(t->like, &base, dir, why);
    if (e != OK) {
        backup_staged_remove(dir);
    }
    return e;
}
