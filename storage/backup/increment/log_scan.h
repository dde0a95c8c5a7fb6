/* Finds out where a shard's log ends and which of its entries depend on other shards, without reading any mail. */
#pragma once

#include "storage/apply/backup_entries.h"
#include "storage/backup/take/backup_pull.h"

struct log_scan {
    const struct backup_pull *pull;
    /* The caller sets these two to the entry before the first. They then follow the last scanned entry. */
    uint64_t index;
    uint64_t term;
    const struct backup_entry *file; /* If it is set, the log must still have this file's last entry at `index`. */
    uint64_t until;                  /* The last entry to scan. 0: the end of the log. */
    uint64_t bytes_max;              /* The scan ends early once it has passed this many bytes. */
    void *ctx;
    enum err (*found)(void *ctx, uint64_t index, const struct backup_dependency *dependency);

    uint64_t bytes;
    bool is_complete; /* The scan has reached the end of the log. */
    uint64_t wall_ms; /* The scanned entries include all that was acknowledged until then. 0 if that is unknown. */
};

/* It blocks. Returns the errors of backup_pull_is_gap and of the connection without a reason. */
MUST_CHECK enum err log_scan_run(struct log_scan *s);
/* Checks that a full backup belongs to the history of the shard's log. ERR_STALE: it does not. OK also if the leader
 * does not have that part of the log. Errors of the connection. */
MUST_CHECK enum err log_scan_confirm(const struct backup_pull *p, const struct backup_entry *base);
