/* The console's files (deploy/console), which the build puts into the program. */
#pragma once

#include "frontend/http/http_server.h"

struct console_file {
    const char *path; /* "/lib/api.js" */
    const char *type;
    const char *etag;
    const uint8_t *bytes;
    size_t n;
};

/* Made by console_files.cmake. Ends with {NULL}. */
extern const struct console_file console_files[];

/* Answers a request for a path outside /v1. Fails as http_respond does. */
/* base: the path below which browsers know the console, or "". The request's path is without it. */
MUST_CHECK enum err api_console_serve(struct http_exchange *x, const char *base);
