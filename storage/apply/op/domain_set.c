/* OpDomainSet: adds a domain, gives it to an owner, or removes it with its settings. Adding one that exists is fine.
 * A domain's first owner has its users and aliases counted, once. The removal of a domain that yields adds it for its
 * claimant (directory/pending.h). ERR_NOTFOUND, ERR_NONEMPTY (it still has accounts or aliases), ERR_NOPARENT (the
 * tenant), ERR_EXISTS, ERR_QUOTA, ERR_LOCKED, ERR_INVAL. */
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/departures.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/pending.h"
#include "storage/directory/revocations.h"
#include "storage/directory/send_totals.h"
#include "storage/directory/settings.h"
#include "storage/directory/tokens.h"
#include "storage/directory/usage_records.h"

#define OTHER_SPELLINGS_MAX 2
#define OWNER_FIELD 3
#define CLAIM_TOKEN_FIELD 14

struct spelling {
    struct slice name;
    struct dir_domain row;
};

struct domain_set_plan {
    struct spelling written[1 + OTHER_SPELLINGS_MAX];
    size_t n;
    struct spelling removed; /* with `remove` */
    struct slice token;      /* empty: none was given */
    struct dir_ledger ledger;
    struct dir_serials serials;
    bool suspends;
};

static enum err owner_change(struct op_context *ox, struct spelling d, uint64_t tenant, struct domain_set_plan *p)
{
    uint64_t budget = UINT64_MAX;
    if (d.row.proof.claimant != 0) {
        return ERR_LOCKED;
    }
    if (d.row.proof.state == PB__DOMAIN_STATE__DOMAIN_PENDING && p->token.n > 0) {
        memcpy(d.row.proof.token, p->token.p, p->token.n);
    }
    if (tenant != 0 && !d.row.counted) {
        TRY(dir_domain_count(&ox->store, d.name, &budget, &d.row.usage));
        d.row.counted = true;
    }
    TRY(dir_ledger_tenant_sub(&p->ledger, d.row.tenant, d.row.usage));
    TRY(dir_ledger_tenant_add(&p->ledger, tenant, d.row.usage));
    d.row.tenant = tenant;
    if (ox->head.level >= LEVEL_TENANTS) {
        d.row.generation = ++p->serials.last;
        d.row.since_ms = ox->head.entry_ms;
    }
    p->written[p->n++] = d;
    return OK;
}

/* The claimant's limit was checked when the yielding began. ERR_NOTFOUND: the claimant is gone. */
static enum err grant_plan(struct op_context *ox, struct domain_set_plan *p)
{
    const struct dir_proof *yielded = &p->removed.row.proof;
    struct spelling d = {.name = p->removed.name};
    struct dir_tenant claimant;
    TRY(dir_tenant_get(&ox->store, yielded->claimant, &claimant));
    d.row.proof = (struct dir_proof){
        .state = PB__DOMAIN_STATE__DOMAIN_GRANTED, .aside = yielded->aside, .yielded_ms = ox->head.entry_ms};
    return owner_change(ox, d, claimant.id, p);
}

static enum err removal_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner,
                             struct domain_set_plan *p)
{
    struct spelling *d = &p->removed;
    bool used;
    d->name = name;
    TRY(dir_domain_get(&ox->store, name, &d->row));
    if (owner != NULL && owner->tenant != d->row.tenant) {
        return ERR_NOTFOUND;
    }
    TRY(dir_domain_used(&ox->store, name, &used));
    if (used) {
        return ERR_NONEMPTY;
    }
    TRY(dir_ledger_tenant_sub(&p->ledger, d->row.tenant, d->row.usage));
    if (d->row.proof.state != PB__DOMAIN_STATE__DOMAIN_YIELDING) {
        return OK;
    }
    return store_optional(grant_plan(ox, p));
}

/* ERR_NOTFOUND: this spelling is no domain. */
static enum err existing_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner,
                              struct domain_set_plan *p)
{
    struct spelling d = {.name = name};
    for (size_t i = 0; i < p->n; i++) {
        if (slice_eq(p->written[i].name, name)) {
            return OK;
        }
    }
    TRY(dir_domain_get(&ox->store, name, &d.row));
    if (owner == NULL || owner->tenant == d.row.tenant) {
        return OK;
    }
    if (owner->only_new) {
        return ERR_EXISTS;
    }
    return owner_change(ox, d, owner->tenant, p);
}

static enum err addition_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner,
                              struct domain_set_plan *p)
{
    struct dir_tenant tenant = {.id = 0};
    if (owner != NULL && owner->tenant != 0) {
        TRY(store_optional(dir_tenant_get(&ox->store, owner->tenant, &tenant)));
        if (tenant.id == 0) {
            return ERR_NOPARENT;
        }
    }
    p->suspends = tenant.suspended;
    p->ledger.waived = 1u << DIR_UNLIMITED_USERS; /* the domain's users keep the quotas that they have */
    enum err e = existing_plan(ox, name, owner, p);
    if (e == ERR_NOTFOUND) {
        struct spelling d = {.name = name};
        if (p->token.n > 0) {
            d.row.proof.state = PB__DOMAIN_STATE__DOMAIN_PENDING;
        }
        e = owner_change(ox, d, tenant.id, p);
    }
    TRY(e);
    for (size_t i = 0; owner != NULL && i < owner->n_spellings; i++) {
        TRY(dir_domain_parse(ox->arena, slice_str(owner->spellings[i]), &name));
        TRY(store_optional(existing_plan(ox, name, owner, p)));
    }
    return dir_ledger_check(&p->ledger);
}

