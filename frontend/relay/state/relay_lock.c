#include "frontend/relay/state/relay_lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/hash.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"
#define RECORD_VERSION 1
#define NAME_BYTES 17
#define SLOT_BYTES 256 /* a slot lies within a page, so a kill cannot tear its write */
#define SCAN_FILES_MAX 4096
#define UNWRITTEN_S_MAX 3600 /* a relay creates its file, locks it, and then writes it */

struct record {
    uint64_t version;
    uint64_t id;
    uint64_t in_doubt;
    uint64_t device, inode; /* no other file has these while the relay has this one open */
    char boot_id[RELAY_BOOT_ID_BYTES];
};

_Static_assert(sizeof(struct record) <= SLOT_BYTES && sizeof(struct relay_delivered) <= SLOT_BYTES, "they fit a slot");

static off_t slot_offset(size_t slot)
{
    return (off_t)(slot * SLOT_BYTES);
}

static uint32_t delivered_crc(const struct relay_delivered *what)
{
    return crc32c(0, (const char *)what + sizeof(what->crc), sizeof(*what) - sizeof(what->crc));
}

static void name_of(uint64_t id, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, "%016" PRIx64, id);
}

/* 0: it is no name of ours. */
static uint64_t id_of(const char *name)
{
    uint8_t bytes[sizeof(uint64_t)];
    uint64_t id = 0;
    if (strlen(name) != NAME_BYTES - 1 || !hex_decode(slice_str(name), bytes)) {
        return 0;
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        id = id << 8 | bytes[i];
    }
    return id;
}

static void lock_file_remove(const struct relay_lock_dir *dir, uint64_t id)
{
    char name[NAME_BYTES];
    name_of(id, name);
    (void)unlinkat(dir->fd, name, 0);
}

static void fd_close(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
    }
    *fd = -1;
}

/* --- the directory --- */

enum err relay_lock_dir_open(struct relay_lock_dir *dir, const char *path, struct buf *why)
{
    struct stat st;
    SCOPED_BUF(boot_id, (size_t)64 * 1024);
    *dir = (struct relay_lock_dir){.fd = -1};
    TRY(file_read(BOOT_ID_PATH, &boot_id, why));
    if (boot_id.len == 0 || boot_id.len > sizeof(dir->boot_id)) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the file %s contains no valid boot id", BOOT_ID_PATH);
    }
    memcpy(dir->boot_id, buf_slice(&boot_id).p, boot_id.len);
    if (mkdir(path, 0700) == 0 || errno == EEXIST) {
        dir->fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (dir->fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
    }
    if (fstat(dir->fd, &st) != 0 || st.st_uid != geteuid() || (st.st_mode & S_IWOTH) != 0) {
        fd_close(&dir->fd);
        return EXPLAIN(why, ERR_HERE(ERR_IO),
                       "%s: another Unix user can write to this folder; the folder must belong to the user that runs "
                       "this process and must not be world-writable",
                       path);
    }
    (void)flock(dir->fd, LOCK_SH | LOCK_NB); /* systemd-tmpfiles leaves a locked directory alone */
    return OK;
}

void relay_lock_dir_close(struct relay_lock_dir *dir)
{
    while (dir->n_dead > 0) {
        mem_free(dir->dead[--dir->n_dead].deliveries);
    }
    fd_close(&dir->fd);
}

/* --- the files of other relays --- */

static void dead_forget(struct relay_lock_dir *dir, size_t i)
{
    lock_file_remove(dir, dir->dead[i].id);
    mem_free(dir->dead[i].deliveries);
    dir->dead[i] = dir->dead[--dir->n_dead];
}

static void dead_add(struct relay_lock_dir *dir, struct relay_dead dead)
{
    size_t oldest = 0;
    dir->dead[dir->n_dead++] = dead;
    if (dir->n_dead <= QUEUE_DEAD_RELAYS_MAX) {
        return;
    }
    for (size_t i = 1; i < dir->n_dead; i++) {
        if (dir->dead[i].written_ns < dir->dead[oldest].written_ns) {
            oldest = i;
        }
    }
    dead_forget(dir, oldest);
}

