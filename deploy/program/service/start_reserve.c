#include "deploy/program/service/start_reserve.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FILE_NAME "start.reserve"
#define RESERVE_BYTES (1024 * 1024)
#define STEP_BYTES (64 * 1024)
#define DISK_BYTES_MIN (32 * RESERVE_BYTES) /* A smaller disk cannot spare the space. */
#define FREE_BYTES_MIN (4 * RESERVE_BYTES)
#define FREE_FILES_MIN 16

/* File systems without a fixed number of inodes report 0 for f_files. */
static bool disk_is_almost_full(const char *data_dir)
{
    struct statvfs disk;
    return statvfs(data_dir, &disk) == 0 &&
           (disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN || (disk.f_files > 0 && disk.f_favail < FREE_FILES_MIN));
}

/* XFS frees the blocks of a deleted file in the background, but those of a truncated file at once. */
void start_reserve_release(const char *data_dir)
{
    char path[PATH_MAX];
    if (!disk_is_almost_full(data_dir)) {
        return;
    }
    snprintf(path, sizeof(path), "%s/" FILE_NAME, data_dir);
    const int fd = open(path, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) {
        (void)close(fd);
        (void)unlink(path);
    }
}

void start_reserve_take(const char *data_dir)
{
    char path[PATH_MAX];
    struct statvfs disk;
    if (statvfs(data_dir, &disk) != 0 || disk.f_blocks * disk.f_frsize < DISK_BYTES_MIN) {
        return;
    }
    snprintf(path, sizeof(path), "%s/" FILE_NAME, data_dir);
    const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return;
    }
    off_t bytes = lseek(fd, 0, SEEK_END);
    while (bytes >= 0 && bytes < RESERVE_BYTES && posix_fallocate(fd, bytes, STEP_BYTES) == 0) {
        bytes += STEP_BYTES;
    }
    (void)close(fd);
}
