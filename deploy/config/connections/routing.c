#include "deploy/config/connections/routing.h"

#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/tls/tls_pem.h"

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

/* A machine without the system's file still receives mail, and sends what needs no authority. */
const char *routing_authorities(const struct config *c)
{
    if (c->relay_authorities[0] != '\0') {
        return c->relay_authorities;
    }
    if (access(TLS_SYSTEM_AUTHORITIES, F_OK) == 0) {
        return TLS_SYSTEM_AUTHORITIES;
    }
    log_warn("route.no_authorities",
             "no certificate authority is trusted, so mail that requires a verified certificate stays in the queue",
             LOG_STR("remedy", "install ca-certificates, or set relay.authorities"));
    return NULL;
}

static struct smarthost_options smarthosts_of(const struct config *c)
{
    return (struct smarthost_options){.list = c->relay_smarthost,
                                      .tls = c->relay_tls,
                                      .user = c->relay_user,
                                      .password_file = c->relay_password_file};
}

enum err routing_check(const struct config *c, struct buf *why)
{
    const struct smarthost_options smarthosts = smarthosts_of(c);
    const struct dns_config resolvers = routing_dns_config(c);
    struct dns *dns = NULL;
    enum err e = smarthosts_check(&smarthosts, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (relay.smarthost, relay.tls, relay.user, relay.password_file)");
    }
    if (resolvers.servers[0] != '\0') {
        TRY(dns_open(&resolvers, &dns, why));
        dns_close(dns);
    }
    return OK;
}

enum err routing_open(const struct config *c, struct backend *backend, struct router **out, struct buf *why)
{
    enum route_dkim dkim = ROUTE_DKIM_BOTH;
    TRY(route_dkim_parse(c->relay_dkim, &dkim));
    const struct router_config cfg = {.backend = backend,
                                      .dkim = dkim,
                                      .dns = routing_dns_config(c),
                                      .smarthosts_by_system = c->dns_smarthosts_by_system,
                                      .hostname = c->hostname,
                                      .mx_hosts = c->cluster_mx_hosts,
                                      .authorities = routing_authorities(c),
                                      .smarthosts = smarthosts_of(c),
                                      .port = (uint16_t)c->relay_port,
                                      .sts_port = (uint16_t)c->relay_sts_port,
                                      .private_mx = c->relay_private_mx};
    return router_new(&cfg, out, why);
}
