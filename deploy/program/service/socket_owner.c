#include "deploy/program/service/socket_owner.h"

#include <dirent.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define CGROUPS "/sys/fs/cgroup"
#define CGROUP_DEPTH_MAX 8
#define MEMBERS_MAX 4 /* of a unit, that are named */
#define FILE_BYTES_MAX (1024 * 1024)

/* --- processes --- */

static bool process_has(const char *pid, const char *link)
{
    char path[300];
    char target[64];
    bool has = false;
    snprintf(path, sizeof(path), "/proc/%s/fd", pid);
    DIR *files = opendir(path);
    if (files == NULL) {
        return false;
    }
    for (const struct dirent *e = readdir(files); e != NULL && !has; e = readdir(files)) {
        ssize_t n = readlinkat(dirfd(files), e->d_name, target, sizeof(target));
        has = n > 0 && slice_eq_str(slice_make(target, (size_t)n), link);
    }
    (void)closedir(files);
    return has;
}

/* Returns the first process that has the socket open, or 0. */
static uint64_t process_find(uint32_t inode)
{
    char link[32];
    uint64_t found = 0;
    uint64_t pid;
    snprintf(link, sizeof(link), "socket:[%u]", inode);
    DIR *all = opendir("/proc");
    if (all == NULL) {
        return 0;
    }
    for (const struct dirent *e = readdir(all); e != NULL && found == 0; e = readdir(all)) {
        if (slice_u64(slice_str(e->d_name), &pid) == OK && process_has(e->d_name, link)) {
            found = pid;
        }
    }
    (void)closedir(all);
    return found;
}

/* ProtectProc= hides the names of other users' processes. */
static void process_describe(uint64_t pid, struct buf *out)
{
    char path[64];
    SCOPED_BUF(text, FILE_BYTES_MAX);
    snprintf(path, sizeof(path), "/proc/%llu/comm", (unsigned long long)pid);
    if (file_read(path, &text, NULL) != OK) {
        (void)!buf_printf(out, "pid %llu", (unsigned long long)pid);
        return;
    }
    struct slice name = slice_trim(buf_slice(&text));
    (void)!buf_printf(out, "%.*s (pid %llu)", (int)name.n, (const char *)name.p, (unsigned long long)pid);
}

/* --- control groups --- */

/* A group's id is the inode of its folder. Searches below the path, and leaves the group's path there. */
static bool cgroup_find(char path[PATH_MAX], uint64_t id, unsigned depth)
{
    size_t n = strlen(path);
    bool found = false;
    DIR *groups = opendir(path);
    if (groups == NULL) {
        return false;
    }
    for (const struct dirent *e = readdir(groups); e != NULL && !found; e = readdir(groups)) {
        if (e->d_type == DT_DIR && e->d_name[0] != '.') {
            snprintf(path + n, PATH_MAX - n, "/%s", e->d_name);
            found = e->d_ino == id || (depth < CGROUP_DEPTH_MAX && cgroup_find(path, id, depth + 1));
        }
    }
    (void)closedir(groups);
    return found;
}

static void members_describe(const char *group, struct buf *out)
{
    char path[PATH_MAX + 16];
    const char *separator = ", which contains ";
    uint64_t pid;
    SCOPED_BUF(list, FILE_BYTES_MAX);
    snprintf(path, sizeof(path), "%s/cgroup.procs", group);
    if (file_read(path, &list, NULL) != OK) {
        return;
    }
    struct slice rest = buf_slice(&list);
    for (unsigned i = 0; i < MEMBERS_MAX && slice_u64(piece_cut(&rest, '\n'), &pid) == OK; i++) {
        (void)!buf_append_str(out, separator);
        process_describe(pid, out);
        separator = " and ";
    }
    if (rest.n > 0) {
        (void)!buf_append_str(out, " and more");
    }
}

static void user_describe(uint32_t uid, struct buf *out)
{
    const struct passwd *user = getpwuid(uid);
    if (user == NULL) {
        (void)!buf_printf(out, " of user %u", uid);
    } else {
        (void)!buf_printf(out, " of user %s", user->pw_name);
    }
}

void socket_owner_describe(const struct socket_owner *owner, struct buf *out)
{
    char group[PATH_MAX] = CGROUPS "/unified"; /* where a system has both versions of control groups */
    if (access(group, F_OK) != 0) {
        snprintf(group, sizeof(group), CGROUPS);
    }
    uint64_t pid = process_find(owner->inode);
    if (pid != 0) {
        process_describe(pid, out);
    } else {
        (void)!buf_append_str(out, "a process");
    }
    user_describe(owner->uid, out);
    /* The names of systemd's units have a dot: postfix@-.service, session-3.scope. */
    if (cgroup_find(group, owner->cgroup, 1) && strchr(strrchr(group, '/'), '.') != NULL) {
        (void)!buf_printf(out, " in the unit %s", strrchr(group, '/') + 1);
        if (pid == 0) {
            members_describe(group, out);
        }
    } else if (pid == 0) {
        (void)!buf_append_str(out, " (`sudo ss -ltnp` names it)");
    }
}
