/* The rows of an alias. Each of the first DIR_TARGETS_MAX targets has a row, whose key ends with one byte. Further
 * targets are packed into rows with NULs between them. The keys of those rows end with two bytes, each of which has
 * DIR_ALIAS_PACKED and seven bits of the row's number. */
#pragma once

#include "storage/directory/directory.h"

#define DIR_ALIAS_PACKED 0x80

/* Length of the sequence number at the end of an alias's key. */
static inline size_t dir_alias_seq_bytes(struct slice key)
{
    return key.n > 0 && key.p[key.n - 1] >= DIR_ALIAS_PACKED ? 2 : 1;
}

/* Removes the first target from a row's value, and returns it. */
struct slice dir_alias_row_next(struct slice *io_value);
/* Copies targets, each of which ends with a NUL, into the arena. */
MUST_CHECK enum err dir_targets_unpack(struct arena *a, struct slice packed, struct dir_targets *out);

/* Identifies a list of targets, including their order. The digest of no targets is 0. */
uint64_t dir_targets_digest(const struct dir_targets *t);
/* Extends a digest by one target. */
uint64_t dir_targets_digest_add(uint64_t digest, struct slice target);

/* Has the effect of dir_alias_del followed by dir_alias_put. `old` must be the stored targets. */
MUST_CHECK enum err dir_alias_replace(const struct store *s, const struct dir_name *n, const struct dir_targets *old,
                                      const struct dir_targets *made);
