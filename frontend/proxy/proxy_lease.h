/* The leases of this frontend's proxied sessions (proto/schema/proxy.proto). A job renews them every second, with a
 * fiber for each shard, so that a shard without a leader delays no other. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/net/conn_splice.h"

struct proxy_leases;
struct proxy_lease;

MUST_CHECK enum err proxy_leases_open(struct backend *b, struct proxy_leases **out);
/* After all leases were released. NULL is fine. */
void proxy_leases_close(struct proxy_leases *all);

/* On the connection's fiber. The connection is notified when a renewal is refused. ERR_STALE: the account has moved,
 * or is not remote any more, or is frozen. */
MUST_CHECK enum err proxy_lease_take(struct proxy_leases *all, const struct account_ref *account, struct conn *c,
                                     struct proxy_lease **out);
struct splice_permit proxy_lease_permit(const struct proxy_lease *lease);
/* After the connection to the source was closed. It does not block. NULL is fine. */
void proxy_lease_release(struct proxy_lease *lease);
