#include "deploy/admin/verbs/tenants/claims.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/zone/zone.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "storage/directory/settings.h"

#define CLAIMED_BYTES_MAX (DIR_DOMAIN_BYTES_MAX - 17) /* the record's name has a label more */

enum err verb_claimant(struct verb *v, const Pb__Tenant **out)
{
    if (verb_is_scoped(v)) {
        return verb_tenant_by_id(v, verb_principal(v)->tenant_id, out);
    }
    if (!verb_given(v, "tenant")) {
        return verb_misuse(v, "tenant", CODED("value.missing", "this field is required"));
    }
    return verb_missing(v, verb_tenant_get(v, verb_text(v, "tenant"), out), verb_text(v, "tenant"), VERB_NO_TENANT);
}

enum err verb_claim_domain(struct verb *v, const char *given, char out[DIR_DOMAIN_BYTES_MAX + 1])
{
    const char *domain;
    if (verb_dns_name(v, given, &domain) != OK || strlen(domain) > CLAIMED_BYTES_MAX || strchr(domain, '.') == NULL) {
        return verb_fail_on(
            v, ERR_INVAL, "domain", given,
            CODED("claim.bad_domain",
                  "the domain cannot be claimed, because no DNS record can be published under this name"));
    }
    for (size_t i = 0; i <= strlen(domain); i++) {
        out[i] = (char)ascii_lower((uint8_t)domain[i]);
    }
    return OK;
}

/* --- the stored claims --- */

static const char *claims_name(struct verb *v, const Pb__Tenant *tenant)
{
    return arena_printf(&v->arena, "%" PRIu64, tenant->id);
}

enum err verb_claims_get(struct verb *v, const Pb__Tenant *tenant, const Pb__DomainClaims **out)
{
    Pb__Setting *setting;
    const char *name = claims_name(v, tenant);
    TRY_ALLOC(name);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_CLAIMS, name, &setting));
    *out = NULL;
    if (setting != NULL) {
        *out = setting->claims;
    }
    return OK;
}

struct claims_change {
    const Pb__Tenant *tenant;
    const char *domain;
    bool drop;
    const Pb__DomainClaim *claim; /* of that domain */
    Pb__DomainClaims value;
    Pb__DomainClaim *list[VERB_CLAIMS_MAX + 1];
};

static char *claim_token_new(struct verb *v)
{
    return arena_printf(&v->arena, "%016" PRIx64 "%016" PRIx64, rng_u64(rng_system()), rng_u64(rng_system()));
}

enum err verb_claim_token(struct verb *v, uint64_t tenant, const char *domain, char **out)
{
    const Pb__DomainClaims *claims = NULL;
    if (tenant != 0) {
        TRY(verb_claims_get(v, &(Pb__Tenant){.id = tenant}, &claims));
    }
    char *token = claim_token_new(v);
    for (size_t i = 0; claims != NULL && i < claims->n_claims; i++) {
        if (strcmp(claims->claims[i]->domain, domain) == 0) {
            token = claims->claims[i]->token;
        }
    }
    *out = token;
    return token == NULL ? ERR_NOMEM : OK;
}

static enum err claim_new(struct verb *v, const char *domain, Pb__DomainClaim **out)
{
    Pb__DomainClaim *claim = arena_alloc(&v->arena, sizeof(*claim));
    char *token = claim_token_new(v);
    if (claim == NULL || token == NULL) {
        return ERR_NOMEM;
    }
    pb__domain_claim__init(claim);
    claim->domain = (char *)(uintptr_t)domain;
    claim->token = token;
    claim->created_s = clock_wall_s(clock_system());
    *out = claim;
    return OK;
}

static enum err claim_insert(struct verb *v, struct claims_change *c, size_t at)
{
    const Pb__Tenant *tenant;
    if (c->claim != NULL) {
        return ERR_EXISTS;
    }
    TRY(verb_tenant_by_id(v, c->tenant->id, &tenant));
    TRY(verb_room_require(v, DIR_DOMAINS, tenant, 1));
    if (c->value.n_claims == VERB_CLAIMS_MAX) {
        verb_code(v, "claims_limit");
        return verb_fail(
            v, ERR_LIMIT, NULL,
            CODED("domain.claims most", "a tenant can have at most %d open claims on domains; remove one first"),
            VERB_CLAIMS_MAX);
    }
    memmove(c->list + at + 1, c->list + at, (c->value.n_claims++ - at) * sizeof(Pb__DomainClaim *));
    TRY(claim_new(v, c->domain, &c->list[at]));
    c->claim = c->list[at];
    verb_audit(v, c->tenant->name, "", arena_printf(&v->arena, "claim=%s", c->domain));
    return OK;
}

