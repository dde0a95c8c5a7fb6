/* Serves the console's files. */
#pragma once

#include "deploy/admin/console_files.h"
#include "frontend/http/http_server.h"

/* Answers a request for a path outside /v1. Fails as http_respond does.
 * base: the path below which browsers know the console, or "". The request's path is without it. */
MUST_CHECK enum err api_console_serve(struct http_exchange *x, const char *base);
