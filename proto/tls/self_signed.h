/* Makes a certificate that no authority has signed, so that a new server can speak TLS at once. */
#pragma once

#include "proto/base/buf.h"

/* Apple's clients refuse a server's certificate that is valid for more than 825 days. */
#define SELF_SIGNED_DAYS 820

/* Appends a server's certificate for the host (in the spelling of DNS) and its new P-256 key, both as PEM. ERR_TLS;
 * ERR_LIMIT and ERR_NOMEM as from the buffers. */
MUST_CHECK enum err self_signed_make(const char *host, struct buf *out_certificate, struct buf *out_key);
/* The same with a key of RSA-2048. */
MUST_CHECK enum err self_signed_make_rsa(const char *host, struct buf *out_certificate, struct buf *out_key);
