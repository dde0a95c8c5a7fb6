#include "deploy/program/roles/frontend/abuse.h"

#include "deploy/config/connections/routing.h"
#include "proto/base/explain.h"

static enum err lists_read(const struct config *c, struct abuse_config *cfg, struct buf *why)
{
    const struct {
        const char *key;
        const char *text;
    } exempt[CLIENT_EXEMPT_LISTS] = {{"abuse.good_networks", c->abuse_good_networks},
                                     {"auth.trusted_networks", c->auth_trusted_networks},
                                     {"smtp.filter_networks", c->smtp_filter_networks},
                                     {"smtp.xclient_networks", c->smtp_xclient_networks}};
    for (size_t i = 0; i < CLIENT_EXEMPT_LISTS; i++) {
        enum err e = networks_parse(exempt[i].text, &cfg->limits.exempt[i], why);
        if (e != OK) {
            return EXPLAIN(why, e, " (%s)", exempt[i].key);
        }
    }
    enum err e = dnsbl_set_parse(c->abuse_dns_lists, &cfg->lists, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (abuse.dns_lists)");
    }
    return OK;
}

enum err abuse_check(const struct config *c, struct buf *why)
{
    struct abuse_config cfg;
    return lists_read(c, &cfg, why);
}

/* Rspamd may ask for greylisting. */
static bool is_needed(const struct config *c)
{
    return c->abuse_connections_max > 0 || c->abuse_connections_minute > 0 || c->abuse_messages_minute > 0 ||
           c->abuse_bad_recipients_minute > 0 || c->abuse_user_sessions_max > 0 || c->abuse_greylist ||
           c->abuse_dns_lists[0] != '\0' || c->abuse_good_networks[0] != '\0' || c->smtp_greet_delay_ms > 0 ||
           c->rspamd_url[0] != '\0';
}

enum err abuse_open(const struct config *c, struct backend *backend, struct abuse **out, struct buf *why)
{
    struct abuse_config cfg = {
        .backend = backend,
        .limits = {.by_address = {[CLIENT_OPEN] = (uint32_t)c->abuse_connections_max,
                                  [CLIENT_CONNECTS] = (uint32_t)c->abuse_connections_minute,
                                  [CLIENT_MESSAGES] = (uint32_t)c->abuse_messages_minute,
                                  [CLIENT_BAD_RECIPIENTS] = (uint32_t)c->abuse_bad_recipients_minute},
                   .network_factor = (uint32_t)c->abuse_network_factor,
                   .user_sessions = (uint32_t)c->abuse_user_sessions_max},
        .dns = routing_dns_config(c),
        .refuse_weight = (int32_t)c->abuse_refuse_weight,
        .greylist_suspects = c->abuse_greylist,
        .greylist_delay_ms = c->abuse_greylist_delay_ms,
        .tarpit_ms = (uint32_t)c->abuse_tarpit_ms};
    cfg.dns.waiting_max = (uint32_t)c->fibers_max / 4;
    TRY(lists_read(c, &cfg, why));
    if (!is_needed(c)) {
        return OK;
    }
    return abuse_new(&cfg, out, why);
}
