/* How the Internet reaches the cluster: host name, ports, MX hosts and the MTA-STS policy. Frontends tell it to mail
 * programs, and `domain dns` makes records of it; both get it here, so that they agree. Pure. */
#pragma once

#include "deploy/admin/zone/zone_public.h"
#include "deploy/config/config.h"
#include "frontend/autoconfig/autoconfig_document.h"

struct public_value {
    const char *text;   /* "": nobody has set it */
    const char *source; /* "operator", "frontends" or "configuration"; NULL without a text */
};

/* Each is the first that is not empty of: what the operator has set, what the frontends have written, and the key of
 * the configuration. For relay.smarthost, which has no verb, that key is first. */
struct public_values {
    struct public_value hostname, ports, spf, smarthosts, mx, https, mta_sts;
    struct public_value listeners; /* the frontends' ports, for a configuration that is not theirs */
};

/* Whether the configuration has a listener for frontend/autoconfig: one with TLS, or any. */
bool public_has_https_listener(const struct config *c);
bool public_has_web_listener(const struct config *c);
/* The keys as they stand. It points into c. */
Pb__PublicProfile public_profile_of(const struct config *c);

/* The two profiles may be NULL. The texts are theirs. ERR_INVAL, with the reason in why: one is not well-formed. */
MUST_CHECK enum err public_values_merge(const struct config *c, const Pb__PublicProfile *frontends,
                                        const Pb__PublicProfile *operators, struct public_values *out, struct buf *why);

/* The ports of the configuration's own listeners. A balancer is taken to offer the standard ones. */
struct zone_ports public_listener_ports(const struct config *c, bool loopback_too);
/* Those of public.ports, or else of the listeners. */
MUST_CHECK enum err public_ports(const struct public_values *values, const struct config *c, bool loopback_too,
                                 struct zone_ports *out, struct buf *why);
/* The policy for a public host name, in the arena. */
MUST_CHECK enum err public_sts_policy(const struct public_values *values, const char *host, struct arena *arena,
                                      const char **out, struct buf *why);
/* What mail programs are told. A server that has only loopback listeners, or no full host name, names these. */
MUST_CHECK enum err public_settings(const struct public_values *values, const struct config *c, struct arena *arena,
                                    struct autoconfig_settings *out, struct buf *why);
