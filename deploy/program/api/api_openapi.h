/* The OpenAPI 3.1 document, made from the descriptors. Pure. */
#ifndef DEPLOY_PROGRAM_API_API_OPENAPI_H
#define DEPLOY_PROGRAM_API_API_OPENAPI_H

#include "deploy/program/api/api_routes.h"

MUST_CHECK enum err api_openapi_write(const struct api_routes *routes, struct buf *out);

#endif /* DEPLOY_PROGRAM_API_API_OPENAPI_H */
