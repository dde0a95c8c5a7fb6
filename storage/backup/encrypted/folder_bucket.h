/* A folder as a bucket. A key is a path below it, so a backup can be copied between the two with any tool. */
#pragma once

#include "proto/base/bucket.h"

/* The folder must exist before the first put. An object is on disk when its put returns. Listings leave out
 * lost+found, and follow no links. The bucket's close frees it. ERR_NOMEM. */
MUST_CHECK enum err folder_bucket_open(const char *path, struct bucket **out);
