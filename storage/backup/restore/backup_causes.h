/* What the files of a backup say about the order of the shards' entries around a time: which entries follow from an
 * entry of another shard. For backup_cuts.c. It blocks. */
#pragma once

#include "storage/apply/backup_entries.h"
#include "storage/backup/restore/backup_input.h"

/* As the index of a cause: it may lie in a gap or in a damaged file. */
#define BACKUP_INDEX_UNKNOWN UINT64_MAX

/* A shard that is restored up to this index needs the cause too. */
struct backup_effect {
    uint32_t shard;
    uint64_t index;
    struct backup_cause cause;
};

/* The indexes at which a shard can end. */
struct backup_span {
    uint64_t least;   /* That of its full backup, or of the end of a later promotion. */
    uint64_t by_time; /* the last one that is not after the time by the shard's own clock */
    uint64_t most;    /* the last one that was read */
    bool ends_in_gap; /* a gap or damage follows that, shortly after the time */
    bool has_unended; /* it has taken a handoff whose end was not read */
};

struct backup_causes {
    struct backup_span *spans; /* by shard */
    struct buf effects;        /* struct backup_effect */
};

/* Reads the logs around in->until_ms, and the full backups that end shortly before it. Without a time it reads nothing,
 * since a backup ends only when it has all causes. Errors as backup_input_read. The caller ends *out after those too.
 */
MUST_CHECK enum err backup_causes_read(const struct backup_input *in, struct backup_causes *out, struct buf *why);
void backup_causes_fini(struct backup_causes *c);
