/* Finds out by listings whether the objects of files are there. It requests only objects that are not listed. Some
 * stores confirm an upload before it is on disk, and forget it in a crash. It blocks. */
#pragma once

#include "storage/backup/backup_set.h"

struct presence {
    const struct backup_set *set;
    size_t first;          /* earlier files are not checked, */
    size_t spared;         /* nor so many at the end, */
    uint64_t since_ms;     /* nor those that were written before this time */
    bool skips_beside_log; /* The caller has checked the full backups beside the log. */
    /* Is called for each file with a missing or cut object. An error ends the check, with that file in the reason.
     * NULL: that error is ERR_CORRUPT. */
    enum err (*lost)(void *ctx, const struct backup_entry *file);
    void *ctx;
};

/* Files of other chains are not checked. ERR_NOMEM, and the errors of the bucket. */
MUST_CHECK enum err presence_check(const struct presence *p, struct buf *why);
