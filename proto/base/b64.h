/* base64 (RFC 4648, 4) for SASL: strict, with padding. proto/message has a lenient decoder for mail. */
#pragma once

#include "proto/base/buf.h"

/* ERR_INVAL for anything but canonical base64 without white space. */
MUST_CHECK enum err b64_decode(struct buf *out, struct slice in);
/* The same for base64url (RFC 4648, 5) without padding, as JSON Web Tokens have it. */
MUST_CHECK enum err b64url_decode(struct buf *out, struct slice in);
/* Appends one line, without its end. */
MUST_CHECK enum err b64_encode(struct buf *out, struct slice in);
