/* The objects of an encrypted backup (encrypted/README.md), and the files that are cut into them. An object's name is
 * its key without the backup's prefix, so a backup can be copied to another place.
 *
 * All functions block, and have the errors of the bucket. Threads may share a struct backup_objects. */
#pragma once

#include "proto/base/bucket.h"
#include "proto/base/rng.h"
#include "proto/encryption/digest.h"
#include "proto/encryption/encryption.h"
#include "storage/backup/backup_file.h"

#define BACKUP_OBJECT_BYTES ((uint32_t)8 << 20)
#define BACKUP_OBJECT_BYTES_MAX ((uint32_t)64 << 20)
#define BACKUP_OBJECT_NAME_BYTES 96
#define BACKUP_CHAIN_NAME_FORMAT "%Y%m%dT%H%M%SZ"
#define BACKUP_DATA "data/"
#define BACKUP_MANIFESTS "manifests/"
/* A run's id: 12 hex digits of the wall clock's ms at its start, and 12 random ones. */
#define BACKUP_RUN_DIGITS 24
#define BACKUP_LOG_NAME_BYTES (BACKUP_RUN_DIGITS + sizeof("-00000-000000.log") - 1)

struct backup_entry;
struct backup_bundle;

/* Supplies the keys of single objects to a node, which has no keyring. The functions fail as encryption_key_new and
 * encryption_key_find do. */
struct backup_key_source {
    void *ctx;
    enum err (*key_new)(void *ctx, const char *name, struct encryption_key *out);
    enum err (*key_find)(void *ctx, const char *name, struct encryption_key *io);
};

struct backup_objects {
    struct bucket *bucket;
    const struct keyring *keys;
    const struct backup_key_source *key_source; /* If it is set, it replaces `keys`. */
    const char *url;                            /* of the bucket, for messages */
    char prefix[32];                            /* empty, or a chain's name and a slash */
    uint32_t object_bytes;                      /* the content of each object but a file's last */
    uint32_t threads;
    /* For a run: */
    bool reads_back;           /* each object is downloaded again, and compared */
    bool skips_data_read_back; /* Exempts the objects below BACKUP_DATA from reads_back. */
    char run[BACKUP_RUN_DIGITS + 1];
    uint32_t named;               /* The last number that was used in the name of a file. Atomic. */
    struct backup_bundle *bundle; /* If it is set, it receives the files that fit into one object. */
};

/* Draws a new id for o->run. */
void backup_objects_run_draw(struct backup_objects *o, uint64_t wall_ms, struct rng *rng);
/* Sets io->prefix to the name of the chain that began at this time, and a slash. */
void backup_chain_prefix(uint64_t began_s, struct backup_objects *io);
/* Returns the objects of the chain that began at this time, for reading. 0 selects the chain of `o` itself. */
struct backup_objects backup_objects_of_chain(const struct backup_objects *o, uint64_t began_s);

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
/* The same for an object that lies within another one, whose name is range.key. */
MUST_CHECK enum err backup_objects_get_range(const struct backup_objects *o, const char *name,
                                             struct bucket_range range, struct buf *out, struct buf *why);
/* Downloads at most two bytes to count how many the object has from `offset` on. *out is 0 for an object that is
 * missing or cannot be read. It fails only if the bucket does not answer. */
MUST_CHECK enum err backup_objects_probe(const struct backup_objects *o, const char *name, uint64_t offset, size_t *out,
                                         struct buf *why);
/* As the bucket's, with names in the place of keys. */
MUST_CHECK enum err backup_objects_list(const struct backup_objects *o, const struct bucket_listing *listing,
                                        struct buf *why);
/* Deletes all objects below the folder, many in each request if the store supports that. */
MUST_CHECK enum err backup_objects_remove(const struct backup_objects *o, const char *folder, struct buf *why);

/* --- backup_parts.c: files --- */

/* Returns a number that no other file of this run has in its name. */
uint32_t backup_parts_number(struct backup_objects *o);
/* Gives a name, "RUN-SHARD-NUMBER.KIND", to a file of this run that has its kind and its shard. */
void backup_parts_name(const struct backup_objects *o, uint32_t number, struct backup_entry *io_file);
/* The name of a file's objects without their endings, which are ".0", ".1" and so on. Returns out. */
const char *backup_parts_stem(const struct backup_entry *file, char out[BACKUP_OBJECT_NAME_BYTES]);
/* As backup_parts_stem, but for a file in a bundle it returns the stem of the bundle's object. */
const char *backup_parts_stored_stem(const struct backup_entry *file, char out[BACKUP_OBJECT_NAME_BYTES]);
/* The size of all its objects. */
uint64_t backup_parts_bytes(const struct backup_objects *o, const struct backup_entry *file);

/* A file that is being written or read. It must stay where it is. All zero, it may be finished. */
struct backup_parts {
    struct backup_objects objects; /* Those of the file's chain. */
    struct backup_entry *written;  /* Receives the file's place in a bundle, and its digest. NULL while reading. */
    const struct backup_entry *file;
    struct digest *digest;
    char stem[BACKUP_OBJECT_NAME_BYTES];
    char name[BACKUP_OBJECT_NAME_BYTES + 24]; /* of the current object */
    uint64_t offset;
    struct buf object;
    struct encryption *encryption;
    struct buf *why;
};

/* The entry must outlast the parts. */
void backup_parts_init_reading(struct backup_parts *p, const struct backup_objects *o, const struct backup_entry *file,
                               struct buf *why);
void backup_parts_init_writing(struct backup_parts *p, const struct backup_objects *o, struct backup_entry *file,
                               struct buf *why);
void backup_parts_fini(struct backup_parts *p);
/* A backup_write_fn. It stores each object when the next one begins, and backup_parts_end stores the last. */
MUST_CHECK enum err backup_parts_write(void *parts, struct slice bytes);
MUST_CHECK enum err backup_parts_end(struct backup_parts *p);
/* A backup_read_fn. ERR_CORRUPT: an object is missing or damaged. */
MUST_CHECK enum err backup_parts_read(void *parts, void *to, size_t n, size_t *out_n);
/* Downloads and decrypts one of a file's objects, counted from 0, and discards it. Fails as backup_parts_read does. */
MUST_CHECK enum err backup_parts_sample(const struct backup_objects *o, const struct backup_entry *file, uint64_t part,
                                        struct buf *why);

/* Collects small encrypted files, and stores them together as one object. The files must have the same run and number
 * in their names. It belongs to one thread. All zero is an empty one. */
struct backup_bundle {
    struct buf content;
    uint32_t stored; /* How many objects it has stored. */
    char name[BACKUP_OBJECT_NAME_BYTES + 24];
};

/* Stores the collected files. Until then they must not be listed in a manifest. */
MUST_CHECK enum err backup_bundle_flush(const struct backup_objects *o, struct buf *why);
void backup_bundle_fini(struct backup_bundle *b);

/* --- for those two files --- */

/* Begins the encryption of a new object. */
MUST_CHECK enum err backup_objects_encrypt(const struct backup_objects *o, const char *name, struct buf *object,
                                           struct encryption **out);
/* Stores an object that is encrypted already. */
MUST_CHECK enum err backup_objects_store(const struct backup_objects *o, const char *name, struct slice object,
                                         struct buf *why);
