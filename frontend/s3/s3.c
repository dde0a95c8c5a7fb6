#include "frontend/s3/s3.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/s3/s3_delete.h"
#include "frontend/s3/s3_list.h"
#include "frontend/s3/s3_retry.h"
#include "frontend/s3/s3_sign.h"
#include "proto/base/b64.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define RANGE_FIELD_BYTES 64
#define MD5_BYTES 16
#define CONFIRMATION_BYTES_MAX (64 * 1024)
/* These classes bill a smaller object as if it had BILLED_BYTES_MIN. */
#define CLASSES_WITH_MINIMUM "STANDARD_IA ONEZONE_IA GLACIER_IR "
#define BILLED_BYTES_MIN ((size_t)128 * 1024)

struct s3_bucket {
    struct bucket bucket; /* first */
    struct s3_client client;
};

static struct s3_client *s3_client_of(struct bucket *b)
{
    return &((struct s3_bucket *)(void *)b)->client;
}

/* A web server that answers every request with a page must not pass for a store. */
static enum err check_confirmation(void *ctx, const struct http_response *response, struct buf *why)
{
    (void)ctx;
    if ((response->status != 200 && response->status != 204) || slice_trim(buf_slice(response->body)).n > 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO),
                       "the server's answer is not a valid S3 success response (check the URL's endpoint)");
    }
    return OK;
}

static enum err check_whole_object(void *ctx, const struct http_response *response, struct buf *why)
{
    (void)ctx;
    if (response->status != 200) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the S3 server answered HTTP %" PRIu64 " instead of the object",
                       response->status);
    }
    if (response->stage != HTTP_COMPLETE) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the S3 server's answer has no length, so it may be incomplete");
    }
    return OK;
}

/* Content-Range = "bytes" SP first-pos "-" last-pos "/" ( complete-length / "*" ). Only the object's end may shorten
 * it. */
static bool content_range_matches(struct slice value, const struct bucket_range *range, size_t body_bytes)
{
    uint64_t first, last, total;
    if (!slice_ieq_str(piece_take(&value, ' '), "bytes") || slice_u64(piece_take(&value, '-'), &first) != OK ||
        slice_u64(piece_take(&value, '/'), &last) != OK || first != range->offset || last + 1 != first + body_bytes) {
        return false;
    }
    return body_bytes == range->bytes || (slice_u64(value, &total) == OK && total == last + 1);
}

static enum err check_range(void *ctx, const struct http_response *response, struct buf *why)
{
    const struct bucket_range *range = ctx;
    if (response->status == 416) { /* the object ends before the range begins */
        return OK;
    }
    if (response->status == 200 && range->offset > 0 && response->body->len > 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), S3_RANGE_IGNORED);
    }
    if (response->status != 206) {
        return check_whole_object(NULL, response, why);
    }
    if (content_range_matches(http_response_field(response, "Content-Range"), range, response->body->len)) {
        return OK;
    }
    if (response->stage != HTTP_COMPLETE) {
        return EXPLAIN(why, ERR_UNAVAILABLE,
                       "the S3 server's answer has no length, and is not the whole range that was requested");
    }
    return EXPLAIN(why, ERR_HERE(ERR_IO), "the S3 server's Content-Range is not the range that was asked for");
}

static enum err s3_bucket_get(struct bucket *b, const char *key, struct buf *out, struct buf *why)
{
    const struct s3_request r = {.method = "GET",
                                 .key = key,
                                 .answer = out,
                                 .reports_notfound = true,
                                 .reports_limit = true,
                                 .check = check_whole_object};
    return s3_retry(s3_client_of(b), &r, why);
}

static bool is_too_small_for_class(struct s3_client *c, size_t bytes)
{
    if (bytes >= BILLED_BYTES_MIN || __atomic_load_n(&c->requires_class, __ATOMIC_RELAXED)) {
        return false;
    }
    SCOPED(s3_session_unref) struct s3_session *s = s3_client_session(c);
    return slice_iamong(slice_str(s->credentials.storage_class), CLASSES_WITH_MINIMUM);
}

