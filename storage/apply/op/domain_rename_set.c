/* OpDomainRenameSet: begins or ends the rename of a domain (storage/directory/domain_rename.h). Beginning it again is
 * fine, also in the other direction. ERR_NOTFOUND, ERR_INVAL, ERR_STALE, ERR_LOCKED. */
#include "storage/apply/context/op.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/tenants.h"

struct domain_rename_set_plan {
    struct slice from;
    struct slice to;
    bool ends;
};

static enum err side_check(struct op_context *ox, struct slice domain, uint64_t tenant, struct slice other)
{
    struct dir_domain row;
    struct dir_domain_rename begun;
    TRY(dir_domain_get(&ox->store, domain, &row));
    if (row.tenant != tenant) {
        return ERR_STALE;
    }
    TRY(dir_domain_rename_get(&ox->store, ox->arena, domain, &begun));
    if (begun.other.n > 0 && !slice_eq(begun.other, other)) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err domain_rename_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDomainRenameSet *req = request;
    struct domain_rename_set_plan *p = plan;
    struct dir_domain_rename begun;
    TRY(dir_domain_parse(ox->arena, slice_str(req->from), &p->from));
    TRY(dir_domain_parse(ox->arena, slice_str(req->to), &p->to));
    if (slice_eq(p->from, p->to)) {
        return ERR_INVAL;
    }
    if (!req->finished) {
        TRY(side_check(ox, p->from, req->from_tenant, p->to));
        return side_check(ox, p->to, req->to_tenant, p->from);
    }
    TRY(dir_domain_rename_get(&ox->store, ox->arena, p->from, &begun));
    p->ends = slice_eq(begun.other, p->to);
    return OK;
}

static enum err domain_rename_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDomainRenameSet *req = request;
    const struct domain_rename_set_plan *p = plan;
    const struct dir_domain_rename rename = {p->to, !req->merges && req->from_tenant == req->to_tenant};
    (void)result;
    if (req->finished && !p->ends) {
        return OK;
    }
    ox->changed = true;
    if (req->finished) {
        return dir_domain_rename_end(&ox->store, ox->arena, p->from);
    }
    return dir_domain_rename_begin(&ox->store, ox->arena, p->from, rename, ox->pos.index);
}

STORAGE_OP(domain_rename_set) = {
    .method = METHOD_DOMAIN_RENAME_SET,
    .level = LEVEL_DOMAIN_RENAME,
    .plan_bytes = sizeof(struct domain_rename_set_plan),
    .prepare = domain_rename_set_prepare,
    .commit = domain_rename_set_commit,
};
