#include "deploy/admin/ctl/ctl_import_key.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl.h"
#include "proto/base/b64.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define KEY_RANDOM_BYTES 48
#define KEY_BYTES_MIN 32

static enum err key_path_find(char out[PATH_MAX], struct buf *why)
{
    const char *base = getenv("XDG_STATE_HOME");
    const char *below = "";
    if (base == NULL || base[0] != '/') {
        base = getenv("HOME");
        below = "/.local/state";
    }
    if (base == NULL || base[0] != '/' ||
        snprintf(out, PATH_MAX, "%s%s/pillarbox/import.key", base, below) >= PATH_MAX) {
        return EXPLAIN(why, ERR_NOTFOUND,
                       "cannot locate the import key file pillarbox/import.key: XDG_STATE_HOME or HOME must be set to "
                       "an absolute path");
    }
    return OK;
}

/* The home of the user `pillarbox` may be the data directory. A key there would be stolen with the store. */
static enum err key_path_check(char *path, const char *data_dir, struct buf *why)
{
    struct stat data;
    struct stat parent;
    bool inside = false;
    if (data_dir == NULL || stat(data_dir, &data) != 0) {
        return OK;
    }
    for (char *slash = strchr(path + 1, '/'); slash != NULL && !inside; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        inside = stat(path, &parent) == 0 && parent.st_dev == data.st_dev && parent.st_ino == data.st_ino;
        *slash = '/';
    }
    if (inside) {
        return EXPLAIN(
            why, ERR_PERM,
            "the import key file %s would be inside the data directory; set XDG_STATE_HOME to another directory", path);
    }
    return OK;
}

/* One that cannot be made fails the creation of the file. */
static void key_parents_make(char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
}

/* It appears whole. Of two runs at the same time the first one's key stays. */
static enum err key_file_make(char *path, struct buf *why)
{
    char temporary[PATH_MAX + 8];
    uint8_t random[KEY_RANDOM_BYTES];
    SCOPED(buf_wipe) struct buf text;
    buf_init(&text, (size_t)4 * KEY_RANDOM_BYTES);
    rng_fill(rng_system(), random, sizeof(random));
    TRY(b64_encode(&text, slice_make(random, sizeof(random))));
    key_parents_make(path);
    snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    int fd = mkstemp(temporary);
    if (fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
    }
    bool made = write(fd, buf_slice(&text).p, text.len) == (ssize_t)text.len && fsync(fd) == 0 &&
                (link(temporary, path) == 0 || errno == EEXIST);
    int reason = errno;
    (void)close(fd);
    (void)unlink(temporary);
    if (!made) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(reason));
    }
    return OK;
}

enum err ctl_import_key(struct verb *v, bool create, struct buf *out, struct buf *why)
{
    char path[PATH_MAX];
    TRY(key_path_find(path, why));
    TRY(key_path_check(path, ctl_of(v)->data_dir, why));
    if (create && access(path, F_OK) != 0) {
        TRY(key_file_make(path, why));
    }
    TRY(file_read(path, out, why));
    if (slice_trim(buf_slice(out)).n < KEY_BYTES_MIN) {
        return EXPLAIN(why, ERR_INVAL, "%s: the key must have at least %d characters", path, KEY_BYTES_MIN);
    }
    return OK;
}
