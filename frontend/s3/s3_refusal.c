#include "frontend/s3/s3_refusal.h"

#include <inttypes.h>

#include "frontend/http/http_xml.h"
#include "proto/base/bom.h"
#include "proto/base/scope.h"

#define QUOTE_BYTES_MAX 300
#define SECRET_START_BYTES 16 /* a server may quote only the start of a token */

#define NO_SPACE "the object store is full, or the bucket's quota is used up"
#define LOCKED "the object is locked against overwriting and deletion"
#define CLOCK_SKEW "this machine's clock differs too much from the server's"

struct refusal {
    enum err err;
    const char *advice; /* may be NULL */
};

/* The first row that matches counts. */
static const struct {
    const char *codes; /* each is followed by a space */
    const char *words; /* of the message, for stores that have no code for this; NULL: any */
    struct refusal refusal;
} known_refusals[] = {
    {"RequestTimeout BadDigest IncompleteBody OperationAborted ConditionalRequestConflict SlowDown ",
     NULL,
     {ERR_UNAVAILABLE, NULL}},
    {"NoSuchBucket ", NULL, {ERR_IO, "there is no such bucket"}},
    {"ExpiredToken TokenRefreshRequired ", NULL, {ERR_EXPIRED, "the credentials file needs a new aws_session_token"}},
    {"InvalidToken InvalidTokenId ", NULL, {ERR_PERM, "check aws_session_token in the credentials file"}},
    {"InvalidAccessKeyId ", NULL, {ERR_PERM, "check aws_access_key_id in the credentials file"}},
    {"SignatureDoesNotMatch ", NULL, {ERR_PERM, "check aws_secret_access_key in the credentials file"}},
    {"AuthorizationHeaderMalformed InvalidRegion ", NULL, {ERR_IO, "check `region` in the credentials file"}},
    {"InvalidStorageClass ", NULL, {ERR_IO, "check storage_class in the credentials file"}},
    {"InvalidObjectState ", NULL, {ERR_COLD, "the object's storage class is an archive: restore the object first"}},
    {"RequestTimeTooSkewed ", NULL, {ERR_PERM, CLOCK_SKEW}},
    {"InvalidRequest ", "Date is too old", {ERR_PERM, CLOCK_SKEW}}, /* Garage */
    {"QuotaExceeded XMinioAdminBucketQuotaExceeded ", NULL, {ERR_FULL, NO_SPACE}},
    {"AccessDenied ", "quota is reached", {ERR_FULL, NO_SPACE}}, /* Garage */
    {"ObjectLockedByBucketPolicy ObjectLocked FileImmutable RetentionPolicyNotMet ", NULL, {ERR_PERM, LOCKED}},
    {"InvalidRequest ", "WORM", {ERR_PERM, LOCKED}}, /* MinIO */
};

static bool text_mentions(struct slice text, struct slice words)
{
    return words.n > 0 && text.n >= words.n && memmem(text.p, text.n, words.p, words.n) != NULL;
}

static struct refusal refusal_of_status(uint64_t status)
{
    if (status == 507) {
        return (struct refusal){ERR_FULL, NO_SPACE};
    }
    if (status == 408 || status == 429 || (status / 100 == 5 && status != 501)) { /* 501: Not Implemented */
        return (struct refusal){ERR_UNAVAILABLE, NULL};
    }
    if (status == 407) {
        return (struct refusal){ERR_PERM, S3_PROXY_ADVICE};
    }
    /* Write-once stores also refuse with Method Not Allowed, Conflict, Precondition Failed or Locked. */
    if (status == 401 || status == 403 || status == 405 || status == 409 || status == 412 || status == 423) {
        return (struct refusal){ERR_PERM, NULL};
    }
    if (status / 100 == 3) {
        return (struct refusal){ERR_IO, "redirects are not followed: check the URL's endpoint"};
    }
    if (status == 404) {
        return (struct refusal){ERR_IO, "check the URL's endpoint and bucket"};
    }
    return (struct refusal){ERR_IO, NULL};
}

static struct refusal refusal_classify(uint64_t status, struct slice code, struct slice message)
{
    if (status == 404 && slice_eq_str(code, "NoSuchKey")) {
        return (struct refusal){ERR_NOTFOUND, NULL};
    }
    for (size_t i = 0; i < sizeof(known_refusals) / sizeof(known_refusals[0]); i++) {
        const char *words = known_refusals[i].words;
        if (slice_iamong(code, known_refusals[i].codes) &&
            (words == NULL || text_mentions(message, slice_str(words)))) {
            return known_refusals[i].refusal;
        }
    }
    return refusal_of_status(status);
}

/* Appends the lead and the server's text, unless that is empty or has a secret. A bad reference ends the text. */
static enum err quote_server(struct buf *why, const char *lead, struct slice escaped, const struct s3_credentials *c)
{
    SCOPED_BUF(plain, escaped.n);
    if (http_xml_unescape(escaped, &plain) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    const struct slice text = buf_slice(&plain);
    if (text.n == 0 || text_mentions(text, slice_sub(slice_str(c->secret), 0, SECRET_START_BYTES)) ||
        text_mentions(text, slice_sub(slice_str(c->token), 0, SECRET_START_BYTES)) ||
        text_mentions(text, slice_sub(slice_str(c->proxy_password), 0, SECRET_START_BYTES)) ||
        text_mentions(text, slice_str("Basic "))) {
        return OK;
    }
    TRY(buf_append_str(why, lead));
    for (size_t i = 0; i < text.n && i < QUOTE_BYTES_MAX; i++) {
        TRY(buf_append_u8(why, text.p[i] < ' ' || text.p[i] > '~' ? '?' : text.p[i]));
    }
    return OK;
}

/* Empty if the body is no error document, as from a proxy. */
static struct slice error_document_content(const struct http_response *response)
{
    struct slice body = bom_skip(buf_slice(response->body));
    struct http_xml_element root;
    if (http_xml_next(&body, &root) != OK || !slice_eq_str(root.name, "Error")) {
        return slice_str("");
    }
    return root.content;
}

enum err s3_refusal_explain(const struct http_response *response, const struct s3_credentials *c, struct buf *why)
{
    const struct slice error = error_document_content(response);
    const struct slice code = slice_trim(http_xml_child(error, "Code"));
    const struct slice message = slice_trim(http_xml_child(error, "Message"));
    const struct refusal refusal = refusal_classify(response->status, code, message);
    struct slice region = http_response_field(response, "x-amz-bucket-region");
    if (region.n == 0) {
        region = http_xml_child(error, "Region");
    }
    TRY(buf_printf(why, "HTTP %" PRIu64, response->status));
    TRY(quote_server(why, " ", code, c));
    TRY(quote_server(why, ": ", message, c));
    if (!slice_eq_str(region, c->region)) {
        TRY(quote_server(why, "; the bucket's region is ", region, c));
    }
    if (refusal.advice != NULL) {
        TRY(buf_printf(why, " (%s)", refusal.advice));
    }
    return ERR_HERE(refusal.err);
}
