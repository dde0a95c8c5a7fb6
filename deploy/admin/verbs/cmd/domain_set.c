/* `tenant`, `relayed`, `pending` and `follow_mx` stay as they are unless they are given, also in a PUT: leaving one out
 * must not hand the domain over, stop its mail, or prove it. Anybody may give them with the values that they have. */
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/domains/alias_domain.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/tenants/owner.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/admin/verbs/tokens/moves.h"

static const struct verb_param domain_set_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT,
     "Name of the domain, in Unicode or Punycode. Adding a new domain requires the provider role."},
    {"tenant", PARAM_TENANT, PARAM_OPTION | PARAM_NULLABLE | PARAM_OWNED,
     "Tenant that owns the domain. Changing the owner of an existing domain requires `move`.", .label = "TENANT"},
    VERB_MOVE_PARAM("Allow an existing domain to get another owner, together with its users and all their mail."),
    {"default_quota", PARAM_BYTES, PARAM_OPTION | PARAM_NULLABLE,
     "Default storage quota for new users of the domain. 0 means unlimited.", .label = "BYTES",
     .member = "default_quota_bytes"},
    {"dmarc", PARAM_CHOICE, PARAM_OPTION, "Strictest action to apply to incoming mail that fails DMARC.",
     .choices = VERB_DMARC_CHOICES},
    {"alias_of", PARAM_DOMAIN, PARAM_OPTION | PARAM_NULLABLE | PARAM_OWNED,
     "Deliver mail for unknown addresses in the domain to the same local parts in this other domain.",
     .label = "DOMAIN"},
    {"relayed", PARAM_CHOICE, PARAM_OPTION | PARAM_NULLABLE,
     "Which addresses of the domain are relayed to another server if they are not local users or aliases. Changing "
     "this requires the operator role.",
     .choices = "no|all|listed"},
    {"no_dkim", PARAM_FLAG, PARAM_OPTION, "Do not generate DKIM keys if the domain is new."},
    {"pending", PARAM_BOOL, PARAM_OPTION | PARAM_BARE,
     "Whether a new domain stays in the state `pending` until a DNS record proves who owns it. This is the default for "
     "a tenant's domain. A proven domain never becomes pending again. A caller with the provider role can set this to "
     "false to accept a new or pending domain without that proof."},
    {"follow_mx", PARAM_BOOL, PARAM_OPTION | PARAM_BARE,
     "Whether mail from other hosted domains to this domain is routed by its MX records, because the domain has moved "
     "to another server. Changing this requires the provider role."},
    {NULL},
};

struct domain_change {
    struct verb_transfer transfer;
    struct verb_domain_state old;
    struct verb_domain_state now; /* only its settings */
    bool proves;
    bool reroutes;
};

/* --- checks --- */

static bool orders_as_pending(const struct verb *v)
{
    return verb_given(v, "pending") && verb_number(v, "pending") != 0;
}

/* This refusal goes before those of conditions (RFC 9110, 13.2.1), since it has to open a claim. */
static enum err second_order_check(struct verb *v, const struct verb_transfer *t)
{
    const bool other_owner = t->exists && !verb_is_scoped(v) &&
                             (verb_given(v, "tenant") || verb_cleared(v, "tenant")) &&
                             strcmp(verb_text_or(v, "tenant", ""), t->from_name) != 0;
    if (!other_owner || verb_move_allowed(v) || !(t->pending || orders_as_pending(v))) {
        return OK;
    }
    v->precondition_checked = true;
    return verb_order_refuse(v, t->domain, verb_text(v, "tenant"));
}

static enum err change_open(struct verb *v, struct domain_change *c)
{
    const struct verb_param as_new = {"domain", PARAM_NEW_DOMAIN};
    const char *domain = verb_text(v, "domain");
    uint64_t unused;
    TRY(verb_transfer_open(v, domain, &c->transfer));
    if (verb_is_scoped(v) && c->transfer.from != verb_principal(v)->tenant_id) { /* it has gone meanwhile */
        return ERR_NOTFOUND;
    }
    TRY(second_order_check(v, &c->transfer));
    if (c->transfer.exists) {
        TRY(verb_domain_state_read(v, domain, &c->old));
    } else {
        c->old.dmarc = VERB_DMARC_DEFAULT;
    }
    TRY(verb_precondition(v, c->transfer.exists, verb_domain_version(&c->old)));
    c->now = c->old;
    if (c->transfer.exists) {
        return OK;
    }
    return verb_type_check(v, &as_new, domain, &unused);
}

static enum err relayed_plan(struct verb *v, struct domain_change *c)
{
    if (verb_given(v, "relayed") || verb_cleared(v, "relayed")) {
        c->now.relayed = (enum verb_relayed)verb_number(v, "relayed");
    }
    if (c->now.relayed == c->old.relayed) {
        return OK;
    }
    if (!verb_has_role(v, ROLE_OPERATOR)) {
        return verb_fail(v, ERR_PERM, "relayed", CODED("rights.operator", "this operation requires the operator role"));
    }
    if (c->now.relayed == VERB_RELAYED_LISTED) {
        return verb_fail(
            v, ERR_INVAL, "relayed",
            CODED("relay.needs_list",
                  "relaying cannot be set to `listed` without a list of addresses; create the list with `domain "
                  "relay --only`"));
    }
    return verb_require(v, FEATURE_RECIPIENTS);
}

