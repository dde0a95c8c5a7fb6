/* What a shard is restored from: the rows of a full backup, then the entries up to the time that is wanted. It blocks.
 * Threads may share an input. `why` names the file, the offset and the reason. */
#pragma once

#include "replication/log/saved.h"
#include "storage/backup/backup_set.h"

struct backup_input {
    const struct backup_set *set;
    const char *dir;
    uint64_t until_ms; /* later entries are left out; BACKUP_NOW: no entry is */
    const uint64_t
        *cuts; /* by shard: its last entry, which decides in place of the time (backup_cuts.h). May be NULL */
};

/* An error of these ends the reading. If they have not said why, their place in the file is named. */
struct backup_visitor {
    void *ctx;
    /* Whole rows of a copy, without those that are broken (backup_rows.h). NULL: the full backup is not read. */
    enum err (*rows)(void *ctx, struct slice rows);
    /* They are the state at this entry. May be NULL. */
    enum err (*full_end)(void *ctx, uint64_t index, uint64_t term);
    /* Each has the index after the one before, except for a join (storage/apply/backup_entries.h). */
    enum err (*entry)(void *ctx, const struct repl_entry *entry);
    uint64_t *broken; /* counts these rows; may be NULL */
};

/* ERR_INVAL, ERR_NOTFOUND (as backup_set_plan), ERR_CORRUPT, ERR_UNSUPPORTED, ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err backup_input_read(const struct backup_input *in, struct shard_id shard,
                                      const struct backup_visitor *v, struct buf *why);
/* Gives all rows or entries of one file to the visitor, whatever their time and level. */
MUST_CHECK enum err backup_input_read_file(const struct backup_input *in, const struct backup_entry *file,
                                           const struct backup_visitor *v, struct buf *why);
/* The bytes of rows and entries in the files that would be read. It reads only their ends. */
MUST_CHECK enum err backup_input_bytes(const struct backup_input *in, struct shard_id shard, uint64_t *out,
                                       struct buf *why);
