/* From servers to the addresses that one attempt tries, in their order. Pure. */
#pragma once

#include "frontend/route/route_rule.h"
#include "frontend/route/route_tls.h"
#include "proto/base/rng.h"

#define ROUTE_MX_HOPS_MAX 5
#define ROUTE_FAMILY_ADDRESSES_MAX 8 /* that are kept of one server */

/* An MX host or a smarthost. */
struct route_server {
    const char *host;
    uint16_t preference;          /* of a smarthost: its index in the route */
    struct route_refusal refusal; /* why it has no address */
    bool ipv4_unknown;            /* the look-up of its IPv4 addresses has failed */
    struct route_family {
        struct ip addresses[ROUTE_FAMILY_ADDRESSES_MAX];
        size_t n;
    } families[2]; /* by ip.v6 */
    struct route_tls_facts facts;
    const char *tlsa_name; /* the TLSA base domain */
    const struct tlsa *tlsa;
    size_t n_tlsa;
    const char *tlsa_text; /* for TLS reports; may be NULL */
};

struct route_servers {
    struct route_server *list; /* by preference; ROUTE_MX_HOSTS_MAX at most */
    size_t n;
    bool reported;           /* the domain asks for TLS reports */
    const char *sts_text;    /* for them; may be NULL */
    const char *sts_failure; /* why the policy could not be fetched; may be NULL */
    bool counted;            /* atomic: route_report_count_failures has seen them */
};

struct route_attempt {
    const struct route_query *query;
    const char *domain; /* in ASCII; hops point to it */
    const struct route_rule *transport;
    const struct route_rule *source; /* may be NULL */
    const char *hostname;
    uint16_t port;
    struct rng *rng;
};

/* Whether the domain's MTA-STS policy decides on the TLS of this server. */
bool route_sts_matters(const struct route_server *server);
/* The text of that policy for TLS reports; empty when there is none, or the domain wants no reports. */
const char *route_policy_text(const struct route_servers *servers, const struct route_server *server,
                              enum route_policy policy);

/* Sets the route's hops, in the arena, or its status and text. ERR_NOMEM. */
MUST_CHECK enum err route_hops_make(const struct route_servers *servers, const struct route_attempt *attempt,
                                    struct arena *arena, struct route *route);