/* An alias domain counts as one alias. */
static enum err alias_room_check(struct verb *v, const struct domain_change *c)
{
    const struct verb_transfer *t = &c->transfer;
    const Pb__Tenant *owner;
    if (t->to == 0 || c->old.alias_of[0] != '\0') {
        return OK;
    }
    TRY(verb_tenant_by_id(v, t->to, &owner));
    const uint64_t brought = c->old.counts.aliases * (t->from != t->to);
    return verb_room_require(v, DIR_ALIASES, owner, brought + 1);
}

static enum err alias_of_plan(struct verb *v, struct domain_change *c)
{
    const struct verb_transfer *t = &c->transfer;
    const Pb__HostedDomain *target = NULL;
    if (verb_sets(v, "alias_of")) {
        snprintf(c->now.alias_of, sizeof(c->now.alias_of), "%s", verb_text_or(v, "alias_of", ""));
    }
    if (c->now.alias_of[0] == '\0') {
        return OK;
    }
    TRY(store_optional(verb_domain_owner(v, c->now.alias_of, &target)));
    if (target == NULL && verb_given(v, "alias_of")) {
        return verb_fail_on(v, ERR_INVAL, "alias_of", c->now.alias_of,
                            CODED("domain.not_hosted", "the domain is not hosted here"));
    }
    if (target == NULL) {
        return OK;
    }
    if (t->from != 0 && t->from != t->to && target->tenant != t->to) {
        verb_code(v, "alias_domain");
        return verb_fail_on(v, ERR_EXISTS, "alias_of", t->domain,
                            CODED("domain.alias_owner", "the domain cannot be an alias of another owner's domain; both "
                                                        "domains must belong to the same tenant"));
    }
    snprintf(c->now.alias_of, sizeof(c->now.alias_of), "%s", target->name);
    if (strcmp(c->now.alias_of, c->old.alias_of) == 0) {
        return OK;
    }
    TRY(verb_alias_domain_check(v, t->domain, c->now.alias_of));
    return alias_room_check(v, c);
}

/* A new domain serves a tenant if it belongs to one, or if it is an alias of a tenant's domain. */
static enum err serves_tenant(struct verb *v, bool *out)
{
    const Pb__HostedDomain *target = NULL;
    if (verb_given(v, "alias_of")) {
        TRY(store_optional(verb_domain_owner(v, verb_text(v, "alias_of"), &target)));
    }
    *out = verb_given(v, "tenant") || (target != NULL && target->tenant != 0);
    return OK;
}

/* An order may be repeated after the proof, so it makes only a new domain pending. */
static enum err pending_plan(struct verb *v, struct domain_change *c)
{
    struct verb_transfer *t = &c->transfer;
    bool pending = orders_as_pending(v);
    if (!t->exists && !verb_given(v, "pending")) {
        TRY(serves_tenant(v, &pending));
    }
    if (pending) {
        return verb_transfer_plan_pending(v, t);
    }
    c->proves = verb_given(v, "pending") && t->pending;
    if (c->proves && verb_is_scoped(v)) {
        return verb_fail(v, ERR_PERM, "pending",
                         CODED("domain.needs_proof", "this operation requires the provider role; a tenant must prove "
                                                     "ownership of the domain with a DNS record"));
    }
    return OK;
}

static enum err routing_plan(struct verb *v, struct domain_change *c)
{
    c->reroutes = verb_given(v, "follow_mx") && (verb_number(v, "follow_mx") != 0) != (c->old.hosted.follows_mx != 0);
    if (!c->reroutes) {
        return OK;
    }
    if (verb_is_scoped(v)) {
        return verb_fail(v, ERR_PERM, "follow_mx",
                         CODED("rights.provider", "this operation requires the provider role"));
    }
    return verb_require(v, FEATURE_MOVED_DOMAINS);
}

static enum err change_plan(struct verb *v, struct domain_change *c)
{
    if (verb_cleared(v, "tenant") && verb_is_scoped(v)) {
        return verb_fail(v, ERR_PERM, "tenant", CODED("rights.provider", "this operation requires the provider role"));
    }
    TRY(relayed_plan(v, c));
    TRY(pending_plan(v, c));
    TRY(routing_plan(v, c));
    if ((verb_given(v, "tenant") || verb_cleared(v, "tenant")) && !verb_is_scoped(v)) {
        TRY(verb_transfer_plan(v, verb_text(v, "tenant"), &c->transfer));
    }
    if (verb_sets(v, "default_quota")) {
        c->now.quota.bytes = verb_number(v, "default_quota");
    }
    if (verb_sets(v, "dmarc")) {
        c->now.dmarc = verb_given(v, "dmarc") ? (Pb__Incoming__Policy)verb_number(v, "dmarc") : VERB_DMARC_DEFAULT;
    }
    return alias_of_plan(v, c);
}

