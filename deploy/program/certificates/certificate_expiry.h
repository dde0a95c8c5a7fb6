/* Tells operators when the certificates in use expire: by a metric for those that expire first, and by a warning each
 * day for those whose end is near. Another metric has those that are not valid yet. */
#pragma once

#include "frontend/net/tls.h"
#include "proto/rpc/tls/tls.h"

/* What was warned of last. Begins as zeros. */
struct expiry_warnings {
    uint64_t hash; /* of the certificates */
    uint64_t at_ms;
};

struct certificate_counts {
    size_t in_use;
    size_t self_signed; /* of these */
};

/* Of those that clients get. */
struct certificate_counts expiry_review_clients(struct tls_context *tls, struct expiry_warnings *w);
/* Of the certificate and the CAs between processes. */
void expiry_review_cluster(const struct rpc_tls *tls, struct expiry_warnings *w);
