/* Where mail for a domain goes, and what TLS each server must have: the operator's routes, MX records, DANE and
 * MTA-STS. One router serves all threads. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "frontend/net/tls_client.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/mail/queue_kind.h"

struct router;

enum route_tls {
    ROUTE_TLS_OFF,
    ROUTE_TLS_MAY,     /* STARTTLS if it is offered; after a failed handshake once more in clear */
    ROUTE_TLS_MUST,    /* STARTTLS, else the next hop */
    ROUTE_TLS_IMPLICIT /* TLS from the first byte */
};

/* Which of the recipient's policies asks for TLS (RFC 8460, 4.4). */
enum route_policy { ROUTE_POLICY_NONE, ROUTE_POLICY_STS, ROUTE_POLICY_DANE };

/* Which of our own signatures leave. */
enum route_dkim { ROUTE_DKIM_BOTH, ROUTE_DKIM_RSA, ROUTE_DKIM_NONE };

/* From "both", "rsa" or "none". ERR_INVAL. */
MUST_CHECK enum err route_dkim_parse(const char *word, enum route_dkim *out);

/* One address of one server. */
struct route_hop {
    const char *host;
    struct sockaddr_storage address;
    struct sockaddr_storage source; /* AF_UNSPEC: any */
    const char *helo;               /* Empty: EHLO gives the connection's own address instead of a name. */
    enum route_tls tls;
    struct tls_peer peer;
    const char *user, *password; /* NULL: no AUTH. Never sent without TLS */
    bool smarthost;
    bool lmtp;       /* the server speaks LMTP (RFC 2033), and is offered one recipient at a time */
    uint64_t reuse;  /* a connection serves all hops that have the same number */
    uint64_t server; /* the same for all addresses of a host that gets this mail from the same sources */
    enum route_policy policy;
    bool reported;           /* the domain asks for TLS reports */
    const char *policy_text; /* for them */
};

static inline bool route_hop_is_ipv6(const struct route_hop *hop)
{
    return hop->address.ss_family == AF_INET6;
}

struct route_query {
    const char *originator; /* QueueMessage.originator */
    const char *domain;     /* of the recipients */
    uint32_t flags;         /* QueueMessage.flags */
    uint32_t attempt;
    bool bounce; /* it has the null sender. An outsider may have chosen its domain, so TLS reports leave it out */
    Pb__QueueKind kind;
};

/* Limits hold over all relays, since one relay sends all mail of a site. 0: the operator has set none. */
struct route_limits {
    uint32_t connections_max;
    uint32_t messages_minute;
};

struct route {
    uint64_t site;
    const char *site_name; /* for people */
    struct route_limits site_limits, domain_limits;
    enum route_dkim dkim;
    const struct route_hop *hops; /* in the order in which to try them */
    size_t n_hops;
    const char *status, *text; /* why all servers or some have no hop: "5.1.10" is final, "4.4.3" is not */
};

/* Blocks the fiber for DNS, policies and the directory, unless all is in the caches. The route lies in the arena. A
 * domain that cannot be reached is OK without hops. ERR_NOMEM, ERR_SHUTDOWN. */
MUST_CHECK enum err router_find(struct router *r, const struct route_query *q, struct arena *arena, struct route *out);
/* Whether the name is that of one of our MX frontends. */
bool router_has_mx_host(const struct router *r, struct slice name);
/* For mail whose MX records lead to this server: whether our own port 25 takes it and keeps it, so that it is no loop.
 * Such mail is another customer's for a pending domain, or was queued before its domain was ours. Blocks the fiber, and
 * fails as backend_call does. */
MUST_CHECK enum err router_domain_ends_here(struct router *r, const char *domain, bool *out);
/* Counts a new connection's TLS for the domain's reports (RFC 8460). Never blocks. */
void router_count_tls(struct router *r, const struct route_query *q, const struct route_hop *hop,
                      enum tls_verdict verdict);
struct tls_client *router_tls(struct router *r);
/* Ends the waits of router_find for DNS and policies, now and later. Any thread. */
void router_stop(struct router *r);
