/* One proxied session, from the login at the source to its end. For this folder only. */
#pragma once

#include "frontend/proxy/proxy.h"
#include "frontend/proxy/proxy_lease.h"

struct proxies {
    struct backend *backend;
    struct sources *sources;
    struct proxy_leases *leases;
};

/* A login that was verified, of an account that is remote. */
struct proxy_wish {
    struct conn *conn;
    const struct auth_request *request;
    const struct account_ref *account;
    const char *source;
};

/* Logs in at the source, and takes the lease. ERR_STALE as proxy_lease_take. ERR_LOCKED: the maildrop is in use. Any
 * other failure is logged, and is ERR_UNAVAILABLE. */
MUST_CHECK enum err proxy_session_open(struct proxies *p, const struct proxy_wish *wish, struct proxy **out);