/* A bucket's policy may require the storage class, so an upload that is refused without it is repeated with it. */
static enum err upload_choosing_class(struct s3_client *c, struct s3_request *r, struct buf *why)
{
    const size_t why_bytes = why->len;
    r->omits_class = is_too_small_for_class(c, r->content.n);
    const enum err e = s3_retry(c, r, why);
    if (e != ERR_PERM || !r->omits_class) {
        return e;
    }
    buf_truncate(why, why_bytes);
    r->omits_class = false;
    TRY(s3_retry(c, r, why));
    __atomic_store_n(&c->requires_class, true, __ATOMIC_RELAXED);
    return OK;
}

/* A locked or full bucket refuses a repeated upload if an earlier attempt has stored the object. Returns OK in that
 * case, and otherwise the refusal. */
static enum err refused_upload_compare(struct bucket *b, const struct s3_request *r, enum err refusal, struct buf *why)
{
    SCOPED_BUF(stored, r->content.n);
    SCOPED_BUF(ignored, S3_REASON_BYTES_MAX);
    const enum err e = s3_bucket_get(b, r->key, &stored, &ignored);
    if (e == ERR_UNAVAILABLE || e == ERR_NOMEM) {
        return EXPLAIN(why, e, "; an earlier attempt may have stored the object, but it could not be downloaded");
    }
    if (e != OK || !slice_eq(buf_slice(&stored), r->content)) {
        return refusal;
    }
    return OK;
}

static enum err s3_bucket_put(struct bucket *b, const char *key, struct slice bytes, struct buf *why)
{
    const size_t why_bytes = why->len;
    bool repeated = false;
    SCOPED_BUF(md5, S3_HEAD_BYTES_MAX);
    SCOPED_BUF(answer, CONFIRMATION_BYTES_MAX);
    TRY(s3_sign_md5(bytes, &md5));
    struct s3_request r = {.method = "PUT",
                           .key = key,
                           .content = bytes,
                           .content_md5 = buf_slice(&md5),
                           .answer = &answer,
                           .check = check_confirmation,
                           .out_repeated = &repeated};
    const enum err e = upload_choosing_class(s3_client_of(b), &r, why);
    if (!repeated || (e != ERR_PERM && e != ERR_FULL && e != ERR_IO)) {
        return e;
    }
    TRY(refused_upload_compare(b, &r, e, why));
    buf_truncate(why, why_bytes);
    return OK;
}

static struct slice range_field(struct bucket_range range, char out[RANGE_FIELD_BYTES])
{
    (void)snprintf(out, RANGE_FIELD_BYTES, "bytes=%" PRIu64 "-%" PRIu64, range.offset, range.offset + range.bytes - 1);
    return slice_str(out);
}

static enum err s3_bucket_sign(struct bucket *b, const struct bucket_signing *request, struct buf *out)
{
    char field[RANGE_FIELD_BYTES];
    const struct slice md5 = request->content_md5;
    SCOPED(s3_session_unref) struct s3_session *s = s3_client_session(s3_client_of(b));
    const struct s3_request r = {.method = md5.n > 0 ? "PUT" : "GET",
                                 .key = request->range.key,
                                 .range = request->range.bytes > 0 ? range_field(request->range, field) : slice_str(""),
                                 .content_md5 = md5,
                                 .omits_class = request->omits_class};
    SCOPED_BUF(hash, MD5_BYTES + 2);
    if (!s3_url_path_valid(slice_str(r.key)) ||
        (md5.n > 0 && (b64_decode(&hash, md5) != OK || hash.len != MD5_BYTES))) {
        return ERR_INVAL;
    }
    return s3_request_sign(s3_client_of(b), s, &r, out);
}

static enum err s3_bucket_get_range(struct bucket *b, struct bucket_range range, struct buf *out, struct buf *why)
{
    char field[RANGE_FIELD_BYTES];
    const size_t limit_bytes = out->limit_bytes;
    const struct s3_request r = {.method = "GET",
                                 .key = range.key,
                                 .range = range_field(range, field),
                                 .range_offset = range.offset,
                                 .range_bytes = range.bytes,
                                 .answer = out,
                                 .reports_notfound = true,
                                 .reports_limit = limit_bytes < range.bytes,
                                 .check = check_range,
                                 .ctx = &range,
                                 .stopped = range.stopped};
    out->limit_bytes = size_min(limit_bytes, range.bytes); /* ends the download if the server sends more */
    const enum err e = s3_retry(s3_client_of(b), &r, why);
    out->limit_bytes = limit_bytes;
    return e;
}

