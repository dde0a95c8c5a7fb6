#include "deploy/program/routing.h"

struct dns_config routing_dns_config(const struct config *c)
{
    struct dns_config cfg = {.servers = c->dns_servers, .timeout_ms = c->dns_timeout_ms};
    if (strcmp(c->dns_trust_ad, "yes") == 0) {
        cfg.trust_ad = DNS_TRUST_ALWAYS;
    } else if (strcmp(c->dns_trust_ad, "no") == 0) {
        cfg.trust_ad = DNS_TRUST_NEVER;
    }
    return cfg;
}
