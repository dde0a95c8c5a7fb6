#include "deploy/admin/verbs/domains/spf.h"

#include <stdio.h>

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/zone/zone_public.h"
#include "frontend/route/route_rule.h"
#include "frontend/route/smarthost.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define TERMS_BYTES_MAX 8192

/* Routes are taken in the router's order, until one has decided for all of the domain's mail. */
struct senders {
    const char *domain;
    bool transport_decided;
    bool source_decided;
    bool from_here;      /* some mail goes from our machines straight to its recipients */
    struct buf *sources; /* terms, each with a space behind it */
    char smarthost[DNS_NAME_BYTES_MAX + 1];
};

/* Whether the route may take mail of any user of the domain. */
static bool fits_some(const Pb__Route *route, const char *domain)
{
    bool fits = route->n_from == 0;
    for (size_t i = 0; i < route->n_from && !fits; i++) {
        fits = route_name_fits(mail_address_domain(route->from[i]), domain);
    }
    return fits;
}

static bool fits_all(const Pb__Route *route, const char *domain)
{
    const struct route_mail anybody = {.from_domain = domain};
    return route_fits_sender(route, &anybody) && route->n_to == 0 && route->n_site == 0 && route->kinds == 0;
}

/* A smarthost on this machine sends from our addresses. */
static void take_way(struct senders *s, const Pb__Route *route)
{
    s->from_here |= route->n_smarthosts == 0;
    for (size_t i = 0; i < route->n_smarthosts; i++) {
        struct slice host = slice_str(route->smarthosts[i]->host);
        struct ip ip;
        if (slice_ieq_str(host, "localhost") || (ip_parse(host, &ip) == OK && ip_is_loopback(&ip))) {
            s->from_here = true;
        } else if (s->smarthost[0] == '\0') {
            snprintf(s->smarthost, sizeof(s->smarthost), "%s", route->smarthosts[i]->host);
        }
    }
}

/* Receivers never see a private address. */
static enum err take_source(struct senders *s, const char *source)
{
    struct ip ip;
    char term[64];
    if (ip_parse(slice_str(source), &ip) != OK || !ip_is_public(&ip)) {
        return OK;
    }
    snprintf(term, sizeof(term), "%s:%s ", strchr(source, ':') != NULL ? "ip6" : "ip4", source);
    if (s->sources->len > 0 && memmem(buf_slice(s->sources).p, s->sources->len, term, strlen(term)) != NULL) {
        return OK;
    }
    return buf_append_str(s->sources, term);
}

static enum err take_route(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct senders *s = user;
    const Pb__Route *route = setting->route;
    (void)v;
    if (!fits_some(route, s->domain)) {
        return OK;
    }
    if (!s->transport_decided && route_decides(route, ROUTE_TOPIC_TRANSPORT)) {
        take_way(s, route);
        s->transport_decided = fits_all(route, s->domain);
    }
    if (!s->source_decided && route_decides(route, ROUTE_TOPIC_SOURCE)) {
        for (size_t i = 0; i < route->n_sources; i++) {
            TRY(take_source(s, route->sources[i]));
        }
        s->source_decided = fits_all(route, s->domain);
    }
    return OK;
}

static enum err find_senders(struct verb *v, const struct config *config, const char *smarthosts, struct senders *s,
                             struct buf *why)
{
    const struct smarthost_options options = {
        .list = smarthosts, .tls = config->relay_tls, .user = "", .password_file = ""};
    Pb__Route otherwise = PB__ROUTE__INIT;
    enum err e = verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, take_route, s);
    if (e != ERR_UNSUPPORTED) { /* an older node has no routes */
        TRY(e);
    }
    if (!s->transport_decided) {
        TRY(smarthosts_parse(&options, &v->arena, &otherwise, why));
        take_way(s, &otherwise);
    }
    return OK;
}

/* What stands for our own machines, behind the routes' source addresses. */
static enum err own_terms_add(const char *public_spf, const struct senders *s, struct zone_facts *f, struct buf *why)
{
    if (!s->from_here) {
        buf_reset(s->sources);
    }
    if (strcmp(public_spf, ZONE_SPF_UNKNOWN) == 0) {
        f->spf_sources_unknown = s->from_here && !(s->source_decided && s->sources->len > 0);
        return OK;
    }
    if (public_spf[0] == '\0' && s->from_here) {
        return buf_printf(s->sources, "a:%s ", f->host);
    }
    return zone_spf_terms_parse("public.spf", public_spf, s->sources, why);
}

enum err verb_spf_gather(struct verb *v, const struct config *config, const struct public_values *profile,
                         struct slice given, struct zone_facts *f, struct buf *why)
{
    SCOPED_BUF(terms, TERMS_BYTES_MAX);
    struct senders s = {.domain = f->domain, .sources = &terms};
    const char *spf = profile->spf.text;
    bool named = given.n > 0 || (spf[0] != '\0' && strcmp(spf, ZONE_SPF_UNKNOWN) != 0);
    TRY(find_senders(v, config, profile->smarthosts.text, &s, why));
    TRY(own_terms_add(spf, &s, f, why));
    TRY(buf_append_slice(&terms, given));
    const char *smarthost = arena_strdup(&v->arena, s.smarthost);
    f->spf_terms = arena_slice_str(&v->arena, slice_trim(buf_slice(&terms)));
    if (smarthost == NULL || f->spf_terms == NULL) {
        return ERR_NOMEM;
    }
    f->spf_sources_unknown = f->spf_sources_unknown && !named;
    if (smarthost[0] != '\0' && !named) {
        f->spf_unknown = smarthost;
    }
    return OK;
}
