/* The manifests of an encrypted backup (README.md, proto/schema/backup.proto). Functions that take objects block, and
 * have the errors of backup_objects.h. */
#pragma once

#include "storage/backup/backup_set.h"

#define MANIFEST_VERSION 1
#define MANIFEST_VERSION_ROLLING 2 /* From LEVEL_ROLLING_BACKUPS on. */
#define MANIFEST_MERGE_LEVELS 2
#define MANIFEST_NUMBER_DIGITS 10
#define MANIFEST_COPIES 2

/* "NUMBER-RUN". The one that sorts last is the newest. Empty: none. */
struct manifest_name {
    char text[MANIFEST_NUMBER_DIGITS + 1 + BACKUP_RUN_DIGITS + 1];
};

/* The manifest of another chain in the same place that a chain continues. */
struct manifest_link {
    uint64_t began_s; /* Names that chain. 0: there is none. */
    struct manifest_name manifest;
};

struct manifest_head {
    bool is_rolling; /* It has MANIFEST_VERSION_ROLLING. */
    struct manifest_name name;
    struct manifest_name parent;
    bool unfinished;
    uint64_t increments;
    uint64_t span;                          /* How many increments it lists. */
    uint64_t merged[MANIFEST_MERGE_LEVELS]; /* The last increment that each level of merging has covered. */
    struct manifest_link predecessor;
    uint64_t files_before;
    size_t n_carried; /* the first files of the set, which are not its own */
    size_t n_keys;
    uint64_t key_ids[KEYRING_KEYS_MAX];
};

/* All zero is an empty one. */
struct manifest {
    struct manifest_head head;
    struct backup_set set;
};

/* --- manifest_codec.c --- */

void manifest_fini(struct manifest *m);
/* How many increments a merge of this level covers: 16 or 256. */
uint64_t manifest_merge_span(size_t level);
/* How many increments the manifest of that increment lists in MANIFEST_VERSION: 1, 16 or 256. */
uint64_t manifest_span(uint64_t increments);
/* False: it is no manifest's name. */
bool manifest_name_parse(struct slice text, struct manifest_name *out);
uint64_t manifest_name_number(const struct manifest_name *name);
/* When the run began with whose id the text begins. */
uint64_t manifest_run_ms(const char *run);

/* Appends. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err manifest_encode(const struct manifest_head *head, const struct backup_set *set, struct buf *out);
/* Fills an empty one, which needs manifest_fini also after an error. ERR_CORRUPT, ERR_UNSUPPORTED, ERR_NOMEM. */
MUST_CHECK enum err manifest_decode(struct slice bytes, struct manifest *io);

/* --- manifest_store.c --- */

/* The newest one that is older than `below`, or than none for NULL. Its name is empty if there is no such one. */
MUST_CHECK enum err manifest_find(const struct backup_objects *o, const struct manifest_name *below,
                                  struct manifest_name *out, struct buf *why);
/* Writes all copies, to the set's objects. */
MUST_CHECK enum err manifest_put(const struct manifest_head *head, const struct backup_set *set, struct buf *why);
/* Replaces *io by the first good copy. ERR_CORRUPT: none is there and good. ERR_AUTH: a key of the backup is missing.
 * ERR_UNSUPPORTED. */
MUST_CHECK enum err manifest_get(const struct backup_objects *o, const struct manifest_name *name, struct manifest *io,
                                 struct buf *why);
/* Replaces a manifest with increments by its parent. */
MUST_CHECK enum err manifest_get_parent(struct manifest *io, struct buf *why);
/* ERR_CORRUPT: a copy is damaged, or the first is missing. A run that is killed may leave out the second. */
MUST_CHECK enum err manifest_verify(const struct manifest *m, struct buf *why);
/* Adds the files of *io and its ancestors to a set, the oldest first, but only those from that increment on. For 0
 * these are all. Else *io is afterwards the manifest with the files before them. */
MUST_CHECK enum err manifest_gather(struct manifest *io, uint64_t first_increment, struct backup_set *to,
                                    struct buf *why);
/* Returns the bucket's key of the second copy of the newest manifest, or an empty string if there is no manifest. */
MUST_CHECK enum err manifest_spare_key(const struct backup_objects *o, char out[BUCKET_KEY_BYTES], struct buf *why);
/* Fails if the second copy of the newest manifest cannot be read, as in a backup whose deletion has begun. */
MUST_CHECK enum err manifest_spare_check(const struct backup_objects *o, struct buf *why);
/* Deletes the second copy of the newest manifest, which is the backup's youngest object. The backup stays restorable.
 */
MUST_CHECK enum err manifest_spare_remove(const struct backup_objects *o, struct buf *why);
