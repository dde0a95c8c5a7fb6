#include "frontend/route/route_rule.h"

#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

static uint64_t smarthosts_id(const Pb__Route *route)
{
    uint64_t id = 0;
    for (size_t i = 0; i < route->n_smarthosts; i++) {
        const Pb__Smarthost *s = route->smarthosts[i];
        const uint64_t parts[] = {id,
                                  s->port,
                                  s->implicit_tls != 0,
                                  hash_table_key(s->host, strlen(s->host)),
                                  hash_table_key(s->tls, strlen(s->tls)),
                                  hash_table_key(s->user, strlen(s->user)),
                                  hash_table_key(s->password, strlen(s->password))};
        id = hash_table_key(parts, sizeof(parts));
    }
    return id;
}

const char *route_source_helo(const Pb__Route *route, size_t source)
{
    return source < route->n_source_helos ? route->source_helos[source] : "";
}

enum err route_rule_make(const char *name, const Pb__Route *route, struct arena *arena, struct route_rule *out)
{
    struct route_rule rule = {.name = name,
                              .route = route,
                              .smarthosts_id = smarthosts_id(route),
                              .sources = arena_calloc(arena, route->n_sources, sizeof(*rule.sources))};
    TRY_ALLOC(rule.sources);
    for (size_t i = 0; i < route->n_sources; i++) {
        if (ip_parse(slice_str(route->sources[i]), &rule.sources[rule.n_sources].ip) == OK) {
            rule.sources[rule.n_sources++].helo = route_source_helo(route, i);
        }
    }
    *out = rule;
    return OK;
}

enum err route_dkim_parse(const char *word, enum route_dkim *out)
{
    static const char *const words[] = {
        [ROUTE_DKIM_BOTH] = "both", [ROUTE_DKIM_RSA] = "rsa", [ROUTE_DKIM_NONE] = "none"};
    for (enum route_dkim i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(word, words[i]) == 0) {
            *out = i;
            return OK;
        }
    }
    return ERR_INVAL;
}

bool route_decides(const Pb__Route *route, enum route_topic topic)
{
    bool limits = (route->connections_max > 0 || route->messages_minute > 0) && route->n_smarthosts == 0;
    const bool decides[ROUTE_TOPICS] = {
        [ROUTE_TOPIC_TRANSPORT] = route->n_smarthosts > 0 || route->direct,
        [ROUTE_TOPIC_SOURCE] = route->n_sources > 0 || route->helo[0] != '\0',
        [ROUTE_TOPIC_SITE_LIMITS] = limits && route->n_to == 0,
        [ROUTE_TOPIC_DOMAIN_LIMITS] = limits && route->n_to > 0,
        [ROUTE_TOPIC_DKIM] = route->dkim[0] != '\0',
    };
    return decides[topic];
}

static bool any_fits(char *const *patterns, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (route_name_fits(patterns[i], name)) {
            return true;
        }
    }
    return false;
}

static bool sender_fits(const char *pattern, const struct route_mail *mail)
{
    struct mail_address parts = mail_address_split_str(pattern);
    return (!parts.has_at || slice_ieq(parts.local, mail->from_user)) &&
           route_name_fits(mail_address_domain(pattern), mail->from_domain);
}

bool route_fits_sender(const Pb__Route *route, const struct route_mail *mail)
{
    bool from = route->n_from == 0;
    for (size_t i = 0; i < route->n_from && !from; i++) {
        from = sender_fits(route->from[i], mail);
    }
    return from;
}

bool route_fits_mail(const Pb__Route *route, const struct route_mail *mail)
{
    return queue_kinds_match(route->kinds, mail->kind) && route_fits_sender(route, mail) &&
           (route->n_to == 0 || any_fits(route->to, route->n_to, mail->to_domain));
}

bool route_fits_site(const Pb__Route *route, const struct route_mx *mx)
{
    for (size_t i = 0; i < mx->n_hosts && mx->hosts[i].preference == mx->hosts[0].preference; i++) {
        if (any_fits(route->site, route->n_site, mx->hosts[i].name)) {
            return true;
        }
    }
    return false;
}
