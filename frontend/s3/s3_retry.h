/* Repeats a request while its failure may pass. */
#pragma once

#include "frontend/s3/s3_request.h"

/* Blocks the thread, and fails as bucket.h says. */
MUST_CHECK enum err s3_retry(struct s3_client *c, const struct s3_request *r, struct buf *why);
