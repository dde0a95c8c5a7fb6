/* OpDomainSet: adds a domain, or removes it with its settings. Adding one that exists is fine. ERR_NOTFOUND,
 * ERR_NONEMPTY (it still has accounts or aliases), ERR_INVAL. */
#include "storage/apply/op.h"
#include "storage/directory/send_totals.h"
#include "storage/directory/settings.h"

struct plan {
    struct slice domain;
    bool exists;
};

static enum err check_removal(struct op_context *ox, const struct plan *p)
{
    bool used;
    if (!p->exists) {
        return ERR_NOTFOUND;
    }
    TRY(dir_domain_used(&ox->store, p->domain, &used));
    if (used) {
        return ERR_NONEMPTY;
    }
    return OK;
}

static enum err domain_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDomainSet *req = request;
    struct plan *p = plan;
    TRY(dir_domain_parse(ox->arena, slice_str(req->name), &p->domain));
    TRY(dir_domain_exists(&ox->store, p->domain, &p->exists));
    if (req->remove) {
        return check_removal(ox, p);
    }
    return OK;
}

static enum err domain_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDomainSet *req = request;
    const struct plan *p = plan;
    (void)result;
    if (p->exists && !req->remove) {
        return OK;
    }
    ox->changed = true;
    if (req->remove) {
        TRY(dir_settings_del_domain(&ox->store, p->domain));
        TRY(dir_send_total_del(&ox->store, p->domain));
        return dir_domain_del(&ox->store, p->domain);
    }
    return dir_domain_put(&ox->store, p->domain);
}

STORAGE_OP(domain_set) = {
    .method = METHOD_DOMAIN_SET,
    .grows = true,
    .plan_bytes = sizeof(struct plan),
    .prepare = domain_set_prepare,
    .commit = domain_set_commit,
};
