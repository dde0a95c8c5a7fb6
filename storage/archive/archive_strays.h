/* Strays: objects that are named like packs, and of which no shard has a row. A restore leaves them, since it forgets
 * the packs that were made after its backup. */
#pragma once

#include "storage/archive/archiver.h"

#define ARCHIVE_STRAYS_MAX 1000000

struct archive_stray {
    struct archive_name name;
    uint64_t bytes;
};

/* Fills an empty buffer with up to ARCHIVE_STRAYS_MAX of them. The pack of an account that keeps moving may be among
 * them, but its adoption does no harm (archive_delete.c). It blocks, and takes 8 bytes for each pack of the cluster. */
MUST_CHECK enum err archive_strays_find(const struct archive_cluster *c, const struct archive_buckets *b,
                                        struct buf *out, struct buf *why);
