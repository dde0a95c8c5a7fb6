/* The hosts that take a domain's mail (RFC 5321, 5.1; RFC 7505), and the site that they are. Pure. */
#pragma once

#include "frontend/dns/dns_answer.h"

#define ROUTE_MX_HOSTS_MAX 10

/* Why mail cannot go somewhere. Without a status it can. Both texts are static. */
struct route_refusal {
    const char *status, *text;
};

struct route_mx {
    struct route_refusal refusal;
    bool loops; /* it is refused since we are the best host */
    bool secure;
    bool literal; /* the one host is an IP address */
    const char *site_name;
    size_t n_hosts;
    struct route_mx_host {
        const char *name;
        uint16_t preference;
    } hosts[ROUTE_MX_HOSTS_MAX]; /* the best one first */
};

/* hosts: names with commas between them, as own_hosts below; may be NULL. */
bool route_mx_is_among(struct slice host, const char *hosts);
/* From the domain's MX records, which it sorts. The result lies in the arena. ERR_NOMEM. */
MUST_CHECK enum err route_mx_from_answer(const char *domain, struct dns_answer *answer, const char *own_hosts,
                                         struct arena *arena, struct route_mx *out);
/* From "[192.0.2.1]" or "[IPv6:2001:db8::1]". */
MUST_CHECK enum err route_mx_from_literal(const char *literal, struct arena *arena, struct route_mx *out);

/* RFC 5321 wants a name in an MX record, but some domains put an IP address there, and other servers use it. */
bool route_mx_is_address(struct slice host);

/* A pattern is a name, or "*.name" for all names below it. Both are in lower case. */
bool route_name_fits(const char *pattern, const char *name);
