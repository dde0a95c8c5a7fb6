#include "storage/node/local/index_share.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "proto/base/minmax.h"
#include "storage/node/local/node_dir.h"

/* The share is the store's file divided by this. The index takes up to a fifth of the space of text, so the share is
 * enough when the archive has left a quarter of the mail in the store. */
#define INDEX_SHARE_DIVISOR 20

/* Returns 0 if there is no such file. */
static uint64_t allocated_bytes(const char *dir, const char *name)
{
    char path[PATH_MAX];
    struct stat st;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    if (stat(path, &st) != 0) {
        return 0;
    }
    return (uint64_t)st.st_blocks * 512;
}

uint64_t index_share_disk_left(const struct node_common *n)
{
    const uint64_t free_bytes = node_dir_free_bytes(n->data_dir);
    if (!n->text_index) {
        return free_bytes;
    }
    const uint64_t share = allocated_bytes(n->data_dir, "volume.mdb") / INDEX_SHARE_DIVISOR;
    return u64_minus(free_bytes, u64_minus(share, allocated_bytes(n->data_dir, "text.mdb")));
}
