#include "deploy/admin/verbs/tenants/owner.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tenants/accounts.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/admin/verbs/tenants/revoke.h"
#include "deploy/admin/verbs/tenants/ties.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "proto/message/mail_address.h"

enum err verb_transfer_open(struct verb *v, const char *domain, struct verb_transfer *out)
{
    const Pb__HostedDomain *d;
    *out = (struct verb_transfer){.exists = false};
    enum err e = verb_domain_owner(v, domain, &d);
    if (e == OK) {
        *out = (struct verb_transfer){.exists = true, .from = d->tenant, .to = d->tenant};
        snprintf(out->from_name, sizeof(out->from_name), "%s", d->tenant_name);
        snprintf(out->to_name, sizeof(out->to_name), "%s", d->tenant_name);
        out->pending = verb_domain_is_pending(d);
        domain = d->name;
    } else if (e == ERR_NOTFOUND) {
        TRY(verb_domain_new(v, domain, &domain));
    } else {
        return e;
    }
    if (snprintf(out->domain, sizeof(out->domain), "%s", domain) > DIR_DOMAIN_BYTES_MAX) {
        return ERR_INVAL;
    }
    return OK;
}

enum err verb_transfer_plan_pending(struct verb *v, struct verb_transfer *io)
{
    if (io->exists) {
        return OK;
    }
    TRY(verb_report(v, verb_require(v, FEATURE_PENDING_DOMAINS), io->domain));
    io->pending = true;
    return verb_claim_domain(v, io->domain, io->domain);
}

/* --- room under the limits --- */

static enum err brought_count(struct verb *v, const struct verb_domain_account *page, size_t n, void *user)
{
    Pb__TenantCounts *brought = user;
    (void)v;
    brought->users += n;
    for (size_t i = 0; i < n; i++) {
        if (__builtin_add_overflow(brought->quota_bytes, page[i].quota_bytes, &brought->quota_bytes)) {
            brought->quota_bytes = UINT64_MAX;
        }
    }
    return OK;
}

/* What the domain would bring along. The directory does not know the quotas of one that has had no owner. */
static enum err brought_find(struct verb *v, const struct verb_transfer *t, const Pb__Tenant *to, Pb__TenantCounts *io)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    req.name = (char *)(uintptr_t)t->domain;
    req.counts = true;
    TRY(verb_domains_read(v, &req, &r));
    if (r->n_domains > 0 && r->domains[0]->counts != NULL) {
        *io = *r->domains[0]->counts;
    }
    if (r->n_domains == 0 || r->domains[0]->counted || (to->limits->quota_bytes == 0 && to->limits->users == 0)) {
        return OK;
    }
    io->users = 0;
    return verb_domain_accounts(v, t->domain, brought_count, io);
}

/* The directory decides. This look comes before the identities are cut, and names the limit. */
static enum err room_check(struct verb *v, const struct verb_transfer *t, const Pb__Tenant *to)
{
    Pb__TenantCounts more = PB__TENANT_COUNTS__INIT;
    TRY(verb_room_require(v, DIR_DOMAINS, to, 1));
    TRY(brought_find(v, t, to, &more));
    TRY(verb_room_require(v, DIR_USERS, to, more.users));
    TRY(verb_room_require(v, DIR_ALIASES, to, more.aliases));
    return verb_room_require(v, DIR_QUOTA_BYTES, to, more.quota_bytes);
}

static enum err new_owner_find(struct verb *v, const char *name, const Pb__Tenant **out)
{
    TRY(verb_require(v, FEATURE_TENANTS));
    enum err e = verb_tenant_get(v, name, out);
    if (e == ERR_NOTFOUND) {
        verb_code(v, "no_tenant");
        return verb_fail_on(v, ERR_INVAL, "tenant", name, "%p", NESTED(VERB_NO_TENANT));
    }
    return e;
}

enum err verb_transfer_plan(struct verb *v, const char *tenant, struct verb_transfer *io)
{
    const Pb__Tenant *to = NULL;
    io->planned = true;
    io->to = 0;
    io->to_name[0] = '\0';
    if (tenant != NULL) {
        TRY(new_owner_find(v, tenant, &to));
        io->to = to->id;
        snprintf(io->to_name, sizeof(io->to_name), "%s", to->name);
    }
    if (io->to == io->from) {
        return OK;
    }
    if (io->exists) { /* for a new one the write fails if it exists by then */
        TRY(verb_move_check(v, "domain", io->domain, (struct verb_move){io->from, io->to}));
    }
    if (to != NULL) {
        TRY(room_check(v, io, to));
    }
    if (io->from == 0) {
        return OK;
    }
    return verb_ties_check(v, io->domain, io->to);
}

