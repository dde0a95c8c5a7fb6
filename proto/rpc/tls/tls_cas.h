/* The CAs of a struct rpc_tls, and which kind of caller each one stands for.
 *
 * Threads: one thread changes a list while any others verify by it, without a lock. So a CA that is removed keeps its
 * place until the list is freed; open connections point to it, too. */
#pragma once

#include <openssl/x509.h>

#include "proto/rpc/tls/tls.h"

struct rpc_ca {
    X509 *certificate;
    X509_STORE *store; /* has this certificate alone */
    enum rpc_caller caller;
    bool listed;               /* atomic: it is in its file */
    uint64_t trusted_until_ms; /* atomic: when its open connections end, by the monotonic clock; 0: never */
    struct rpc_ca *next;
};

struct rpc_cas {
    struct rpc_ca *first; /* atomic */
};

/* Adds the CAs of the configuration's files. Errors as rpc_tls_open. */
MUST_CHECK enum err rpc_cas_read(struct rpc_cas *cas, const struct rpc_tls_config *cfg, struct buf *why);
/* From now on those of `fresh` count, and no others. Takes from `fresh` what it needs. */
void rpc_cas_replace(struct rpc_cas *cas, struct rpc_cas *fresh, uint64_t grace_ms);
void rpc_cas_fini(struct rpc_cas *cas);

/* A certificate as one side of a connection shows it. */
struct rpc_shown {
    X509 *leaf;
    STACK_OF(X509) * chain; /* may be NULL */
    bool by_server;
};

/* Finds the CA that vouches for it. Returns X509_V_OK, or the reason why none does. */
int rpc_cas_verify(const struct rpc_cas *cas, struct rpc_shown shown, const struct rpc_ca **out);
