/* An object store, as an interface. frontend/s3 implements it for S3, and storage/backup for a folder and a stream.
 *
 * A bucket is opened at some prefix, and keys are relative to that. A key has no leading slash, and fewer than
 * BUCKET_KEY_BYTES bytes. All functions block, and any number of threads may call them at once. They retry what may
 * pass, so an error is final:
 *
 *   ERR_UNAVAILABLE  the store could not be reached, or has failed, for too long
 *   ERR_PERM         it refuses the credentials or the operation, or its certificate is not valid. This includes an
 *                    overwrite or a deletion that a lock forbids
 *   ERR_FULL         it has no space, or its quota is used up
 *   ERR_IO           any other refusal, such as that there is no such bucket
 *
 * These append their reason to `why`, with the object's URL or path. ERR_NOMEM has none. */
#pragma once

#include "proto/base/buf.h"

#define BUCKET_KEY_BYTES 1024
#define BUCKET_REMOVALS_MAX 1000

struct bucket_item {
    const char *key; /* whole, with the prefix that was listed. That of a folder ends with a slash */
    uint64_t bytes;
    /* A static string, "GLACIER" or "DEEP_ARCHIVE", or NULL for other storage classes. Such an object is still readable
     * while it is temporarily restored, and at some providers, so only bucket_probe_object is conclusive. */
    const char *cold_class;
};

/* An error ends the listing, and is its result. It may use the bucket, and delete items that it has been given. */
typedef enum err (*bucket_visit_fn)(void *ctx, const struct bucket_item *item);

struct bucket_listing {
    const char *prefix; /* empty, or it ends with a slash */
    bool shallow;       /* a folder below the prefix is one item. Some stores also list folders that are empty */
    bucket_visit_fn visit;
    void *ctx;
};

struct bucket_range {
    const char *key;
    uint64_t offset;
    size_t bytes; /* not 0 */
    /* Atomic, and may be NULL. If the bucket has `can_stop_range`, setting this flag cancels only this call. */
    bool *stopped;
};

/* A request that another process wants to send without having the credentials. */
struct bucket_signing {
    struct bucket_range range; /* 0 bytes: the whole object. */
    struct slice content_md5;  /* In base64, for an upload. Empty for a download. */
    bool omits_class;          /* The upload is sent without the configured storage class. */
};

struct bucket {
    /* The object appears whole or not at all. After an error it may still appear. */
    enum err (*put)(struct bucket *b, const char *key, struct slice bytes, struct buf *why);
    /* Replaces the content of `out`. Without a reason: ERR_NOTFOUND, and ERR_LIMIT if `out` is too small. */
    enum err (*get)(struct bucket *b, const char *key, struct buf *out, struct buf *why);
    /* It is no error if the object is not there. */
    enum err (*remove)(struct bucket *b, const char *key, struct buf *why);
    /* Visits each item once, in any order. Its memory does not grow with their number. */
    enum err (*list)(struct bucket *b, const struct bucket_listing *listing, struct buf *why);
    void (*close)(struct bucket *b);

    /* `get_range` and `cancel` are NULL for a stream. `cancel` is also NULL for a folder. */

    /* As `get`. It gives fewer bytes, or none, if the object ends before the range does.
     * ERR_COLD, with a reason: the object's storage class cannot be read at once. `get` returns ERR_IO for that. */
    enum err (*get_range)(struct bucket *b, struct bucket_range range, struct buf *out, struct buf *why);
    /* Running and later calls soon end with ERR_UNAVAILABLE. It does not block. */
    void (*cancel)(struct bucket *b);
    bool can_stop_range; /* Whether get_range obeys bucket_range.stopped. */

    /* Only S3 has these three. They are NULL elsewhere. */

    /* Deletes 1 to BUCKET_REMOVALS_MAX objects in one request. After any error, some of them may remain. ERR_NONEMPTY,
     * with a reason: the store supports the request, but has not deleted all the objects. */
    enum err (*remove_many)(struct bucket *b, const char *const *keys, size_t n, struct buf *why);
    /* Deletes the key, and finds out whether that only hides an object, and so frees no space. */
    enum err (*keeps_versions)(struct bucket *b, const char *key, bool *out, struct buf *why);
    /* Appends the header fields that authorize exactly this request for a few minutes. It does not block. ERR_INVAL. */
    enum err (*sign)(struct bucket *b, const struct bucket_signing *request, struct buf *out);
};

/* Downloads the first byte of an object to find out whether it is readable. Returns the errors of get_range. */
MUST_CHECK enum err bucket_probe_object(struct bucket *b, const char *key, struct buf *why);
