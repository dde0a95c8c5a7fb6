/* Tells whether a backup's directory ends with the container. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/admin/backup/backup.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define MOUNTS_BYTES_MAX (1024 * 1024)

/* Parts of a line of mountinfo (proc(5)): the container's root, memory, an emptyDir, and an image's VOLUME under
 * containerd and CRI-O. */
static const char *const ephemeral[] = {" - overlay ", " - tmpfs ", "/kubernetes.io~empty-dir/",
                                        "/io.containerd.grpc.v1.cri/containers/", "/overlay-containers/"};

static bool in_container(void)
{
    return getenv("KUBERNETES_SERVICE_HOST") != NULL || access("/.dockerenv", F_OK) == 0 ||
           access("/run/.containerenv", F_OK) == 0;
}

static bool mount_is_ephemeral(struct slice line)
{
    for (size_t i = 0; i < sizeof(ephemeral) / sizeof(ephemeral[0]); i++) {
        if (memmem(line.p, line.n, ephemeral[i], strlen(ephemeral[i])) != NULL) {
            return true;
        }
    }
    return false;
}

static bool dir_is_ephemeral(const char *dir)
{
    struct statx st;
    SCOPED_BUF(mounts, MOUNTS_BYTES_MAX);
    if (statx(AT_FDCWD, dir, 0, STATX_MNT_ID, &st) != 0 || (st.stx_mask & STATX_MNT_ID) == 0 ||
        file_read("/proc/self/mountinfo", &mounts, NULL) != OK) {
        return false;
    }
    for (struct slice rest = buf_slice(&mounts); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        uint64_t id;
        if (slice_u64(piece_cut(&line, ' '), &id) == OK && id == st.stx_mnt_id) {
            return mount_is_ephemeral(line);
        }
    }
    return false;
}

void backup_warn_ephemeral(const struct place *p)
{
    if (p->kind == PLACE_FOLDER && in_container() && dir_is_ephemeral(p->where)) {
        verb_warn_plain(p->verb,
                        "warning: %s is not on a persistent volume, so the backup will be lost with this container",
                        p->where);
    }
}
