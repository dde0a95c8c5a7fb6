/* Finds good copies of a node's damaged bodies and rows in a backup. It blocks. */
#ifndef STORAGE_BACKUP_BACKUP_DAMAGED_H
#define STORAGE_BACKUP_BACKUP_DAMAGED_H

#include "proto/schema/damage.pb-c.h"
#include "storage/backup/backup_input.h"

#ifdef __cplusplus
extern "C" {
#endif

struct backup_damaged {
    Pb__Damage *const *damage; /* of any shards */
    size_t n;
    void *ctx;
    /* Gets rows for volume_order_offer. All chunks of a body come in one call. */
    enum err (*found)(void *ctx, struct slice rows);
};

/* Reads one file, unless the manifest shows that it has nothing of this damage. A base has bodies and rows, and a log
 * only bodies. Errors of `found` and of backup_input_read_file. */
MUST_CHECK enum err backup_damaged_find(const struct backup_input *in, const struct backup_entry *file,
                                        const struct backup_damaged *wanted, struct buf *why);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_BACKUP_BACKUP_DAMAGED_H */
