/* Sizes the volume's map, and takes blocks for its file before LMDB writes pages there. Hidden commits (lmdb_txn.c)
 * were answered, so their pages must find space. The file system's free space does not tell, because it leaves out the
 * user's quota. Blocks behind the end of a file change neither its length nor its content. */
#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "storage/kv/lmdb_internal.h"

/* A map cannot grow under its readers. It costs only address space, so it is made for a disk of several times the size.
 */
#define MAP_DISKS 4
#define MAP_BYTES_MIN ((uint64_t)1 << 40)
#define MAP_BYTES_MAX ((uint64_t)64 << 40)
#define MAP_STEP_BYTES ((uint64_t)1 << 30)

#define STEP_BYTES ((uint64_t)1 << 20)
/* A commit needs pages of its own for the free list: some in any case, and one for this many that it frees. */
#define COMMIT_PAGES 64
#define FREED_PER_COMMIT_PAGE 16
/* The free space that hidden commits need on file systems without fallocate. */
#define BLIND_BYTES ((uint64_t)256 << 20)
/* This fraction of the log's bound is always taken ahead: deletes and flags can use it when the disk is full. */
#define AHEAD_SHARE 4

/* --- the map --- */

/* 0: not known. */
static uint64_t disk_bytes(int fd)
{
    struct statvfs v;
    if (fstatvfs(fd, &v) != 0) {
        return 0;
    }
    return (uint64_t)v.f_blocks * v.f_frsize;
}

/* A file system refuses to seek past its largest file: 16 TiB on ext4. */
static uint64_t file_bytes_max(int fd, uint64_t wanted)
{
    struct rlimit r;
    if (getrlimit(RLIMIT_FSIZE, &r) == 0 && r.rlim_cur != RLIM_INFINITY) {
        wanted = u64_min(wanted, r.rlim_cur);
    }
    while (wanted > MAP_STEP_BYTES && lseek(fd, (off_t)wanted, SEEK_SET) < 0 && errno == EINVAL) {
        wanted -= MAP_STEP_BYTES;
    }
    (void)lseek(fd, 0, SEEK_SET);
    return wanted;
}

/* A file can be larger than its file system if it has holes or is compressed. */
static uint64_t disk_or_file_bytes(int fd)
{
    struct stat st = {.st_size = 0};
    (void)fstat(fd, &st);
    return u64_max(disk_bytes(fd), (uint64_t)st.st_size);
}

uint64_t lmdb_map_bytes(int fd, uint64_t wanted)
{
    if (wanted == 0) {
        const uint64_t steps = MAP_DISKS * u64_min(disk_or_file_bytes(fd), MAP_BYTES_MAX) / MAP_STEP_BYTES;
        wanted = lmdb_mappable_bytes(u64_min(u64_max(steps * MAP_STEP_BYTES, MAP_BYTES_MIN), MAP_BYTES_MAX));
    }
    return file_bytes_max(fd, wanted);
}

/* --- blocks --- */

/* The part of its map that LMDB has used. */
static uint64_t used_bytes(const struct lmdb_kv *kv, uint64_t *out_map)
{
    MDB_envinfo info;
    MDB_stat st;
    ASSERT(mdb_env_info(kv->env, &info) == MDB_SUCCESS);
    ASSERT(mdb_env_stat(kv->env, &st) == MDB_SUCCESS);
    *out_map = info.me_mapsize;
    return (info.me_last_pgno + 1) * st.ms_psize;
}

static uint64_t disk_free_bytes(const struct lmdb_kv *kv)
{
    struct statvfs v;
    if (fstatvfs(kv->lock_fd, &v) != 0) {
        return 0;
    }
    return (uint64_t)v.f_bavail * v.f_frsize;
}

/* Two threads may do this at once; then both ask for the same blocks, which does no harm. */
static bool blocks_take(struct lmdb_kv *kv, uint64_t used, uint64_t bytes)
{
    uint64_t have = __atomic_load_n(&kv->room_end, __ATOMIC_RELAXED);
    uint64_t from = u64_max(have, used);
    if (used + bytes <= have) {
        return true;
    }
    uint64_t to = (used + bytes + STEP_BYTES - 1) / STEP_BYTES * STEP_BYTES;
    uint64_t free = disk_free_bytes(kv);
    if (free < 2 * (to - from)) { /* the log's files have to grow, too */
        return false;
    }
    if (fallocate(kv->lock_fd, FALLOC_FL_KEEP_SIZE, (off_t)from, (off_t)(to - from)) != 0) {
        return errno == EOPNOTSUPP && free >= BLIND_BYTES;
    }
    __atomic_store_n(&kv->room_end, to, __ATOMIC_RELAXED);
    return true;
}

/* The growth counts twice, because changes that are made again may split other pages. */
bool lmdb_space_for(struct lmdb_kv *kv, const struct lmdb_write_txn *txn)
{
    uint64_t map;
    const uint64_t used = used_bytes(kv, &map);
    const uint64_t growth = txn->next_page * kv->map.page_bytes - used;
    const uint64_t commit_pages = COMMIT_PAGES + (txn->freed[0] + txn->dirty[0].number) / FREED_PER_COMMIT_PAGE;
    const uint64_t need = STEP_BYTES + 2 * growth + commit_pages * kv->map.page_bytes;
    return used + need <= map && blocks_take(kv, used, need);
}

void lmdb_space_stat(struct lmdb_kv *kv, struct kv_stat *out)
{
    uint64_t map;
    uint64_t used = used_bytes(kv, &map);
    uint64_t rest = u64_minus(map, used);
    bool grows = blocks_take(kv, used, u64_min(rest, kv->checkpointer.bytes_max / AHEAD_SHARE));
    uint64_t have = __atomic_load_n(&kv->room_end, __ATOMIC_RELAXED);
    out->file_bytes = u64_max(have, used);
    const uint64_t disk = disk_bytes(kv->lock_fd);
    if (kv->follows_disk && disk != 0) { /* a file system that compresses can hold a file larger than itself */
        map = u64_min(map, u64_max(disk, out->file_bytes + disk_free_bytes(kv)));
    }
    out->map_bytes = grows ? map : out->file_bytes;
}