/* If versioning is suspended, the marker has the version "null" and replaces the object, which does free its space. */
static enum err check_deletion(void *out_has_marker, const struct http_response *response, struct buf *why)
{
    *(bool *)out_has_marker = slice_ieq_str(http_response_field(response, "x-amz-delete-marker"), "true") &&
                              !slice_eq_str(http_response_field(response, "x-amz-version-id"), "null");
    return check_confirmation(NULL, response, why);
}

/* Sets *out_has_marker if the store has only hidden the object behind a delete marker. */
static enum err object_delete(struct bucket *b, const char *key, bool *out_has_marker, struct buf *why)
{
    bool has_marker = false;
    SCOPED_BUF(answer, CONFIRMATION_BYTES_MAX);
    const struct s3_request r = {.method = "DELETE",
                                 .key = key,
                                 .answer = &answer,
                                 .reports_notfound = true,
                                 .check = check_deletion,
                                 .ctx = &has_marker};
    const enum err e = s3_retry(s3_client_of(b), &r, why);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    *out_has_marker = has_marker;
    return OK;
}

static enum err s3_bucket_remove(struct bucket *b, const char *key, struct buf *why)
{
    bool has_marker;
    return object_delete(b, key, &has_marker, why);
}

static enum err s3_bucket_remove_many(struct bucket *b, const char *const *keys, size_t n, struct buf *why)
{
    return s3_delete_many(s3_client_of(b), keys, n, why);
}

static enum err s3_bucket_list(struct bucket *b, const struct bucket_listing *listing, struct buf *why)
{
    return s3_list(s3_client_of(b), listing, why);
}

static void s3_bucket_cancel(struct bucket *b)
{
    s3_client_cancel(s3_client_of(b));
}

static void s3_bucket_close(struct bucket *b)
{
    s3_client_fini(s3_client_of(b));
    mem_free(b);
}

enum err s3_open(const struct s3_config *cfg, struct bucket **out, struct buf *why)
{
    struct s3_bucket *b = mem_alloc(sizeof(*b));
    TRY_ALLOC(b);
    b->bucket = (struct bucket){.put = s3_bucket_put,
                                .get = s3_bucket_get,
                                .remove = s3_bucket_remove,
                                .list = s3_bucket_list,
                                .close = s3_bucket_close,
                                .get_range = s3_bucket_get_range,
                                .cancel = s3_bucket_cancel,
                                .can_stop_range = true,
                                .remove_many = s3_bucket_remove_many,
                                .keeps_versions = object_delete,
                                .sign = s3_bucket_sign};
    const enum err e = s3_client_init(&b->client, cfg, why);
    if (e != OK) {
        s3_bucket_close(&b->bucket);
        return e;
    }
    *out = &b->bucket;
    return OK;
}

enum err s3_address_get(struct bucket *b, struct arena *arena, struct s3_address *out, struct buf *why)
{
    return s3_client_address(s3_client_of(b), arena, out, why);
}

enum err s3_open_signed(const struct s3_address *address, struct s3_signer signer, struct bucket **out, struct buf *why)
{
    struct s3_bucket *b = mem_alloc(sizeof(*b));
    TRY_ALLOC(b);
    b->bucket = (struct bucket){.put = s3_bucket_put,
                                .get = s3_bucket_get,
                                .close = s3_bucket_close,
                                .get_range = s3_bucket_get_range,
                                .cancel = s3_bucket_cancel};
    const enum err e = s3_client_init_signed(&b->client, address, why);
    if (e != OK) {
        s3_bucket_close(&b->bucket);
        return e;
    }
    b->client.signer = signer;
    *out = &b->bucket;
    return OK;
}

bool s3_is_unreached(struct bucket *b)
{
    const struct s3_client *c = s3_client_of(b);
    return __atomic_load_n(&c->has_sent, __ATOMIC_RELAXED) && !__atomic_load_n(&c->has_answer, __ATOMIC_RELAXED);
}
