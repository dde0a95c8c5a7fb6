/* OpDomainSet: adds a domain, gives it to an owner, or removes it with its settings. Adding one that exists is fine.
 * A domain's first owner has its users and aliases counted, once. ERR_NOTFOUND, ERR_NONEMPTY (it still has accounts or
 * aliases), ERR_NOPARENT (the tenant), ERR_EXISTS, ERR_QUOTA, ERR_INVAL. */
#include "storage/apply/dir_op.h"
#include "storage/directory/departures.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/revocations.h"
#include "storage/directory/send_totals.h"
#include "storage/directory/settings.h"
#include "storage/directory/tokens.h"

#define OTHER_SPELLINGS_MAX 2

struct spelling {
    struct slice name;
    struct dir_domain row;
};

struct plan {
    struct spelling written[1 + OTHER_SPELLINGS_MAX];
    size_t n;
    struct dir_ledger ledger;
    struct dir_serials serials;
    bool suspends;
};

static enum err removal_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner, struct plan *p)
{
    struct spelling *d = &p->written[p->n++];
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
    return dir_ledger_tenant_sub(&p->ledger, d->row.tenant, d->row.usage);
}

static enum err owner_change(struct op_context *ox, struct spelling d, uint64_t tenant, struct plan *p)
{
    uint64_t budget = UINT64_MAX;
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

/* ERR_NOTFOUND: this spelling is no domain. */
static enum err existing_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner, struct plan *p)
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

static enum err addition_plan(struct op_context *ox, struct slice name, const Pb__DomainOwner *owner, struct plan *p)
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
        e = owner_change(ox, (struct spelling){.name = name}, tenant.id, p);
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
    struct plan *p = plan;
    struct slice name;
    if (ox->head.level >= LEVEL_TENANTS) {
        owner = req->owner;
    }
    if (owner != NULL && owner->n_spellings > OTHER_SPELLINGS_MAX) {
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

/* It needs the domains' old rows. */
static enum err serials_commit(struct op_context *ox, bool remove, struct plan *p)
{
    for (size_t i = 0; i < p->n; i++) {
        const struct spelling *d = &p->written[i];
        if (remove) {
            TRY(revocations_domain_removed(&ox->store, d->name,
                                           (struct domain_removal){++p->serials.last, d->row.tenant}));
        } else {
            TRY(departures_domain_given(&ox->store, d->name, d->row.generation));
        }
    }
    p->serials.suspensions += p->suspends;
    return dir_serials_put(&ox->store, &p->serials);
}

static enum err renames_commit(struct op_context *ox, bool remove, const struct plan *p)
{
    if (remove) {
        return dir_domain_rename_end(&ox->store, ox->arena, p->written[0].name);
    }
    for (size_t i = 0; i < p->n; i++) {
        TRY(dir_domain_rename_cancel(&ox->store, ox->arena, p->written[i].name, ox->pos.index));
    }
    return OK;
}

static enum err domain_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDomainSet *req = request;
    struct plan *p = plan;
    (void)result;
    if (p->n == 0) {
        return OK;
    }
    ox->changed = true;
    TRY(dir_ledger_store(&p->ledger));
    if (ox->head.level >= LEVEL_TENANTS) {
        TRY(serials_commit(ox, req->remove, p));
    }
    TRY(renames_commit(ox, req->remove, p));
    if (req->remove) {
        TRY(dir_settings_del_domain(&ox->store, p->written[0].name));
        TRY(dir_send_total_del(&ox->store, p->written[0].name));
        TRY(dir_tokens_del_at(&ox->store, (struct dir_token_place){PB__TOKEN_ROLE__TOKEN_DOMAIN, p->written[0].name}));
        return dir_domain_del(&ox->store, p->written[0].name);
    }
    for (size_t i = 0; i < p->n; i++) {
        TRY(dir_domain_put(&ox->store, p->written[i].name, &p->written[i].row));
    }
    return OK;
}

STORAGE_OP(domain_set) = {
    .method = METHOD_DOMAIN_SET,
    .grows = true,
    .level = LEVEL_TENANTS,
    .level_field = 3,
    .plan_bytes = sizeof(struct plan),
    .prepare = domain_set_prepare,
    .commit = domain_set_commit,
};
