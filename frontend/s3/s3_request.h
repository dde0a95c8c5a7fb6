/* One attempt at a request: it is signed and sent, and its answer is checked. Blocks the thread. */
#pragma once

#include "frontend/s3/s3_client.h"

#define S3_RANGE_IGNORED "the store, or a proxy in front of it, ignores Range and sends the whole object"

struct s3_request {
    const char *method;
    const char *key;    /* below the URL's prefix; for a listing, what is listed */
    struct slice query; /* of a request to the bucket itself: encoded, and sorted by name */
    struct slice range; /* the value of Range, or empty */
    struct slice content;
    struct slice content_md5; /* empty: there is no content, not even an empty one */
    struct buf *answer;
    /* These become ERR_IO unless the caller asks for them. They have no reason. */
    bool reports_notfound, reports_limit;
    /* Checks an answer with a status below 300, or with 416 to a range. ERR_UNAVAILABLE asks for another attempt. */
    enum err (*check)(void *ctx, const struct http_response *response, struct buf *why);
    void *ctx;
    bool *stopped;         /* Atomic, and may be NULL. Cancels only this request. */
    bool omits_class;      /* The upload is sent without the configured storage class. */
    bool *out_repeated;    /* May be NULL. It is set if an attempt may have taken effect without being confirmed. */
    uint64_t range_offset; /* `range_offset` and `range_bytes` are `range` as numbers, which a signer needs. */
    size_t range_bytes;
};

/* Returns the atomic flag that cancels the request. */
static inline bool *s3_request_stop_flag(struct s3_client *c, const struct s3_request *r)
{
    return r->stopped != NULL ? r->stopped : &c->cancelled;
}

/* Appends the signed header fields of a request. It does not block. */
MUST_CHECK enum err s3_request_sign(const struct s3_client *c, const struct s3_session *s, const struct s3_request *r,
                                    struct buf *out);

/* Fails as s3_refusal.h says, or with ERR_LIMIT if `answer` is too small. Sets *out_pause_ms if the server asks for a
 * pause. */
MUST_CHECK enum err s3_request_attempt(struct s3_client *c, const struct s3_session *s, const struct s3_request *r,
                                       uint64_t *out_pause_ms, struct buf *why);
