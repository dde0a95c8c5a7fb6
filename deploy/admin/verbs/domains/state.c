#include "deploy/admin/verbs/domains/state.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/zone/zone.h"
#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

/* --- DMARC --- */

static Pb__Incoming__Policy policy_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->incoming == NULL) {
        return VERB_DMARC_DEFAULT;
    }
    if ((unsigned)setting->incoming->dmarc > PB__INCOMING__POLICY__REJECT) {
        return PB__INCOMING__POLICY__MARK;
    }
    return setting->incoming->dmarc;
}

const char *verb_dmarc_name(Pb__Incoming__Policy policy)
{
    static const char *const names[] = {"mark", "quarantine", "reject"};
    return names[policy];
}

enum err verb_dmarc_get(struct verb *v, const char *domain, Pb__Incoming__Policy *out)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_INCOMING, domain, &setting));
    *out = policy_of(setting);
    return OK;
}

static enum err policy_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const char *old = verb_dmarc_name(policy_of(op->setting));
    op->setting->incoming = user;
    verb_audit(v, op->setting->name, old, verb_dmarc_name(policy_of(op->setting)));
    return OK;
}

enum err verb_dmarc_set(struct verb *v, const char *domain, Pb__Incoming__Policy policy)
{
    Pb__Incoming value = PB__INCOMING__INIT;
    value.dmarc = policy;
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_INCOMING, domain, policy_edit, &value);
}

/* --- the default quota --- */

static enum err default_quota_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__Quota old = PB__QUOTA__INIT;
    Pb__Quota *now = user;
    if (op->setting->quota != NULL) {
        old = *op->setting->quota;
    }
    op->setting->quota = now;
    verb_audit(v, op->setting->name, verb_quota_words(v, old.bytes, old.messages),
               verb_quota_words(v, now->bytes, now->messages));
    return OK;
}

enum err verb_default_quota_set(struct verb *v, const char *domain, struct verb_quota quota)
{
    Pb__Quota value = PB__QUOTA__INIT;
    value.bytes = quota.bytes;
    value.messages = quota.messages;
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_QUOTA, domain, default_quota_edit, &value);
}

/* --- all of it --- */

static enum err counted_domain_find(struct verb *v, const char *domain, const Pb__HostedDomain **out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    if (domain[0] == '\0' || mail_address_has_at(slice_str(domain))) {
        return ERR_NOTFOUND;
    }
    req.name = (char *)(uintptr_t)domain;
    req.counts = true;
    enum err e = verb_domains_read(v, &req, &r);
    if (e == ERR_UNSUPPORTED) {
        return verb_domain_owner(v, domain, out);
    }
    TRY(e);
    if (r->n_domains == 0) {
        return ERR_NOTFOUND;
    }
    *out = r->domains[0];
    return OK;
}

static enum err domain_settings_read(struct verb *v, struct verb_domain_state *io)
{
    struct verb_targets rest;
    TRY(verb_alias_get_domain(v, io->name, &rest));
    if (verb_targets_domain(&rest) != NULL) {
        snprintf(io->alias_of, sizeof(io->alias_of), "%s", verb_targets_domain(&rest));
    }
    TRY(verb_quota_default(v, io->name, &io->quota));
    TRY(verb_relayed_get(v, io->name, &io->relayed));
    enum err e = verb_dmarc_get(v, io->name, &io->dmarc);
    if (e == ERR_UNSUPPORTED) { /* an older node has no settings */
        return OK;
    }
    return e;
}

enum err verb_domain_state_read(struct verb *v, const char *domain, struct verb_domain_state *out)
{
    const Pb__HostedDomain *d;
    TRY(counted_domain_find(v, domain, &d));
    *out = (struct verb_domain_state){.hosted = *d};
    snprintf(out->name, sizeof(out->name), "%s", d->name);
    snprintf(out->tenant, sizeof(out->tenant), "%s", d->tenant_name);
    snprintf(out->token, sizeof(out->token), "%s", d->token);
    out->hosted.name = out->name;
    out->hosted.token = out->token;
    out->hosted.tenant_name = out->tenant;
    if (d->counts != NULL) {
        out->counts = *d->counts;
        out->hosted.counts = &out->counts;
    }
    return domain_settings_read(v, out);
}