static bool dead_has(const struct relay_lock_dir *dir, uint64_t id)
{
    for (size_t i = 0; i < dir->n_dead; i++) {
        if (dir->dead[i].id == id) {
            return true;
        }
    }
    return false;
}

/* The caller frees dead->deliveries in any case. A slot that is unused or cleared fails its checksum. */
static enum err deliveries_read(int fd, size_t file_bytes, struct relay_dead *dead)
{
    size_t n_slots = size_min((file_bytes + SLOT_BYTES - 1) / SLOT_BYTES, RELAY_LOCK_SLOTS);
    dead->deliveries = mem_calloc(n_slots, sizeof(*dead->deliveries));
    TRY_ALLOC(dead->deliveries);
    for (size_t slot = 1; slot < n_slots; slot++) {
        struct relay_delivered what = {0};
        if (pread(fd, &what, sizeof(what), slot_offset(slot)) < 0) {
            return ERR_HERE(ERR_IO);
        }
        if (what.crc == delivered_crc(&what) && what.n_rcpts <= QUEUE_PARCEL_RCPTS_MAX) {
            dead->deliveries[dead->n_deliveries++].what = what;
        }
    }
    return OK;
}

/* True: the relay is dead, and was added. The record is read under the lock, so it is the relay's last. */
static bool lock_file_probe(struct relay_lock_dir *dir, const char *name, uint64_t id, uint64_t mono_ms)
{
    struct stat st;
    struct record r;
    SCOPED(fd_close) int fd = openat(dir->fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_uid != geteuid()) {
        return false;
    }
    if (st.st_size == 0 && st.st_mtim.tv_sec > clock_wall_s(clock_system()) - UNWRITTEN_S_MAX) {
        return false;
    }
    if (flock(fd, LOCK_SH | LOCK_NB) != 0 || fstat(fd, &st) != 0 || st.st_nlink == 0) {
        return false;
    }
    bool sound = pread(fd, &r, sizeof(r), 0) == (ssize_t)sizeof(r) && r.version == RECORD_VERSION && r.id == id;
    bool other_boot = sound && memcmp(r.boot_id, dir->boot_id, sizeof(r.boot_id)) != 0;
    if (!sound || (!other_boot && (r.device != st.st_dev || r.inode != st.st_ino))) {
        lock_file_remove(dir, id);
        return false;
    }
    struct relay_dead dead = {.id = id,
                              .in_doubt = other_boot ? UINT64_MAX : r.in_doubt, /* its changes were not flushed */
                              .other_boot = other_boot,
                              .written_ns = (uint64_t)st.st_mtim.tv_sec * 1000000000 + (uint64_t)st.st_mtim.tv_nsec,
                              .found_ms = mono_ms};
    if (deliveries_read(fd, (size_t)st.st_size, &dead) != OK) {
        mem_free(dead.deliveries);
        return false;
    }
    dead_add(dir, dead);
    return true;
}

