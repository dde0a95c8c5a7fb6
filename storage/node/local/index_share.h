/* The share of the disk that the store leaves to the full-text index. The store's file never shrinks. If it could take
 * the whole disk, there would never be an index again, however much mail is deleted or archived afterwards. */
#pragma once

#include "storage/node/local/node_common.h"

/* Returns the free bytes of the file system that the store may still take. Any thread. */
uint64_t index_share_disk_left(const struct node_common *n);
