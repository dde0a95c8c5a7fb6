/* ACME's requests: to the authority, and to names that may lead here. */
#pragma once

#include "frontend/acme/acme_state.h"

/* A POST of `jose` to a URL of the authority, or a GET if that is empty. The reason of an error is in why. */
MUST_CHECK enum err acme_http_authority(struct acme *a, const char *url, struct slice jose,
                                        struct http_response *response, struct buf *why);
/* GET in plain HTTP, from a name that others control. */
MUST_CHECK enum err acme_http_name(struct acme *a, const char *name, const char *path, struct http_response *response,
                                   struct buf *why);