static enum err domain_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDomainSet *req = request;
    const Pb__DomainOwner *owner = NULL;
    struct domain_set_plan *p = plan;
    struct slice name;
    if (ox->head.level >= LEVEL_TENANTS) {
        owner = req->owner;
    }
    if (ox->head.level >= LEVEL_PENDING_DOMAINS) {
        p->token = slice_str(req->claim_token);
    }
    if ((owner != NULL && owner->n_spellings > OTHER_SPELLINGS_MAX) ||
        (p->token.n != 0 && p->token.n != DIR_CLAIM_TOKEN_BYTES)) {
        return ERR_INVAL;
    }
    p->ledger = dir_op_ledger(ox);
    TRY(dir_domain_parse(ox->arena, slice_str(req->name), &name));
    TRY(dir_serials_get(&ox->store, &p->serials));
    if (req->remove) {
        return removal_plan(ox, name, owner, p);
    }
    return addition_plan(ox, name, owner, p);
}

static enum err former_owner_note(struct op_context *ox, struct slice domain)
{
    if (ox->head.level < LEVEL_USAGE_RECORDS) {
        return OK;
    }
    return dir_usage_note_owner(&ox->store, domain, ox->head.entry_ms, ox->head.level);
}

static enum err removal_commit(struct op_context *ox, struct domain_set_plan *p)
{
    const struct spelling *d = &p->removed;
    if (ox->head.level >= LEVEL_TENANTS) {
        TRY(revocations_domain_removed(&ox->store, d->name, (struct domain_removal){++p->serials.last, d->row.tenant}));
    }
    if (d->row.proof.state == PB__DOMAIN_STATE__DOMAIN_YIELDING) {
        TRY(dir_aside_release(&ox->store, ox->arena, d->name, d->row.proof.aside));
    }
    TRY(dir_domain_rename_end(&ox->store, ox->arena, d->name));
    TRY(dir_settings_del_domain(&ox->store, d->name));
    TRY(former_owner_note(ox, d->name));
    TRY(dir_send_total_del(&ox->store, d->name));
    TRY(dir_tokens_del_at(&ox->store, (struct dir_token_place){PB__TOKEN_ROLE__TOKEN_DOMAIN, d->name}));
    TRY(webhook_event_domain(ox, d->name, NULL));
    return dir_domain_del(&ox->store, d->name);
}

/* Below LEVEL_ENDED_GRANTS, a domain kept its master users under a new tenant. */
static enum err former_tenant_settings_del(struct op_context *ox, struct slice domain)
{
    struct dir_domain old = {.tenant = 0};
    TRY(store_optional(dir_domain_get(&ox->store, domain, &old)));
    SETTING_KINDS_FOREACH (k) {
        const bool gated = ox->head.level < LEVEL_ENDED_GRANTS && k->id == PB__SETTING_KIND__SETTING_DOMAIN_MASTERS;
        if (setting_ends_with_tenant(k->domain.new_tenant, old.tenant) && !gated) {
            TRY(dir_setting_del(&ox->store, k->id, domain));
        }
    }
    return OK;
}

/* It needs the domains' old rows. */
static enum err serials_commit(struct op_context *ox, struct domain_set_plan *p)
{
    for (size_t i = 0; i < p->n; i++) {
        TRY(former_owner_note(ox, p->written[i].name));
        TRY(former_tenant_settings_del(ox, p->written[i].name));
        TRY(departures_domain_given(&ox->store, p->written[i].name, p->written[i].row.generation));
    }
    p->serials.suspensions += p->suspends;
    return dir_serials_put(&ox->store, &p->serials);
}

static enum err domain_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDomainSet *req = request;
    struct domain_set_plan *p = plan;
    (void)result;
    if (p->n == 0 && !req->remove) {
        return OK;
    }
    ox->changed = true;
    TRY(dir_ledger_store(&p->ledger));
    if (req->remove) {
        TRY(removal_commit(ox, p));
    }
    if (ox->head.level >= LEVEL_TENANTS) {
        TRY(serials_commit(ox, p));
    }
    for (size_t i = 0; i < p->n; i++) {
        TRY(dir_domain_rename_cancel(&ox->store, ox->arena, p->written[i].name, ox->pos.index));
        TRY(webhook_event_domain(ox, p->written[i].name, &p->written[i].row));
        TRY(dir_domain_put(&ox->store, p->written[i].name, &p->written[i].row));
    }
    return OK;
}

static uint8_t domain_set_level(struct slice request)
{
    const uint32_t highest = op_highest_field(request);
    if (highest >= CLAIM_TOKEN_FIELD) {
        return LEVEL_PENDING_DOMAINS;
    }
    return highest >= OWNER_FIELD ? LEVEL_TENANTS : LEVEL_FIRST;
}

STORAGE_OP(domain_set) = {
    .method = METHOD_DOMAIN_SET,
    .grows = true,
    .level_of = domain_set_level,
    .plan_bytes = sizeof(struct domain_set_plan),
    .prepare = domain_set_prepare,
    .commit = domain_set_commit,
};
