#include "deploy/admin/backup/data_owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The directory's owner may have put links there, to files that must stay root's. */
static void file_keep(int dir_fd, const char *dir, const char *name, const struct stat *owner)
{
    struct stat st;
    int fd = openat(dir_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (fstat(fd, &st) == 0 && st.st_uid == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1 &&
        fchown(fd, owner->st_uid, owner->st_gid) != 0) {
        fprintf(stderr, "pillarbox ctl: cannot change the owner of %s/%s, which stays owned by root: %s\n", dir, name,
                strerror(errno));
    }
    close(fd);
}

void data_owner_keep(const char *dir)
{
    struct stat owner;
    DIR *d = geteuid() == 0 ? opendir(dir) : NULL;
    if (d == NULL) {
        return;
    }
    if (fstat(dirfd(d), &owner) == 0 && owner.st_uid != 0) {
        for (const struct dirent *e = readdir(d); e != NULL; e = readdir(d)) {
            file_keep(dirfd(d), dir, e->d_name, &owner);
        }
    }
    closedir(d);
}
