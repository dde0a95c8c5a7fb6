#include "deploy/program/confine/landlock.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/scope.h"

#define ABI_TRUNCATE 3
#define ACCESS_TRUNCATE (1ULL << 14) /* Debian 12's headers lack it */

#define ACCESS_READ (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
#define ACCESS_SOCKETS (LANDLOCK_ACCESS_FS_MAKE_SOCK | LANDLOCK_ACCESS_FS_REMOVE_FILE)
/* No symbolic links: the monitor would follow them. */
#define ACCESS_WRITE                                                                                                   \
    (ACCESS_READ | ACCESS_SOCKETS | ACCESS_TRUNCATE | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG |    \
     LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_REMOVE_DIR | LANDLOCK_ACCESS_FS_REFER)

/* By what a path turns out to be. */
static const struct {
    uint64_t file;
    uint64_t folder;
} access_by_use[] = {
    [PATH_FILE] = {LANDLOCK_ACCESS_FS_READ_FILE, 0},
    [PATH_FOLDER] = {LANDLOCK_ACCESS_FS_READ_FILE, ACCESS_READ},
    [PATH_SYSTEM] = {LANDLOCK_ACCESS_FS_READ_FILE, ACCESS_READ},
    [PATH_SOCKETS] = {0, ACCESS_SOCKETS},
    [PATH_WRITE] = {LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE, ACCESS_WRITE},
    [PATH_OWN] = {0, ACCESS_WRITE},
};

static uint64_t access_handled(long abi)
{
    uint64_t handled = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1; /* all of the first version */
    if (abi >= LANDLOCK_ABI_RENAME) {
        handled |= LANDLOCK_ACCESS_FS_REFER;
    }
    if (abi >= ABI_TRUNCATE) {
        handled |= ACCESS_TRUNCATE;
    }
    return handled;
}

static void descriptor_close(const int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
}

/* If the new name cannot be made durable, the folder is removed again, and the role reports that it has none. */
static void folder_make(const char *name)
{
    if (mkdir(name, 0700) != 0) {
        return;
    }
    SCOPED(descriptor_close) const int folder = open(name, O_PATH | O_CLOEXEC);
    SCOPED(descriptor_close) const int parent = openat(folder, "..", O_RDONLY | O_CLOEXEC);
    if (parent < 0 || fsync(parent) != 0) {
        (void)rmdir(name);
    }
}

void landlock_prepare(const struct paths *p)
{
    for (const struct path *it = p->first; it != NULL; it = it->next) {
        if (it->use == PATH_OWN) {
            folder_make(it->name);
        }
    }
}

/* A path that gets no rule stays denied, and the role reports that if it needs the path. */
static void path_allow(int ruleset, uint64_t handled, const struct path *path)
{
    struct stat st;
    SCOPED(descriptor_close) const int fd = open(path->name, O_PATH | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return;
    }
    const uint64_t wanted = S_ISDIR(st.st_mode) ? access_by_use[path->use].folder : access_by_use[path->use].file;
    const struct landlock_path_beneath_attr rule = {.allowed_access = wanted & handled, .parent_fd = fd};
    (void)syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
}

/* pthread_setname_np writes to this folder. The descriptor stays open, which keeps /proc/self in the cache too: a rule
 * belongs to an inode, and procfs makes a new one for a name that has left the cache. */
static void threads_allow(int ruleset)
{
    const struct landlock_path_beneath_attr rule = {.allowed_access = LANDLOCK_ACCESS_FS_WRITE_FILE,
                                                    .parent_fd = open("/proc/self/task", O_PATH | O_CLOEXEC)};
    (void)syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
}

static void ruleset_fill(int ruleset, uint64_t handled, const struct paths *p)
{
    threads_allow(ruleset);
    for (const struct path *it = p->first; it != NULL; it = it->next) {
        path_allow(ruleset, handled, it);
    }
}

int landlock_enter(const struct paths *p, long abi_min)
{
    const long abi = syscall(SYS_landlock_create_ruleset, NULL, (size_t)0, LANDLOCK_CREATE_RULESET_VERSION);
    if (abi < abi_min) {
        return abi < 0 ? errno : EOPNOTSUPP;
    }
    const struct landlock_ruleset_attr attr = {.handled_access_fs = access_handled(abi)};
    SCOPED(descriptor_close) const int ruleset = (int)syscall(SYS_landlock_create_ruleset, &attr, sizeof(attr), 0);
    if (ruleset < 0) {
        return errno;
    }
    ruleset_fill(ruleset, attr.handled_access_fs, p);
    if (syscall(SYS_landlock_restrict_self, ruleset, 0) != 0) {
        return errno;
    }
    return 0;
}
