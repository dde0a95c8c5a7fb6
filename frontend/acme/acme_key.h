/* P-256 keys and what ACME makes with them: signed requests (RFC 7515), key authorizations and certificate requests.
 * Keys are PKCS #8 in PEM. Results are appended. ERR_TLS: the key cannot be read. ERR_NOMEM, ERR_LIMIT. */
#pragma once

#include "proto/base/buf.h"

#define ACME_KEY_BYTES_MAX 1024
#define ACME_CERTIFICATE_ID_BYTES 256

MUST_CHECK enum err acme_key_generate(struct buf *out_key);

struct acme_message {
    const char *url;
    const char *nonce;
    const char *account; /* its URL; "": the message has the public key instead */
    const char *payload; /* JSON; "" for POST-as-GET */
};

/* The body of a POST (RFC 8555, 6.2). */
MUST_CHECK enum err acme_key_sign(struct slice key, const struct acme_message *m, struct buf *out);
/* The answer to a challenge (RFC 8555, 8.1). */
MUST_CHECK enum err acme_key_authorization(struct slice key, const char *token, struct buf *out);
/* A request for a certificate of this key and one name, in base64url (RFC 8555, 7.4). */
MUST_CHECK enum err acme_key_csr(struct slice key, const char *name, struct buf *out);
/* The name by which the authority knows the first certificate of a chain in PEM (RFC 9773, 4.1). ERR_TLS: it has none.
 */
MUST_CHECK enum err acme_certificate_id(struct slice chain, struct buf *out);
