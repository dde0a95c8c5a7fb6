#include "deploy/admin/zone/public_site.h"

#include "deploy/config/open_ports.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

/* --- the values --- */

bool public_has_https_listener(const struct config *c)
{
    return c->https_listen[0] != '\0' || c->https_proxy_listen[0] != '\0';
}

bool public_has_web_listener(const struct config *c)
{
    return public_has_https_listener(c) || c->http_listen[0] != '\0' || c->http_proxy_listen[0] != '\0';
}

static char *profile_field(const char *text)
{
    return (char *)(uintptr_t)text;
}

Pb__PublicProfile public_profile_of(const struct config *c)
{
    Pb__PublicProfile p = PB__PUBLIC_PROFILE__INIT;
    p.hostname = profile_field(c->public_hostname);
    p.ports = profile_field(c->public_ports);
    p.spf = profile_field(c->public_spf);
    p.smarthosts = profile_field(c->relay_smarthost);
    p.mx = profile_field(c->public_mx);
    p.https = profile_field(c->public_https);
    p.mta_sts = profile_field(c->public_mta_sts);
    if (p.https[0] == '\0' && public_has_web_listener(c)) {
        p.https = profile_field("on");
    }
    return p;
}

static void value_take(struct public_value *value, const char *text, const char *source)
{
    if (text[0] != '\0') {
        *value = (struct public_value){text, source};
    }
}

/* Checks it first: frontends may write the setting, and its texts end up in zone files. */
static enum err profile_take(struct public_values *all, const Pb__PublicProfile *p, const char *source, struct buf *why)
{
    if (p == NULL) {
        return OK;
    }
    enum err e = zone_public_check(p, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (as set by the %s)", source);
    }
    value_take(&all->hostname, p->hostname, source);
    value_take(&all->ports, p->ports, source);
    value_take(&all->spf, p->spf, source);
    value_take(&all->smarthosts, p->smarthosts, source);
    value_take(&all->mx, p->mx, source);
    value_take(&all->https, p->https, source);
    value_take(&all->mta_sts, p->mta_sts, source);
    value_take(&all->listeners, p->listeners, source);
    return OK;
}

enum err public_values_merge(const struct config *c, const Pb__PublicProfile *frontends,
                             const Pb__PublicProfile *operators, struct public_values *out, struct buf *why)
{
    const struct public_value unset = {"", NULL};
    const Pb__PublicProfile keys = public_profile_of(c);
    struct public_values all = {unset, unset, unset, unset, unset, unset, unset, unset};
    TRY(profile_take(&all, &keys, "configuration", why));
    TRY(profile_take(&all, frontends, PUBLIC_BY_FRONTENDS, why));
    TRY(profile_take(&all, operators, PUBLIC_BY_OPERATOR, why));
    value_take(&all.smarthosts, keys.smarthosts, "configuration");
    if (public_has_web_listener(c)) {
        all.listeners = unset;
    }
    *out = all;
    return OK;
}

/* --- ports --- */

/* Of the first listener that clients can reach; 0 without one. */
static uint16_t listener_port(const char *listen, const char *proxy_listen, uint16_t standard, bool loopback_too)
{
    size_t n;
    uint64_t port = 0;
    struct slice list = slice_str(listen);
    if (proxy_listen[0] != '\0') {
        return standard;
    }
    if (!loopback_too) {
        list = slice_str(open_ports_find(listen, &n));
    }
    struct slice address = piece_take(&list, ',');
    while (slice_find(address, ':') < address.n) {
        (void)piece_take(&address, ':');
    }
    if (slice_u64(address, &port) != OK) {
        return 0;
    }
    return (uint16_t)port;
}

struct zone_ports public_listener_ports(const struct config *c, bool loopback_too)
{
    const struct {
        const char *listen;
        const char *proxy_listen;
    } listeners[ZONE_SERVICES] = {
        [ZONE_SUBMISSIONS] = {c->submissions_listen, c->submissions_proxy_listen},
        [ZONE_SUBMISSION] = {c->submission_listen, c->submission_proxy_listen},
        [ZONE_IMAPS] = {c->imaps_listen, c->imaps_proxy_listen},
        [ZONE_IMAP] = {c->imap_listen, c->imap_proxy_listen},
        [ZONE_POP3S] = {c->pop3s_listen, c->pop3s_proxy_listen},
        [ZONE_POP3] = {c->pop3_listen, c->pop3_proxy_listen},
        [ZONE_SIEVE] = {c->managesieve_listen, c->managesieve_proxy_listen},
    };
    struct zone_ports ports = {.smtp =
                                   listener_port(c->smtp_listen, c->smtp_proxy_listen, ZONE_SMTP_PORT, loopback_too)};
    for (size_t i = 0; i < ZONE_SERVICES; i++) {
        ports.services[i] =
            listener_port(listeners[i].listen, listeners[i].proxy_listen, zone_services[i].standard_port, loopback_too);
    }
    return ports;
}

