/* A bucket of S3, or of a store that speaks its protocol. For threads without a loop. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/bucket.h"

struct s3_config {
    const char *url; /* http[s]://ENDPOINT/BUCKET[/PREFIX] */
    const char *credentials_file;
    uint64_t retry_ms;     /* how long one operation is retried */
    const char *proxy_url; /* http://HOST[:PORT]; NULL or empty for direct connections. */
};

/* Copies cfg, and makes no request. ERR_INVAL, with the reason in why: the URL or the file is bad. ERR_NOMEM. */
MUST_CHECK enum err s3_open(const struct s3_config *cfg, struct bucket **out, struct buf *why);

/* --- for a process that has no credentials --- */

/* What such a process needs to know. It contains no secret. */
struct s3_address {
    const char *url;
    const char *proxy_url;    /* Empty for direct connections. */
    bool virtual_host;        /* The bucket's name is part of the host name. */
    struct slice authorities; /* In PEM. Empty selects the system's. */
    const char *storage_class;
    uint64_t retry_ms;
};

/* Obtains the header fields of one attempt from the process that has the credentials (bucket.sign). */
struct s3_signer {
    void *ctx;
    enum err (*sign)(void *ctx, const struct bucket_signing *request, struct buf *out);
};

/* Describes a bucket from s3_open, in the arena. Of a large ca_bundle it gives only the authorities that have verified
 * the endpoint. ERR_UNSUPPORTED, with a reason: the proxy needs a password, or no such authority is known yet.
 * ERR_NOMEM. */
MUST_CHECK enum err s3_address_get(struct bucket *b, struct arena *arena, struct s3_address *out, struct buf *why);
/* Opens a bucket that supports only put, get and get_range. It retries nothing until the store has answered once, so
 * that a process without a route to the store fails quickly. Fails as s3_open does. */
MUST_CHECK enum err s3_open_signed(const struct s3_address *address, struct s3_signer signer, struct bucket **out,
                                   struct buf *why);
/* Returns whether such a bucket has sent requests, and has received no answer. */
bool s3_is_unreached(struct bucket *b);
