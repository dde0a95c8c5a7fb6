/* The console's files (deploy/console), which the build puts into the program. */
#ifndef DEPLOY_PROGRAM_API_API_CONSOLE_H
#define DEPLOY_PROGRAM_API_API_CONSOLE_H

#include "frontend/http/http_server.h"

struct http_request;

/* Answers a request for a path outside /v1. Fails as conn_write does. */
MUST_CHECK enum err api_console_serve(struct conn *c, const struct http_request *r);

#endif /* DEPLOY_PROGRAM_API_API_CONSOLE_H */
