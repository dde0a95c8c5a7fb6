/* Creates and frees a router. route.h has its queries. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/route/route.h"
#include "frontend/route/smarthost.h"

struct backend;

/* What it points to outlives the router. */
struct router_config {
    struct backend *backend;
    struct dns_config dns;
    bool smarthosts_by_system; /* their names are asked of the resolvers of /etc/resolv.conf */
    const char *hostname;
    const char *mx_hosts;                /* the names of our MX frontends, with commas between them; may be NULL */
    const char *authorities;             /* path of a PEM file; NULL: none is trusted */
    struct smarthost_options smarthosts; /* for mail whose transport no route sets */
    enum route_dkim dkim;                /* for mail of which no route says it */
    uint16_t port;                       /* of MX hosts, and of smarthosts that name none */
    uint16_t sts_port;
    bool private_mx;
};

/* Starts threads, and sends nothing. ERR_INVAL, ERR_IO, ERR_TLS with the reason in why. */
MUST_CHECK enum err router_new(const struct router_config *cfg, struct router **out, struct buf *why);
/* Nobody may be in router_find. Stores the last TLS counts, so the backend is still open. NULL is fine. */
void router_free(struct router *r);
