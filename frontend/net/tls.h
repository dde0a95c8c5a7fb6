/* The server's side of TLS on BoringSSL: TLS 1.2 and 1.3, SNI, ALPN, tickets. All loops share one context. Its
 * certificates come from files or are issued to us while we run, and a change counts from the next handshake on.
 *
 * A client gets for its server name, in this order: a valid file from an authority, a valid issued certificate, a valid
 * self-signed file, and then what has expired. A client that sends no name, or one that no certificate has, gets the
 * default file; the host name's certificate takes its place by the same order. A customer's file counts as
 * from an authority only for the names of its folder, unless its chain verifies. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

struct tls_context;
struct tls_facts;
struct tls_identity;

struct tls_certificate {
    const char *chain_pem; /* path: leaf first */
    const char *key_pem;   /* path */
    const char *folder;    /* of a customer's file: its name says whose it is. NULL: the operator's own */
};

struct tls_config {
    const struct tls_certificate *certificates; /* of two that fit a name equally well, the earlier one is used */
    size_t n_certificates;
    bool first_is_default;
    const char *hostname;
    const char *authorities; /* path of the PEM file by which customers' chains are verified; may be NULL */
};

/* It has no certificate yet, and handshakes fail. ERR_NOMEM. */
MUST_CHECK enum err tls_context_new(struct tls_context **out_ctx);
void tls_context_free(struct tls_context *ctx);
/* Whether it has ever had a certificate. */
bool tls_context_usable(const struct tls_context *ctx);

/* These files take the place of all earlier ones. One thread at a time loads; nothing of cfg is kept.
 *
 * ERR_TLS or ERR_IO with the reason (file, line of the PEM, BoringSSL's text) in why: the default cannot be used, and
 * nothing has changed. Another broken file is left out, or what was read from its path before stays in use; why says so
 * with OK, a line each. */
MUST_CHECK enum err tls_context_load(struct tls_context *ctx, const struct tls_config *cfg, struct buf *why);
/* These issued certificates take the place of those that the source had. Takes references. ERR_NOMEM: some are
 * missing. */
MUST_CHECK enum err tls_context_put(struct tls_context *ctx, const char *source, struct tls_identity *const *list,
                                    size_t n);

/* Visits the certificates that some client would get now, each once, with the first name for which it is chosen. The
 * visit must not call the context, and keeps no pointers. */
typedef void (*tls_context_visit)(void *user, const char *name, const struct tls_facts *facts);
void tls_context_each(struct tls_context *ctx, tls_context_visit visit, void *user);
