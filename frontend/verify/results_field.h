/* Writes what the checks say as Authentication-Results (RFC 8601). Pure. */
#pragma once

#include "frontend/verify/verdict.h"
#include "proto/base/buf.h"

#define RESULTS_FIELD_BYTES_MAX 8192

/* Appends the field's value: folded, in ASCII, and without a last CRLF. ip: the client's. */
MUST_CHECK enum err results_field_value(const struct verdicts *v, const char *authserv_id, const char *ip,
                                        struct buf *out);
