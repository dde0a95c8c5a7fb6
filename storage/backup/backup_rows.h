/* The rows in a full backup's block. Chunks and pieces of bodies have checksums of their own, which older programs did
 * not look at when they took a backup. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/slice.h"

/* Calls take with each run of sound rows, and returns its first error. Counts the other rows in *io_broken.
 * ERR_CORRUPT: these are no rows of a copy. */
MUST_CHECK enum err backup_rows_sound(struct slice rows, enum err (*take)(void *ctx, struct slice rows), void *ctx,
                                      uint64_t *io_broken);
