/* A listing, page by page. */
#pragma once

#include "frontend/s3/s3_client.h"

/* As `list` of bucket.h. */
MUST_CHECK enum err s3_list(struct s3_client *c, const struct bucket_listing *listing, struct buf *why);