bool relay_lock_dir_scan(struct relay_lock_dir *dir, uint64_t mono_ms)
{
    bool found = false;
    for (size_t i = dir->n_dead; i-- > 0;) {
        if (dir->dead[i].n_deliveries == 0 && mono_ms >= dir->dead[i].found_ms + RELAY_DEAD_KEPT_MS) {
            dead_forget(dir, i);
        }
    }
    int fd = dir->fd < 0 ? -1 : openat(dir->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *files = fd < 0 ? NULL : fdopendir(fd);
    if (files == NULL) {
        fd_close(&fd);
        return false;
    }
    const struct dirent *file = readdir(files);
    for (size_t i = 0; file != NULL && i < SCAN_FILES_MAX; i++, file = readdir(files)) {
        uint64_t id = id_of(file->d_name);
        if (id != 0 && !dead_has(dir, id) && lock_file_probe(dir, file->d_name, id, mono_ms)) {
            found = true;
        }
    }
    closedir(files);
    return found;
}

/* --- a relay's own file --- */

static bool lock_file_write(const struct relay_lock *lock)
{
    struct stat st;
    if (flock(lock->fd, LOCK_EX | LOCK_NB) != 0 || fstat(lock->fd, &st) != 0) {
        return false;
    }
    struct record r = {.version = RECORD_VERSION, .id = lock->id, .device = st.st_dev, .inode = st.st_ino};
    memcpy(r.boot_id, lock->dir->boot_id, sizeof(r.boot_id));
    return pwrite(lock->fd, &r, sizeof(r), 0) == (ssize_t)sizeof(r);
}

enum err relay_lock_take(struct relay_lock *lock, const struct relay_lock_dir *dir, uint64_t id, struct buf *why)
{
    char name[NAME_BYTES];
    *lock = (struct relay_lock){.fd = -1, .dir = dir, .id = id, .slots_used = {1}};
    if (dir->fd < 0) {
        return OK;
    }
    name_of(id, name);
    lock->fd = openat(dir->fd, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (lock->fd < 0 || !lock_file_write(lock)) {
        enum err e = EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", name, strerror(errno));
        relay_lock_release(lock, false);
        return e;
    }
    return OK;
}

void relay_lock_flush(const struct relay_lock *lock)
{
    if (lock->fd >= 0) {
        (void)fsync(lock->fd);
        (void)fsync(lock->dir->fd);
    }
}

void relay_lock_release(struct relay_lock *lock, bool leases_left)
{
    if (lock->fd >= 0 && !leases_left) {
        lock_file_remove(lock->dir, lock->id);
    }
    fd_close(&lock->fd);
}

/* A file that cannot be kept true is removed, and then proves nothing. */
static void lock_file_change(const struct relay_lock *lock, const void *p, size_t n, off_t offset)
{
    if (lock->fd >= 0 && pwrite(lock->fd, p, n, offset) != (ssize_t)n) {
        lock_file_remove(lock->dir, lock->id);
    }
}

static void doubt_write(struct relay_lock *lock, uint64_t in_doubt)
{
    if (in_doubt != lock->in_doubt) {
        lock_file_change(lock, &in_doubt, sizeof(in_doubt), offsetof(struct record, in_doubt));
    }
    lock->in_doubt = in_doubt;
}

void relay_lock_doubt_begin(struct relay_lock *lock, uint64_t account)
{
    uint64_t bit = queue_lease_account_bit(account);
    lock->n_in_doubt[__builtin_ctzll(bit)]++;
    doubt_write(lock, lock->in_doubt | bit);
}

void relay_lock_doubt_end(struct relay_lock *lock, uint64_t account)
{
    uint64_t bit = queue_lease_account_bit(account);
    if (--lock->n_in_doubt[__builtin_ctzll(bit)] == 0) {
        doubt_write(lock, lock->in_doubt & ~bit);
    }
}

/* The lowest free one, so that the file stays short. 0: there is none. */
static uint32_t slot_take(struct relay_lock *lock)
{
    for (uint32_t i = 0; i < RELAY_LOCK_SLOTS / 64; i++) {
        if (lock->slots_used[i] != UINT64_MAX) {
            uint32_t bit = (uint32_t)__builtin_ctzll(~lock->slots_used[i]);
            lock->slots_used[i] |= UINT64_C(1) << bit;
            return i * 64 + bit;
        }
    }
    return 0;
}

void relay_lock_delivered_note(struct relay_lock *lock, struct relay_delivered what, uint32_t *io_slot)
{
    if (lock->fd < 0) {
        return;
    }
    if (*io_slot == 0) {
        *io_slot = slot_take(lock);
    }
    what.crc = delivered_crc(&what);
    if (*io_slot == 0) {
        lock_file_remove(lock->dir, lock->id);
    } else {
        lock_file_change(lock, &what, sizeof(what), slot_offset(*io_slot));
    }
}

void relay_lock_delivered_clear(struct relay_lock *lock, uint32_t slot)
{
    const uint32_t no_crc = 0;
    if (slot != 0) {
        lock->slots_used[slot / 64] &= ~(UINT64_C(1) << slot % 64);
        lock_file_change(lock, &no_crc, sizeof(no_crc), slot_offset(slot));
    }
}
