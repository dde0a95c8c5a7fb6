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

enum err routing_open(const struct config *c, struct backend *backend, struct router **out, struct buf *why)
{
    const struct router_config cfg = {.backend = backend,
                                      .dns = routing_dns_config(c),
                                      .smarthosts_by_system = c->dns_smarthosts_by_system,
                                      .hostname = c->hostname,
                                      .authorities = c->relay_authorities,
                                      .smarthosts = {.list = c->relay_smarthost,
                                                     .tls = c->relay_tls,
                                                     .user = c->relay_user,
                                                     .password_file = c->relay_password_file},
                                      .port = (uint16_t)c->relay_port,
                                      .sts_port = (uint16_t)c->relay_sts_port,
                                      .private_mx = c->relay_private_mx};
    return router_new(&cfg, out, why);
}