/* --- writes --- */

static enum err relayed_write(struct verb *v, const char *domain, enum verb_relayed old, enum verb_relayed now)
{
    verb_audit(v, domain, arena_printf(&v->arena, "relayed=%s", verb_relayed_name(old)),
               arena_printf(&v->arena, "relayed=%s", verb_relayed_name(now)));
    TRY(verb_relayed_set(v, domain, now));
    return verb_relayed_list_change(v, domain, verb_relayed_replace, &(struct verb_set){.n = 0});
}

static enum err settings_write(struct verb *v, const char *domain, const struct domain_change *c)
{
    if (c->now.quota.bytes != c->old.quota.bytes) {
        TRY(verb_default_quota_set(v, domain, c->now.quota));
    }
    if (c->now.dmarc != c->old.dmarc) {
        TRY(verb_dmarc_set(v, domain, c->now.dmarc));
    }
    if (c->now.relayed != c->old.relayed) {
        TRY(relayed_write(v, domain, c->old.relayed, c->now.relayed));
    }
    if (c->now.alias_of[0] != '\0' && strcmp(c->now.alias_of, c->old.alias_of) != 0) {
        return verb_alias_domain_set(v, domain, c->now.alias_of);
    }
    return OK;
}

/* A request that could have added the domain finishes an earlier one that has. */
static enum err first_keys_write(struct verb *v, const struct domain_change *c)
{
    const struct verb_transfer *t = &c->transfer;
    bool due = !t->exists;
    if (verb_given(v, "no_dkim")) {
        return OK;
    }
    if (t->exists && t->from == t->to && verb_write_mode(v) != WRITE_PATCH) {
        TRY(verb_domain_awaits_keys(v, &c->old.hosted, &due));
    }
    if (!due) {
        return OK;
    }
    return verb_domain_first_keys(v, t->domain);
}

static enum err proof_write(struct verb *v, const struct domain_change *c)
{
    struct verb_domain_state s;
    if (!c->proves) {
        return OK;
    }
    TRY(verb_domain_state_read(v, c->transfer.domain, &s));
    return s.hosted.tenant == c->transfer.to ? verb_pending_prove(v, &s.hosted) : ERR_STALE;
}

static enum err routing_write(struct verb *v, const struct domain_change *c)
{
    static const char *const words[] = {"follow_mx=no", "follow_mx=yes"};
    const bool follows = !c->old.hosted.follows_mx;
    const Pb__HostedDomain *d;
    Pb__OpDomainProve op = PB__OP_DOMAIN_PROVE__INIT;
    if (!c->reroutes) {
        return OK;
    }
    TRY(verb_domain_owner(v, c->transfer.domain, &d));
    op.name = d->name;
    op.generation = d->generation;
    op.routing = PB__OP_DOMAIN_PROVE__ROUTING__LOCAL;
    if (follows) {
        op.routing = PB__OP_DOMAIN_PROVE__ROUTING__BY_MX;
    }
    verb_audit(v, d->name, words[!follows], words[follows]);
    return verb_directory_call(v, rpc_domain_prove(&op, NULL));
}

/* An alias domain that ends does so before the domain changes hands. */
static enum err change_write(struct verb *v, const struct domain_change *c)
{
    const struct verb_transfer *t = &c->transfer;
    if (c->now.alias_of[0] == '\0' && c->old.alias_of[0] != '\0') {
        TRY(verb_alias_domain_set(v, t->domain, NULL));
    }
    TRY(verb_transfer_run(v, t));
    if (!t->exists) {
        verb_created(v);
        verb_advise(v, "the domain %s is new", t->domain);
    }
    TRY(routing_write(v, c));
    TRY(proof_write(v, c));
    TRY(first_keys_write(v, c));
    TRY(settings_write(v, t->domain, c));
    if (!verb_given(v, "tenant") || verb_is_scoped(v)) {
        return OK;
    }
    return verb_transfer_quotas(v, t);
}

static enum err domain_set_run(struct verb *v)
{
    struct domain_change c = {.transfer.exists = false};
    TRY(change_open(v, &c));
    TRY(change_plan(v, &c));
    TRY(change_write(v, &c));
    TRY(verb_domain_state_read(v, c.transfer.domain, &c.now));
    if (orders_as_pending(v) && !c.transfer.pending) {
        verb_proven_warn(v, c.transfer.domain);
    }
    return verb_domain_give(v, &c.now);
}

VERB(domain_set) = {
    .name = "domain set",
    .group = GROUP_USERS,
    .help = "add a domain, assign it to a tenant, or change its main settings",
    .params = domain_set_params,
    .fields = verb_domain_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_set_run,
    .route = "PUT|PATCH /v1/domains/{domain}",
    .role = ROLE_TENANT,
};
