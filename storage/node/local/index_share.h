/* This module reserves a share of the disk for the full-text index. The store's file never shrinks. If it could fill
 * the whole disk, there would never be space for an index again, however much mail was deleted or archived
 * afterwards.
 *
 * Guarantees: The reserved share is one twentieth of the size of volume.mdb, less what text.mdb already occupies.
 * Nothing is reserved on a node without a full-text index.
 *
 * Threads: Any thread may call this module. Each call queries the file system, and takes no lock.
 *
 * Failures: No function can fail. A missing file counts as empty, and free space that cannot be determined counts as
 * practically unlimited. */
#pragma once

#include "storage/node/local/node_common.h"

/* Returns how many of the file system's free bytes the store may still use, after subtracting the space that is
 * reserved for the full-text index. Any thread may call it. */
uint64_t index_share_disk_left(const struct node_common *n);
