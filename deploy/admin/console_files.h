/* The console's files (deploy/console), which the build puts into the program. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct console_file {
    const char *path; /* "/lib/api.js" */
    const char *type;
    const char *etag;
    const uint8_t *bytes;
    size_t n;
};

/* Made by api/console_files.cmake. Ends with {NULL}. */
extern const struct console_file console_files[];
