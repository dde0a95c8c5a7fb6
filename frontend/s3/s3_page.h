/* One page of a listing: the answer to ListObjectsV2. Pure. */
#pragma once

#include "proto/base/bucket.h"

#define S3_TOKEN_BYTES_MAX 8192

/* Visits the items with their whole keys, which must begin with listing->prefix. Replaces the content of `token` with
 * the continuation token; the last page has none. ERR_INVAL or ERR_LIMIT: the text is no complete and valid page,
 * though some items may have been visited. ERR_NOMEM, and the visitor's errors. */
MUST_CHECK enum err s3_page_read(struct slice text, const struct bucket_listing *listing, struct buf *token);
