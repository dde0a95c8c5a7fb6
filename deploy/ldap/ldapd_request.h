/* The request that a frontend sends to a login URL: a POST (RFC 9112) with a JSON object. Pure. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

#define LDAPD_REQUEST_BYTES_MAX (16 * 1024)

struct ldapd_request {
    bool complete;       /* false: more input is needed, and nothing else is set */
    struct slice bearer; /* empty: none. These three lie in the arena */
    const char *user;
    const char *password; /* may be empty */
};

/* Reads all that has come so far. ERR_PROTOCOL: it is no such request. ERR_LIMIT: it is too long. ERR_NOMEM. */
MUST_CHECK enum err ldapd_request_parse(struct slice input, struct arena *arena, struct ldapd_request *out);
