/* The times and sizes of the leases of proxied sessions (proto/schema/proxy.proto). */
#pragma once

/* A frontend passes no byte of a session later than this after it has asked for the lease. */
#define PROXY_LEASE_MS 10000
/* So long after an account was put on hold it has no proxied session, whatever its frontends do. */
#define PROXY_LEASE_WAIT_MS 12000
#define PROXY_LEASES_CALL_MAX 2000