uint64_t verb_domain_version(const struct verb_domain_state *s)
{
    const uint64_t members[] = {s->hosted.generation, s->quota.bytes, (uint64_t)s->dmarc, (uint64_t)s->relayed,
                                hash_stable(s->alias_of, strlen(s->alias_of))};
    return hash_stable(members, sizeof(members)) + verb_domain_is_pending(&s->hosted) +
           2 * (uint64_t)s->hosted.follows_mx;
}

enum err verb_domain_awaits_keys(struct verb *v, const Pb__HostedDomain *domain, bool *out)
{
    Pb__Setting *keys;
    enum verb_relayed relayed;
    *out = false;
    if (domain->counts == NULL || domain->counts->users + domain->counts->aliases > 0) {
        return OK;
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DKIM, domain->name, &keys));
    TRY(verb_relayed_get(v, domain->name, &relayed));
    *out = keys == NULL && relayed == VERB_RELAYED_NO;
    return OK;
}

const struct verb_cell verb_domain_cells[] = {
    {"domain", CELL_TEXT, "Name of the domain, exactly as it is stored."},
    {"tenant", CELL_TEXT, "Name of the tenant that owns the domain."},
    {"suspended", CELL_BOOL, "Whether the tenant that owns the domain is suspended."},
    {"default_quota_bytes", CELL_BYTES, "Quota that new users of the domain get. 0 means unlimited.",
     .zero = "no limit"},
    {"dmarc", CELL_TEXT, "Strictest action that is taken on mail that fails DMARC: `mark`, `quarantine` or `reject`."},
    {"alias_of", CELL_TEXT, "If this is an alias domain, the domain that it is an alias of."},
    {"relayed", CELL_TEXT,
     "Which of the domain's addresses without a local user or alias are relayed to another server: `all`, or only the "
     "`listed` addresses."},
    {"users", CELL_NUMBER,
     "Number of users in the domain. Has no value if the users were not counted, which happens for a very large domain "
     "that has never belonged to a tenant."},
    {"aliases", CELL_NUMBER,
     "Number of aliases in the domain, not counting users' forwards. Has no value if the aliases were not counted, "
     "which happens for a very large domain that has never belonged to a tenant."},
    {"pending", CELL_BOOL, "Whether ownership of the domain has yet to be verified through DNS."},
    {"record_name", CELL_TEXT,
     "Name of the TXT record that proves ownership of the domain. Present only until ownership has been verified.",
     .optional = true},
    {"record_value", CELL_TEXT,
     "Value of the TXT record that proves ownership of the domain. Present only until ownership has been verified.",
     .optional = true},
    {"follow_mx", CELL_BOOL,
     "Whether mail from other hosted domains to this domain is routed by its MX records instead of being delivered "
     "locally."},
    {NULL},
};

enum err verb_domain_give(struct verb *v, const struct verb_domain_state *s)
{
    const bool uncounted = s->hosted.counts == NULL;
    const bool pending = verb_domain_is_pending(&s->hosted);
    const unsigned unless_pending = pending ? 0 : FORMS_TEXT;
    struct zone_record proof = {.name = NULL};
    if (s->token[0] != '\0') {
        TRY(zone_claim_record(s->name, s->token, &v->arena, &proof));
    }
    verb_version(v, verb_domain_version(s));
    VERB_FIELDS(v, {"domain", .text = s->name}, {"tenant", .text = s->tenant, .none = s->hosted.tenant == 0},
                {"suspended", .flag = s->hosted.suspended}, {"default_quota_bytes", .number = s->quota.bytes},
                {"dmarc", .text = verb_dmarc_name(s->dmarc)},
                {"alias_of", .text = s->alias_of, .none = s->alias_of[0] == '\0'},
                {"relayed", .text = verb_relayed_name(s->relayed), .none = s->relayed == VERB_RELAYED_NO},
                {"users", .number = s->counts.users, .none = uncounted},
                {"aliases", .number = s->counts.aliases, .none = uncounted},
                {"pending", .flag = pending, .hidden = unless_pending},
                {"record_name", .text = proof.name, .hidden = unless_pending},
                {"record_value", .text = proof.value, .hidden = unless_pending},
                {"follow_mx", .flag = s->hosted.follows_mx, .hidden = s->hosted.follows_mx ? 0 : FORMS_TEXT});
    return OK;
}
