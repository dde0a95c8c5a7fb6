/* A file of a backup that is being written, for backup_pull.c. Errors are explained. */
#pragma once

#include "storage/backup/take/backup_pull.h"

struct backup_output {
    const struct backup_pull *pull;
    struct backup_writer *writer; /* NULL: the file is not open */
    int fd;
    struct backup_parts parts; /* in its place, if the set is encrypted */
    struct backup_entry entry;
    uint64_t records;
};

/* after: the file that a log continues; NULL for a full backup. */
MUST_CHECK enum err backup_output_open(const struct backup_pull *p, const struct backup_entry *after,
                                       struct backup_output *out);
MUST_CHECK enum err backup_output_add(struct backup_output *o, struct slice records, uint64_t n);
/* Completes the file and adds it to the set, whose manifest is written later. */
MUST_CHECK enum err backup_output_end(struct backup_output *o, uint64_t index, uint64_t term, uint64_t wall_ms);
/* Deletes a file that is open, or cancels it in a stream. Objects that are stored already go with their backup. */
void backup_output_drop(struct backup_output *o);
/* Whether the run can continue after it has dropped a file. A stream that cannot has to end without its manifest. */
bool backup_output_can_drop(const struct backup_take_config *cfg);

/* Names the shard and the error, unless a reason is given already. */
MUST_CHECK enum err backup_pull_explain(const struct backup_pull *p, const char *what, enum err e);
