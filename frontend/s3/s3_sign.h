/* AWS's Signature Version 4, and Content-MD5 (RFC 1864). Pure. The functions fail as buf_append does. */
#pragma once

#include "frontend/s3/s3_credentials.h"

#define S3_DATE_FORMAT "%Y%m%dT%H%M%SZ"
#define S3_EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define S3_HEAD_BYTES_MAX (64 * 1024)

struct s3_field {
    const char *name;   /* in lower case */
    struct slice value; /* empty: the field is left out */
};

struct s3_signed_request {
    const char *method;
    struct slice target;           /* path and query, encoded, with the parameters sorted */
    const struct s3_field *fields; /* sorted */
    size_t n_fields;
    const char *date;         /* as in x-amz-date */
    const char *payload_hash; /* as in x-amz-content-sha256 */
};

/* Appends the value of Authorization. */
MUST_CHECK enum err s3_sign(const struct s3_credentials *c, const struct s3_signed_request *r, struct buf *out);
/* Appends the value of Content-MD5. */
MUST_CHECK enum err s3_sign_md5(struct slice content, struct buf *out);
