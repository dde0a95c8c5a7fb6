#include "storage/node/local/stop_mark.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"

#define ENDED_S 15 /* a node stops within this time after its hook */

enum lock_byte { BYTE_STOPPING, BYTE_DELAYED };

static int file_open(const char *data_dir, int flags)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/node.stopping", data_dir);
    return open(path, flags | O_RDONLY | O_CLOEXEC, 0600);
}

static struct flock lock_of(enum lock_byte byte, short type)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
}

static void lock_set(int fd, enum lock_byte byte, bool held)
{
    struct flock lock = lock_of(byte, held ? F_RDLCK : F_UNLCK);
    if (fd >= 0) {
        (void)fcntl(fd, F_SETLK, &lock);
    }
}

static bool lock_is_held(int fd, enum lock_byte byte)
{
    struct flock lock = lock_of(byte, F_WRLCK);
    return fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* The time is given, since a file server would take its own clock. */
static void file_close_at(int fd, int64_t wall_s)
{
    const struct timespec times[2] = {{.tv_sec = wall_s}, {.tv_sec = wall_s}};
    if (fd >= 0) {
        (void)futimens(fd, times);
        (void)close(fd);
    }
}

/* --- the hook --- */

struct stop_mark stop_mark_open(const char *data_dir)
{
    const struct stop_mark m = {.fd = file_open(data_dir, O_CREAT)};
    lock_set(m.fd, BYTE_STOPPING, true);
    return m;
}

void stop_mark_set_delayed(const struct stop_mark *m, bool delayed)
{
    lock_set(m->fd, BYTE_DELAYED, delayed);
}

void stop_mark_close(struct stop_mark *m)
{
    file_close_at(m->fd, clock_wall_s(clock_system()));
    m->fd = -1;
}

/* --- the node --- */

/* The file stays, since this pod's hook may have it open already. */
void stop_mark_reset(const char *data_dir)
{
    file_close_at(file_open(data_dir, 0), 0);
}

static bool has_just_ended(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && llabs(clock_wall_s(clock_system()) - st.st_mtime) <= ENDED_S;
}

static bool state_read(const char *data_dir, enum lock_byte byte)
{
    const int fd = file_open(data_dir, 0);
    if (fd < 0) {
        return false;
    }
    const bool is = lock_is_held(fd, byte) || (byte == BYTE_STOPPING && has_just_ended(fd));
    (void)close(fd);
    return is;
}

bool stop_mark_is_set(const char *data_dir)
{
    return state_read(data_dir, BYTE_STOPPING);
}

bool stop_mark_is_delayed(const char *data_dir)
{
    return state_read(data_dir, BYTE_DELAYED);
}
