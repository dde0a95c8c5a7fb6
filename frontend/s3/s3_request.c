#include "frontend/s3/s3_request.h"

#include "frontend/s3/s3_refusal.h"
#include "frontend/s3/s3_sign.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define STALL_MS_MIN 10000
#define STALL_MS_MAX 60000
#define RETRY_AFTER_S_MAX 300
#define ERROR_BYTES_MAX (256 * 1024) /* AWS quotes the whole request, also in hex */
#define PIECE_BYTES (64 * 1024)

static enum err request_write_target(const struct s3_url *url, const struct s3_session *s, const struct s3_request *r,
                                     struct buf *out)
{
    if (!s->virtual_host) {
        TRY(buf_printf(out, "/%s", url->bucket));
    }
    if (s->virtual_host || r->query.n == 0) {
        TRY(buf_append_u8(out, '/'));
    }
    if (r->query.n > 0) {
        TRY(buf_append_u8(out, '?'));
        return buf_append_slice(out, r->query);
    }
    TRY(s3_url_path_encode(out, slice_str(url->prefix)));
    return s3_url_path_encode(out, slice_str(r->key));
}

/* The signed MD5 protects the content, which saves a pass of SHA-256 over it. */
static enum err request_write_fields(const struct s3_session *s, const struct s3_request *r, struct slice target,
                                     struct buf *out)
{
    char date[CALENDAR_TEXT_BYTES];
    const char *payload_hash = S3_EMPTY_SHA256;
    const char *type = "";
    const char *storage_class = "";
    if (r->content_md5.n > 0) {
        payload_hash = "UNSIGNED-PAYLOAD";
        type = r->query.n > 0 ? "application/xml" : "application/octet-stream";
    }
    if (r->content_md5.n > 0 && !r->omits_class) {
        storage_class = s->credentials.storage_class;
    }
    const struct s3_field fields[] = {
        {"content-md5", r->content_md5},
        {"content-type", slice_str(type)},
        {"host", slice_str(s->authority)},
        {"range", r->range},
        {"x-amz-content-sha256", slice_str(payload_hash)},
        {"x-amz-date", slice_str(calendar_format(clock_wall_s(clock_system()), S3_DATE_FORMAT, date, sizeof(date)))},
        {"x-amz-security-token", slice_str(s->credentials.token)},
        {"x-amz-storage-class", slice_str(storage_class)},
    };
    const size_t n = sizeof(fields) / sizeof(fields[0]);
    for (size_t i = 0; i < n; i++) {
        if (fields[i].value.n > 0 && strcmp(fields[i].name, "host") != 0) { /* the HTTP client writes Host */
            TRY(http_field_add(out, fields[i].name, fields[i].value));
        }
    }
    SCOPED_BUF(authorization, S3_HEAD_BYTES_MAX);
    const struct s3_signed_request request = {r->method, target, fields, n, date, payload_hash};
    TRY(s3_sign(&s->credentials, &request, &authorization));
    return http_field_add(out, "Authorization", buf_slice(&authorization));
}

enum err s3_request_sign(const struct s3_client *c, const struct s3_session *s, const struct s3_request *r,
                         struct buf *out)
{
    SCOPED_BUF(target, S3_HEAD_BYTES_MAX);
    if (c->signer.sign != NULL) {
        const struct bucket_range range = {r->key, r->range_offset, r->content.n + r->range_bytes, NULL};
        return c->signer.sign(c->signer.ctx, &(struct bucket_signing){range, r->content_md5, r->omits_class}, out);
    }
    TRY(request_write_target(&c->url, s, r, &target));
    return request_write_fields(s, r, buf_slice(&target), out);
}

/* The connection copies what it is given, so it gets pieces that fit the processor's cache. */
static enum err request_content_piece(void *user, uint64_t offset, struct slice *out)
{
    const struct slice *content = user;
    *out = slice_sub(*content, (size_t)offset, (size_t)offset + PIECE_BYTES);
    return OK;
}

static enum err request_exchange(struct s3_client *c, const struct s3_session *s, const struct s3_request *r,
                                 struct http_response *response, struct buf *why)
{
    SCOPED_BUF(target, S3_HEAD_BYTES_MAX);
    SCOPED_BUF(fields, S3_HEAD_BYTES_MAX);
    TRY(request_write_target(&c->url, s, r, &target));
    TRY(s3_request_sign(c, s, r, &fields));
    struct slice content = r->content;
    const struct http_source source = {.bytes = content.n, .read = request_content_piece, .user = &content};
    const struct http_client_request request = {
        .host = s->host,
        .host_field = slice_str(s->authority),
        .port = c->url.port,
        .method = r->method,
        .path = buf_slice(&target),
        .tls = s->tls,
        .fields = buf_slice(&fields),
        .source = r->content_md5.n > 0 ? &source : NULL,
        .timeout_ms = u64_min(u64_max(s3_client_retry_ms(c), STALL_MS_MIN), STALL_MS_MAX),
        .stopped = s3_request_stop_flag(c, r),
        .proxy = s->proxy.port != 0 ? &s->proxy : NULL,
    };
    __atomic_store_n(&c->has_sent, true, __ATOMIC_RELAXED);
    const enum err e = http_pool_fetch(s->pool, &request, response, why);
    if (response->status != 0) {
        __atomic_store_n(&c->has_answer, true, __ATOMIC_RELAXED);
    }
    return e;
}

/* `why` has the HTTP client's reason. */
static enum err request_classify_failure(enum err e, const struct http_response *response, struct buf *why)
{
    if (e == ERR_NOMEM || (e == ERR_LIMIT && http_response_body_overflowed(response))) {
        return e;
    }
    if (e == ERR_AUTH) {
        return EXPLAIN(why, ERR_PERM, " (check the URL's endpoint, and ca_bundle in the credentials file)");
    }
    if (e == ERR_PERM) {
        return EXPLAIN(why, e, " (" S3_PROXY_ADVICE ")");
    }
    if (e == ERR_IO) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the process has too many open files");
    }
    return ERR_UNAVAILABLE;
}

enum err s3_request_attempt(struct s3_client *c, const struct s3_session *s, const struct s3_request *r,
                            uint64_t *out_pause_ms, struct buf *why)
{
    SCOPED_BUF(error_body, ERROR_BYTES_MAX);
    SCOPED_BUF(fields, S3_HEAD_BYTES_MAX);
    struct http_response response = {.body = r->answer, .error_body = &error_body, .fields = &fields};
    const size_t why_bytes = why->len;
    buf_reset(r->answer);
    const enum err e = request_exchange(c, s, r, &response, why);
    const bool refused = response.status >= 300;
    if (r->out_repeated != NULL && response.resent) {
        *r->out_repeated = true;
    }
    if (e == ERR_LIMIT && r->range.n > 0 && response.status == 200 && !r->reports_limit) {
        buf_truncate(why, why_bytes);
        return EXPLAIN(why, ERR_HERE(ERR_IO), S3_RANGE_IGNORED);
    }
    if (e != OK && !(refused && e == ERR_LIMIT)) { /* the status of a huge error page still counts */
        return request_classify_failure(e, &response, why);
    }
    if (!refused || (r->range.n > 0 && response.status == 416)) {
        return r->check(r->ctx, &response, why);
    }
    uint64_t pause_s;
    if (slice_u64(http_response_field(&response, "Retry-After"), &pause_s) == OK) {
        *out_pause_ms = u64_min(pause_s, RETRY_AFTER_S_MAX) * 1000;
    }
    buf_truncate(why, why_bytes);
    return s3_refusal_explain(&response, &s->credentials, why);
}