/* --- the write --- */

static const char *owner_words(struct verb *v, bool hosted, const char *tenant)
{
    if (!hosted) {
        return "";
    }
    if (tenant[0] == '\0') {
        return "hosted=yes";
    }
    return arena_printf(&v->arena, "hosted=yes tenant=%s", tenant);
}

static enum err spellings_fill(struct verb *v, const char *domain, Pb__DomainOwner *io)
{
    struct dir_spellings all;
    TRY(dir_domain_spellings(&v->arena, slice_str(domain), &all));
    for (size_t i = 1; i < all.n; i++) {
        io->spellings[io->n_spellings] = arena_slice_str(&v->arena, all.list[i]);
        if (io->spellings[io->n_spellings++] == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err owner_write(struct verb *v, const struct verb_transfer *t)
{
    char *spellings[2];
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    struct verb_exchange x = {.call = rpc_domain_set(&op)};
    op.name = (char *)(uintptr_t)t->domain;
    if (t->from != t->to) {
        owner.tenant = t->to;
        owner.only_new = !t->exists;
        owner.spellings = spellings;
        TRY(spellings_fill(v, t->domain, &owner));
        op.owner = &owner;
        x.needs = FEATURE_TENANTS;
    }
    const char *after = owner_words(v, true, t->to_name);
    if (t->pending && !t->exists && after != NULL) {
        after = arena_printf(&v->arena, "%s pending=yes", after);
    }
    if (t->pending) {
        TRY(verb_claim_token(v, t->to, t->domain, &op.claim_token));
        x.needs = FEATURE_PENDING_DOMAINS;
    }
    verb_audit(v, t->domain, owner_words(v, t->exists, t->from_name), after);
    return verb_exchange(v, &x);
}

static enum err owner_refusal(struct verb *v, const struct verb_transfer *t, enum err e)
{
    const Pb__Tenant *to;
    if (e == ERR_EXISTS && t->pending) { /* another order was quicker */
        return verb_order_refuse(v, t->domain, t->to == 0 ? NULL : t->to_name);
    }
    if (e == ERR_LOCKED) {
        return verb_fail_on(
            v, e, "domain", t->domain,
            CODED("domain.yielding",
                  "the domain is being renamed to free its name, because another tenant has proven ownership of it"));
    }
    if (e == ERR_EXISTS) {
        verb_code(v, "domain_taken");
        return verb_fail_on(
            v, e, "domain", t->domain,
            CODED("domain.other_owner",
                  "cannot add the domain, because it is already hosted here for another tenant or for the provider"));
    }
    if (e != ERR_QUOTA && e != ERR_NOPARENT) {
        return verb_report(v, e, t->domain);
    }
    TRY(new_owner_find(v, t->to_name, &to));
    TRY(room_check(v, t, to));
    return verb_fail_on(v, ERR_LIMIT, NULL, t->domain, CODED("limit.reached", "one of the tenant's limits is reached"));
}

/* The departure has the former owner also if another request came between, or an earlier run has made the move. */
static enum err move_warn(struct verb *v, const struct verb_transfer *t)
{
    struct verb_move move = {t->from, t->to};
    const Pb__HostedDomain *d;
    TRY(store_optional(verb_former_owner(v, t->domain, t->to, &move.from)));
    if (move.from == move.to) {
        return OK;
    }
    TRY(verb_domain_owner(v, t->domain, &d));
    return verb_move_warn(v, t->domain, move, d->counted ? d->counts->users : 0);
}

/* A pending domain has taken over the token of its owner's claim. */
static enum err claim_absorb(struct verb *v, const struct verb_transfer *t)
{
    const Pb__Tenant owner = {.id = t->to, .name = (char *)(uintptr_t)t->to_name};
    if (!t->pending || t->to == 0) {
        return OK;
    }
    return store_optional(verb_claim_drop(v, &owner, t->domain));
}

static enum err owner_change(struct verb *v, const struct verb_transfer *t)
{
    struct verb_transition move = {.kind = TRANSITION_DOMAIN_NEW_TENANT, .name = t->domain, .move = {t->from, t->to}};
    TRY(verb_transition_check(v, &move));
    TRY(verb_transition_begin(v, &move));
    TRY(owner_refusal(v, t, owner_write(v, t)));
    return verb_transition_finish(v, &move);
}

/* Other customers may have had rights to send from the domain while it was hosted elsewhere. */
static enum err owned_domain_add(struct verb *v, const struct verb_transfer *t)
{
    if (t->to != 0 && !t->pending) {
        TRY(verb_send_rights_cut(v, t->domain, t->to));
    }
    return owner_refusal(v, t, owner_write(v, t));
}

/* A domain that has the named owner already may have it from a run that was interrupted. */
enum err verb_transfer_run(struct verb *v, const struct verb_transfer *t)
{
    if (!t->exists || t->from != t->to) {
        TRY(t->exists ? owner_change(v, t) : owned_domain_add(v, t));
        TRY(claim_absorb(v, t));
    }
    if (!t->exists || !t->planned) {
        return OK;
    }
    TRY(move_warn(v, t));
    return verb_departures_finish(v);
}

/* --- the quotas from before the first owner --- */

static enum err unlimited_count(struct verb *v, const struct verb_domain_account *page, size_t n, void *user)
{
    (void)v;
    for (size_t i = 0; i < n; i++) {
        *(uint64_t *)user += page[i].quota_bytes == 0;
    }
    return OK;
}

static enum err quotas_reserve(struct verb *v, const struct verb_domain_account *page, size_t n, void *progress)
{
    Pb__OpQuotaReserve op = PB__OP_QUOTA_RESERVE__INIT;
    Pb__QuotaReservation *users = arena_calloc(&v->arena, n, sizeof(*users));
    op.users = arena_calloc(&v->arena, n, sizeof(*op.users));
    op.existing = true;
    if (users == NULL || op.users == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        pb__quota_reservation__init(&users[i]);
        users[i].name = page[i].item->name;
        users[i].account = page[i].item->account;
        users[i].bytes = page[i].quota_bytes;
        if (users[i].bytes != 0) {
            op.users[op.n_users++] = &users[i];
        }
    }
    verb_progress_add(progress, n);
    if (op.n_users == 0) {
        return OK;
    }
    return verb_directory_call(v, rpc_quota_reserve(&op));
}

/* A user without a reservation counts as unlimited. So none is missing if the accounts agree with that count. */
static enum err quotas_complete(struct verb *v, const struct verb_transfer *t)
{
    const Pb__HostedDomain *d;
    uint64_t unlimited = 0;
    TRY(verb_domain_owner(v, t->domain, &d));
    if (!d->counted || d->counts->unlimited_users == 0) {
        return OK;
    }
    if (t->from != 0) {
        TRY(verb_domain_accounts(v, t->domain, unlimited_count, &unlimited));
    }
    if (unlimited >= d->counts->unlimited_users) {
        return OK;
    }
    struct verb_progress progress = verb_progress_begin(v, "quotas counted", d->counts->users);
    enum err e = verb_domain_accounts(v, t->domain, quotas_reserve, &progress);
    verb_progress_end(&progress);
    return e;
}

static enum err unlimited_warn(struct verb *v, const struct verb_transfer *t)
{
    const Pb__HostedDomain *d;
    const Pb__Tenant *to;
    TRY(verb_domain_owner(v, t->domain, &d));
    TRY(verb_tenant_by_id(v, t->to, &to));
    if (d->counted && d->counts->unlimited_users > 0 && to->limits->quota_bytes != 0) {
        verb_warn_on(v, t->domain,
                     CODED("domain.unlimited_users users",
                           "%" PRIu64
                           " users of this domain have no quota, so the tenant's quota limit does not apply to "
                           "them; to give them a quota, see `domain default-quota --existing`"),
                     d->counts->unlimited_users);
    }
    return OK;
}

enum err verb_transfer_quotas(struct verb *v, const struct verb_transfer *t)
{
    if (t->to == 0 || !t->exists) {
        return OK;
    }
    TRY(quotas_complete(v, t));
    if (t->from == t->to) {
        return OK;
    }
    return unlimited_warn(v, t);
}

enum err verb_transfer_check_rename(struct verb *v, const struct verb_transfer *arrival, const struct verb_rename *r)
{
    const Pb__HostedDomain *old;
    const bool whole = mail_address_is_whole_domain(r->from);
    const bool same_domain = strcmp(mail_address_domain(r->from), mail_address_domain(r->to)) == 0;
    if ((whole && !r->keep_old) || !arrival->pending || same_domain) {
        return OK;
    }
    TRY(verb_domain_owner(v, r->from, &old));
    if (old->tenant == arrival->to ? old->tenant != 0 : !verb_move_allowed(v)) { /* the second is refused as a move */
        return OK;
    }
    return verb_fail(v, ERR_LOCKED, NULL,
                     CODED("domain.rename_to_pending domain _",
                           "cannot rename, because the new domain %s is pending (its ownership is not proven yet), and "
                           "mail for the old "
                           "address would follow that domain's MX records; assign both domains to the same tenant%s"),
                     arrival->domain,
                     whole ? ", prove ownership of the pending domain first, or use --no-alias"
                           : ", or prove ownership of the pending domain first");
}
