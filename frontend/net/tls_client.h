/* TLS toward other servers: what a server has to prove, and what came of it. BoringSSL has no DANE, so certificates are
 * checked here (RFC 7672, 3). One struct tls_client serves all threads. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

struct tls_client;

/* authorities_pem: path of the certificates that TLS_CHECK_PKIX trusts; NULL: none. ERR_TLS with the reason in why. */
MUST_CHECK enum err tls_client_new(const char *authorities_pem, struct tls_client **out, struct buf *why);
/* The same with the certificates themselves. */
MUST_CHECK enum err tls_client_new_trusting(struct slice pem, struct tls_client **out, struct buf *why);
void tls_client_free(struct tls_client *c);
/* Appends, in PEM, the trusted certificates that have verified a server so far, but at most eight. ERR_NOMEM,
 * ERR_LIMIT. */
MUST_CHECK enum err tls_client_anchors(const struct tls_client *c, struct buf *out);

/* A TLSA record (RFC 6698, 2.1). */
struct tlsa {
    uint8_t usage, selector, matching;
    struct slice data;
};

/* Whether SMTP can use it: DANE-TA or DANE-EE, with a selector and a digest that are known (RFC 7672, 3.1). */
bool tlsa_usable(const struct tlsa *record);

enum tls_check { TLS_CHECK_NONE, TLS_CHECK_PKIX, TLS_CHECK_DANE };

/* What the server has to prove. Its memory lives until the handshake has ended. */
struct tls_peer {
    enum tls_check check;
    bool testing;           /* the handshake goes on whatever the verdict */
    const char *name;       /* for SNI, and to be found in the certificate; may be an IP address */
    const char *other_name; /* DANE-TA takes this one, too: the recipient's domain. NULL: none */
    const struct tlsa *records;
    size_t n_records;
    bool opportunistic; /* the alternative is no TLS, so old versions and ciphers will do (RFC 7435) */
};

enum tls_verdict {
    TLS_VERDICT_GOOD,         /* it has proved what was asked, which may be nothing */
    TLS_VERDICT_NOT_OFFERED,  /* no STARTTLS; the protocol finds that */
    TLS_VERDICT_NO_HANDSHAKE, /* it failed, but not for the certificate */
    TLS_VERDICT_UNTRUSTED,
    TLS_VERDICT_EXPIRED,
    TLS_VERDICT_OTHER_NAME,
    TLS_VERDICT_NO_TLSA_MATCH
};

/* "the certificate has expired" */
const char *tls_verdict_text(enum tls_verdict verdict);
