/* Writes below the directories of tree.h, and like them follows no link. What root makes gets the owner of the tree.
 * Functions block, and append a reason if they fail. */
#pragma once

#include "deploy/admin/readers/maildir/files/tree.h"

/* Opens a directory, and makes those on the way that are missing. */
MUST_CHECK enum err output_directory(const struct tree_dir *parent, const char *path, struct tree_dir *out,
                                     struct buf *why);
/* Makes a new file in the place of any other, and starts writing it to disk. `modified_s` may be NULL. */
MUST_CHECK enum err output_begin(const struct tree_dir *d, const char *name, struct slice bytes,
                                 const int64_t *modified_s, struct buf *why);
/* Waits until that file is on disk, and gives it its final name. */
MUST_CHECK enum err output_finish(const struct tree_dir *d, const char *name, const struct tree_dir *to,
                                  const char *final_name, struct buf *why);
/* Both steps, by way of OUTPUT_TEMPORARY, unless the file has these bytes already. */
MUST_CHECK enum err output_replace(const struct tree_dir *d, const char *name, struct slice bytes, struct buf *why);
/* The same for a symbolic link. */
MUST_CHECK enum err output_link(const struct tree_dir *d, const char *name, const char *target, struct buf *why);
/* A missing file is no error. */
MUST_CHECK enum err output_remove(const struct tree_dir *d, const char *name, struct buf *why);
/* Makes the directory's names durable. */
MUST_CHECK enum err output_sync(const struct tree_dir *d, struct buf *why);

#define OUTPUT_TEMPORARY "dovecot-pillarbox.tmp" /* no folder gets a name that begins so */
