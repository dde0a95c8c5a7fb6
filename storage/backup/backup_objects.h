/* The objects of an encrypted backup (encrypted/README.md), and the files that are cut into them. An object's name is
 * its key without the backup's prefix, so a backup can be copied to another place.
 *
 * All functions block, and have the errors of the bucket. Threads may share a struct backup_objects. */
#pragma once

#include "proto/base/bucket.h"
#include "proto/encryption/encryption.h"
#include "storage/backup/backup_file.h"

#define BACKUP_OBJECT_BYTES ((uint32_t)8 << 20)
#define BACKUP_OBJECT_BYTES_MAX ((uint32_t)64 << 20)
#define BACKUP_OBJECT_NAME_BYTES 96
#define BACKUP_DATA "data/"
#define BACKUP_MANIFESTS "manifests/"
/* A run's id: 12 hex digits of the wall clock's ms at its start, and 12 random ones. */
#define BACKUP_RUN_DIGITS 24

struct backup_entry;

struct backup_objects {
    struct bucket *bucket;
    const struct keyring *keys;
    const char *url;       /* of the bucket, for messages */
    char prefix[32];       /* empty, or a chain's name and a slash */
    uint32_t object_bytes; /* the content of each object but a file's last */
    uint32_t threads;
    /* For a run: */
    bool reads_back;           /* each object is downloaded again, and compared */
    bool skips_data_read_back; /* Exempts the objects below BACKUP_DATA from reads_back. */
    char run[BACKUP_RUN_DIGITS + 1];
    uint32_t named; /* files so far; atomic */
};

/* Appends "URL/PREFIX/NAME: what", and returns e. The name may be empty. */
MUST_CHECK enum err backup_objects_explain(const struct backup_objects *o, const char *name, enum err e,
                                           const char *what, struct buf *why);
/* ERR_AUTH, with the reason that this key is missing. */
MUST_CHECK enum err backup_objects_key_lacks(const struct backup_objects *o, uint64_t key_id, struct buf *why);

MUST_CHECK enum err backup_objects_put(const struct backup_objects *o, const char *name, struct slice content,
                                       struct buf *why);
/* `out` needs room for the encrypted object. ERR_NOTFOUND, ERR_CORRUPT and ERR_AUTH (the key) have reasons, too. */
MUST_CHECK enum err backup_objects_get(const struct backup_objects *o, const char *name, struct buf *out,
                                       struct buf *why);
/* As the bucket's, with names in the place of keys. */
MUST_CHECK enum err backup_objects_list(const struct backup_objects *o, const struct bucket_listing *listing,
                                        struct buf *why);
/* Deletes all objects below the folder, many in each request if the store supports that. */
MUST_CHECK enum err backup_objects_remove(const struct backup_objects *o, const char *folder, struct buf *why);

/* --- backup_parts.c: files --- */

/* Gives a name, "RUN-SHARD-NUMBER.KIND", to a file of this run that has its kind and its shard. */
void backup_parts_name(struct backup_objects *o, struct backup_entry *io_file);
/* The name of a file's objects without their endings, which are ".0", ".1" and so on. Returns out. */
const char *backup_parts_stem(const struct backup_entry *file, char out[BACKUP_OBJECT_NAME_BYTES]);
/* The size of all its objects. */
uint64_t backup_parts_bytes(const struct backup_objects *o, const struct backup_entry *file);

/* A file that is being written or read. It must stay where it is. All zero, it may be finished. */
struct backup_parts {
    const struct backup_objects *objects;
    char stem[BACKUP_OBJECT_NAME_BYTES];
    char name[BACKUP_OBJECT_NAME_BYTES + 24]; /* of the current object */
    uint64_t offset;
    uint64_t bytes; /* of a file that is read */
    struct buf object;
    struct encryption *encryption;
    struct buf *why;
};

void backup_parts_init(struct backup_parts *p, const struct backup_objects *o, const struct backup_entry *file,
                       struct buf *why);
void backup_parts_fini(struct backup_parts *p);
/* A backup_write_fn. It stores each object when the next one begins, and backup_parts_end stores the last. */
MUST_CHECK enum err backup_parts_write(void *parts, struct slice bytes);
MUST_CHECK enum err backup_parts_end(struct backup_parts *p);
/* A backup_read_fn. ERR_CORRUPT: an object is missing or damaged. */
MUST_CHECK enum err backup_parts_read(void *parts, void *to, size_t n, size_t *out_n);

/* For those two files: stores an object that is encrypted already. */
MUST_CHECK enum err backup_objects_store(const struct backup_objects *o, const char *name, struct slice object,
                                         struct buf *why);
