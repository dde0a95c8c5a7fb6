/* Checks the state that a plan leads to as a whole. */
#include "deploy/admin/verbs/apply/plan.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/config/config.h"
#include "proto/base/scope.h"
#include "proto/mail/public.h"
#include "proto/message/mail_address.h"
#include "proto/settings/setting_kind.h"

/* --- names --- */

/* `domain set` refuses a second order of a pending domain, and opens a claim for the tenant. */
static enum err second_order_fail(struct verb *v, const struct verb_plan *p, const struct apply_step *s)
{
    struct verb_nested_end end;
    enum err e = verb_step_run(v, p, s, s->members, !p->writes, &end);
    if (e == ERR_EXISTS) {
        verb_code(v, end.code);
        return verb_step_fail(v, s, e, "", phrase_in(&end.why));
    }
    return verb_step_fail(v, s, ERR_EXISTS, "",
                          PHRASE("apply.domain_ordered", "somebody else has already ordered this domain, but has not "
                                                         "proven ownership; the tenant can claim the domain"));
}

/* A customer is told the same of a domain that is another's and of one that is nobody's. */
static enum err new_domain_check(struct verb *v, const struct verb_plan *p, const struct apply_step *s)
{
    const Pb__HostedDomain *owner;
    if (verb_is_scoped(v)) {
        return verb_step_fail(
            v, s, ERR_NOTFOUND, "",
            PHRASE("apply.domain_unclaimed", "the domain is not one of yours; a new domain must be claimed first"));
    }
    enum err e = verb_domain_owner(v, s->name, &owner);
    if (e == OK && verb_domain_is_pending(owner)) {
        return second_order_fail(v, p, s);
    }
    if (e == OK) {
        verb_code(v, "domain_taken");
        return verb_step_fail(
            v, s, ERR_EXISTS, "",
            PHRASE("apply.domain_taken",
                   "the domain exists, but is not this tenant's; assign the domain to the tenant first, by "
                   "setting the domain's `tenant` together with `move`"));
    }
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static enum err wanted_domain_check(struct verb *v, const struct verb_plan *p, const struct apply_step *s)
{
    const json_t *tenant = json_object_get(s->wanted, "tenant");
    if (tenant != NULL && !slice_eq_str(slice_str(json_string_value(tenant)), verb_state_tenant(&p->wanted))) {
        return verb_step_fail(
            v, s, ERR_INVAL, "tenant",
            PHRASE("apply.domain_tenant", "the domain's tenant must be the document's tenant, or be omitted"));
    }
    if (json_object_get(s->wanted, "move") != NULL) {
        return verb_step_fail(v, s, ERR_INVAL, "move",
                              PHRASE("apply.domain_move", "a document cannot move a domain; use `domain set --move`"));
    }
    if (s->present == NULL) {
        return new_domain_check(v, p, s);
    }
    if (json_is_true(json_object_get(s->wanted, "pending")) && json_object_get(s->present, "pending") == NULL) {
        verb_proven_warn(v, s->name);
    }
    return OK;
}

static bool is_kind_of_owner(const struct apply_step *s)
{
    const unsigned forms = setting_kind_of(verb_state_def(s->kind)->setting)->forms;
    return (forms &
            (verb_state_owner_kind(s->kind, s->owner) == STATE_USER ? SETTING_FORM_USER : SETTING_FORM_DOMAIN)) != 0;
}

/* Returns why an entry that belongs to no user or domain cannot have its name, or NULL if it can. */
static const struct phrase *ownerless_conflict(const struct verb_plan *p, const struct apply_step *s)
{
    const struct setting_kind *setting = setting_kind_of(verb_state_def(s->kind)->setting);
    if (setting->id == PB__SETTING_KIND__SETTING_PUBLIC && strcmp(s->name, PUBLIC_BY_OPERATOR) != 0) {
        return PHRASE("apply.public_source", "`source` must be `" PUBLIC_BY_OPERATOR "`");
    }
    if (verb_state_is_named(s->kind)) {
        return NULL;
    }
    if ((setting->traits & SETTING_OF_TENANT) != 0) {
        return strcmp(s->name, verb_state_tenant(&p->wanted)) != 0
                   ? PHRASE("apply.other_tenant", "this is not the document's tenant")
                   : NULL;
    }
    if ((setting->forms & SETTING_FORM_CLUSTER) == 0) {
        return PHRASE("apply.no_cluster_entry", "this list cannot have an entry for the whole cluster");
    }
    if (!verb_state_is_cluster(&p->wanted)) {
        return PHRASE("apply.cluster_entry",
                      "an entry for the whole cluster belongs in the cluster's document, whose `tenant` is `*`");
    }
    return NULL;
}

/* Returns why the entry cannot have its name, or NULL if it can. */
static const struct phrase *address_conflict(const struct verb_plan *p, const struct apply_step *s)
{
    const bool user = verb_plan_leaves(p, STATE_USER, s->name);
    const json_t *present_alias = json_object_get(p->present.entries[STATE_ALIAS], s->name);
    if (verb_state_is_setting(s->kind) && verb_state_owner_kind(s->kind, s->owner) == STATE_TENANT) {
        return ownerless_conflict(p, s);
    }
    if (verb_state_is_cluster(&p->wanted)) {
        return PHRASE("apply.tenant_entry", "an entry for a user or a domain belongs in the document of its tenant");
    }
    if (!verb_plan_leaves(p, STATE_DOMAIN, mail_address_domain(s->owner))) {
        return PHRASE("apply.foreign_address",
                      "the address is not allowed, because its domain is not one of this tenant's");
    }
    if (verb_state_is_setting(s->kind) && !is_kind_of_owner(s)) {
        return PHRASE("apply.wrong_kind",
                      "this list cannot have an entry with such a name; it has only users, or only domains");
    }
    if (s->kind == STATE_USER && s->present == NULL && present_alias != NULL && !verb_state_is_forward(present_alias) &&
        verb_plan_leaves(p, STATE_ALIAS, s->name)) {
        return PHRASE("apply.is_alias", "the address is an alias, so it cannot become a user");
    }
    if (s->kind == STATE_ALIAS && user && !verb_state_is_forward(s->wanted)) {
        return PHRASE("apply.is_user",
                      "the address is a user; to forward that user's mail to the targets, set `forward`");
    }
    if (s->kind == STATE_ALIAS && !user && verb_state_is_forward(s->present)) {
        return PHRASE(
            "apply.forward_pruned",
            "this alias forwards the mail of a user who would be pruned, so the alias would be removed together "
            "with that user");
    }
    if ((s->kind == STATE_IDENTITY || (verb_state_is_setting(s->kind) && mail_address_has_at(slice_str(s->owner)))) &&
        !user) {
        return PHRASE("no_user", "there is no such user");
    }
    return NULL;
}

/* What the document does not list stays, and needs its domain. */
static enum err unlisted_check(struct verb *v, const struct verb_plan *p, enum state_kind kind)
{
    const char *name;
    json_t *entry;
    json_object_foreach(p->present.entries[kind], name, entry)
    {
        if (verb_plan_leaves(p, kind, name) && !verb_state_is_forward(entry) &&
            !verb_plan_leaves(p, STATE_DOMAIN, mail_address_domain(name))) {
            return verb_fail(
                v, ERR_NONEMPTY, NULL,
                CODED(
                    "apply.domain_needed name kind",
                    "the domain of %s would be pruned (removed), but it is still needed, because that %s would remain"),
                verb_safe(&v->arena, name), verb_state_def(kind)->name);
        }
    }
    return OK;
}

/* The domains that the document gives to an issuer or a master user must not be pruned. */
static enum err named_domains_check(struct verb *v, const struct verb_plan *p, const struct apply_step *s)
{
    struct verb_texts domains;
    TRY(verb_state_domains(v, s->wanted, &domains));
    for (size_t i = 0; i < domains.n; i++) {
        if (json_object_get(p->present.entries[STATE_DOMAIN], domains.list[i]) != NULL &&
            !verb_plan_leaves(p, STATE_DOMAIN, domains.list[i])) {
            return verb_fail(v, ERR_NONEMPTY, NULL,
                             CODED("apply.domain_named domain kind name",
                                   "the domain %s would be pruned (removed), but the %s %s names it"),
                             verb_safe(&v->arena, domains.list[i]), verb_state_def(s->kind)->name,
                             verb_safe(&v->arena, s->name));
        }
    }
    return OK;
}

/* `io` has the name of each domain's issuer. */
static enum err issuer_domains_note(struct verb *v, const char *issuer, const json_t *entry, json_t *io)
{
    struct verb_texts domains;
    arena_reset(&v->arena);
    TRY(verb_state_domains(v, entry, &domains));
    for (size_t i = 0; i < domains.n; i++) {
        const char *other = json_string_value(json_object_get(io, domains.list[i]));
        if (other != NULL && strcmp(other, issuer) != 0) {
            return verb_fail(v, ERR_EXISTS, NULL,
                             CODED("apply.two_issuers domain first second",
                                   "the domain %s would have the issuers %s and %s, but a domain can have only one"),
                             verb_safe(&v->arena, domains.list[i]), verb_safe(&v->arena, other),
                             verb_safe(&v->arena, issuer));
        }
        if (json_object_set_new_nocheck(io, domains.list[i], json_string_nocheck(issuer)) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* No domain may have two issuers when the plan is written. */
static enum err issuers_check(struct verb *v, const struct verb_plan *p, enum state_kind kind)
{
    SCOPED(verb_json_unref) json_t *issuers = json_object();
    const char *name;
    json_t *entry;
    json_object_foreach(p->present.entries[kind], name, entry)
    {
        const json_t *wanted = json_object_get(p->wanted.entries[kind], name);
        if (verb_plan_leaves(p, kind, name) && json_object_get(wanted, "domains") == NULL) {
            TRY(issuer_domains_note(v, name, entry, issuers));
        }
    }
    json_object_foreach(p->wanted.entries[kind], name, entry)
    {
        TRY(issuer_domains_note(v, name, entry, issuers));
    }
    return OK;
}

enum err verb_plan_check_names(struct verb *v, const struct verb_plan *p)
{
    for (const struct apply_step *s = p->steps; s < p->steps + p->n_steps; s++) {
        arena_reset(&v->arena);
        if (s->wanted != NULL && s->kind == STATE_DOMAIN) {
            TRY(wanted_domain_check(v, p, s));
        } else if (s->wanted != NULL && s->kind != STATE_TENANT && address_conflict(p, s) != NULL) {
            return verb_step_fail(v, s, ERR_INVAL, "", address_conflict(p, s));
        } else if (verb_state_is_named(s->kind)) {
            TRY(named_domains_check(v, p, s));
        }
    }
    for (enum state_kind kind = STATE_SETTINGS; kind < STATE_KINDS; kind++) {
        if (verb_state_def(kind)->setting == PB__SETTING_KIND__SETTING_ISSUER) {
            TRY(issuers_check(v, p, kind));
        }
    }
    TRY(unlisted_check(v, p, STATE_USER));
    return unlisted_check(v, p, STATE_ALIAS);
}

/* --- limits --- */

/* The verbs have checked it. null is 0. */
static uint64_t amount_of(const json_t *value)
{
    uint64_t bytes = 0;
    if (json_is_string(value) && config_bytes_parse(json_string_value(value), &bytes) == OK) {
        return bytes;
    }
    return (uint64_t)json_integer_value(value);
}

/* The member as the plan leaves it; NULL if neither has it. */
static const json_t *member_after(const json_t *wanted, const json_t *present, const char *member)
{
    if (json_object_get(wanted, member) != NULL) {
        return json_object_get(wanted, member);
    }
    return json_object_get(present, member);
}

static uint64_t limit_after(const struct verb_plan *p, const char *member)
{
    const struct apply_step *tenant = &p->steps[0];
    return amount_of(
        member_after(json_object_get(tenant->wanted, "limits"), json_object_get(tenant->present, "limits"), member));
}

static uint64_t quota_after(const struct verb_plan *p, const struct apply_step *user)
{
    const json_t *quota = member_after(user->wanted, user->present, "quota_bytes");
    const char *domain = mail_address_domain(user->name);
    if (quota == NULL) {
        quota = member_after(json_object_get(p->wanted.entries[STATE_DOMAIN], domain),
                             json_object_get(p->present.entries[STATE_DOMAIN], domain), "default_quota_bytes");
    }
    return amount_of(quota);
}

/* What a tenant has, and what the plan adds and takes away. */
struct plan_amount {
    uint64_t has, more, less;
};

static uint64_t saturated_sum(uint64_t a, uint64_t b)
{
    if (a > UINT64_MAX - b) {
        return UINT64_MAX;
    }
    return a + b;
}

/* What a tenant has above a limit stays, but nothing comes to it. */
static enum err amount_check(struct verb *v, const struct verb_plan *p, const char *member, const char *code,
                             struct plan_amount a)
{
    const uint64_t limit = limit_after(p, member);
    const uint64_t total = saturated_sum(a.has, a.more);
    if (limit == 0 || a.more == 0 || total <= saturated_sum(limit, a.less)) {
        return OK;
    }
    verb_code(v, code);
    return verb_fail(v, ERR_LIMIT, NULL,
                     CODED("apply.limit member limit total",
                           "the tenant's limit limits.%s is %" PRIu64
                           ", but after applying the document the tenant would have %" PRIu64),
                     member, limit, total - a.less);
}

/* An alias domain counts as an alias, and a forward does not. */
static void step_count(const struct verb_plan *p, const struct apply_step *s, struct plan_amount io[STATE_KINDS])
{
    const bool was_alias_domain = json_is_string(json_object_get(s->present, "alias_of"));
    const bool is_alias_domain = s->wanted != NULL && json_is_string(member_after(s->wanted, s->present, "alias_of"));
    io[s->kind].more += s->action == STEP_ADD && s->present == NULL &&
                        (s->kind != STATE_ALIAS || !verb_plan_leaves(p, STATE_USER, s->name));
    io[s->kind].less += s->action == STEP_REMOVE;
    io[STATE_ALIAS].more += is_alias_domain && !was_alias_domain;
    io[STATE_ALIAS].less += was_alias_domain && !is_alias_domain;
}

static enum err quota_count(struct verb *v, const struct verb_plan *p, const struct apply_step *s,
                            struct plan_amount *io)
{
    const uint64_t before = amount_of(json_object_get(s->present, "quota_bytes"));
    uint64_t after = 0;
    if (s->wanted != NULL) {
        after = quota_after(p, s);
    }
    if (s->wanted != NULL && after == 0 && (before != 0 || s->present == NULL) && limit_after(p, "quota_bytes") != 0) {
        verb_code(v, "quota_limit");
        return verb_step_fail(
            v, s, ERR_LIMIT, "quota_bytes",
            PHRASE("apply.quota_needed", "each user needs a quota, because the tenant's total quota is limited"));
    }
    if (after > before) {
        io->more = saturated_sum(io->more, after - before);
    } else {
        io->less = saturated_sum(io->less, before - after);
    }
    return OK;
}

enum err verb_plan_check_limits(struct verb *v, const struct verb_plan *p)
{
    struct plan_amount counts[STATE_KINDS] = {{0}};
    struct plan_amount quota = {0};
    const Pb__Tenant *tenant;
    const char *name;
    json_t *user;
    if (p->steps[0].present != NULL) {
        TRY(verb_tenant_get(v, p->steps[0].name, &tenant));
        counts[STATE_DOMAIN].has = tenant->counts->domains;
        counts[STATE_USER].has = tenant->counts->users;
        counts[STATE_ALIAS].has = tenant->counts->aliases;
    }
    json_object_foreach(p->present.entries[STATE_USER], name, user)
    {
        quota.has = saturated_sum(quota.has, amount_of(json_object_get(user, "quota_bytes")));
    }
    for (const struct apply_step *s = p->steps; s < p->steps + p->n_steps; s++) {
        step_count(p, s, counts);
        if (s->kind == STATE_USER) {
            TRY(quota_count(v, p, s, &quota));
        }
    }
    TRY(amount_check(v, p, "domains", "domains_limit", counts[STATE_DOMAIN]));
    TRY(amount_check(v, p, "users", "users_limit", counts[STATE_USER]));
    TRY(amount_check(v, p, "aliases", "aliases_limit", counts[STATE_ALIAS]));
    return amount_check(v, p, "quota_bytes", "quota_limit", quota);
}