static enum err claims_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct claims_change *c = user;
    const Pb__DomainClaims *old = op->setting->claims;
    size_t at = 0;
    pb__domain_claims__init(&c->value);
    c->value.claims = c->list;
    c->claim = NULL;
    for (size_t i = 0; old != NULL && i < old->n_claims && i < VERB_CLAIMS_MAX; i++) {
        const int order = strcmp(old->claims[i]->domain, c->domain);
        at += order < 0;
        if (order == 0) {
            c->claim = old->claims[i];
        } else {
            c->list[c->value.n_claims++] = old->claims[i];
        }
    }
    if (!c->drop) {
        TRY(claim_insert(v, c, at));
    } else if (c->claim != NULL) {
        verb_audit(v, c->tenant->name, arena_printf(&v->arena, "claim=%s", c->domain), "");
    } else {
        return ERR_NOTFOUND;
    }
    verb_audit_scope(v, c->tenant->name, NULL);
    op->setting->claims = &c->value;
    op->remove = c->value.n_claims == 0;
    return OK;
}

static enum err claims_write(struct verb *v, struct claims_change *c)
{
    const char *name = claims_name(v, c->tenant);
    TRY_ALLOC(name);
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_CLAIMS, name, claims_edit, c);
}

enum err verb_claim_open(struct verb *v, const Pb__Tenant *tenant, const char *domain, const Pb__DomainClaim **out,
                         bool *out_new)
{
    struct claims_change c = {.tenant = tenant, .domain = domain};
    enum err e = claims_write(v, &c);
    if (e != ERR_EXISTS) {
        TRY(e);
    }
    *out = c.claim;
    *out_new = e == OK;
    return OK;
}

enum err verb_claim_drop(struct verb *v, const Pb__Tenant *tenant, const char *domain)
{
    return claims_write(v, &(struct claims_change){.tenant = tenant, .domain = domain, .drop = true});
}

/* --- an order without a claim --- */

static enum err contest_edit(struct verb *v, Pb__OpSettingSet *op, void *none)
{
    (void)v;
    op->setting->claims = none;
    return op->setting->version == 0 ? OK : ERR_EXISTS;
}

enum err verb_contest_add(struct verb *v, const char *domain)
{
    Pb__DomainClaims none = PB__DOMAIN_CLAIMS__INIT;
    const char *name = dir_setting_bucket_name(&v->arena, slice_str(domain), 0);
    TRY_ALLOC(name);
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_CLAIMS, name, contest_edit, &none);
    return e == ERR_EXISTS ? OK : e;
}

enum err verb_contest_exists(struct verb *v, const char *domain, bool *out)
{
    Pb__Setting *setting;
    const char *name = dir_setting_bucket_name(&v->arena, slice_str(domain), 0);
    TRY_ALLOC(name);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_CLAIMS, name, &setting));
    *out = setting != NULL;
    return OK;
}

/* --- the record --- */

enum err verb_claim_look_up(const struct zone_dns *dns, const char *domain, const char *token, bool *out_found)
{
    struct zone_record r;
    TRY(zone_claim_record(domain, token, dns->arena, &r));
    return zone_dns_has_text(dns, r.name, r.value, out_found);
}

const struct verb_cell verb_claim_cells[] = {
    {"tenant", CELL_TEXT, "Name of the tenant that claims the domain."},
    {"domain", CELL_TEXT, "The claimed domain, in the ASCII (Punycode) form that DNS uses."},
    {"record_name", CELL_TEXT, "Name of the TXT record that proves the tenant's ownership of the domain."},
    {"record_value", CELL_TEXT, "Value of the TXT record that proves the tenant's ownership of the domain."},
    {"found", CELL_BOOL,
     "Whether the TXT record was found in DNS. Has no value if DNS was not queried, or did not answer."},
    {"granted", CELL_BOOL, "Whether the claim has been granted, so that the tenant now owns the domain."},
    {"created", CELL_TIME, "Time at which the tenant claimed the domain.", .only = FORM_JSON},
    {"pending", CELL_BOOL,
     "Whether the domain has already been added for the tenant, and is waiting for proof of ownership.",
     .only = FORM_DATA},
    {NULL},
};

enum err verb_claim_give(struct verb *v, const struct verb_claim_state *s,
                         void (*give)(struct verb *, struct verb_value *, size_t))
{
    const bool none = s->claim->token[0] == '\0';
    struct zone_record r;
    TRY(zone_claim_record(s->claim->domain, s->claim->token, &v->arena, &r));
    give(v, VERB_VALUES({"tenant", .text = s->tenant}, {"domain", .text = s->claim->domain},
                        {"record_name", .text = r.name, .none = none}, {"record_value", .text = r.value, .none = none},
                        {"found", .flag = s->found, .none = !s->checked}, {"granted", .flag = s->granted},
                        {"created", .seconds = s->claim->created_s, .none = none}, {"pending", .flag = s->pending}));
    return OK;
}
