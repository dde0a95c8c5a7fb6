/* The OpenAPI 3.1 document, made from the descriptors. Pure. */
#pragma once

#include "deploy/admin/api/api_routes.h"

MUST_CHECK enum err api_openapi_write(const struct api_routes *routes, struct buf *out);