enum err public_ports(const struct public_values *values, const struct config *c, bool loopback_too,
                      struct zone_ports *out, struct buf *why)
{
    if (values->ports.source != NULL) {
        return zone_ports_parse(values->ports.text, out, why);
    }
    if (values->listeners.source != NULL) {
        return zone_ports_parse(values->listeners.text, out, why);
    }
    *out = public_listener_ports(c, loopback_too);
    return OK;
}

/* --- what is served --- */

enum err public_sts_policy(const struct public_values *values, const char *host, struct arena *arena, const char **out,
                           struct buf *why)
{
    struct zone_hosts mx;
    enum sts_mode mode;
    SCOPED_BUF(text, STS_POLICY_BYTES_MAX);
    TRY(zone_mx_parse(values->mx.text, arena, &mx, why));
    TRY(zone_sts_mode_parse(values->mta_sts.text, &mode, why));
    if (mx.n == 0) {
        mx.list[mx.n++] = host;
    }
    TRY(sts_policy_write(mode, mx.list, mx.n, &text));
    *out = arena_slice_str(arena, buf_slice(&text));
    TRY_ALLOC(*out);
    return OK;
}

/* IMAP goes before POP3, and implicit TLS before STARTTLS (RFC 8314, 3). */
static void services_list(const struct zone_ports *ports, struct autoconfig_settings *out)
{
    static const struct {
        enum zone_service service;
        enum autoconfig_protocol protocol;
        bool starttls;
    } order[AUTOCONFIG_SERVICES_MAX] = {
        {ZONE_IMAPS, AUTOCONFIG_IMAP, false},       {ZONE_IMAP, AUTOCONFIG_IMAP, true},
        {ZONE_POP3S, AUTOCONFIG_POP3, false},       {ZONE_POP3, AUTOCONFIG_POP3, true},
        {ZONE_SUBMISSIONS, AUTOCONFIG_SMTP, false}, {ZONE_SUBMISSION, AUTOCONFIG_SMTP, true},
        {ZONE_SIEVE, AUTOCONFIG_MANAGESIEVE, true},
    };
    out->n_services = 0;
    for (size_t i = 0; i < AUTOCONFIG_SERVICES_MAX; i++) {
        const uint16_t port = ports->services[order[i].service];
        if (port != 0) {
            out->services[out->n_services++] = (struct autoconfig_service){order[i].protocol, order[i].starttls, port};
        }
    }
}

static enum err settings_host_set(const struct public_values *values, const struct config *c, struct arena *arena,
                                  struct autoconfig_settings *s, struct buf *why)
{
    s->host = values->hostname.text;
    if (values->hostname.source == NULL) {
        s->host = c->hostname;
    }
    const enum err e = zone_host_parse(s->host, arena, &s->host);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    struct zone_hosts *mx = arena_alloc(arena, sizeof(*mx));
    TRY_ALLOC(mx);
    TRY(zone_mx_parse(values->mx.text, arena, mx, why));
    s->mx = mx->list;
    s->n_mx = mx->n;
    return public_sts_policy(values, s->host, arena, &s->sts_policy, why);
}

enum err public_settings(const struct public_values *values, const struct config *c, struct arena *arena,
                         struct autoconfig_settings *out, struct buf *why)
{
    struct zone_ports ports;
    struct autoconfig_settings s = {.sts_policy = NULL};
    TRY(settings_host_set(values, c, arena, &s, why));
    TRY(public_ports(values, c, false, &ports, why));
    services_list(&ports, &s);
    if (s.n_services == 0) {
        TRY(public_ports(values, c, true, &ports, why));
        services_list(&ports, &s);
    }
    *out = s;
    return OK;
}
