/* One of the operator's routes, ready for matching. Pure. */
#pragma once

#include "frontend/dns/endpoint.h"
#include "frontend/route/route.h"
#include "frontend/route/route_mx.h"
#include "proto/schema/setting.pb-c.h"

/* Each is decided by the first rule that fits the mail and has something to say on it. */
enum route_topic {
    ROUTE_TOPIC_TRANSPORT, /* smarthosts with their limits, or direct */
    ROUTE_TOPIC_SOURCE,    /* our addresses and name */
    ROUTE_TOPIC_SITE_LIMITS,
    ROUTE_TOPIC_DOMAIN_LIMITS,
    ROUTE_TOPIC_DKIM,
    ROUTE_TOPICS
};

struct route_source {
    struct ip ip;
    const char *helo; /* The address's own name in EHLO. Empty if it has none. */
};

struct route_rule {
    const char *name; /* as it stands in the names of sites */
    const Pb__Route *route;
    uint64_t smarthosts_id;       /* differs when any of their hosts, logins or TLS modes does */
    struct route_source *sources; /* route_table leaves only those that this machine has */
    size_t n_sources;
};

/* Domains are in lower case and ASCII. */
struct route_mail {
    struct slice from_user; /* in front of the '@' */
    const char *from_domain, *to_domain;
    Pb__QueueKind kind;
};

/* The rule points to the name and the route. ERR_NOMEM. */
MUST_CHECK enum err route_rule_make(const char *name, const Pb__Route *route, struct arena *arena,
                                    struct route_rule *out);
/* Returns the name that the route gives to one of its source addresses, or "". */
const char *route_source_helo(const Pb__Route *route, size_t source);
bool route_decides(const Pb__Route *route, enum route_topic topic);
bool route_fits_sender(const Pb__Route *route, const struct route_mail *mail);
/* Returns true if the route matches the mail's kind, sender and recipient. */
bool route_fits_mail(const Pb__Route *route, const struct route_mail *mail);
/* One of the most preferred hosts fits one of the route's site patterns. */
bool route_fits_site(const Pb__Route *route, const struct route_mx *mx);
