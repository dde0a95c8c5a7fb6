/* What TLS a server must have for a message: DANE (RFC 7672), then MTA-STS (RFC 8461), then whatever it offers; the
 * message may ask for more or for less (RFC 8689). Pure. */
#pragma once

#include "frontend/route/route.h"
#include "frontend/route/route_mx.h"
#include "frontend/route/sts_policy.h"
#include "proto/schema/setting.pb-c.h"

enum route_dane {
    ROUTE_DANE_NONE,     /* no secure TLSA records */
    ROUTE_DANE_FAILED,   /* the look-up failed, which an attacker could have caused */
    ROUTE_DANE_UNUSABLE, /* secure records, of kinds that SMTP does not use */
    ROUTE_DANE_USABLE
};

/* What is known of an MX host. */
struct route_tls_facts {
    bool mx_secure;
    enum route_dane dane;
    enum sts_mode sts;
    bool sts_covers;  /* the policy names the host */
    bool sts_unknown; /* there may be a policy that could not be had */
};

struct route_tls_plan {
    struct route_refusal refusal; /* with a status, the server is not used */
    enum route_tls tls;
    enum tls_check check;
    bool testing;
    enum route_policy policy;
};

/* flags: QueueMessage.flags. */
struct route_tls_plan route_tls_of_mx(const struct route_tls_facts *facts, uint32_t flags);
struct route_tls_plan route_tls_of_smarthost(const Pb__Smarthost *smarthost, uint16_t port, uint32_t flags);
