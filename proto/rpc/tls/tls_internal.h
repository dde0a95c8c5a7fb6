/* BoringSSL's side of a struct rpc_tls, for the files that run connections on it. Any thread. */
#pragma once

#include <openssl/ssl.h>

#include "proto/rpc/tls/tls.h"
#include "proto/tls/tls_io.h"

struct rpc_ca;

/* The other side of one connection. The handshake writes it. */
struct rpc_tls_peer {
    enum rpc_caller caller;  /* RPC_CALLER_ANYBODY until then */
    const struct rpc_ca *ca; /* the one that has vouched for it */
};

/* An SSL with the certificate that is in use now. io and peer must outlive it. accepted: we are the server. NULL:
 * memory is out. */
SSL *rpc_tls_ssl_new(const struct rpc_tls *tls, struct tls_io *io, bool accepted, struct rpc_tls_peer *peer);
/* False when the peer's CA was removed and its grace period is over: the connection must end. Cheap enough to ask
 * before each read and write. */
bool rpc_tls_peer_trusted(const struct rpc_tls_peer *peer);
/* Says why the connection has failed. Call it before BoringSSL's error queue is cleared. */
void rpc_tls_failure_text(const SSL *ssl, char *out, size_t n);
