/* The OpenAPI 3.1 document, made from the descriptors. Pure. */
#pragma once

#include "deploy/admin/api/api_routes.h"

/* path: below which the server lies, or "". */
MUST_CHECK enum err api_openapi_write(const struct api_routes *routes, const char *path, struct buf *out);
