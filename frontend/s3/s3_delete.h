/* DeleteObjects, which deletes many objects in one request. Blocks the thread. */
#pragma once

#include "frontend/s3/s3_client.h"

/* Implements bucket.remove_many. */
MUST_CHECK enum err s3_delete_many(struct s3_client *c, const char *const *keys, size_t n, struct buf *why);
