/* Directories and files whose content belongs to a customer. Each is opened relative to the one above it. No symbolic
 * link is followed, and only regular files are read, so a customer can neither point ctl elsewhere nor make it wait.
 *
 * Functions block. If they fail they append "PATH: reason" to `why`. ERR_NOTFOUND: there is no such name. */
#pragma once

#include <sys/stat.h>

#include "proto/base/scope.h"

#define TREE_PATH_BYTES 1024

struct tree_dir {
    int fd;
    uid_t owner; /* of the directory that tree_open_path has opened */
    gid_t group;
    char path[TREE_PATH_BYTES]; /* for messages; a long one is cut */
};

void tree_close(struct tree_dir *d);
#define SCOPED_DIR(d) SCOPED(tree_close) struct tree_dir d = {.fd = -1}
/* For SCOPED; *fd may be -1. */
void tree_close_fd(const int *fd);

/* The first `operator_bytes` of the path, which end with a component, are the operator's. A link there is followed if
 * it belongs to root or to the user who runs ctl. */
MUST_CHECK enum err tree_open_path(const char *path, size_t operator_bytes, struct tree_dir *out, struct buf *why);
/* The same for a path that is all the operator's. Missing directories are made. */
MUST_CHECK enum err tree_make_path(const char *path, struct tree_dir *out, struct buf *why);
/* The path may have several components, or none. */
MUST_CHECK enum err tree_open(const struct tree_dir *parent, const char *path, struct tree_dir *out, struct buf *why);

/* False only if the name surely does not exist. */
bool tree_has(const struct tree_dir *d, const char *name);
/* Of a link it gives the link's own status. ERR_NOTFOUND comes without a reason. */
MUST_CHECK enum err tree_stat(const struct tree_dir *d, const char *name, struct stat *out, struct buf *why);
/* Replaces the content of `out`, whose limit bounds the file. */
MUST_CHECK enum err tree_read(const struct tree_dir *d, const char *name, struct buf *out, struct buf *why);
/* The same into the arena. */
MUST_CHECK enum err tree_load(const struct tree_dir *d, const char *name, size_t bytes_max, struct arena *arena,
                              struct slice *out, struct buf *why);

/* The names in a directory, in any order:
 *
 *     SCOPED_NAMES(names);
 *     TRY(tree_names(&dir, &names, why));
 *     for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) { ... } */
struct tree_names {
    struct buf entries;
    size_t at;
};
void tree_names_fini(struct tree_names *names);
#define SCOPED_NAMES(n) SCOPED(tree_names_fini) struct tree_names n = {.entries = {.limit_bytes = (size_t)1 << 30}}
MUST_CHECK enum err tree_names(const struct tree_dir *d, struct tree_names *out, struct buf *why);
/* Leaves out "." and "..". */
const char *tree_next(struct tree_names *names);

/* Appends the reason for errno, and returns the error that stands for it. The name may be empty. */
enum err tree_fail(const struct tree_dir *d, const char *name, struct buf *why);
